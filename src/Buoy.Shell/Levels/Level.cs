using Buoy.Cib;
using Buoy.Shell.Language;

namespace Buoy.Shell.Levels;

/// <summary>A level of the shell: its commands and sub-levels.</summary>
internal abstract class Level(Crm crm)
{
    protected Crm Crm { get; } = crm;

    /// <summary>The level's name as messages give it.</summary>
    public abstract string Name { get; }

    /// <summary>Commands and sub-levels, by their full names.</summary>
    public abstract IReadOnlyList<string> Commands { get; }

    /// <summary>Older words for commands, which are taken with a warning.</summary>
    public virtual IReadOnlyDictionary<string, string> Deprecated { get; } = new Dictionary<string, string>();

    /// <summary>Other words for commands.</summary>
    public virtual IReadOnlyDictionary<string, string> Aliases { get; } = new Dictionary<string, string>();

    public virtual string Prompt() => Name;

    public virtual bool IsLevel(string command) => false;

    public virtual Level MakeLevel(string command) => throw new InvalidOperationException($"{command} is no level");

    /// <summary>Runs a command. False after an error, which has been told.</summary>
    public abstract bool Run(string command, IReadOnlyList<string> arguments);

    /// <summary>Enters the level. Until then it needs no cluster, so that its help can be read anywhere.</summary>
    public virtual void Begin()
    {
    }

    /// <summary>Leaves the level; what is unfinished is finished.</summary>
    public virtual bool End() => true;

    /// <summary>Commands of every level.</summary>
    public static IReadOnlyList<string> General { get; } = ["quit", "exit", "bye", "help", "up", "end", "cd", "ls"];

    /// <summary>The command that a word names: in full, by an alias, or by an unambiguous beginning or near
    /// spelling.</summary>
    public string? Match(string word, Messages messages)
    {
        if (Commands.Contains(word))
        {
            return word;
        }

        if (Deprecated.TryGetValue(word, out string? newer))
        {
            messages.Warning($"This command '{word}' is deprecated, please use '{newer}'");
            messages.Info($"\"{word}\" is accepted as \"{newer}\"");
            return newer;
        }

        if (Aliases.TryGetValue(word, out string? alias))
        {
            return alias;
        }

        // A beginning that only one word has; else letters left out are forgiven where only one word is left that has
        // the others in this order. Older words and those of every level count too: what could be either of two is not
        // guessed.
        string lower = word.ToLowerInvariant();
        if (lower.Length == 0)
        {
            return null;
        }

        List<string> all = [.. Commands.Concat(Deprecated.Keys).Concat(General).Distinct()];
        List<string> starts = [.. all.Where(c => c.StartsWith(lower, StringComparison.Ordinal))];
        List<string> like = starts.Count > 0 ? starts : [.. all.Where(c => c[0] == lower[0] && IsWithin(lower, c))];
        if (like.Count != 1)
        {
            return null;
        }

        string meant = Deprecated.GetValueOrDefault(like[0], like[0]);
        messages.Info($"\"{word}\" is accepted as \"{meant}\"");
        return meant;
    }

    private static bool IsWithin(string letters, string word)
    {
        int at = 0;
        foreach (char c in word)
        {
            if (at < letters.Length && letters[at] == c)
            {
                at++;
            }
        }

        return at == letters.Length;
    }

    /// <summary>A question for the commands nearest to a word that names none; null where none is near.</summary>
    public string? DidYouMean(string word)
    {
        List<string> near =
            [.. Commands.Concat(Aliases.Keys).Select(c => (Name: c, Far: NameSuggestions.Slips(word, c)))
            .Where(c => c.Far <= NameSuggestions.Forgiven(word)).OrderBy(c => c.Far)
            .ThenBy(c => c.Name, StringComparer.Ordinal)
            .DistinctBy(c => Aliases.GetValueOrDefault(c.Name, c.Name)).Take(3)
            .Select(c => c.Name)];
        return NameSuggestions.Ask(near);
    }

    /// <summary>Says that there is no such resource, and which may have been meant.</summary>
    protected bool NoResource(CibDocument cib, string id)
    {
        Crm.Messages.Error($"Resource not found: {id}");
        return Hint(id, (cib.Section("resources")?.Descendants() ?? [])
            .Where(static r => r.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle")
            .Select(static r => r.Id ?? ""));
    }

    /// <summary>Says that there is no such node, and which may have been meant.</summary>
    protected bool NoNode(CibDocument cib, string command, string name)
    {
        Crm.Messages.Error($"node.{command}: Node \"{name}\" is not a cluster node");
        return Hint(name, cib.Nodes().Select(static n => n.Uname));
    }

    private bool Hint(string word, IEnumerable<string> names)
    {
        if (NameSuggestions.DidYouMean(word, names) is { } query)
        {
            Crm.Messages.Info(query);
        }

        return false;
    }

    /// <summary>Says that a command has too few or wrong arguments.</summary>
    protected bool Usage(string command, string expected, int given)
    {
        Crm.Messages.Error($"{(Name.Length > 0 ? Name + "." : "")}{command}: Expected ({expected}), takes at least "
            + $"{expected.Split(' ').Count(w => !w.StartsWith('['))} arguments ({given} given)");
        return false;
    }

    /// <summary>Says that a command of the original is not there (yet).</summary>
    protected bool NotSupported(string command) => Refuse(command, "not supported");

    /// <summary>Says why a command is not done.</summary>
    protected bool Refuse(string command, string why)
    {
        Crm.Messages.Error($"{Name}.{command}: {why}");
        return false;
    }
}
