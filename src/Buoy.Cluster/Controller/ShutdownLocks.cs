using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Cluster option shutdown-lock (Pacemaker Explained, "Cluster Options"): what a node stopped because it was shut down
/// in order waits for it. The history says so, also while the node is away; the scheduler bans the other nodes.
/// </summary>
internal sealed class ShutdownLocks(CibReplica cib)
{
    private bool IsOn => CibBoolean.IsTrue(cib.Option("shutdown-lock"));

    /// <summary>A result sets a lock, ends one, or (a probe that finds nothing) leaves it.</summary>
    public void Note(XElement node, ResultMessage r, bool failed)
    {
        if (StatusWriter.FindResource(node, r.Resource.Id) is not { } history)
        {
            return;
        }

        string? since = r.Task == "stop" && !failed && IsOn && IsLockable(r.Resource)
            ? StatusWriter.Attribute(node, "shutdown") : null;
        bool probedAway = r.Task == "monitor" && r.IntervalMs == 0 && r.Rc == 7;
        if (since is not null || !probedAway)
        {
            history.SetAttributeValue(StatusWriter.ShutdownLock, since);
        }
    }

    /// <summary>Neither fence devices nor what runs on many nodes: instances of clones and bundles.</summary>
    private bool IsLockable(GraphResource r) => r.Class != "stonith"
        && cib.Configuration.Element("resources")?.Descendants("primitive").FirstOrDefault(p =>
            p.Id == r.Id) is { } primitive
        && primitive.Ancestors().All(a => a.Name.LocalName is not ("clone" or "master" or "bundle"));

    /// <summary>
    /// With the option on, histories of absent nodes count. Of one that is surely down only its locks may: all else
    /// would be taken for running there.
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
