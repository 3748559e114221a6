using System.Diagnostics;
using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Placing;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Cluster;

/// <summary>Implements <c>--wait</c>. Throws <see cref="CibException"/>.</summary>
internal static class ClusterWait
{
    /// <summary>
    /// The wait for a failback is limited, because a long preempt-delay or a hanging script must not block every
    /// command.
    /// </summary>
    private const int FailbackSeconds = 30, PollMs = 250;

    /// <summary>Waits until the cluster is idle. Returns a warning for each failback that is still pending.</summary>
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
            // The failback starts when a node's delay ends, so wait for that move too.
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

    /// <summary>
    /// Returns an empty list if an ACL hides the CIB or the scheduler fails on it, so that the wait still succeeds.
    /// </summary>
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
