using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;
using Buoy.Shell.Language;

namespace Buoy.Shell.Configure;

/// <summary>
/// Finds operations that contradict each other or themselves (Pacemaker Explained, "Operations"). on-fail is checked
/// only for operations that can occur: a node must be online or, for a stop, the resource must be active.
/// </summary>
internal static class OperationChecks
{
    private static readonly HashSet<string> Once = ["start", "stop", "promote", "demote", "migrate_to", "migrate_from"];

    /// <param name="primitive">The resource.</param>
    /// <param name="status">The cluster's current status.</param>
    /// <param name="fencing">Whether fencing is enabled.</param>
    /// <returns>For each error, the name of the Pacemaker function that reports it, and its text.</returns>
    public static IEnumerable<(string From, string Text)> Find(XElement primitive, ClusterStatus status, bool fencing)
    {
        string id = primitive.Id ?? "";
        bool online = status.Nodes.Any(n => n.Online);
        var seen = new Dictionary<(string Name, long Interval), string>();
        foreach (XElement op in primitive.Elements("operations").Elements("op"))
        {
            string name = op.NameAttribute ?? "";
            string opId = op.Id ?? "";
            long interval = CibTime.Milliseconds(op.Interval) ?? 0;
            if (interval > 0 && Once.Contains(name))
            {
                yield return ("is_recurring_history", $"Ignoring {opId} because {name} action cannot be recurring");
            }
            else if (interval > 0 && !seen.TryAdd((name, interval), opId))
            {
                yield return ("is_op_dup",
                    $"Operation {opId} is duplicate of {seen[(name, interval)]} (do not use same "
                    + "name and interval combination more than once per resource)");
            }

            bool forbidsDemote = name == "start" || (name == "monitor" && op.Role is not ("Promoted" or "Master"));
            switch ((string?)op.Attribute("on-fail"))
            {
                case "fence" when online && !fencing && name is "start" or "monitor":
                    yield return ("unpack_operation", $"Resetting 'on-fail' for operation '{id}_{name}_{interval}' to "
                        + "'stop' because 'fence' is not valid when fencing is disabled");
                    break;
                case "demote" when online && forbidsDemote:
                    yield return ("unpack_operation_on_fail", $"Resetting 'on-fail' for {id} {name} action to default "
                        + "value because 'demote' is not allowed for it");
                    break;
                case "stop" when name == "stop" && IsActive(status.Resources, id):
                    yield return ("unpack_operation_on_fail",
                        $"Resetting 'on-fail' for {id} stop action to default value "
                        + "because 'stop' is not allowed for stop");
                    break;
            }
        }
    }

    private static bool IsActive(IEnumerable<ResourceStatus> resources, string id) => resources.Any(r =>
        (r.ActiveOn.Count > 0 && (r.Id == id || r.Id.StartsWith(id + ":", StringComparison.Ordinal)))
        || IsActive(r.Children, id));
}
