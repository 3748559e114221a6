using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>
/// The history keeps the last result of the promoted role's monitor after a demotion. When a failed start or stop
/// replaces the demotion's entry, the scheduler takes the instance for promoted again. Pacemaker drops such results
/// when its configuration is replaced.
/// </summary>
internal static class EndedMonitors
{
    /// <summary>
    /// Removes these outdated results. Called for each change of the configuration, once all members support it.
    /// </summary>
    public static void Forget(XElement status) => (
        from node in status.Elements("node_state")
        from resource in node.Elements("lrm").Elements("lrm_resources").Elements("lrm_resource")
        let id = resource.Id
        from last in resource.Elements("lrm_rsc_op")
        where last.Id == $"{id}_last_0" && FollowsDemotion(last, node, id)
        from monitor in resource.Elements("lrm_rsc_op")
        where monitor.Id == (string?)monitor.Attribute("operation_key")
            && (string?)monitor.Attribute("rc-code") is "8" or "191" && CallOf(monitor) < CallOf(last)
        select monitor).Remove();

    /// <summary>An instance that could be neither demoted nor stopped may still be promoted.</summary>
    private static bool FollowsDemotion(XElement last, XElement node, string? resource) =>
        (last.Operation, (string?)last.Attribute("rc-code")) switch
        {
            ("demote" or "stop" or "start", "0") => true,
            ("stop", _) => StatusWriter.Attribute(node, $"fail-count-{resource}#demote_0") is null,
            _ => false,
        };

    private static long? CallOf(XElement entry)
    {
        if (!long.TryParse((string?)entry.Attribute("call-id"), out long call))
        {
            return null;
        }

        return call;
    }
}
