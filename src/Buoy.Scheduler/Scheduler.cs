using System.Xml.Linq;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler;

/// <summary>Options of one run that the CIB does not hold.</summary>
public sealed record SchedulerOptions
{
    /// <summary>If set, overrides the CIB's <c>have-quorum</c>.</summary>
    public bool? HasQuorum { get; init; }

    /// <summary>The CIB is a saved copy whose secret parameters may be hidden: they do not count as changed.</summary>
    public bool Sanitized { get; init; }

    /// <summary>Whether to record the reasons for and against each node, for an explanation.</summary>
    internal bool KeepNotes { get; init; }

    /// <summary>Take the CIB's <c>execution-date</c> as the time, where it has one.</summary>
    public bool UseExecutionDate { get; init; }
}

/// <summary>
/// Decides where every resource shall run and in which role, and which actions that takes, in which order. It is a pure
/// function: the same CIB and time give the same transition. design/scheduler.md describes how.
/// </summary>
public static class Scheduler
{
    internal const int InfinityScore = Score.Infinity;

    /// <summary>The transition for a CIB (configuration and status) at a time.</summary>
    /// <param name="cib">The <c>cib</c> element; it is only read.</param>
    /// <param name="now">The time that expiries, rules and limits are judged by.</param>
    /// <param name="o">The options of the run, or null to let the CIB alone decide.</param>
    public static Transition Compute(
        XElement cib, DateTimeOffset now, PatternMatcher patterns, SchedulerOptions? o = null)
    {
        return Run.Unpack(cib, now, o).Decide(patterns).ToTransition();
    }
}
