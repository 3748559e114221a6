using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>Clears resources' failures, at an operator's request or when their cause is gone.</summary>
internal sealed class FailureCleanup(
    ControllerContext context, ActionReceiver actions, TransitionPlanner planner)
{
    public void Ask(long id, ControlRequest r)
    {
        string? resource = r.Arguments.GetValueOrDefault("resource");
        string? node = r.Arguments.GetValueOrDefault("node");
        if (node is not null && StatusWriter.FindNodeByName(context.Cib.Status, node) is null)
        {
            context.Refuse(id, ControlStatus.NoSuchObject, $"there is no node '{node}'");
            return;
        }

        if (resource is not null && context.Cib.Status.Descendants("lrm_resource").All(x =>
            !BelongsTo(x.Id!, resource))
            && context.Cib.Configuration.Element("resources")!.Descendants()
                .All(x => x.Id != resource))
        {
            context.Refuse(id, ControlStatus.NoSuchObject, $"there is no resource '{resource}'");
            return;
        }

        context.Send(new CleanupMessage(context.NodeId, id, resource, node));
    }

    public void OnCleanup(CleanupMessage c)
    {
        bool changed = false;
        foreach (var node in context.Cib.Status.Elements("node_state"))
        {
            string uname = node.NodeName ?? "";
            if (c.Node is not null && c.Node != uname)
            {
                continue;
            }

            bool here = context.IsMember(uname);
            var ids = (node.Element("lrm")?.Element("lrm_resources")?.Elements("lrm_resource") ?? [])
                .Select(r => r.Id!)
                .Concat(FailedResources(node))
                .Where(id => c.Resource is null || BelongsTo(id, c.Resource)).Distinct().ToList();
            foreach (string id in ids)
            {
                changed |= StatusWriter.ClearFailCounts(node, id);
                // An absent node keeps its history, because it cannot be probed again.
                if (here && StatusWriter.FindResource(node, id) is { } history)
                {
                    history.Remove();
                    changed = true;
                    actions.VoidRecurring(uname, id, null);
                    if (uname == context.NodeName)
                    {
                        context.Effects.Add(new CancelAllOperations(id));
                    }
                }
            }
        }

        if (changed)
        {
            context.Cib.BumpUpdates();
            planner.Abort("a clean-up");
            planner.Changed();
        }

        if (c.Origin == context.NodeId)
        {
            context.Respond(c.RequestId);
        }
    }

    public void ReportFailureOver(FailureOver f) =>
        context.Send(new FailureOverMessage(context.NodeName, f.ResourceId, !f.IsKnown));

    /// <summary>
    /// Clears a resource's failure on a node because its cause is gone. The history is kept if it has a result from
    /// after the failure. Otherwise the resource is probed again, as after a manual cleanup.
    /// </summary>
    public void OnFailureOver(FailureOverMessage m)
    {
        if (StatusWriter.FindNodeByName(context.Cib.Status, m.Node) is not { } node
            || !StartRetries.MayBeForgotten(node, m.Resource))
        {
            return;
        }

        if (m.IsGuess)
        {
            planner.RetryWhenFree(m.Node, m.Resource);
            return;
        }

        context.Log(new LogEvent.RetryAllowed(m.Resource, m.Node));
        if (!StatusWriter.IsKnownSinceFailure(node, m.Resource))
        {
            OnCleanup(new CleanupMessage(0, 0, m.Resource, m.Node));
            return;
        }

        _ = StatusWriter.ClearFailCounts(node, m.Resource) | StatusWriter.ClearLastFailure(node, m.Resource);
        context.Cib.BumpUpdates();
        planner.Abort($"{m.Resource} may be tried on {m.Node} again");
        planner.Changed();
    }

    private static IEnumerable<string> FailedResources(XElement node) =>
        (node.Element("transient_attributes")?.Element("instance_attributes")?.Elements("nvpair") ?? [])
        .Select(p => p.NameAttribute ?? "")
        .Where(n => n.StartsWith("fail-count-", StringComparison.Ordinal))
        .Select(n => n["fail-count-".Length..].Split('#')[0]);

    /// <summary>Whether a history id is that resource, an instance of it, or something inside it.</summary>
    private bool BelongsTo(string id, string resource)
    {
        string plain = ResourceIds.WithoutInstance(id);
        if (id == resource || plain == resource)
        {
            return true;
        }

        var outer = context.Cib.Configuration.Element("resources")!.Descendants()
            .FirstOrDefault(r => r.Id == resource);
        return outer is not null && outer.Name.LocalName is "group" or "clone" or "master" or "bundle"
            && outer!.Descendants("primitive").Any(p => p.Id == plain);
    }
}
