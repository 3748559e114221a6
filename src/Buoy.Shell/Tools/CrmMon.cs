using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service;
using Buoy.Shell.Status;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>crm_mon(8).</summary>
internal sealed class CrmMon(ShellServices services)
{
    private const int DefaultInterval = 5000;

    private static readonly OptionText Options = new(
        """
        Usage: crm_mon [OPTION …]
        Tells the state of the cluster, once or again and again.

          -1, --one-shot                 once
          -i, --interval=TIMESPEC        every so often (5s)
          -d, --daemonize                in the background; needs --output-to or --external-agent
          -p, --pid-file=FILE            with -d: file for the process number
              --output-as=FORMAT         console, text, xml, html
              --output-to=DEST           a file instead of the output
              --html-cgi                 with a header for web servers
              --html-stylesheet=URI      a style sheet for html
              --html-title=TITLE         a title for html
              --text-fancy               accepted
          -I, --include=SECTIONS         tell these too; list names them
          -U, --exclude=SECTIONS         do not tell these
              --node=NODE                only what is about this node
              --resource=RSC             only what is about this resource
          -n, --group-by-node            resources below their nodes
          -r, --inactive                 also what does not run
          -f, --failcounts               failures that are counted
          -o, --operations               recorded operations
          -t, --timing-details           the same with their times
          -c, --tickets                  tickets
          -m, --fence-history[=LEVEL]    fencing: 0 none, 1 failed and pending, 2 and 3 all
          -L, --neg-locations[=PREFIX]   constraints that keep resources off nodes
          -A, --show-node-attributes     attributes of nodes
          -D, --hide-headers             no header
          -R, --show-detail              ids of nodes, each instance, each failure in full
          -b, --brief                    counts instead of lists
          -j, --pending                  operations under way; they are always told
          -s, --simple-status            one line, for monitoring
          -E, --external-agent=FILE      a program that is told of operations
          -e, --external-recipient=RCPT  what it is given as recipient
          -W, --watch-fencing            accepted
          -h, --as-html=FILE             older word for --output-as=html --output-to=FILE
          -X, --as-xml                   older form of --output-as=xml
          -N, --disable-ncurses          older word for --output-as=text
          -w, --web-cgi                  older word for --output-as=html --html-cgi
          -Q, --quiet                    without times
          -V, --verbose                  accepted
          -$, --version                  the version
          -?, --help                     this text

        Examples:
          crm_mon -1 -r
          crm_mon -1 --exclude=all --include=nodes
          crm_mon --daemonize --output-as html --output-to /srv/www/cluster.html

        """);

    private static readonly Dictionary<string, StatusParts> Sections = new()
    {
        ["all"] = StatusParts.All, ["attributes"] = StatusParts.Attributes, ["bans"] = StatusParts.Bans,
        ["counts"] = StatusParts.Counts, ["dc"] = StatusParts.Dc, ["default"] = StatusParts.Default,
        ["failcounts"] = StatusParts.FailCounts, ["failures"] = StatusParts.Failures, ["fencing"] = StatusParts.Fencing,
        ["fencing-failed"] = StatusParts.Fencing, ["fencing-pending"] = StatusParts.Fencing,
        ["fencing-succeeded"] = StatusParts.Fencing, ["maint-mode"] = StatusParts.Maintenance,
        ["nodes"] = StatusParts.Nodes, ["none"] = StatusParts.None, ["operations"] = StatusParts.Operations,
        ["options"] = StatusParts.Options, ["resources"] = StatusParts.Resources, ["stack"] = StatusParts.Stack,
        ["summary"] = StatusParts.Summary, ["tickets"] = StatusParts.Tickets, ["times"] = StatusParts.Times,
    };

    private string XmlVersion => services.Variable("BUOY_MON_XML")
        ?? (ValidatesWith("2.29") ? NewerStatusXml.ApiVersion : ToolOutput.ApiVersion);

    /// <summary>
    /// Returns whether the caller appears to be pcs and this schema version is installed. pcs validates the output
    /// against the installed schema, and passes neither PATH nor Buoy's variables to the tool.
    /// </summary>
    private bool ValidatesWith(string version) =>
        services.Variable("PATH") is null && File.Exists($"/usr/share/pacemaker/api/api-result-{version}.rng");

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        GivenOptions o = Options.Read(args);
        if (o.Problem is { } problem)
        {
            return ToolFrame.ReportUsageError("crm_mon", problem, error);
        }

        if (o.Has("help") || o.Has("version"))
        {
            output.Write(o.Has("help") ? Options.Help : ShellServices.VersionText);
            return ExitCode.Ok;
        }

        string form = OutputFormat(o);
        if (form is not ("console" or "text" or "xml" or "html" or "old-xml"))
        {
            return ToolFrame.ReportUsageError(
                "crm_mon", $"unknown output format {form}: expected console, text, xml or html",
                error);
        }

        if (form == "xml" && XmlVersion is not (ToolOutput.ApiVersion or NewerStatusXml.ApiVersion))
        {
            return ToolFrame.ReportUsageError("crm_mon",
                $"BUOY_MON_XML is '{XmlVersion}': expected {ToolOutput.ApiVersion} or {NewerStatusXml.ApiVersion}",
                error);
        }

        if (Chosen(o, form) is not { } parts)
        {
            string wrong = o.LastOf("include", "exclude")!;
            error.Write($"crm_mon: --{wrong} options: {string.Join(", ", Sections.Keys.Order(StringComparer.Ordinal))
                .Replace("bans", "bans[:PREFIX]", StringComparison.Ordinal)}\n");
            return ExitCode.Usage;
        }

        var shown = new StatusOptions
        {
            Parts = parts, Inactive = o.Has("inactive"),
            GroupByNode = o.Has("group-by-node"), Timing = o.Has("timing-details"), Brief = o.Has("brief"),
            Detail = o.Has("show-detail"), Node = o.Value("node"), Resource = o.Value("resource"),
            BanPrefix = o.Value("neg-locations") ?? "",
            FencingLevel = FenceHistoryLevel(o),
        };
        string request = $"crm_mon {string.Join(' ', args)}".TrimEnd();
        string? file = o.Value("as-html") ?? (o.Value("output-to") is { } to and not "-" ? to : null);
        if (o.Has("daemonize") && file is null && !o.Has("external-agent"))
        {
            return ToolFrame.ReportUsageError(
                "crm_mon", "with --daemonize nothing would be shown: add --output-to or --external-agent", error);
        }

        if (ShouldRepeat(o, form, file))
        {
            return new StatusWatch(services, o, Interval(o)).Run(args, Once, output, error);
        }

        return Write(output);

        int Once(TextWriter to) => PrintStatus(o, form, shown, request, to, error);

        int Write(TextWriter to)
        {
            if (file is null)
            {
                return Once(to);
            }

            using var writer = new StreamWriter(file);
            return Once(writer);
        }
    }

    private static string OutputFormat(GivenOptions o)
    {
        if (o.Has("as-xml"))
        {
            return "old-xml";
        }

        if (o.Has("as-html") || o.Has("web-cgi"))
        {
            return "html";
        }

        return o.Value("output-as") ?? "console";
    }

    private static int FenceHistoryLevel(GivenOptions o)
    {
        if (!o.Has("fence-history"))
        {
            return 1;
        }

        return int.TryParse(o.Value("fence-history"), CultureInfo.InvariantCulture, out int level) ? level : 2;
    }

    private bool ShouldRepeat(GivenOptions o, string form, string? file)
    {
        if (o.Has("one-shot") || o.Has("simple-status") || form is not ("console" or "html"))
        {
            return false;
        }

        bool canRefresh = o.Has("daemonize")
            || (form == "console" && services.IsTerminal())
            || (form == "html" && file is not null);
        return canRefresh && services.CibFile is null;
    }

    private static int Interval(GivenOptions o)
    {
        if (CibTime.Milliseconds(o.Value("interval")) is { } ms and > 0)
        {
            return (int)Math.Min(ms, int.MaxValue);
        }

        return DefaultInterval;
    }

    /// <summary>
    /// Returns the sections to show, applying the options in their order. Returns null if a section name is unknown.
    /// </summary>
    private static StatusParts? Chosen(GivenOptions o, string form)
    {
        StatusParts parts = form is "xml" or "old-xml" ? StatusParts.All : StatusParts.Default;
        foreach ((string name, string? value) in o.All)
        {
            parts = name switch
            {
                "failcounts" => parts | StatusParts.FailCounts,
                "operations" or "timing-details" => parts | StatusParts.Operations,
                "tickets" => parts | StatusParts.Tickets,
                "neg-locations" => parts | StatusParts.Bans,
                "show-node-attributes" => parts | StatusParts.Attributes,
                "hide-headers" => parts & ~StatusParts.Summary,
                "quiet" => parts & ~StatusParts.Times,
                _ => parts,
            };
            if (name is not ("include" or "exclude"))
            {
                continue;
            }

            foreach (string word in value!.Split(','))
            {
                if (!Sections.TryGetValue(word.Split(':')[0], out StatusParts section))
                {
                    return null;
                }

                parts = name == "include" ? Include(parts, word, section) : Exclude(parts, word, section);
            }
        }

        return parts;
    }

    private static StatusParts Include(StatusParts parts, string word, StatusParts section) => word switch
    {
        "none" => StatusParts.None,
        "default" => StatusParts.Default,
        _ => parts | section,
    };

    private static StatusParts Exclude(StatusParts parts, string word, StatusParts section) => word switch
    {
        "none" => parts,
        "all" => StatusParts.None,
        _ => parts & ~section,
    };

    private int PrintStatus(
        GivenOptions o, string form, StatusOptions shown, string request, TextWriter output, TextWriter error) =>
        ToolFrame.Run("crm_mon", services, error, (source, connection) =>
        {
            // Agents and monitors poll the forms that show nothing of the ring, so those spare the daemon its report.
            bool showsRing = form is not ("xml" or "old-xml" or "html") && !o.Has("simple-status");
            var facts = showsRing ? StatusFacts.Ask(source, connection) : StatusFacts.InPieces(source, connection);
            CibDocument cib = facts.Cib;
            DateTimeOffset now = services.Now();
            IStatusView view = services.Status(cib, now);
            shown = shown with { Live = source.IsLive, Fencings = facts.Fencings };
            switch (form)
            {
                case "xml" or "old-xml":
                    XElement root = form == "old-xml"
                        ? new XElement("crm_mon", new XAttribute("version", "2.1.5"))
                        : new XElement("pacemaker-result", new XAttribute("api-version", ToolOutput.ApiVersion),
                            new XAttribute("request", request));
                    root.Add(StatusXml.Parts(cib, view, shown, now));
                    if (form == "xml" && XmlVersion == NewerStatusXml.ApiVersion)
                    {
                        NewerStatusXml.Convert(root, cib, shown);
                        if (ValidatesWith("2.29") && !ValidatesWith(NewerStatusXml.ApiVersion))
                        {
                            NewerStatusXml.RemoveLatest(root);
                        }
                    }

                    root.Add(form == "old-xml" ? null : new XElement(
                        "status", new XAttribute("code", 0), new XAttribute("message", "OK")));
                    output.Write(CibText.Format(root));
                    return ExitCode.Ok;
                case "html":
                    output.Write(o.Has("web-cgi") || o.Has("html-cgi") ? "Content-Type: text/html\n\n" : "");
                    output.Write(StatusHtml.Page(new StatusReport(cib, view, shown, now).Sections(), view, shown,
                        o.Value("html-title"), o.Value("html-stylesheet"),
                        o.Has("as-html") || o.Has("daemonize") ? Interval(o) / 1000 : null));
                    return ExitCode.Ok;
            }

            if (o.Has("simple-status"))
            {
                return Simple(view, output);
            }

            StatusReport.Print(output, cib, view, shown, now);
            DrainingSection.Print(output, facts.Drains);
            ProtectionSection.Print(output, facts.Ring);
            TakeoverSection.Print(output, facts.Ring);
            WitnessSection.Print(output, facts.Ring, cib);
            ReadinessSection.Print(output, cib, view);
            ListenerSection.Print(output, cib);
            ClientSection.Print(output, facts.Ring);
            ConflictSection.Print(output, facts.Ring);
            SharingSection.Print(output, facts.Ring, view);
            return ExitCode.Ok;
        });

    private static int Simple(IStatusView view, TextWriter output)
    {
        int online = view.Nodes.Count(n => n.Online);
        List<string> problems = [.. view.Nodes.Any(n => n.IsDc) ? Array.Empty<string>() : ["No DC"],
            .. view.Nodes.Where(n => !n.Online).Select(n => "offline node: " + n.Name)];
        if (problems.Count == 0)
        {
            output.Write(
                string.Create(CultureInfo.InvariantCulture, $"CLUSTER OK: {online} node{(online == 1 ? "" : "s")} "
                + $"online, {view.Status.InstanceCount} resource instances configured\n"));
            return ExitCode.Ok;
        }

        output.Write($"CLUSTER WARN: {string.Join(", ", problems)}\n");
        return ExitCode.Error;
    }
}
