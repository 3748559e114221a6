using System.Globalization;
using System.Xml.Linq;
using Buoy.Control;

namespace Buoy.Shell.Status;

/// <summary>The history of fencing as Pacemaker's tools print it.</summary>
public static class FencingText
{
    /// <summary>
    /// Returns the headings and lines that <c>crm_mon</c> shows after the resources. Level 1 shows the latest failed
    /// and the pending actions; levels 2 and 3 show all (crm_mon(8), --fence-history).
    /// </summary>
    /// <param name="reports">The fencing actions, newest first.</param>
    public static IEnumerable<(string Heading, IReadOnlyList<string> Lines)> Sections(
        IReadOnlyList<FencingReport> reports, int level)
    {
        if (level <= 0)
        {
            yield break;
        }

        // The short form shows only the newest entry for each node, action and state.
        bool all = level > 1;
        var shown = all ? reports : [.. reports.DistinctBy(r => (r.Target, r.Action, r.State))];
        foreach (var (state, heading) in new[] { ("failed", "Failed Fencing Actions"), ("pending",
            "Pending Fencing Actions"),
            ("success", "Fencing History") })
        {
            string[] lines = [.. shown.Where(r => r.State == state).Select(r => Line(r, all))];
            if (lines.Length > 0 && (all || state != "success"))
            {
                yield return (heading, lines);
            }
        }
    }

    /// <summary>Returns Pacemaker's wording of the action: "turning off", "unfencing" or "reboot".</summary>
    public static string Action(FencingReport r) => r.Action switch
    {
        "off" => "turning off",
        "on" => "unfencing",
        _ => r.Action,
    };

    /// <summary>Builds the <c>fence_event</c> element of a fencing action.</summary>
    public static XElement Event(FencingReport r)
    {
        XAttribute? exitReason = r.Reason is null ? null : new XAttribute("exit-reason", r.Reason);
        XAttribute? delegateNode = r.Delegate is null ? null : new XAttribute("delegate", r.Delegate);
        XAttribute? completed = r.State == "pending" ? null : new XAttribute("completed", Stamp(r.At));
        return new XElement(
            "fence_event",
            new XAttribute("action", r.Action), new XAttribute("target", r.Target), new XAttribute("client", r.Client),
            new XAttribute("origin", r.Origin), new XAttribute("status", r.State), exitReason, delegateNode, completed);
    }

    /// <summary>Formats a Unix time as local time with its UTC offset, or with Z if the offset is zero.</summary>
    public static string Stamp(long seconds)
    {
        var t = DateTimeOffset.FromUnixTimeSeconds(seconds).ToLocalTime();
        return t.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)
            + (t.Offset == TimeSpan.Zero ? "Z" : t.ToString(" zzz", CultureInfo.InvariantCulture));
    }

    private static string Line(FencingReport r, bool all)
    {
        string by = r.Delegate is null ? "" : $" by {r.Delegate}";
        string state = r.State == "success" ? "successful" : r.State;
        string why = r.State == "failed" && r.Reason is { Length: > 0 } ? $" ({r.Reason})" : "";
        string at = r.State == "pending" ? "" : $" at {Stamp(r.At)}";
        return $"{Action(r)} of {r.Target}{by} for {r.Client}@{r.Origin} {(all ? "" : "last ")}{state}{why}{at}";
    }
}
