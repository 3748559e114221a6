using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Reads the status section: tickets, nodes, then the history of each node (scheduler.md, "Histories").
/// </summary>
internal sealed class StatusReader
{
    private static readonly XName Id = "id", Class = "class", Provider = "provider", Type = "type";
    private readonly Cluster cluster;
    private readonly ConfigReader reader;
    private readonly ResourceReader resources;
    private readonly Fencing fencing;
    private readonly HistoryInterpreter _interpreter;
    private readonly ShutdownLocks _locks;
    private readonly Dictionary<(string Resource, Node Node), IReadOnlyList<HistoryEntry>> _recorded = [];

    public StatusReader(
        Cluster cluster, ConfigReader reader, ResourceReader resources, ActionFactory actions, Fencing fencing)
    {
        this.cluster = cluster;
        this.reader = reader;
        this.resources = resources;
        this.fencing = fencing;
        _interpreter = new HistoryInterpreter(cluster, actions, fencing, Recorded);
        _locks = new ShutdownLocks(cluster, actions);
    }

    private int _read;

    /// <summary>Guests whose histories are out of date, by name.</summary>
    public IReadOnlySet<string>? OffGuests { get; init; }

    public void ReadAll()
    {
        XElement? status = reader.Cib.Element("status");
        if (status is null)
        {
            return;
        }

        ReadTickets(status);
        foreach (XElement state in status.Elements("node_state"))
        {
            NodeReader.ReadState(cluster, reader, state, fencing);
        }

        if (!cluster.HasQuorum && cluster.Options.Quorum == QuorumPolicy.Fence)
        {
            foreach (Node node in cluster.Nodes.Where(n => n.Online && n.Kind == NodeKind.Cluster))
            {
                fencing.FenceNode(node, "cluster does not have quorum");
            }
        }

        ReadHistories(status);
        RemoteState.FinishAll(cluster, fencing);
        foreach (Resource resource in cluster.AllResources())
        {
            ResourceReader.LimitByTargetRole(resource);
        }
    }

    /// <summary>
    /// Reads the histories of all nodes. A remote node's history can be read once its connection has been found active
    /// on another node, so this takes several passes. The histories that remain belong to lost nodes.
    /// </summary>
    private void ReadHistories(XElement status)
    {
        var open = new List<(XElement State, Node Node)>();
        foreach (XElement state in status.Elements("node_state"))
        {
            Node? node = cluster.NodeById((string?)state.Attribute(Id))
                ?? cluster.NodeByName(state.NodeName);
            if (node is not null && Counts(node) && OffGuests?.Contains(node.Name) != true)
            {
                open.Add((state, node));
            }
        }

        bool read = true;
        while (read)
        {
            read = false;
            foreach ((XElement state, Node node) in open.ToArray())
            {
                if (node.IsRemote && !RemoteState.IsUp(node))
                {
                    continue;
                }

                node.ReadAs = ++_read;
                if (node.IsRemote)
                {
                    NodeReader.ReadAttributes(cluster, reader, state, node);
                    RemoteState.Finish(cluster, node, fencing);
                }

                ReadHistories(state, node);
                open.Remove((state, node));
                read = true;
            }
        }

        foreach (Node guest in cluster.Nodes.Where(n => n is { OnlyInStatus: true, Container: null }))
        {
            guest.IsMachineUnknown = guest.Kind == NodeKind.Guest;
            guest.Kind = NodeKind.Remote;
        }

        // A remote node that is down may have shutdown locks. A guest node has none.
        foreach ((XElement state, Node node) in
            open.Where(o => cluster.FencingOn || (cluster.Options.ShutdownLock && o.Node.Kind == NodeKind.Remote)))
        {
            node.ReadAs = ++_read;
            NodeReader.ReadAttributes(cluster, reader, state, node);
            RemoteState.Finish(cluster, node, fencing);
            ReadHistories(state, node, onlyStopped: !cluster.FencingOn);
        }
    }

    /// <summary>Whether a node's history is read. Without fencing, an offline node is assumed to run nothing.</summary>
    private bool Counts(Node node) =>
        node.IsRemote || node.Online || cluster.FencingOn || cluster.Options.ShutdownLock;

    private void ReadHistories(XElement state, Node node, bool onlyStopped = false)
    {
        foreach (XElement history in state.Elements("lrm").Elements("lrm_resources").Elements("lrm_resource"))
        {
            ReadHistory(history, node, onlyStopped);
        }
    }

    /// <summary>
    /// Returns a node's history entries for a resource, whether or not they have been interpreted yet.
    /// </summary>
    private IReadOnlyList<HistoryEntry> Recorded(string id, Node node)
    {
        if (!_recorded.TryGetValue((id, node), out var entries))
        {
            XElement? history = reader.Cib.Element("status")?.Elements("node_state")
                .Where(s => (string?)s.Attribute(Id) == node.Id || s.NodeName == node.Name)
                .Elements("lrm").Elements("lrm_resources").Elements("lrm_resource")
                .FirstOrDefault(e => (string?)e.Attribute(Id) == id);
            entries = history is null || !Counts(node)
                ? []
                : History.Sort(RecordedOperations.Of(history, id));
            _recorded[(id, node)] = entries;
        }

        return entries;
    }

    private void ReadTickets(XElement status)
    {
        foreach (XElement e in status.Elements("tickets").Elements("ticket_state"))
        {
            string id = (string?)e.Attribute(Id) ?? "";
            if (!cluster.Tickets.TryGetValue(id, out Ticket? ticket))
            {
                ticket = new Ticket(id);
                cluster.Tickets[id] = ticket;
            }

            ticket.Granted = CibBoolean.Parse((string?)e.Attribute("granted")) == true;
            ticket.Standby = CibBoolean.Parse((string?)e.Attribute("standby")) == true;
        }
    }

    private void ReadHistory(XElement e, Node node, bool onlyStopped)
    {
        string id = (string?)e.Attribute(Id) ?? "";
        IReadOnlyList<HistoryEntry> entries = History.Sort(RecordedOperations.Of(e, id));
        if (cluster.Options.ShutdownLock && Values.Number((string?)e.Attribute("shutdown-lock")) is > 0 and long time
            && cluster.Find(id) is { } locked)
        {
            _locks.Restore(locked, node, time);
        }

        // A resource that appeared active on a node that is neither reachable nor fenced could never be recovered, so
        // its history is ignored.
        if (entries.Count == 0
            || (onlyStopped && entries[^1] is not ({ Task: "stop", Rc: 0 } or { IsProbe: true, Rc: 7 })))
        {
            return;
        }

        Resource leaf = FindLeaf(id, node) ?? resources.AddRemoved(e);
        if (leaf.Id != id)
        {
            leaf.HistoryId = id;
        }

        var history = new History
        {
            Resource = leaf,
            Node = node,
            Id = id,
            Entries = entries,
            Class = (string?)e.Attribute(Class) ?? "",
            Provider = (string?)e.Attribute(Provider) ?? "",
            Type = (string?)e.Attribute(Type) ?? "",
        };
        cluster.Histories.Add(history);
        _interpreter.Interpret(history);
    }

    private Resource? FindLeaf(string id, Node node)
    {
        Resource? found = cluster.Find(id) ?? cluster.Find(BaseName(id) + ":0");
        if (found is null || !found.IsLeaf)
        {
            return null;
        }

        if (!found.IsInClone || found.IsLeafOfUnique)
        {
            return found.Id == id ? found : null;
        }

        if (found.InBundle?.Bundle is { } bundle)
        {
            // Each instance has a guest of its own.
            return bundle.On(node)?.Child;
        }

        return FindInAnonymousClone(found.Top, found.XmlId, node, found.Requires < Requirement.Fencing);
    }

    /// <summary>
    /// Finds the instance of an anonymous clone that this history belongs to (scheduler.md, "Histories").
    /// </summary>
    private Resource FindInAnonymousClone(Resource clone, string leafId, Node node, bool needsNoFencing)
    {
        Resource? free = null;
        Resource? chosen = null;
        bool twice = false;
        foreach (Resource instance in clone.Children)
        {
            Resource leaf = instance.Leafs().First(l => l.XmlId == leafId);
            Node? location = instance.ActiveNodes().FirstOrDefault()
                ?? instance.Leafs().Select(l => l.PendingNode).FirstOrDefault(n => n is not null);
            if (location is not null)
            {
                if (location == node)
                {
                    if (leaf.ActiveOn.Contains(node))
                    {
                        // It is active twice on the node. The history goes to a surplus instance, which all group
                        // members share.
                        twice = true;
                        continue;
                    }

                    chosen = leaf;
                    break;
                }

                continue;
            }

            if (free is null && !instance.Leafs().Any(l => l.Blocked))
            {
                free = leaf;
            }
        }

        if (!twice)
        {
            chosen ??= free;
        }

        int nodes = cluster.Nodes.Count;
        bool isNodeLost = (!node.Online || node.Unclean) && node.Kind != NodeKind.Guest;
        if (chosen is not null && needsNoFencing && isNodeLost && clone.Clone!.Max != nodes)
        {
            chosen = null;
        }

        return chosen ?? resources.AddInstance(clone).Leafs().First(l => l.XmlId == leafId);
    }

    private static string BaseName(string id)
    {
        int colon = id.LastIndexOf(':');
        if (colon > 0 && colon < id.Length - 1 && id.AsSpan(colon + 1).IndexOfAnyExceptInRange('0', '9') < 0)
        {
            return id[..colon];
        }

        return id;
    }
}
