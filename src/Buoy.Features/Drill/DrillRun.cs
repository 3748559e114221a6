using System.Diagnostics;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Drill;

/// <summary>
/// Performs the two moves of a drill while the probes run. The move back happens even if the first move fails.
/// </summary>
/// <param name="limit">The time limit for each move.</param>
internal sealed class DrillRun(
    ControlConnection daemon, DrillPlan plan, List<ProbeSeries> probes, TimeSpan limit, Action<string> report)
{
    private const int PollMs = 100, CountedMs = 2500, ProbesAtRest = 15, FailedInARow = 2;

    /// <summary>The minimum time on the other node, unless the probes fail there.</summary>
    public TimeSpan Stay { get; init; }

    /// <summary>Moves the floating IP there and back, and returns what went wrong.</summary>
    public List<string> Run(CancellationToken interrupted)
    {
        using var constraint = new DrillConstraint(daemon, plan.Ip.Resource, limit + Stay + TimeSpan.FromMinutes(1));
        constraint.Prefer(plan.To, plan.Facts.Cib.Version);
        string? there = Arrive(plan.To, Stay, interrupted);
        constraint.Prefer(plan.From);
        return [.. new[] { there, Arrive(plan.From, TimeSpan.Zero, CancellationToken.None) }.OfType<string>()];
    }

    /// <summary>
    /// Waits until the node has the floating IP and every frontend responds. Returns what went wrong, or null.
    /// </summary>
    private string? Arrive(string node, TimeSpan stay, CancellationToken interrupted)
    {
        var clock = Stopwatch.StartNew();
        int[]? counts = null;
        var leavesAt = TimeSpan.MaxValue;
        while (!interrupted.WaitHandle.WaitOne(PollMs))
        {
            if (counts is null && IsIdle() && !IsHandingOver())
            {
                if (!Owners().SequenceEqual([node]))
                {
                    return $"{node} did not take {plan.Ip.Address}: buoy status says why";
                }

                report($"{node} has {plan.Ip.Address} after {clock.Elapsed.TotalSeconds:0.0} s");
                if (ConfirmOverTheWire(node) is { Length: > 0 } fault)
                {
                    return fault;
                }

                counts = [.. probes.Select(static p => p.Count)];
                leavesAt = clock.Elapsed + TimeSpan.FromMilliseconds(
                    node == plan.To ? Math.Max(stay.TotalMilliseconds, CountedMs) : 0);
            }

            // Only probes that began after the move count.
            var fresh = probes.Zip(counts ?? [], static (p, old) => (Probe: p, Count: p.Count - old - 1)).ToList();
            if (fresh.Find(static f => Math.Min(f.Count, -f.Probe.Streak) >= FailedInARow).Probe is { } failing)
            {
                return $"{failing.Frontend.Name} fails on {node}";
            }

            bool isDone = clock.Elapsed >= leavesAt
                && fresh.TrueForAll(static f => f.Count >= ProbesAtRest && f.Probe.Streak > 0);
            string? counted = node == plan.To ? FaultInCounters(node, isDone) : null;
            if (isDone || counted is not null)
            {
                return counted ?? FaultOfStoredProbes(node);
            }

            if (clock.Elapsed > limit + (counts is null ? TimeSpan.Zero : leavesAt))
            {
                return $"the move to {node} was not complete after {limit.TotalSeconds:0} s; see that node's log";
            }
        }

        return "it was interrupted";
    }

    private string? FaultOfStoredProbes(string node)
    {
        if (Probes.ProbeRound.Confirm(daemon, report) is { } failure)
        {
            return $"while {node} is active, {failure}";
        }

        return null;
    }

    /// <summary>
    /// Has the frontends probed from the node without the floating IP, because the active node's own probes only use
    /// loopback. Returns the failures, or an empty string.
    /// </summary>
    private string ConfirmOverTheWire(string node)
    {
        var check = new RemoteFrontendCheck(node, plan.AddressOf(node)?.ToString(), IsReturn: node == plan.From,
            [.. probes.Select(static p => new RemoteCheckTarget(p.Frontend.Name, $"{p.Frontend.At}", p.Frontend.IsHttp,
                p.Frontend.IsTls, p.Frontend.NeedsProxyLine, p.Before.Reach))]);
        if (node != plan.Facts.Membership.NodeName)
        {
            // Connections that this node answers itself would keep its drain going.
            probes.ForEach(static p => p.IsPaused = p.Frontend.IsServedLocally().Result);
            string fault = check.Run();
            probes.ForEach(static p => p.IsPaused = false);
            return fault;
        }

        try
        {
            if (check.IsReturn)
            {
                return "";
            }

            return daemon.Call(ControlCommand.Probe, check.ToJson(),
                ("node", $"{plan.Facts.Membership.Members.First(m => m.Name == plan.From).NodeId}"));
        }
        catch (CibException e)
        {
            return $"{plan.From} did not probe {node} ({e.Message}); run the drill there";
        }
    }

    /// <summary>
    /// Returns a failure that the node's traffic counters show, or null. They reveal two things that probes miss: a TCP
    /// connection stays open while the balancer tries in vain to reach a server, and real clients may fail where the
    /// nodes do not.
    /// </summary>
    private string? FaultInCounters(string node, bool isFinal)
    {
        var traffic = daemon.Membership().Traffic ?? [];
        var served = probes.Where(static p => p.Before.Reach == ProbeProgress.Service).Select(static p => p.Frontend);
        foreach (var at in traffic.Where(t => t.Node == node))
        {
            foreach (var port in at.Ports ?? [])
            {
                bool answeredNone = port is { State: PortState.Idle, Accepted: > 0, Answered: 0 };
                foreach (var frontend in served.Where(f => $"{f.At}" == ClientFindings.Name(at, port.Port)))
                {
                    if (port.IsFailing || (isFinal && !frontend.MayRefuse && answeredNone))
                    {
                        return $"{frontend.Name} fails on {node}: no connection got a response";
                    }
                }
            }
        }

        return null;
    }

    private IEnumerable<string> Owners() => ResourceQueries.NodesOf(
        new StatusView(new LiveCibSource(daemon).Query(), DateTimeOffset.Now), plan.Ip.Resource);

    private bool IsHandingOver() =>
        new ClusterOverview(LocalFacts.Ask(daemon), DateTimeOffset.Now).Handover(plan.Ip.Resource) is not null;

    private bool IsIdle()
    {
        try
        {
            daemon.Call(ControlCommand.WaitIdle, null, ("timeout", "1"));
            return true;
        }
        catch (CibException e) when (e.Status == ControlStatus.Timeout)
        {
            return false;
        }
    }
}
