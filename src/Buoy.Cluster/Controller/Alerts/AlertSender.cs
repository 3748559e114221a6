using System.Globalization;
using Buoy.Agents;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Control;

namespace Buoy.Cluster.Controller.Alerts;

/// <summary>
/// Turns events into calls of the configured alert agents on this node. The host runs them in the background.
/// </summary>
internal sealed class AlertSender(ControllerContext context)
{
    private const string FenceNotification = "st_notify_fence";
    private const int NoDevice = -19;
    private const int NoData = -61;
    private long _alerts;

    /// <param name="kind">What it is about.</param>
    /// <param name="attribute">The attribute's name, for an attribute alert.</param>
    /// <param name="values">CRM_alert_NAME and its value.</param>
    private void Notify(AlertKind kind, string? attribute, params ReadOnlySpan<(string Name, string Value)> values)
    {
        AlertCall[] calls = [.. AlertPlan.Calls(context.Cib.Root, context.Now.Wall, kind, attribute)];
        if (calls.Length == 0)
        {
            return;
        }

        // An event has one sequence number, however many recipients get it.
        string sequence = (++_alerts).ToString(CultureInfo.InvariantCulture);
        foreach (var call in calls)
        {
            var environment = new Dictionary<string, string>(call.Environment, StringComparer.Ordinal);
            foreach (var (name, value) in values)
            {
                environment["CRM_alert_" + name] = value;
            }

            environment["CRM_alert_kind"] = kind.ToString().ToLowerInvariant();
            environment["CRM_alert_node_sequence"] = sequence;
            environment["CRM_alert_version"] = context.Options.DcVersion.Split('-')[0];
            context.Effects.Add(new RunAlert(call with { Environment = environment }, context.Now.Wall));
        }
    }

    /// <summary>Sends the alerts for a member that joined or left. Every member sends them.</summary>
    public void Node(uint id, string name, bool here) => Notify(
        AlertKind.Node, null, ("node", name), ("nodeid", ControllerContext.NodeKey(id)),
        ("desc", here ? "member" : "lost"));

    /// <summary>
    /// Sends the alerts for an operation that finished on this node, except for a probe with the expected result.
    /// </summary>
    public void Operation(ResultMessage r)
    {
        if (r.Status == OperationStatus.Cancelled || (r.Task == "monitor" && r.IntervalMs == 0 && r.Rc == r.TargetRc))
        {
            return;
        }

        string Text(long n) => n.ToString(CultureInfo.InvariantCulture);
        Notify(AlertKind.Resource, null, ("node", r.Node), ("rsc", r.Resource.Id), ("task", r.Task),
            ("interval", Text(r.IntervalMs)), ("target_rc", Text(r.TargetRc)), ("rc", Text(r.Rc)), ("status",
                Text((int)r.Status)),
            ("exec_time", Text(r.ExecMs)), ("desc", r.Status switch
            {
                OperationStatus.Timeout => "Timed Out",
                OperationStatus.Done => r.Outcome(),
                _ => r.Status.ToString(),
            }));
    }

    public void Fencing(FenceDoneMessage d)
    {
        bool nobody = !d.Ok && d.Failure == FenceFailure.NoDevice;
        string result = "OK";
        int rc = 0;
        if (!d.Ok)
        {
            result = nobody ? "No fence device" : "Error occurred";
            rc = nobody ? NoDevice : NoData;
        }

        Notify(AlertKind.Fencing, null, ("node", d.Target), ("task", FenceNotification),
            ("rc", rc.ToString(CultureInfo.InvariantCulture)),
            ("desc", $"Operation {d.Action} of {d.Target} by {d.Delegate ?? "the cluster"} for "
                + $"{d.Client}@{context.NameOf(d.Origin)}: {result} (ref={d.Id})"));
    }

    /// <summary>Sends the alerts for an attribute value that was written to the CIB. Only the DC sends them.</summary>
    public void Attribute(string id, string node, string name, string value)
    {
        Notify(AlertKind.Attribute, name, ("node", node), ("nodeid", id), ("attribute_name", name),
            ("attribute_value", value));
    }
}
