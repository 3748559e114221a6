using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux.Processes;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Probes;

internal sealed record ProbeOutcome(string Node, Probe Probe, ProbeResult Result);

/// <summary>Has all nodes run probes now, for <c>buoy probe add</c>, an apply and a drill.</summary>
internal static class ProbeRound
{
    /// <summary>The time allowed for the messages between the nodes, beyond the probes' own time limit.</summary>
    private const int SpareSeconds = 10;

    /// <param name="isOptional">
    /// Returns whether a probe is optional on a node; see <see cref="ProbeRequest.Optional"/>.
    /// </param>
    public static List<ProbeOutcome> Run(
        ControlConnection daemon, ClusterOverview o, IEnumerable<Probe> probes, int requests,
        Func<string, Probe, bool>? isOptional = null)
    {
        var asked = from node in o.Facts.Membership.Members
                    let own = probes.Where(probe => o.Probes.RunnersOf(probe).Contains(node.Name)).ToList()
                    where node.Present && own.Count > 0
                    let request = new ProbeRequest(own, requests)
                    {
                        Optional = own.FindAll(probe => isOptional?.Invoke(node.Name, probe) == true),
                    }
                    select Threads.Run("probes", () => Ask(daemon, node, request));
        return [.. asked.ToList().SelectMany(static task => task.Result)];
    }

    /// <summary>Runs the stored probes. Returns a description of those that fail, or null if all pass.</summary>
    public static string? Confirm(ControlConnection daemon, Action<string> report)
    {
        var o = new ClusterOverview(LocalFacts.Ask(daemon), DateTimeOffset.Now);
        var outcomes = Run(daemon, o, o.Probes.All, ProbeRequest.Tries);
        if (Failures(outcomes) is [_, ..] failures)
        {
            return string.Join("; ", failures);
        }

        foreach (var same in outcomes.GroupBy(static outcome => outcome.Probe.Url))
        {
            report($"the probe {same.Key} passes on {Nodes(same)}");
        }

        return null;
    }

    public static List<string> Failures(IEnumerable<ProbeOutcome> outcomes) =>
    [
        .. from outcome in outcomes
           where !outcome.Result.Passed
           group outcome by (outcome.Probe, outcome.Result.Got) into same
           select same.Key.Probe.DescribeFailure(Nodes(same), same.Key.Got),
    ];

    public static string Nodes(IEnumerable<ProbeOutcome> outcomes) =>
        string.Join(" and ", outcomes.Select(static outcome => outcome.Node).Distinct());

    private static IEnumerable<ProbeOutcome> Ask(ControlConnection shared, MemberReport node, ProbeRequest request)
    {
        // The node's regular run of each probe may be ahead of these requests.
        int requests = request.Probes.Count * (request.Requests + 1);
        int seconds = ProbeGate.SecondsFor(requests, request.Probes.Max(static probe => probe.Timeout)) + SpareSeconds;
        using var daemon = shared.Another(TimeSpan.FromSeconds(seconds + SpareSeconds));
        List<ProbeResult> results;
        try
        {
            string response = daemon.Call(ControlCommand.Probe,
                ProbeRequest.Prefix + JsonSerializer.Serialize(request, ControlJson.Default.ProbeRequest),
                ("node", $"{node.NodeId}"), ("timeout", $"{seconds}"));
            if (response is not ['[', ..])
            {
                throw new CibException(ControlStatus.Error, response);
            }

            results = JsonSerializer.Deserialize(response, ControlJson.Default.ListProbeResult)!;
        }
        catch (CibException e)
        {
            var missing = new ProbeResult(false, $"no result ({e.Message})") { IsOwnFault = true };
            results = [.. request.Probes.Select(_ => missing)];
        }

        return request.Probes.Zip(results, (probe, result) => new ProbeOutcome(node.Name, probe, result));
    }
}
