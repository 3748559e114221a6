using System.Diagnostics;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;

namespace Buoy.Drill;

/// <summary>The two moves of a drill, while the probes run. The way back is taken whatever happens.</summary>
/// <param name="limit">For each move.</param>
internal sealed class DrillRun(
    ControlConnection daemon, DrillPlan plan, List<ProbeSeries> probes, TimeSpan limit, Action<string> say)
{
    private const int PollMs = 100, DrainMs = 4000, ProbesAtRest = 15, FailedInARow = 2;

    /// <summary>The least time on the other node, unless the probes fail there.</summary>
    public TimeSpan Stay { get; init; }

    /// <summary>What went wrong on the two ways.</summary>
    public List<string> Run(CancellationToken interrupted)
    {
        using var constraint = new DrillConstraint(daemon, plan.Ip.Resource, limit + Stay + TimeSpan.FromMinutes(1));
        constraint.Prefer(plan.To, plan.Facts.Cib.Version);
        string? there = Arrive(plan.To, Stay, interrupted);
        constraint.Prefer(plan.From);
        return [.. new[] { there, Arrive(plan.From, TimeSpan.Zero, CancellationToken.None) }.OfType<string>()];
    }

    /// <summary>Null: the node has the floating IP, and every frontend responds.</summary>
    private string? Arrive(string node, TimeSpan stay, CancellationToken interrupted)
    {
        var clock = Stopwatch.StartNew();
        int[]? counts = null;
        var leavesAt = TimeSpan.MaxValue;
        while (!interrupted.WaitHandle.WaitOne(PollMs))
        {
            if (counts is null && IsIdle())
            {
                if (!Owners().SequenceEqual([node]))
                {
                    return $"{node} did not take {plan.Ip.Address}: buoy status says why";
                }

                say($"{node} has {plan.Ip.Address} after {clock.Elapsed.TotalSeconds:0.0} s");
                if (node != plan.Facts.Membership.NodeName && ConfirmFromAfar(node, interrupted) is { } fault)
                {
                    return fault;
                }

                counts = [.. probes.Select(static p => p.Count)];
                leavesAt = clock.Elapsed + stay;
            }

            // Only probes that began after the move count.
            var fresh = probes.Zip(counts ?? [], static (p, old) => (Probe: p, Count: p.Count - old - 1)).ToList();
            if (fresh.Find(static f => Math.Min(f.Count, -f.Probe.Streak) >= FailedInARow).Probe is { } failing)
            {
                return $"{failing.Frontend.Name} fails on {node}";
            }

            if (clock.Elapsed >= leavesAt
                && fresh.TrueForAll(static f => f.Count >= ProbesAtRest && f.Probe.Streak > 0))
            {
                return null;
            }

            if (clock.Elapsed > limit + (counts is null ? TimeSpan.Zero : stay))
            {
                return $"the move to {node} was not complete after {limit.TotalSeconds:0} s";
            }
        }

        return "it was interrupted";
    }

    /// <summary>
    /// If this node drains and answers its own probes, they say nothing about the new owner. That is probed at its
    /// own address first. Then the probes pause, because their connections would keep the drain going.
    /// </summary>
    private string? ConfirmFromAfar(string node, CancellationToken interrupted)
    {
        var direct = probes.Where(static p => p.IsAnsweredHere()).Select(p => (Probe: p,
            Result: plan.AddressOf(node) is { } address ? p.ProbeAt(address) : default)).ToList();
        var worse = direct.FindAll(static d => d.Result.Reach < d.Probe.Before.Reach);
        if (worse.Find(static d => d.Result.Reach > Reach.Nothing) is ({ } failing, var result))
        {
            return $"{failing.Frontend.Name} fails on {node}: {result.Text}";
        }

        probes.ForEach(static p => p.IsPaused = true);
        bool Drains() => direct.Exists(static d => d.Probe.IsLocal());
        for (int waited = 0; waited < DrainMs && Drains() && !interrupted.IsCancellationRequested; waited += PollMs)
        {
            Thread.Sleep(PollMs);
        }

        probes.ForEach(static p => p.IsPaused = false);
        if (!Drains())
        {
            return null;
        }

        say($"This node still drains and answers its own probes, so {node} was probed at its own address");

        // On the way back, the probes before the drill have confirmed that node.
        return worse is [var mute, ..] && node == plan.To
            ? $"{mute.Probe.Frontend.Name} could not be confirmed on {node}; run the drill there" : null;
    }

    private IEnumerable<string> Owners() => ResourceQueries.NodesOf(
        new StatusView(new LiveCibSource(daemon).Query(), DateTimeOffset.Now), plan.Ip.Resource);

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
