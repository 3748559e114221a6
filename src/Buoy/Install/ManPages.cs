using System.CommandLine;
using System.Text;
using Buoy.Composition;
using Buoy.Features.Floor;
using Buoy.Features.Machine;

namespace Buoy.Install;

/// <summary>Manual pages (man(7)), written from each command's own help so that the two cannot differ.</summary>
internal static class ManPages
{
    private static readonly string[] Files =
    [
        "/etc/haproxy/haproxy.cfg", "the load balancer's configuration",
        "/etc/corosync/corosync.conf", "the cluster's name, network and quorum",
        "/etc/corosync/authkey", "the key that all nodes share",
        "/etc/default/buoy", "environment of the cluster daemon",
        "/var/lib/buoy/cib", "the cluster's resources, as crm configure saved them",
        "/var/log/corosync/corosync.log", "the cluster daemon's log, where corosync.conf names it",
    ];

    /// <summary>buoy(8), and a page for every program that a part acts as.</summary>
    public static IEnumerable<InstallItem> All(string directory, InstallPart part) =>
        InstallList.Names(part).Select(n => new InstallItem($"{directory}/man8/{n}.8", ItemKind.File, OfTool(n)))
            .Prepend(new InstallItem($"{directory}/man8/buoy.8", ItemKind.File, Overview()));

    private static string Overview()
    {
        var page = Begin("buoy", "load balancer, cluster and shell in one program");
        page.Append(".SH SYNOPSIS\n.B buoy\n.I COMMAND\n[ARGUMENT ...]\n.SH DESCRIPTION\n"
            + "Buoy balances load over servers, knows which nodes are alive, and moves a floating address with its\n"
            + "balancer to a healthy node when one fails. Started under the name of one of the programs that it\n"
            + "stands in for, it behaves as that program; each has a page of its own.\n");
        foreach (var word in CommandTree.All)
        {
            page.Append(word.Heading is null ? "" : $".SH {word.Heading.ToUpperInvariant()}\n");
            if (word.Create is null)
            {
                page.Append($".SS buoy {Escape(word.Usage)}\nUse it to {Escape(word.Summary)}.\n");
            }
            else
            {
                Describe(page, "buoy", word.Create());
            }
        }

        page.Append(".SH FILES\n");
        for (int i = 0; i < Files.Length; i += 2)
        {
            page.Append($".TP\n.I {Escape(Files[i])}\n{Escape(Files[i + 1])}\n");
        }

        return page.Append(".SH SEE ALSO\n.BR crm (8),\n.BR haproxy (8),\n.BR crm_mon (8)\n").ToString();
    }

    private static void Describe(StringBuilder page, string parent, Command command)
    {
        static string Usage(Argument a)
        {
            bool isOptional = a.Arity.MinimumNumberOfValues == 0 || a.HasDefaultValue;
            string term = isOptional ? $" [{a.Name}]" : $" {a.Name}";
            string repetition = a.Arity.MaximumNumberOfValues > 1 ? " ..." : "";
            return term.ToUpperInvariant() + repetition;
        }

        string name = $"{parent} {command.Name}";
        page.Append($".SS \"{Escape(name + string.Concat(command.Arguments.Select(Usage)))}\"\n")
            .AppendJoin(".PP\n", (command.Description ?? "").Split("\n\n").Select(static text => $"{Escape(text)}\n"));
        var settings = command.Arguments.Select(static a => (Term: a.Name.ToUpperInvariant(), a.Description))
            .Concat(command.Options.Where(static o => !o.Hidden).Select(static o =>
                (Term: $"{string.Join(", ", o.Aliases.Append(o.Name))} {o.HelpName}", o.Description)));
        foreach (var (term, description) in settings)
        {
            page.Append($".TP\n\\fB{Escape(term)}\\fR\n{Escape(description ?? "")}\n");
        }

        foreach (var inner in command.Subcommands.Where(static c => !c.Hidden))
        {
            Describe(page, name, inner);
        }
    }

    private static string OfTool(string name)
    {
        var page = Begin(name, name == "haproxy" ? "Buoy's load balancer" : $"Buoy's {name}");
        page.Append($".SH DESCRIPTION\n.B {Escape(name)}\nis a link to\n.BR buoy (8),\n"
            + "which takes the options of the program that it replaces, and gives its exit codes.\n");
        if (HelpText.Of(name) is { Length: > 0 } help)
        {
            page.Append(".SH OPTIONS\n");
            Verbatim(page, help);
        }

        return page.Append(".SH SEE ALSO\n.BR buoy (8)\n").ToString();
    }

    private static StringBuilder Begin(string name, string summary) => new StringBuilder()
        .Append($".TH {name.ToUpperInvariant()} 8 \"\" \"Buoy {ThisProgram.Version}\"\n")
        .Append($".SH NAME\n{Escape(name)} \\- {Escape(summary)}\n");

    private static void Verbatim(StringBuilder page, string text)
    {
        page.Append(".PP\n.nf\n");
        foreach (string line in text.TrimEnd().Split('\n'))
        {
            page.Append(Escape(line)).Append('\n');
        }

        page.Append(".fi\n");
    }

    /// <summary>
    /// Escapes a line so that man(1) prints it literally: backslashes, minus signs, and a first character that would
    /// begin a roff request.
    /// </summary>
    private static string Escape(string line)
    {
        string text = line.TrimEnd().Replace("\\", "\\e", StringComparison.Ordinal)
            .Replace("-", "\\-", StringComparison.Ordinal);
        if (text.StartsWith('.') || text.StartsWith('\''))
        {
            return "\\&" + text;
        }

        return text;
    }
}
