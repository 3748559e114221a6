using System.Diagnostics;
using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Placing;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Cluster;

/// <summary>What <c>--wait</c> does. Throws <see cref="CibException"/>.</summary>
internal static class ClusterWait
{
    /// <summary>A long preempt-delay, or a script that hangs, must not hold up every other command.</summary>
    private const int FailbackSeconds = 30, PollMs = 250;

    /// <summary>Returns when nothing moves any more, with a warning for each failback that still waits.</summary>
    public static List<string> UntilSettled(ControlConnection daemon, double seconds, bool awaitsFailback = true)
    {
        var clock = Stopwatch.StartNew();
        AwaitIdle();
        double limit = Math.Min(seconds, clock.Elapsed.TotalSeconds + FailbackSeconds);
        var pending = awaitsFailback ? Failbacks(daemon) : [];
        while (pending.Count > 0 && clock.Elapsed.TotalSeconds < limit)
        {
            Thread.Sleep(PollMs);
            pending = Failbacks(daemon);
        }

        if (pending.Count == 0)
        {
            // The end of a node's wait begins the move.
            AwaitIdle();
        }

        return pending.ConvertAll(static text => $"a failback is still to come: {text}");

        void AwaitIdle() => daemon.Call(ControlCommand.WaitIdle, null,
            ("timeout", Math.Max(0, seconds - clock.Elapsed.TotalSeconds).ToString(CultureInfo.InvariantCulture)));
    }

    /// <summary>A warning for each stopped resource that the status counts as an outage.</summary>
    public static List<string> StoppedServices(ControlConnection daemon) => IfReadable(daemon, () =>
    {
        var overview = new ClusterOverview(LocalFacts.Ask(daemon), DateTimeOffset.Now);
        return
        [
            .. from problem in overview.Model.FloatingIps.Count > 0 ? new Verdict(overview, []).Problems : []
               where problem is { Reason: Reason.ResourceStopped, Impact: Impact.Outage }
               select problem.Sentence,
        ];
    });

    private static List<string> Failbacks(ControlConnection daemon) => IfReadable(daemon, () =>
    {
        var cib = new LiveCibSource(daemon).Query();
        return PendingFailbacks.Of(
            PlacementFacts.Of(cib.Root, DateTimeOffset.Now, LocalFacts.Readers.Patterns), LocalFacts.ModelOf(cib));
    });

    /// <summary>The wait itself succeeds also if an ACL hides the CIB, or the scheduler fails on it.</summary>
    private static List<string> IfReadable(ControlConnection daemon, Func<List<string>> read)
    {
        List<string> found = [];
        try
        {
            _ = FaultFindings.SchedulerFailure(daemon.Membership(), () => found = read());
            return found;
        }
        catch (CibException)
        {
            return [];
        }
    }
}
