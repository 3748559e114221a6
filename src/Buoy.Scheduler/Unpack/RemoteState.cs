using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>Derives a remote or guest node's state from its connection's history (scheduler.md, "Histories").</summary>
internal static class RemoteState
{
    /// <summary>Whether the connection is active and, for a guest node, its container is too.</summary>
    public static bool IsUp(Node node) => node.Connection is { Role: ResourceRole.Started } connection
        && (node.Kind != NodeKind.Guest || connection.Container is { Role: ResourceRole.Started });

    public static void FinishAll(Cluster cluster, Fencing fencing)
    {
        foreach (Node node in cluster.Nodes.Where(n => n.IsRemote).ToArray())
        {
            // A guest that must be fenced because of its own history still counts as having been up.
            if (node is not { Kind: NodeKind.Guest, Online: true, NeedsReset: true })
            {
                Finish(cluster, node, fencing);
            }

            if (cluster.FencingOn && node is { Kind: NodeKind.Remote, Online: false, Connection.Removed: false }
                && node.Active.Find(l => l.Managed) is { } active)
            {
                // Unless the connection can be started somewhere, it is unknown whether the node's resources still run.
                node.Unclean = true;
                fencing.Explain(node, PacemakerTexts.FenceUnlessReconnected(active.Id));
            }
        }
    }

    /// <summary>Decides whether the node is online, and why not. May be called again when more is known.</summary>
    public static void Finish(Cluster cluster, Node node, Fencing fencing)
    {
        if (node.Connection is not { } connection)
        {
            // Configured as a remote node, but nothing connects to it.
            node.Online = false;
            return;
        }

        Resource? container = connection.Container;
        bool asked = node.Transient.TryGetValue("shutdown", out string? shutdown) && shutdown != "0";
        if (connection.WaitsToReconnect || asked)
        {
            connection.NextRole = ResourceRole.Stopped;
        }

        if (connection.Role == ResourceRole.Started && (connection.NextRole == ResourceRole.Stopped
            || container is { Role: ResourceRole.Started, NextRole: ResourceRole.Stopped }))
        {
            node.ShuttingDown = true;
        }

        if (container is { Failed: true })
        {
            node.Online = false;
            node.NeedsReset = true;
        }
        else if (connection.Failed)
        {
            node.Online = false;
        }
        else if (connection.Role <= ResourceRole.Stopped || container is { Role: <= ResourceRole.Stopped })
        {
            node.Online = false;
            node.NeedsReset = false;
        }
        else if (container?.ActiveOn is [{ Online: false, Unclean: true }])
        {
            // The container's host is lost, and so is the guest.
            node.Online = false;
            node.NeedsReset = true;
        }
        else
        {
            node.Online = true;
            if (node.FenceReason is null && (node.HasState || node.Kind == NodeKind.Guest))
            {
                node.Unclean = false;
            }
        }

        if (node.ReadAs > 0 && (connection.ActiveOn.Count > 0 || node.Kind == NodeKind.Guest) && !connection.Managed)
        {
            node.Maintenance = true;
        }
    }
}
