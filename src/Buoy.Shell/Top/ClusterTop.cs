using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;

namespace Buoy.Shell.Top;

/// <summary>
/// buoy top: the status, rates, nodes, floating IPs, resources, servers and failures on one screen, each second.
/// </summary>
public sealed partial class ClusterTop(ShellServices services)
{
    private const int IntervalMs = 1000, MaxProblems = 5;

    private const string Bold = "\x1b[1m", Green = "\x1b[32m", Red = "\x1b[31m", Yellow = "\x1b[33m", Plain = "\x1b[0m";

    private readonly TrafficMeter _meter = new();

    /// <summary>The data for one screen.</summary>
    /// <param name="Summary">The health verdict, or null if the CIB is a file.</param>
    public sealed record Reading(CibDocument Cib, IReadOnlyList<ServerRow> Rows, ServiceSummary? Summary = null)
    {
        /// <summary>Whether this node's balancer is the one that serves clients, and it responds.</summary>
        public bool IsActive { get; init; }

        public TrafficRates? Rates { get; init; }
    }

    /// <summary>
    /// Refreshes the screen until the user quits. Without a terminal it prints one screen, without colours.
    /// </summary>
    public int Run(bool once, TextWriter output, TextWriter error)
    {
        once |= !services.IsTerminal() || !services.HasColour();
        using ControlConnection connection = services.Connect();
        ICibSource source = services.Source(connection);
        if (!once)
        {
            output.Write("\x1b[?1049h\x1b[?25l");
        }

        try
        {
            while (true)
            {
                var reading = Read(source, connection);
                if (once)
                {
                    output.Write(Screen(reading.IsActive ? ReadAgain(source, connection) : reading, colour: false));
                    return 0;
                }

                string screen = Fit(Screen(reading, colour: true), services.Width(), Console.WindowHeight);
                output.Write("\x1b[H" + screen.Replace("\n", "\x1b[K\n", StringComparison.Ordinal) + "\x1b[J");
                output.Flush();
                if (WaitForQuitKey())
                {
                    return 0;
                }
            }
        }
        catch (CibException e)
        {
            error.Write(e.Status == ControlStatus.NotConnected
                ? $"buoy top: no cluster runs on this node\n{ControlConnection.Explain(e)}\n"
                : $"buoy top: {e.Message}\n");
            return e.Status;
        }
        finally
        {
            if (!once)
            {
                output.Write("\x1b[?25h\x1b[?1049l");
                output.Flush();
            }
        }
    }

    /// <summary>Cuts a screen off at the terminal's last row, so that its first line does not scroll away.</summary>
    /// <param name="height">The terminal's number of rows, or 0 if it is unknown.</param>
    public static string Fit(string screen, int width, int height)
    {
        string[] lines = [.. screen.TrimEnd('\n').Split('\n').SelectMany(line => Wrap(line, width))];
        int rowsLeft = height - 1;
        int fitting = 0;
        foreach (string line in lines)
        {
            rowsLeft -= RowsOf(line);
            if (rowsLeft < 0)
            {
                break;
            }

            fitting++;
        }

        if (height <= 0 || fitting == lines.Length)
        {
            return string.Join('\n', lines);
        }

        return string.Join('\n', [.. lines[..fitting], $"{lines.Length - fitting} more lines: buoy top --once"]);

        int RowsOf(string line) => 1 + (Math.Max(0, WidthOf(line) - 1) / width);
    }

    private static int WidthOf(string text) => Colours().Replace(text, "").Length;

    /// <summary>Breaks a line between words. The terminal would break it anywhere.</summary>
    private static IEnumerable<string> Wrap(string line, int width)
    {
        string? row = null;
        foreach (string word in line.Split(' '))
        {
            string longer = row is null ? word : $"{row} {word}";
            if (WidthOf(longer) <= width || string.IsNullOrWhiteSpace(row))
            {
                row = longer;
                continue;
            }

            yield return row;
            row = word;
        }

        yield return row ?? "";
    }

    [GeneratedRegex(@"\e\[\d+m")]
    private static partial Regex Colours();

    private Reading Read(ICibSource source, ControlConnection connection)
    {
        if (!source.IsLive)
        {
            var file = source.Query();
            return new(file, BalancerState.AskAll(file));
        }

        var facts = LocalFacts.Ask(connection);
        var primitives = services.Status(facts.Cib, services.Now()).Resources.SelectMany(static r => r.Primitives());
        var rows = BalancerState.AskAll(facts.Cib);
        bool isActive = rows.Count > 0 && BalancerState.Places(primitives).Contains(facts.Membership.NodeName);
        var rates = _meter.Read(isActive ? rows : [], Environment.TickCount64);
        return new(facts.Cib, rows, FaultFindings.Summarize(facts, services.Now(), rows))
        {
            IsActive = isActive, Rates = rates,
        };
    }

    /// <summary>Waits for one interval and reads again, because a rate needs two readings.</summary>
    private Reading ReadAgain(ICibSource source, ControlConnection connection)
    {
        Thread.Sleep(IntervalMs);
        return Read(source, connection);
    }

    private bool WaitForQuitKey()
    {
        for (int waited = 0; waited < IntervalMs; waited += 50)
        {
            if (Console.KeyAvailable)
            {
                ConsoleKeyInfo key = services.ReadKey();
                return key.Key is ConsoleKey.Q or ConsoleKey.Escape
                    || (key.Key == ConsoleKey.C && key.Modifiers.HasFlag(ConsoleModifiers.Control));
            }

            Thread.Sleep(50);
        }

        return false;
    }

    /// <summary>Renders one screen.</summary>
    public string Screen(Reading reading, bool colour)
    {
        var cib = reading.Cib;
        IStatusView view = services.Status(cib, services.Now());
        List<ResourceView> all = [.. view.Resources.SelectMany(r => r.Primitives())];
        var b = new StringBuilder();
        if (reading.Summary is { } summary)
        {
            b.Append(Paint(summary.FirstLine(), Colour(summary.State)) + "\n");
        }

        string name = cib.Property("cluster-name") ?? "cluster";
        string quorum = view.Status.HasQuorum ? Paint("with quorum", Green) : Paint("WITHOUT QUORUM", Red);
        string maintenance = view.Status.MaintenanceMode ? "  " + Paint("maintenance", Yellow) : "";
        b.Append($"{Paint(name, Bold)}  {services.Now().LocalDateTime:HH:mm:ss}  " + quorum + maintenance
            + Traffic(reading, BalancerState.Places(all)) + "\n\n");
        Problems(reading.Summary?.Problems ?? []);
        Table("NODE", view.Nodes.Select(n => (n.Name, n.State, Colour(n),
            $"{n.ResourcesRunning} resources{(n.IsDc ? ", decides" : "")}")));
        Table("ADDRESS", all.Where(r => CibPrimitive.IsFloatingIpAgent(r.Agent)).Select(r =>
            (Address(cib, r.Id), r.Role, Colour(r), Places(r))));
        Table("RESOURCE", all.Where(r => !CibPrimitive.IsFloatingIpAgent(r.Agent)).Select(r =>
            (r.Id, StateOf(r), Colour(r), Places(r))));
        Table("PROBE", (reading.Summary?.Probes ?? []).Select(static probe =>
            (probe.Url, probe.Describe(), Colour(probe), $"at {probe.Address}")));
        var servers = reading.Rows.Where(s => s.IsServer).OrderBy(s => !s.IsDown).ThenBy(s => s.IsUp);
        Table("SERVER", servers.Select(s =>
            ($"{s.Proxy}/{s.Name}", s.State, s.IsUp ? Green : Red, $"{s.Sessions} sessions  {s.Check}")));
        foreach (OperationView f in view.Failures)
        {
            b.Append(Paint("failed: ", Red) + StatusPrinter.Failure(f) + "\n");
        }

        return b.ToString();

        string Paint(string text, string code) => colour ? code + text + Plain : text;

        void Problems(IReadOnlyList<ServiceProblem> problems)
        {
            foreach (var problem in problems.Take(MaxProblems))
            {
                b.Append(Paint($"{problem.State,-10}", Colour(problem.State)) + problem.Text + "\n");
                string? advice = problem.AdviceBesideServers ?? problem.Advice;
                b.Append(advice is null ? "" : $"{"  To do",-10}{advice}\n");
            }

            if (problems.Count > MaxProblems)
            {
                b.Append($"and {problems.Count - MaxProblems} more problems: buoy status --json\n");
            }

            b.Append(problems.Count > 0 ? "\n" : "");
        }

        void Table(string title, IEnumerable<(string Name, string State, string Colour, string More)> rows)
        {
            var list = rows.ToList();
            if (list.Count == 0)
            {
                return;
            }

            int first = Math.Max(title.Length, list.Max(r => r.Name.Length)) + 2,
                second = list.Max(r => r.State.Length) + 2;
            b.Append(Paint(title, Bold) + "\n");
            foreach ((string n, string state, string code, string more) in list)
            {
                b.Append($"  {n.PadRight(first)}{Paint(state.PadRight(second), code)}{more}".TrimEnd() + "\n");
            }

            b.Append('\n');
        }
    }

    private static string Traffic(Reading reading, IReadOnlyList<string> places) => reading switch
    {
        { Rates: { } rates } =>
            $"  {TrafficRates.Text(rates.Requests)} requests/s  {TrafficRates.Text(rates.Errors)} errors/s",
        { IsActive: false, Summary: not null, Rows.Count: > 0 } when places is [var node, ..] =>
            $"  rates: run buoy top on {node}",
        _ => "",
    };

    private static string Colour(ServiceState state) => state switch
    {
        ServiceState.Ok => Green,
        ServiceState.Warning => Yellow,
        _ => Red,
    };

    private static string Colour(ProbeSummary probe) => probe switch
    {
        { FailsOn: [_, ..] } => Red,
        { PassesOn: [_, ..] } => Green,
        _ => Yellow,
    };

    private static string Colour(NodeView n)
    {
        if (!n.Online)
        {
            return Red;
        }

        return n.Standby ? Yellow : Green;
    }

    private static string Colour(ResourceView r)
    {
        if (r.Failed)
        {
            return Red;
        }

        if (r.On.Count > 0)
        {
            return Green;
        }

        return Yellow;
    }

    private static string StateOf(ResourceView r)
    {
        if (r.Failed)
        {
            return "FAILED";
        }

        return r.PendingTask is { } task ? StatusPrinter.PendingLabel(task) ?? r.Role : r.Role;
    }

    private static string Places(ResourceView r) => string.Join(' ', r.On.Select(o => o.Node.Name));

    private static string Address(CibDocument cib, string rsc)
    {
        XElement? e = CibEdits.Resource(cib, rsc);
        if ((e is null ? null : ResourceQueries.Effective(cib, e, "param", "ip")) is { } ip)
        {
            return $"{ip} ({rsc})";
        }

        return rsc;
    }
}
