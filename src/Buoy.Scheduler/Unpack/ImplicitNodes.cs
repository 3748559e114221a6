using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Adds the nodes that resources define (scheduler.md, "Remote nodes and bundles"): remote nodes, guests of a primitive
/// with <c>remote-node</c>, and guests of bundles. All must be known before the first resource is read, because each
/// resource has a score for them.
/// </summary>
internal static class ImplicitNodes
{
    public static void Add(Cluster cluster, ConfigReader reader)
    {
        foreach (XElement e in reader.Section("resources").Descendants())
        {
            string id = e.Id ?? "";
            if (e.Name.LocalName == "primitive")
            {
                if (IsRemoteAgent(reader, e))
                {
                    Ensure(cluster, id, NodeKind.Remote, inBundle: false);
                }
                else if (GuestOf(reader, e) is { } guest)
                {
                    Ensure(cluster, guest, NodeKind.Guest, inBundle: false);
                }
            }
            else if (e.Name.LocalName == "bundle" && e.Element("primitive") is not null
                && BundleShape.Read(e) is { } shape)
            {
                for (int i = 0; i < shape.Replicas; i++)
                {
                    Ensure(cluster, string.Create(CultureInfo.InvariantCulture, $"{id}-{i}"), NodeKind.Guest,
                        inBundle: true);
                }
            }
        }

        AddRemoved(cluster, reader);
    }

    /// <summary>
    /// Adds the nodes of connections that exist only in the operation history. No resource has a score for these nodes.
    /// </summary>
    private static void AddRemoved(Cluster cluster, ConfigReader reader)
    {
        HashSet<string> states = [.. reader.Cib.Elements("status").Elements("node_state")
            .Select(s => s.NodeName).OfType<string>()];
        HashSet<string> configured = [.. reader.Section("resources").Descendants("primitive")
            .Select(e => e.Id).OfType<string>()];
        foreach (XElement e in reader.Cib.Elements("status").Elements("node_state").Elements("lrm")
            .Elements("lrm_resources").Elements("lrm_resource"))
        {
            bool isConnection = e.TypeAttribute == "remote" && e.AgentClass == "ocf" && e.AgentProvider == "pacemaker";
            if (isConnection && e.Id is { } id && !configured.Contains(id) && cluster.NodeByName(id) is null)
            {
                Ensure(
                    cluster, id, e.Attribute("container") is null ? NodeKind.Remote : NodeKind.Guest, inBundle: false);
                Node node = cluster.NodeByName(id)!;
                node.OnlyInStatus = true;
                node.Unclean &= !states.Contains(id);
            }
        }
    }

    /// <summary>Whether a primitive is an ocf:pacemaker:remote, either directly or through its template.</summary>
    public static bool IsRemoteAgent(ConfigReader reader, XElement primitive)
    {
        XElement agent = primitive;
        if (primitive.TemplateRef is { } template && primitive.Attribute("type") is null)
        {
            agent = reader.Section("resources").Elements("template").FirstOrDefault(t => t.Id == template) ?? primitive;
        }

        return agent.AgentClass == "ocf" && agent.AgentProvider == "pacemaker"
            && agent.TypeAttribute == "remote";
    }

    /// <summary>Returns the name of the guest node that a primitive runs (<c>remote-node</c>), or null.</summary>
    public static string? GuestOf(ConfigReader reader, XElement primitive) =>
        reader.Children(primitive, "meta_attributes").SelectMany(b => reader.Children(b, "nvpair"))
            .Where(p => p.NameAttribute == "remote-node")
            .Select(p => p.ValueAttribute).FirstOrDefault(v => v is { Length: > 0 });

    private static void Ensure(Cluster cluster, string name, NodeKind kind, bool inBundle)
    {
        Node? node = cluster.NodeByName(name);
        if (node is null)
        {
            node = new Node(name, name, kind);
            cluster.Nodes.Add(node);
        }
        else if (node.Kind == NodeKind.Cluster)
        {
            cluster.Problems.Add($"error: '{name}' is the name of a cluster node and of a remote or guest node");
            return;
        }

        node.Kind = kind;

        // A guest node's state follows its container. A remote node is unclean until its connection shows otherwise.
        node.Unclean = kind == NodeKind.Remote && cluster.FencingOn && cluster.Options.StartupFencing;
        node.InBundle |= inBundle;
        node.Attributes["#kind"] = NodeReader.KindName(kind);
    }
}
