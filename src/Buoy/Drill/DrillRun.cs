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
    private const int PollMs = 100, ProbesAtRest = 15, FailedInARow = 2;

    /// <summary>What went wrong on the two ways.</summary>
    public List<string> Run(CancellationToken interrupted)
    {
        using var constraint = new DrillConstraint(daemon, plan.Ip.Resource, limit + TimeSpan.FromMinutes(1));
        constraint.Prefer(plan.To, plan.Facts.Cib.Version);
        string? there = Arrive(plan.To, interrupted) ?? ProveTarget();
        constraint.Prefer(plan.From);
        return [.. new[] { there, Arrive(plan.From, CancellationToken.None) }.OfType<string>()];
    }

    /// <summary>Null: the node has the floating IP, and every frontend responds.</summary>
    private string? Arrive(string node, CancellationToken interrupted)
    {
        var clock = Stopwatch.StartNew();
        int[]? counts = null;
        while (!interrupted.WaitHandle.WaitOne(PollMs))
        {
            if (counts is null && IsIdle())
            {
                if (!Owners().SequenceEqual([node]))
                {
                    return $"{node} did not take {plan.Ip.Address}: buoy status says why";
                }

                say($"{node} has {plan.Ip.Address} after {clock.Elapsed.TotalSeconds:0.0} s");
                counts = [.. probes.Select(static p => p.Count)];
            }

            // Only probes that began after the move count.
            var fresh = probes.Zip(counts ?? [], static (p, old) => (Probe: p, Count: p.Count - old - 1)).ToList();
            if (fresh.Find(static f => Math.Min(f.Count, -f.Probe.Streak) >= FailedInARow).Probe is { } failing)
            {
                return $"{failing.Frontend.Name} fails on {node}";
            }

            if (counts is not null && fresh.TrueForAll(static f => f.Count >= ProbesAtRest && f.Probe.Streak > 0))
            {
                return null;
            }

            if (clock.Elapsed > limit)
            {
                return $"the move to {node} was not complete after {limit.TotalSeconds:0} s";
            }
        }

        return "it was interrupted";
    }

    /// <summary>While this node drains it keeps the address, so its own probes say nothing about the target.</summary>
    private string? ProveTarget()
    {
        if (plan.To == plan.Facts.Membership.NodeName || !probes.Exists(static p => p.IsLocal))
        {
            return null;
        }

        say($"This node still drains and answers its own probes, so {plan.To} is probed at its own address");
        return probes.Find(p => plan.AddressOf(plan.To) is not { } address || !p.RespondsAt(address).Result) is { } mute
            ? $"{mute.Frontend.Name} could not be confirmed on {plan.To}; run the drill there" : null;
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
