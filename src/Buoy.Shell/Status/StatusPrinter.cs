using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Output;
using Buoy.Service;

namespace Buoy.Shell.Status;

/// <summary>
/// Formats the terms and lines that crm_mon and crm_resource print. <see cref="StatusReport"/> assembles them.
/// </summary>
public static class StatusPrinter
{
    /// <summary>Prints all resources as crm_resource lists them, without the node names of primitives.</summary>
    public static void Resources(TextWriter o, IStatusView view)
    {
        if (view.Resources.Count == 0)
        {
            o.Write("  * No resources\n");
            return;
        }

        foreach (string line in StatusText.Resources(view.Status))
        {
            o.Write($"  {WithoutNode(line)}\n");
        }
    }

    /// <summary>Removes the node name from a primitive's line. Other lines are returned unchanged.</summary>
    private static string WithoutNode(string line)
    {
        int at = line.LastIndexOf(":\t ", StringComparison.Ordinal);
        if (at < 0)
        {
            return line;
        }

        string[] words = line[(at + 3)..].Split(' ');
        int role = words[0] == "ORPHANED" ? 1 : 0;
        if (words[role] == "FAILED" && words.Length > role + 1 && words[role + 1] == "Promoted")
        {
            role++;
        }

        IEnumerable<string> rest = words.Skip(role + 1);
        if (rest.FirstOrDefault() is { } name && !name.StartsWith('(') && !name.StartsWith('['))
        {
            rest = rest.Skip(1);
        }

        return line[..(at + 3)] + string.Join(' ', words.Take(role + 1).Concat(rest));
    }

    /// <summary>One primitive's line without indentation or node: <c>id (agent): role (flags)</c>.</summary>
    public static string Line(ResourceView r)
    {
        string role = RoleLabel(r);
        var flags = new List<string>();
        Flag(r.PendingTask == "monitor", "Monitoring");
        Flag(r.Disabled, "disabled");
        Flag(r.Promotable && r.TargetRole?.ToLowerInvariant() is "unpromoted" or "slave", "target-role:Unpromoted");
        Flag(r.Blocked, "blocked");
        Flag(!r.Blocked && r.Maintenance, "maintenance");
        Flag(!r.Blocked && !r.Maintenance && !r.Managed, "unmanaged");
        Flag(r.FailureIgnored, "failure ignored");
        string orphaned = r.Removed ? " ORPHANED" : "";
        string flagList = flags.Count > 0 ? $" ({string.Join(", ", flags)})" : "";
        return $"{r.Id}\t({r.Agent}):\t{orphaned} {role}{flagList}";

        void Flag(bool set, string word)
        {
            if (set)
            {
                flags.Add(word);
            }
        }
    }

    /// <summary>Returns the condition that <see cref="Line"/> shows. That line names no nodes.</summary>
    public static ResourceCondition ConditionOf(ResourceView r)
    {
        bool isChanging = r.PendingTask is { } task and not "monitor" && PendingLabel(task) is not null;
        bool isStopped = r.Role == "Stopped" && !isChanging;
        return r switch
        {
            { FailureIgnored: true } => ResourceCondition.FailureIgnored,
            _ when r.Failed || isStopped => ResourceCondition.FailedOrStopped,
            { Blocked: false, Maintenance: false, Managed: false } => ResourceCondition.Unmanaged,
            _ => ResourceCondition.Ok,
        };
    }

    private static string RoleLabel(ResourceView r)
    {
        if (r.Failed)
        {
            return r.Role == "Promoted" ? "FAILED Promoted" : "FAILED";
        }

        if (r.PendingTask is { } task and not "monitor")
        {
            return PendingLabel(task) ?? r.Role;
        }

        return r.Role;
    }

    /// <summary>
    /// Returns the label of a pending operation, such as "Starting", or null if the operation has none.
    /// </summary>
    public static string? PendingLabel(string task) => task switch
    {
        "start" => "Starting",
        "stop" => "Stopping",
        "migrate_to" or "migrate_from" => "Migrating",
        "promote" => "Promoting",
        "demote" => "Demoting",
        "monitor" => "Monitoring",
        _ => null,
    };

    /// <summary>Describes a failed operation in one line.</summary>
    public static string Failure(OperationView f)
    {
        string interval = f.Interval > 0 ? $"{Duration(f.Interval)}-interval " : "";
        string what = f.OpStatus == 0 ? $"returned '{ReturnCode(f.Rc)}'"
            : $"could not be executed ({OpStatus(f.OpStatus)})";
        string reason = f.ExitReason.Length > 0 ? $" ({f.ExitReason})" : "";
        string at = f.LastChange.ToUnixTimeSeconds() > 0 ? $" at {CibDocument.CTime(f.LastChange)}" : "";
        string after = f.ExecTime > 0 ? $" after {Duration(f.ExecTime)}" : "";
        return $"{f.Resource} {interval}{Task(f)} on {f.Node} {what}{reason}{at}{after}";
    }

    /// <summary>Names of OCF return codes.</summary>
    public static string ReturnCode(int rc) => rc switch
    {
        0 => "ok", 1 => "error", 2 => "invalid parameter", 3 => "unimplemented feature", 4 => "insufficient privileges",
        5 => "not installed", 6 => "not configured", 7 => "not running", 8 => "promoted", 9 => "failed promoted",
        189 => "could not be executed", 190 => "degraded", 191 => "promoted (degraded)", 193 => "pending",
        _ => "unknown",
    };

    /// <summary>Names of execution states (pcmk op-status).</summary>
    public static string OpStatus(int status) => status switch
    {
        -1 => "pending", 0 => "complete", 1 => "Cancelled", 2 => "Timed Out", 3 => "Not Supported", 4 => "Error",
        5 => "Hard error", 6 => "Fatal error", 7 => "Not installed", 8 => "Not connected", _ => "unknown",
    };

    /// <summary>
    /// Formats a duration in days, hours, minutes and seconds, with milliseconds only if they are not zero.
    /// </summary>
    private static string Duration(long ms)
    {
        if (ms < 1000)
        {
            return $"{ms}ms";
        }

        long s = ms / 1000;
        string text = "";
        foreach ((long unit, string name) in (ReadOnlySpan<(long, string)>)[(86400, "d"), (3600, "h"), (60, "m")])
        {
            if (s > unit)
            {
                text += $"{s / unit}{name}";
                s %= unit;
            }
        }

        if (ms % 1000 != 0)
        {
            return $"{text}{s}.{ms % 1000:000}s";
        }

        if (s > 0)
        {
            return $"{text}{s}s";
        }

        return text;
    }

    internal static string Timing(OperationView x)
    {
        string times = x.LastChange.ToUnixTimeSeconds() > 0
            ? $" last-rc-change=\"{CibDocument.CTime(x.LastChange)}\"" : "";
        if (x.HasTimes)
        {
            times += $" exec-time=\"{x.ExecTime}ms\" queue-time=\"{x.QueueTime}ms\"";
        }

        return $"{times} rc={x.Rc} ({ReturnCode(x.Rc)})";
    }

    /// <summary>A monitor that runs once is a probe.</summary>
    internal static string Task(OperationView x) => x is { Task: "monitor", Interval: 0 } ? "probe" : x.Task;

    /// <summary>
    /// Returns the id to show for a resource in the operation history. An instance of an anonymous clone is shown
    /// without its instance number.
    /// </summary>
    internal static string ConfiguredId(IStatusView view, string name)
    {
        int colon = name.LastIndexOf(':');
        if (colon > 0 && view.Resources.SelectMany(r => r.Primitives()).Any(p => p.Id == name[..colon]))
        {
            return name[..colon];
        }

        return name;
    }

    /// <summary>
    /// Returns false for notify, meta-data and pending operations, and for probes that found the resource stopped as
    /// expected.
    /// </summary>
    internal static bool IsShown(OperationView x) =>
        x.Task is not ("notify" or "meta-data") && x.OpStatus != -1
        && !(x is { Task: "monitor", Interval: 0, Rc: 7, TargetRc: 7 });

    /// <summary>
    /// Returns the fail count of a resource on a node ("0" if it has not failed) and the time of its last failure.
    /// </summary>
    public static (string Count, DateTimeOffset? Last) FailCount(CibDocument cib, string node, string resource)
    {
        XElement? state = cib.Root.Element("status")?.Elements("node_state").FirstOrDefault(s =>
            s.NodeName == node);
        // Before feature set 3.0.13, fail counts were per resource. Newer ones name the operation after a #.
        bool perOperation = !System.Version.TryParse((string?)cib.Root.Attribute("crm_feature_set"), out var set)
            || set >= new System.Version(3, 0, 13);
        long sum = 0;
        bool infinity = false;
        DateTimeOffset? last = null;
        foreach (XElement p in state?.Element("transient_attributes")?.Descendants("nvpair") ?? [])
        {
            string name = p.NameAttribute ?? "", value = p.ValueAttribute ?? "";
            if (Matches(name, "fail-count-" + resource))
            {
                infinity |= value == "INFINITY";
                if (long.TryParse(value, out long n))
                {
                    sum += n;
                }
            }
            else if (Matches(name, "last-failure-" + resource) && long.TryParse(value, out long at))
            {
                var t = CibTime.FromUnix(at);
                if (last is null || t > last)
                {
                    last = t;
                }
            }
        }

        return (infinity || sum >= 1000000 ? "1000000" : sum.ToString(CultureInfo.InvariantCulture), last);

        bool Matches(string name, string prefix) =>
            name.StartsWith(prefix, StringComparison.Ordinal) && (name.Length == prefix.Length
                || name[prefix.Length] == ':' || (perOperation && name[prefix.Length] == '#'));
    }

    internal static string Fails(CibDocument cib, string node, string resource)
    {
        (string count, DateTimeOffset? last) = FailCount(cib, node, resource);
        if (count == "0")
        {
            return "";
        }

        return $" fail-count={count}" + (last is { } t ? $" last-failure='{CibDocument.CTime(t)}'" : "");
    }

    /// <summary>The resource's migration-threshold, as Pacemaker shows it (1000000 = never).</summary>
    public static string Threshold(CibDocument cib, string resource)
    {
        XElement? e = cib.Section("resources")?.Descendants().FirstOrDefault(x =>
            x.Id == resource);
        string? value = null;
        for (; e is not null && value is null && e.Name != "resources"; e = e.Parent)
        {
            value = Meta(e);
        }

        if (value is null && cib.Section("rsc_defaults") is { } defaults)
        {
            value = Meta(defaults);
        }

        return value is null or "INFINITY" ? "1000000" : value;

        static string? Meta(XElement x) => x.Elements("meta_attributes").ValueOf("migration-threshold");
    }
}
