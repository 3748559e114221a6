using Buoy.Features.Machine;

namespace Buoy.Install;

/// <summary>
/// Completion for bash, zsh and fish: each asks the program what may come next (<c>buoy complete</c>).
/// </summary>
internal static class Completions
{
    /// <summary>In bash <c>=</c> and <c>:</c> end a word, and only what follows them is to be completed.</summary>
    private const string Bash = """
        # Completion of buoy and crm for bash.
        _buoy() {
          local line="${COMP_LINE:0:COMP_POINT}" word text
          word="${line##* }"
          COMPREPLY=()
          while IFS=$'\t' read -r text _; do
            COMPREPLY+=("${text#"${word%"${word##*[:=]}"}"}")
          done < <(buoy complete "$line" 2>/dev/null)
          case "${COMPREPLY[*]}" in *[:=]) compopt -o nospace ;; esac
        }
        complete -o default -F _buoy buoy crm

        """;

    private const string Zsh = """
        #compdef buoy crm
        local -a texts notes
        local text note
        while IFS=$'\t' read -r text note; do
          texts+=("$text"); notes+=("$text${note:+  -- $note}")
        done < <(buoy complete "${(j: :)words[1,CURRENT]}" 2>/dev/null)
        if (( ${#texts} )); then
          compadd -l -d notes -- "${(@)texts}"
        else
          _files
        fi

        """;

    private const string Fish = """
        # Completion of buoy and crm for fish.
        for name in buoy crm
          complete -c $name -a '(buoy complete (commandline -cp) 2>/dev/null)'
        end

        """;

    /// <summary>Returns the completion files. A shell looks for one under each command's name.</summary>
    public static IEnumerable<InstallItem> All(string prefix, InstallPart part)
    {
        string bash = $"{prefix}/share/bash-completion/completions";
        string fish = $"{prefix}/share/fish/vendor_completions.d";
        string zsh = $"{prefix}/share/zsh/{(prefix == "/usr" ? "vendor-completions" : "site-functions")}";
        bool hasCrm = part.HasFlag(InstallPart.Cluster);
        string Own(string text)
        {
            if (hasCrm)
            {
                return text;
            }

            return text.Replace("buoy crm\n", "buoy\n", StringComparison.Ordinal);
        }

        List<InstallItem> items =
        [
            new($"{bash}/buoy", ItemKind.File, Own(Bash)), new($"{fish}/buoy.fish", ItemKind.File, Own(Fish)),
            new($"{zsh}/_buoy", ItemKind.File, Own(Zsh)),
        ];
        if (hasCrm)
        {
            items.Add(new($"{bash}/crm", ItemKind.Link, "buoy"));
            items.Add(new($"{fish}/crm.fish", ItemKind.Link, "buoy.fish"));
        }

        return items;
    }
}
