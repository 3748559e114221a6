using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Implements the cluster option shutdown-lock (Pacemaker Explained, "Cluster Options"). A resource that stopped
/// because its node was shut down cleanly stays locked to that node. The lock is kept in the operation history, even
/// while the node is absent, and the scheduler bans the other nodes.
/// </summary>
internal sealed class ShutdownLocks(CibReplica cib)
{
    private bool IsOn => CibBoolean.IsTrue(cib.Option("shutdown-lock"));

    /// <summary>
    /// Sets or clears a resource's lock after an operation. A probe that finds the resource stopped leaves the lock as
    /// it is.
    /// </summary>
    public void Note(XElement node, ResultMessage r, bool failed)
    {
        if (StatusWriter.FindResource(node, r.Resource.Id) is not { } history)
        {
            return;
        }

        bool isLockingStop = r.Task == "stop" && !failed && IsOn && IsLockable(r.Resource);
        string? since = isLockingStop ? StatusWriter.Attribute(node, "shutdown") : null;
        bool probedAway = r.Task == "monitor" && r.IntervalMs == 0 && r.Rc == 7;
        if (since is not null || !probedAway)
        {
            history.SetAttributeValue(StatusWriter.ShutdownLock, since);
        }
    }

    /// <summary>
    /// Returns false for fence devices and for instances of clones and bundles, which are never locked.
    /// </summary>
    private bool IsLockable(GraphResource r) => r.Class != "stonith"
        && cib.Configuration.Element("resources")?.Descendants("primitive").FirstOrDefault(p =>
            p.Id == r.Id) is { } primitive
        && primitive.Ancestors().All(a => a.Name.LocalName is not ("clone" or "master" or "bundle"));

    /// <summary>
    /// Removes the unlocked resources from the history of a node that is certainly down. With shutdown-lock on, the
    /// scheduler reads the histories of absent nodes, and would take those resources for still running there.
    /// </summary>
    public bool ForgetUnlocked(XElement node)
    {
        bool down = (string?)node.Attribute("expected") == "down" || !Cib.ClusterProperties.Fences(cib.Root);
        if (!IsOn || !down)
        {
            return false;
        }

        List<XElement> gone = [.. node.Elements("lrm").Elements("lrm_resources").Elements("lrm_resource")
            .Where(r => r.Attribute(StatusWriter.ShutdownLock) is null)];
        gone.ForEach(static r => r.Remove());
        return gone.Count > 0;
    }
}
