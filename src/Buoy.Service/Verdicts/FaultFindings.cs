using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>Reports Buoy's own internal faults to the operator.</summary>
public static class FaultFindings
{
    private const int RecentSeconds = 600;

    public static IEnumerable<string> Lines(MembershipReport membership) =>
        from f in membership.Faults ?? []
        orderby f.At descending
        select $"{f.Part} on {f.Node}: {f.Count}, last at {Cib.CibTime.FromUnix(f.At).ToLocalTime():MM-dd HH:mm:ss}: "
            + f.Text.ReplaceLineEndings(" ");

    /// <summary>
    /// Reports faults that are recent or have disabled a component. A daemon restart, a directory that is polled
    /// instead of watched, and a replaced file are left out, because they are already resolved when they are counted.
    /// </summary>
    public static IEnumerable<Finding> Problems(ClusterFacts facts, DateTimeOffset now) =>
        from f in facts.Membership.Faults ?? []
        where f.IsOff || (now.ToUnixTimeSeconds() - f.At < RecentSeconds
            && f.Part is not (FaultReport.DaemonExit or FaultReport.StoredFile or FaultReport.Scheduler or "watch"))
        select new Finding(Health.Warning,
            f.IsOff ? $"A fault has switched {f.Part} off on {f.Node}" : $"A fault on {f.Node}, in {f.Part}", "")
        {
            Reason = Reason.Fault, Quote = f.Text,
            Advice = $"On {f.Node}: {facts.Report()}{(f.IsOff ? $", then {facts.Restart()}" : "")}",
        };

    /// <summary>
    /// Runs code that uses the scheduler. Returns the error message, or null on success. If the scheduler has already
    /// failed in the daemon, the code is not run, because it might crash this process.
    /// </summary>
    public static string? SchedulerFailure(MembershipReport? membership, Action use)
    {
        if (membership?.Faults?.FirstOrDefault(static f => f.IsOff && f.Part == FaultReport.Scheduler) is { } off)
        {
            return off.Text;
        }

        try
        {
            use();
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e.Message;
        }
    }

    /// <summary>Builds the result of <c>buoy status</c>, even if the scheduler fails.</summary>
    public static ServiceSummary Summarize(ClusterFacts facts, DateTimeOffset now, IReadOnlyList<ServerRow> rows)
    {
        ServiceSummary? summary = null;
        if (SchedulerFailure(facts.Membership, () => summary = ServiceSummary.Of(new(facts, now), rows)) is { } why)
        {
            return new(ServiceState.Critical, "the scheduler fails on this configuration, so nothing fails over")
            {
                FailoverReady = false, Faults = [.. Lines(facts.Membership)],
                Nodes = facts.Membership.Members.DistinctBy(static m => m.Name)
                    .ToDictionary(static m => m.Name, static m => m.Present ? "online" : "offline"),
                Problems = [new(ServiceState.Critical, why.ReplaceLineEndings(" "), Repair(facts), "scheduler_fails")],
            };
        }

        return summary!;
    }

    private static string Repair(ClusterFacts facts) =>
        $"Undo the last change with {(facts.IsPod ? "buoy " : "")}cibadmin. Then: {facts.Report()}";
}
