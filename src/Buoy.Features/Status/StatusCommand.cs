using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Status;

/// <summary><c>buoy status</c>. Its first line and its exit status are those of a Nagios plugin.</summary>
internal static class StatusCommand
{
    /// <summary>The limits that keep the output on one screen.</summary>
    private const int MaxRows = 3, MaxProblems = 5;

    public static Command Create()
    {
        var json = new Option<bool>("--json") { Description = "print everything as JSON" };
        var wait = new Option<bool>("--wait") { Description = "return at OK, or at the time limit" };
        var timeout = new Option<ushort>("--timeout")
        {
            Description = "time limit of --wait", HelpName = "SECONDS", DefaultValueFactory = static _ => 60,
        };
        var root = new Command("status", "Says whether clients are served, by which node, whether a failover would "
            + "work now, and what to do if not. The exit status is 0 (OK), 1 (warning), 2 (critical) or 3 (unknown)."
            + "\n\nExample: buoy status --wait --timeout 120")
        {
            json, wait, timeout,
        };
        root.SetAction(p =>
        {
            var summary = p.GetValue(wait)
                ? StatusQuery.AskUntil(p.GetValue(timeout), s => IsDenied(s) || IsOkAtRest(s))
                : StatusQuery.Ask();
            if (p.GetValue(json))
            {
                Console.WriteLine(JsonSerializer.Serialize(summary, SummaryJson.Default.ServiceSummary));
            }
            else
            {
                Console.WriteLine(string.Join('\n', Lines(summary)));
            }

            return (int)summary.State;
        });
        return root;
    }

    public static IEnumerable<string> Lines(ServiceSummary s)
    {
        yield return s.FirstLine();
        if (s.State == ServiceState.Unknown)
        {
            foreach (var cause in s.Problems)
            {
                yield return $"\n{"Cause",-13}{cause.Text}\n{"  To do",-13}{cause.Advice}";
            }

            yield break;
        }

        (string Label, IEnumerable<string> Values)[] rows =
        [
            ("Floating IP", s.FloatingIps.GroupBy(static ip => string.Join(" and ", ip.Nodes.DefaultIfEmpty("no node")))
                .Select(static g => $"{string.Join(", ", Few(g.Select(static ip => ip.Address)))} on {g.Key}")),
            ("Clients", s.Clients.Select(c =>
                $"{c.At} {c.State}: {c.Arrived} arrived, {c.Accepted} accepted, {c.Answered} responses"
                + (s.ActiveNodes.Count > 0 ? $" on {c.Node}" : ""))),
            ("Probes", ProbeLines(s)),
            ("Alerts", s.Alerts is null ? [] : [s.Alerts]),
            ("Failover", s.Failover),
            ("Failback", s.Failback),
            ("Nodes", [string.Join("; ", s.Nodes.GroupBy(static n => n.Value, static n => n.Key)
                .Select(static g => $"{string.Join(", ", Few(g))} {g.Key}"))]),
            ("Servers", s.Servers is null ? [] : [$"{s.ServersUp} of {s.Servers} up, seen from this node"]),
            ("Taken out", s.HeldServers.Select(static h => $"{h.Key} ({h.Value}), until buoy server ready")),
            ("Paused", HoldText.Pauses(s.PausedSites, DateTimeOffset.Now)),
            ("Blocked", HoldText.Blocks(s.Blocks, s.LatestBlocks, MaxRows, DateTimeOffset.Now)),
            ("Draining", s.DrainingConnections == 0 ? [] : [$"{s.DrainingConnections} open; buoy drain lists them"]),
            ("Last event", s.LastEvent is null ? [] : [s.LastEvent]),
            ("Faults", s.Faults),
            ("Not checked", s.NotChecked),
        ];
        yield return "";
        foreach (string row in rows.SelectMany(r => Few(r.Values).Select((v, i) => $"{(i > 0 ? "" : r.Label),-13}{v}")))
        {
            yield return row;
        }

        foreach (var (i, line) in ActiveNodes.Lines(s.ActiveNodes).Index())
        {
            yield return i == 0 ? $"\n{"Active nodes",-13}{line}" : $"{"",-13}{line}";
        }

        foreach (string line in ProblemLines(s))
        {
            yield return line;
        }
    }

    public static IEnumerable<string> ProblemLines(ServiceSummary s)
    {
        foreach (var (i, problem) in s.Problems.Take(MaxProblems).Index())
        {
            string separator = i == 0 ? "\n" : "";
            string advice = problem.Advice is null ? "" : $"\n{"  To do",-13}{problem.Advice}";
            yield return $"{separator}{problem.State,-13}{problem.Text}{advice}";
        }

        if (s.Problems.Count > MaxProblems)
        {
            yield return $"and {s.Problems.Count - MaxProblems} more problems: buoy status --json";
        }
    }

    private static IEnumerable<string> ProbeLines(ServiceSummary s)
    {
        if (s.Probes.Count == 0 && s.FloatingIps.Count > 0)
        {
            return ["none; to have the nodes ask as a client does: buoy probe add URL"];
        }

        return s.Probes.Select(p => $"{p.Url}{(s.FloatingIps.Count > 1 ? $" at {p.Address}" : "")} {p.Describe()}");
    }

    private static IEnumerable<string> Few(IEnumerable<string> values)
    {
        var all = values.ToList();
        if (all.Count <= MaxRows)
        {
            return all;
        }

        return [.. all.Take(MaxRows - 1), $"and {all.Count - MaxRows + 1} more"];
    }

    private static bool IsDenied(ServiceSummary summary) =>
        summary.State == ServiceState.Unknown && Control.ControlClient.IsDenied();

    /// <summary>
    /// Returns true if the status is OK and the cluster is idle. Right after a change the status is still OK only
    /// because nothing has moved yet.
    /// </summary>
    private static bool IsOkAtRest(ServiceSummary summary)
    {
        using var daemon = Control.ControlClient.TryConnect(null, TimeSpan.FromSeconds(5));
        return summary.State == ServiceState.Ok && summary.Probes.All(static probe => probe.WaitsOn.Count == 0)
            && daemon?.Call(Control.ControlCommand.WaitIdle, null, ("timeout", "1")).Status
                != Control.ControlStatus.Timeout
            && StatusQuery.Ask().State == ServiceState.Ok;
    }
}

[JsonSourceGenerationOptions(
    WriteIndented = true, UseStringEnumConverter = true, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(ServiceSummary))]
internal sealed partial class SummaryJson : JsonSerializerContext;
