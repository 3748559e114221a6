using System.Globalization;
using Buoy.Agents;
using Buoy.Cluster.Controller.Fencing;

namespace Buoy.Cluster.Controller.Alerts;

/// <summary>
/// Alerts: each event becomes calls of the configured agents on this node; the host runs them beside all else.
/// </summary>
internal sealed class AlertSender(ControllerContext context)
{
    private const string FenceNotification = "st_notify_fence";
    private const int NoDevice = -19;
    private const int NoData = -61;
    private long _alerts;

    /// <param name="kind">What it is about.</param>
    /// <param name="attribute">Of an attribute's alert: its name.</param>
    /// <param name="values">CRM_alert_NAME and its value.</param>
    private void Notify(AlertKind kind, string? attribute, params ReadOnlySpan<(string Name, string Value)> values)
    {
        AlertCall[] calls = [.. AlertPlan.Calls(context.Cib.Configuration, kind, attribute)];
        if (calls.Length == 0)
        {
            return;
        }

        // One event has one number, however many are told of it.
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

    /// <summary>A member came or went; every member tells.</summary>
    public void Node(uint id, string name, bool here) => Notify(
        AlertKind.Node, null, ("node", name), ("nodeid", ControllerContext.NodeKey(id)),
        ("desc", here ? "member" : "lost"));

    /// <summary>An operation ended here. A probe that found what was expected is no news.</summary>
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
        bool nobody = !d.Ok && d.Reason.Contains("no device can fence", StringComparison.Ordinal);
        string result = d.Ok ? "OK" : nobody ? "No fence device" : "Error occurred";
        int rc = d.Ok ? 0 : nobody ? NoDevice : NoData;
        Notify(AlertKind.Fencing, null, ("node", d.Target), ("task", FenceNotification),
            ("rc", rc.ToString(CultureInfo.InvariantCulture)),
            ("desc", $"Operation {d.Action} of {d.Target} by {d.Delegate ?? "the cluster"} for "
                + $"{d.Client}@{context.NameOf(d.Origin)}: {result} (ref={d.Id})"));
    }

    /// <summary>A value came into the CIB; the DC tells.</summary>
    public void Attribute(string id, string node, string name, string value)
    {
        Notify(AlertKind.Attribute, name, ("node", node), ("nodeid", id), ("attribute_name", name),
            ("attribute_value", value));
    }
}
