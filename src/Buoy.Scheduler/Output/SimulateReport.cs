using System.Globalization;
using System.Text;
using System.Xml.Linq;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Output;

/// <summary>Selects what a report contains, in addition to the current cluster status.</summary>
public sealed record SimulateParts
{
    /// <summary>Status, summary, execution and the status after it (<c>-S</c>).</summary>
    public static readonly SimulateParts All = new() { Summary = true, Simulate = true };

    /// <summary>Whether to show the transition summary (<c>-R</c>).</summary>
    public bool Summary { get; init; }

    /// <summary>Execute the transition and show the result (<c>-S</c>).</summary>
    public bool Simulate { get; init; }

    /// <summary>The scores (<c>-s</c>).</summary>
    public bool Scores { get; init; }

    /// <summary>Capacities of the nodes before and after the assignment (<c>-U</c>).</summary>
    public bool Utilization { get; init; }

    /// <summary>The events that are injected before the scheduler runs.</summary>
    public Injections Events { get; init; } = new();

    /// <summary>Operations that are to fail when they come (<c>-F</c>).</summary>
    public IReadOnlyList<OperationSpec> Failures { get; init; } = [];

    /// <summary>Whether the given CIB may be modified, because the caller no longer needs it as it was.</summary>
    public bool InPlace { get; init; }

    /// <summary>
    /// Whether the CIB after the execution is needed only for the revised cluster status, so that details can be left
    /// out.
    /// </summary>
    public bool Brief { get; init; }
}

/// <summary>What crm_simulate prints for one CIB (scheduler.md, "Output").</summary>
public sealed class SimulateReport
{
    private readonly Run _run;
    private readonly StringBuilder _text = new();

    private SimulateReport(
        XElement cib, DateTimeOffset now, PatternMatcher patterns, SimulateParts parts, string? timeLine)
    {
        _run = Run.Unpack(cib, now, Saved);
        string before = parts.Utilization ? UtilizationText("Original", _run.Cluster) : "";
        Status(_text, _run.Cluster);
        int begin = _text.Length;
        const string Current = "Current cluster status:";
        StatusBlocks(_text, _run.Cluster, Current);

        // Where nothing is under way and nothing has to be done, the status afterwards is the one before.
        string? unchanged = null;
        if (parts.Simulate && !parts.Events.Any && _run.Cluster.AllLeafs().All(l => l.PendingNode is null))
        {
            unchanged = _text.ToString(begin + Current.Length, _text.Length - begin - Current.Length);
        }

        if (parts.Events.Any)
        {
            if (!parts.InPlace)
            {
                cib = new XElement(cib);
            }

            Section(_text, "Performing Requested Modifications:", parts.Events.Apply(cib, now));
            parts = parts with { InPlace = true };
            _run = Run.Unpack(cib, now, Saved);
        }

        _run = _run.Decide(patterns);
        Transition = _run.ToTransition();
        Utilization = parts.Utilization ? before + UtilizationText("Remaining", _run.Cluster) : "";
        if (parts.Scores)
        {
            Section(_text, "Assignment Scores:", Scores.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        }

        if (parts.Utilization)
        {
            Section(_text, "Utilization Information:", Utilization.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        }

        if (parts.Summary)
        {
            Section(_text, "Transition Summary:", Transition.Summary);
        }

        CibAfter = cib;
        if (parts.Simulate)
        {
            CibAfter = parts.InPlace ? cib : new XElement(cib);
            Section(_text, "Executing Cluster Transition:", []);
            Simulation.ExecuteInPlace(CibAfter, Transition, now, parts.Failures, _text, parts.Brief);
            if (timeLine is not null)
            {
                _text.Append(timeLine).Append('\n');
            }

            _text.Append('\n');
            const string Revised = "Revised Cluster Status:";
            if (unchanged is not null && Transition.Synapses.Count == 0)
            {
                _text.Append(Revised).Append(unchanged);
            }
            else
            {
                StatusBlocks(_text, After(CibAfter, now), Revised);
            }
        }
    }

    public Transition Transition { get; }

    /// <summary>The whole output of <c>-S</c>.</summary>
    public string Text => _text.ToString();

    /// <summary>
    /// The same output as <see cref="Text"/>, without a copy. That of a large cluster has many megabytes.
    /// </summary>
    internal StringBuilder Pieces => _text;

    /// <summary>The score lines of <c>-s</c>.</summary>
    public string Scores => ScoreText(Transition);

    /// <summary>The capacity lines of <c>-U</c>; empty where they were not asked for.</summary>
    public string Utilization { get; }

    /// <summary>The CIB after the simulated execution.</summary>
    public XElement CibAfter { get; }

    /// <summary>The transition for Graphviz (<c>-D</c>).</summary>
    /// <param name="all">Whether to include optional actions (<c>-a</c>).</param>
    public string Dot(bool all = false) => DotGraph.Write(_run.Cluster, all);

    /// <summary>Runs the scheduler and, if asked, its transition.</summary>
    /// <param name="cib">The input; only read, unless <see cref="SimulateParts.InPlace"/>.</param>
    /// <param name="now">The time, unless the CIB has an execution-date and <paramref name="setTime"/> is null.</param>
    /// <param name="parts">What the report contains, or null for what <c>-S</c> prints.</param>
    /// <param name="setTime">The text of an explicit time, as the user gave it.</param>
    public static SimulateReport Create(
        XElement cib, DateTimeOffset now, PatternMatcher patterns, SimulateParts? parts = null, string? setTime = null)
    {
        string? timeLine = null;
        if (setTime is not null)
        {
            timeLine = $"Setting effective cluster time: {setTime}";
        }
        else if (Values.Epoch((string?)cib.Attribute("execution-date")) is { } date)
        {
            now = date;
            string written = date.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
            timeLine = $"Using the original execution date of: {written}Z";
        }

        var report = new SimulateReport(cib, now, patterns, parts ?? SimulateParts.All, timeLine);
        string first = (string?)cib.Attribute("validate-with") == "none"
            ? "Schema validation is off, because this CIB has validate-with=none.\n"
            : "";
        report._text.Insert(0, first + (timeLine is null ? "" : timeLine + "\n"));
        return report;
    }

    /// <summary>
    /// Returns the cluster's state after the transition. Operations that were pending before count as finished.
    /// </summary>
    private static Cluster After(XElement after, DateTimeOffset now)
    {
        Cluster cluster = Run.Unpack(after, now, Saved).Cluster;
        foreach (Resource leaf in cluster.AllLeafs())
        {
            leaf.PendingTask = null;
        }

        return cluster;
    }

    private static readonly SchedulerOptions Saved = new() { Sanitized = true };

    private static string ScoreText(Transition transition)
    {
        var text = new StringBuilder();
        foreach (ScoreLine s in transition.Scores)
        {
            if (s.Function == "promotion")
            {
                string place = s.Node.Length == 0 ? "(inactive)" : $"on {s.Node}";
                text.Append($"{s.Resource} promotion score {place}: {s.Score}\n");
            }
            else
            {
                text.Append($"{s.Function}: {s.Resource} allocation score on {s.Node}: {s.Score}\n");
            }
        }

        return text.ToString();
    }

    private static void Section(StringBuilder text, string title, IEnumerable<string> lines)
    {
        text.Append('\n').Append(title).Append('\n');
        string bullet = title.StartsWith("Performing", StringComparison.Ordinal) ? "" : "  * ";
        foreach (string line in lines)
        {
            bool bulleted = line.StartsWith("* ", StringComparison.Ordinal);
            text.Append(bulleted ? "  " : bullet).Append(line).Append('\n');
        }
    }

    private static string UtilizationText(string word, Cluster cluster)
    {
        var text = new StringBuilder();
        foreach (Node node in cluster.Nodes)
        {
            text.Append(CultureInfo.InvariantCulture, $"{word}: {node.Name} capacity:");
            foreach ((string name, int capacity) in node.Capacity.OrderBy(p => p.Key, StringComparer.Ordinal))
            {
                text.Append(CultureInfo.InvariantCulture, $" {name}={capacity}");
            }

            text.Append('\n');
        }

        return text.ToString();
    }

    private static void Status(StringBuilder text, Cluster cluster)
    {
        if (cluster.Options.MaintenanceMode)
        {
            text.Append($"\n{PacemakerTexts.Unmanaged}\n{PacemakerTexts.UnmanagedDetail}\n\n");
        }

        if (cluster.DisabledCount > 0 || cluster.BlockedCount > 0)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"{cluster.DisabledCount} of {cluster.InstanceCount} resource instances DISABLED and "
                + $"{cluster.BlockedCount} BLOCKED from further action due to failure\n\n");
        }
    }

    private static void StatusBlocks(StringBuilder text, Cluster cluster, string title)
    {
        ClusterStatus status = ClusterStatus.Of(cluster);
        text.Append(title).Append("\n  * Node List:\n");
        foreach (string line in StatusText.NodeList(status))
        {
            text.Append("    ").Append(line).Append('\n');
        }

        text.Append("\n  * Full List of Resources:\n");
        foreach (string line in StatusText.Resources(status))
        {
            text.Append("    ").Append(line).Append('\n');
        }
    }
}
