using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Actions;

/// <summary>Probes: asks each node once about each resource (scheduler.md, "Probes").</summary>
internal sealed class Probes(
    Cluster cluster, ActionFactory actions, OrderingTable orders, Unfencing unfencing, Fencing fencing)
{
    public void Create()
    {
        if (!cluster.Options.StartupProbes)
        {
            return;
        }

        foreach (Node node in cluster.Nodes)
        {
            if (node is { Kind: NodeKind.Remote, Online: false, WasFenced: false, Connection.Failed: true })
            {
                fencing.FenceNode(node, "the connection is unrecoverable");
            }

            if (!node.Online || node.Unclean
                || (node.IsRemote && CibBoolean.Parse(node.Attribute("resource-discovery-enabled")) == false))
            {
                continue;
            }

            foreach (Resource resource in cluster.Resources)
            {
                Probe(resource, node);
            }
        }
    }

    private void Probe(Resource resource, Node node)
    {
        switch (resource.Kind)
        {
            case ResourceKind.Leaf:
                ProbeLeaf(resource, node);
                break;
            case ResourceKind.Clone when !resource.Unique:
                ProbeAnonymous(resource, node);
                break;
            case ResourceKind.Bundle:
                ProbeBundle(resource, node);
                break;
            default:
                foreach (Resource child in resource.Children)
                {
                    Probe(child, node);
                }

                break;
        }
    }

    private void ProbeBundle(Resource bundle, Node node)
    {
        foreach (BundleReplica replica in bundle.Bundle!.Replicas)
        {
            if (node.InBundle)
            {
                if (replica.Child is { } child && replica.Connection!.Connects == node)
                {
                    ProbeLeaf(child, node);
                }

                continue;
            }

            foreach (Resource? part in (Resource?[])[replica.Address, replica.Container, replica.Connection])
            {
                if (part is not null)
                {
                    ProbeLeaf(part, node);
                }
            }
        }
    }

    /// <summary>Returns whether the resource could never run on the node, or cannot be probed there.</summary>
    private static bool IsOutOfReach(Resource leaf, Node node)
    {
        if (leaf.Container is not null && leaf.Connects is null)
        {
            return true;
        }

        if (node.InBundle && leaf.InBundle is null)
        {
            return true;
        }

        if (node.IsRemote && (leaf.IsFenceDevice || leaf.Connects is not null))
        {
            return true;
        }

        return node.Container is not null && leaf.Guest is not null;
    }

    /// <summary>
    /// Returns true if a guest node is not probed, because it is down or about to stop. Any resource on it stops with
    /// the virtual machine, so starts are ordered after the machine's probe or stop.
    /// </summary>
    private bool WaitsForMachine(Resource leaf, Resource machine)
    {
        if (machine.Role <= ResourceRole.Stopped)
        {
            if (machine.Assigned is not null && (machine.KnownOn.IsEmpty || cluster.Nodes.Exists(
                n => n is { IsRemote: false, Online: true, Pending: false, Unclean: false }
                    && !machine.KnownOn.Contains(n))))
            {
                orders.Add(machine, "monitor", leaf.Top, "start", OrderKinds.Sequence);
            }

            return true;
        }

        bool goes = machine.Failed || machine.NextRole == ResourceRole.Stopped
            || machine.CurrentNode != machine.Assigned;
        if (goes)
        {
            orders.Add(machine, "stop", leaf.Top, "start", OrderKinds.Sequence);
        }

        return goes;
    }

    private void ProbeAnonymous(Resource clone, Node node)
    {
        if (clone.Children.Count == 0)
        {
            return;
        }

        Resource instance = clone.Children.Find(
            i => i.Leafs().Any(l => l.KnownOn.Contains(node) && l.ActiveOn.Contains(node)))
            ?? clone.Children.Find(i => i.Leafs().First().Assigned == node)
            ?? clone.Children[0];
        if (instance.IsLeaf && clone.KnownOn.Contains(node))
        {
            return;
        }

        foreach (Resource leaf in instance.Leafs())
        {
            if (clone.Children.SelectMany(i => i.Leafs()).Any(l => l.XmlId == leaf.XmlId && l.KnownOn.Contains(node)))
            {
                continue;
            }

            ProbeLeaf(leaf, node);
        }
    }

    private void ProbeLeaf(Resource leaf, Node node)
    {
        if (leaf.Removed || leaf.KnownOn.Contains(node) || IsOutOfReach(leaf, node))
        {
            return;
        }

        Discovery mode = leaf.DiscoveryModes.GetValueOrDefault(node);
        if (mode == Discovery.Never || (leaf.ExclusiveDiscovery && mode != Discovery.Exclusive))
        {
            return;
        }

        if (node.Container is { } machine && WaitsForMachine(leaf, machine))
        {
            return;
        }

        bool isFirst = ActionFactory.Find(leaf, "monitor", null, exact: false) is null;
        PlannedAction probe = actions.Plan(leaf, "monitor", node, optional: false);
        probe.Optional = false;
        if (leaf.ActiveOn.Contains(node))
        {
            probe.ExpectedRc = leaf.Role == ResourceRole.Promoted ? 8 : null;
        }
        else
        {
            probe.ExpectedRc = 7;
        }

        unfencing.BeforeProbe(probe);
        Resource first = leaf.IsInClone ? leaf.Top : leaf;
        if (isFirst)
        {
            // These orderings are by operation key, so they cover the probes on all nodes.
            orders.Add(leaf, "monitor", first, "start", OrderKinds.Sequence);
            orders.Add(leaf, "monitor", leaf, "reload-agent", OrderKinds.Sequence);
        }

        if (!probe.Runnable && !first.ActiveNodes().Any())
        {
            orders.Add(OrderSide.Of(probe), OrderSide.Of(first, "start"), OrderKinds.Gate);
        }

        if (leaf.InBundle?.Bundle is { } bundle && bundle.Replicas.Exists(r => r.Container == leaf))
        {
            OrderInBundle(bundle, leaf, probe);
        }
    }

    /// <summary>
    /// A node may already run a container of the bundle without the cluster knowing. So the start of another container
    /// there waits for the probe.
    /// </summary>
    private void OrderInBundle(BundleOptions bundle, Resource container, PlannedAction probe)
    {
        foreach (BundleReplica other in bundle.Replicas)
        {
            if (bundle.PerHost == 1 && other.Container != container)
            {
                orders.Add(
                    OrderSide.Of(probe), OrderSide.Of(other.Container, "start"),
                    OrderKinds.Sequence | OrderKinds.SameNode);
            }
        }
    }
}
