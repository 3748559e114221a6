using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>Reads the configured nodes, and then their node_state entries (scheduler.md, "Nodes").</summary>
internal static class NodeReader
{
    public static void ReadConfiguration(Cluster cluster, ConfigReader reader)
    {
        foreach (XElement e in reader.Section("nodes").Elements("node"))
        {
            string? name = e.NodeName;
            string? id = e.Id;
            if (name is null || id is null)
            {
                cluster.Problems.Add("error: Ignoring node without id or uname in the nodes section");
                continue;
            }

            string type = e.TypeAttribute?.ToLowerInvariant() ?? "member";
            if (type == "ping" || cluster.NodeById(id) is not null)
            {
                continue;
            }

            var node = new Node(id, name, type == "remote" ? NodeKind.Remote : NodeKind.Cluster)
            {
                IsListed = true,
                BaseScore = Score.Parse(e.Score) ?? 0,
                IsDc = id == cluster.DcId,
                Unclean = type != "remote" && cluster.FencingOn && cluster.Options.StartupFencing,
            };
            cluster.Nodes.Add(node);
            SetBuiltInAttributes(cluster, node);
            var context = new RuleContext(cluster) { NodeAttributes = node.Attributes };
            var own = new Dictionary<string, string>(StringComparer.Ordinal);
            reader.Fill(own, e, "instance_attributes", context);
            foreach ((string key, string value) in own)
            {
                node.Attributes[key] = value;
            }

            if (own.TryGetValue("site-name", out string? site))
            {
                node.Attributes["#site-name"] = site;
            }

            ReadCapacity(reader, e, node, context);
        }

        ImplicitNodes.Add(cluster, reader);
        Sort(cluster);
    }

    private static void ReadCapacity(ConfigReader reader, XElement e, Node node, RuleContext context)
    {
        var capacity = new Dictionary<string, string>(StringComparer.Ordinal);
        reader.Fill(capacity, e, "utilization", context);
        foreach ((string key, string value) in capacity)
        {
            node.Capacity[key] = Score.Parse(value) ?? 0;
        }
    }

    public static void Sort(Cluster cluster)
    {
        Node[] sorted = [.. cluster.Nodes.OrderBy(n => n.Name, NodeNameComparer.Instance)];
        cluster.Nodes.Clear();
        cluster.Nodes.AddRange(sorted);
        for (int i = 0; i < sorted.Length; i++)
        {
            sorted[i].Index = i;
        }
    }

    public static void ReadState(Cluster cluster, ConfigReader reader, XElement state, Fencing fencing)
    {
        Node? node = cluster.NodeById(state.Id)
            ?? cluster.NodeByName(state.NodeName);
        if (node is null)
        {
            return;
        }

        node.HasState = true;
        node.Unclean = false;
        if (node.Kind != NodeKind.Cluster)
        {
            node.WasFenced = (string?)state.Attribute("node_fenced") is { } fenced
                && (CibBoolean.Parse(fenced) ?? Values.Number(fenced) > 0);
            node.WasInMaintenance = CibBoolean.Parse((string?)state.Attribute("node_in_maintenance")) == true;
            return;
        }

        ReadAttributes(cluster, reader, state, node);
        bool? seen = IsMember((string?)state.Attribute("in_ccm"), out DateTimeOffset? since);
        string peerText = (string?)state.Attribute("crmd") ?? "";
        bool peer = peerText == "online" || Values.Number(peerText) > 0;
        string? join = (string?)state.Attribute("join");
        string? expected = (string?)state.Attribute("expected");
        node.ShuttingDown = node.Transient.TryGetValue("shutdown", out string? shutdown) && shutdown != "0";
        if (cluster.FencingOn)
        {
            JudgeWithFencing(cluster, node, seen, since, peer, join, expected, fencing);
        }
        else
        {
            bool member = seen == true;
            if (member && peer && join == "member")
            {
                node.Online = true;
            }
            else if (expected == "member" && member && !peer && !node.ShuttingDown)
            {
                fencing.FenceNode(node, "peer is unexpectedly down");
            }
        }
    }

    private static void JudgeWithFencing(
        Cluster cluster, Node node, bool? seen, DateTimeOffset? since, bool peer, string? join, string? expected,
        Fencing fencing)
    {
        bool member = seen == true;
        if (node.ShuttingDown)
        {
            node.Online = peer;
            return;
        }

        if (seen is null)
        {
            fencing.FenceNode(node, PacemakerTexts.FenceUnseen);
            return;
        }

        node.Online = member;
        string? terminate = node.Transient.GetValueOrDefault("terminate")
            ?? node.Attributes.GetValueOrDefault("terminate");
        if (join == "banned")
        {
            fencing.FenceNode(node, PacemakerTexts.FenceBanned);
        }
        else if (terminate is not null && (CibBoolean.Parse(terminate) == true || Values.Number(terminate) > 0))
        {
            if (member || peer || join is not (null or "down"))
            {
                fencing.FenceNode(node, "fencing was requested");
            }
        }
        else if (expected is null or "down")
        {
            JudgeUnexpected(cluster, node, member, since, peer, fencing);
        }
        else if (!member)
        {
            fencing.FenceNode(node, PacemakerTexts.FenceLost, priorityDelay: true);
        }
        else if (!peer)
        {
            fencing.FenceNode(node, PacemakerTexts.FenceWithoutController);
        }
        else if (join is "pending" or "down")
        {
            node.Pending = true;
        }
        else if (join != "member")
        {
            fencing.FenceNode(node, PacemakerTexts.FenceUnknown);
        }
    }

    private static void JudgeUnexpected(
        Cluster cluster, Node node, bool member, DateTimeOffset? since, bool peer, Fencing fencing)
    {
        long timeout = cluster.Options.NodePendingTimeoutMs;
        if (member && !peer && timeout > 0 && since is { } from)
        {
            DateTimeOffset limit = CibTime.Add(from, timeout / 1000.0);
            if (cluster.Now >= limit)
            {
                fencing.FenceNode(node, PacemakerTexts.FencePending);
                return;
            }

            cluster.RecheckAt(limit);
        }

        node.Pending = member || peer;
    }

    /// <summary>
    /// Parses <c>in_ccm</c>. Returns null if the node was never seen. If the value is a timestamp,
    /// <paramref name="since"/> is the time when the node became a member.
    /// </summary>
    private static bool? IsMember(string? text, out DateTimeOffset? since)
    {
        since = null;
        if (text is null)
        {
            return null;
        }

        if (Values.Number(text) is { } epoch && epoch != 1)
        {
            since = Values.Epoch(text);
            return epoch > 0;
        }

        return CibBoolean.Parse(text) ?? false;
    }

    public static string KindName(NodeKind kind) => kind switch
    {
        NodeKind.Remote => "remote",
        NodeKind.Guest => "container",
        _ => "cluster",
    };

    /// <summary>
    /// Sets the built-in attributes that rules can test. A node that is not in the configuration has only <c>#kind</c>
    /// until its status has been read.
    /// </summary>
    public static void SetBuiltInAttributes(Cluster cluster, Node node)
    {
        node.Attributes["#uname"] = node.Name;
        node.Attributes["#id"] = node.Id;
        node.Attributes["#kind"] = KindName(node.Kind);
        node.Attributes["#is_dc"] = node.IsDc ? "true" : "false";
        if (cluster.Options.ClusterName is { } name)
        {
            node.Attributes["#site-name"] = name;
            node.Attributes["#cluster-name"] = name;
        }
    }

    /// <summary>
    /// Reads the attributes in a node_state. For a remote or guest node they count once the node has been up.
    /// </summary>
    public static void ReadAttributes(Cluster cluster, ConfigReader reader, XElement state, Node node)
    {
        if (!node.Attributes.ContainsKey("#uname"))
        {
            SetBuiltInAttributes(cluster, node);
        }

        ReadTransientAttributes(cluster, reader, state, node);
        ApplyAttributes(node);
    }

    private static void ReadTransientAttributes(Cluster cluster, ConfigReader reader, XElement state, Node node)
    {
        var context = new RuleContext(cluster) { NodeAttributes = node.Attributes };
        foreach (XElement block in state.Elements("transient_attributes"))
        {
            reader.Fill(node.Transient, block, "instance_attributes", context);
            ReadCapacity(reader, block, node, context);
        }

        foreach ((string key, string value) in node.Transient)
        {
            node.Attributes[key] = value;
        }
    }

    private static void ApplyAttributes(Node node)
    {
        node.Standby = node.Standby || CibBoolean.Parse(node.Attribute("standby")) == true
            || node.Attribute("standby").Equals("forever", StringComparison.OrdinalIgnoreCase);
        node.Maintenance = CibBoolean.Parse(node.Attribute("maintenance")) == true;
    }
}
