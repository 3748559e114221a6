using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Reads the resources that other resources imply: guest connections, bundles and the contents of containers
/// (scheduler.md, "Remote nodes and bundles").
/// </summary>
internal sealed partial class ResourceReader
{
    /// <summary>The score of a bundle's instance on the only guest node that it may use.</summary>
    private const int OwnGuestScore = 500;

    private readonly List<Resource> _guestConnections = [];
    private readonly List<(Resource Content, string Container)> _removedContents = [];
    private int _bundleNodes;

    /// <summary>
    /// The number of nodes that count for the clone being read. Guests of later bundles count only if they are listed
    /// in the nodes section.
    /// </summary>
    private int NodesKnown => cluster.Nodes.Count(n => !n.OnlyInStatus && (!n.InBundle || n.IsListed)) + _bundleNodes;

    private static bool IsRemote(XElement e) => e.AgentClass == "ocf"
        && e.AgentProvider == "pacemaker" && e.TypeAttribute == "remote";

    /// <summary>
    /// Adds the connection resource for a primitive with <c>remote-node</c>. Its options come from the primitive's
    /// <c>remote-*</c> meta attributes.
    /// </summary>
    private void AddGuestConnection(Resource container, string guest)
    {
        if (cluster.NodeByName(guest) is not { Kind: NodeKind.Guest, Connection: null })
        {
            cluster.Problems.Add($"error: '{guest}', remote-node of {container.Id}, is used by something else already");
            return;
        }

        string? Option(string name) => container.Meta.GetValueOrDefault("remote-" + name);
        var e = new XElement(
            "primitive", new XAttribute("id", guest), new XAttribute("class", "ocf"),
            new XAttribute("provider", "pacemaker"),
            new XAttribute("type", "remote"),
            new XElement(
                "meta_attributes", Pair("container", container.Id), Pair("allow-migrate", Option("allow-migrate")),
                Pair("is-managed", container.Meta.GetValueOrDefault("is-managed"))),
            new XElement("instance_attributes", Pair("addr", Option("addr")), Pair("port", Option("port"))),
            new XElement(
                "operations", Operation(guest, "monitor", "30s", "30s"),
                Operation(guest, "start", "0", Option("connect-timeout") ?? "60s")));
        Resource connection = ReadLeaf(e, null, [], null);
        Contain(connection, container);
        _guestConnections.Add(connection);
    }

    /// <summary>The container of a removed resource may be removed too, and its history may come later.</summary>
    private void ContainRemoved(Resource removed, string? containerId)
    {
        if (containerId is not null && containerId != removed.Id)
        {
            _removedContents.Add((removed, containerId));
        }

        foreach ((Resource content, string id) in _removedContents)
        {
            if (content.Container is null && cluster.Find(id) is { IsLeaf: true, Container: null } container)
            {
                Contain(content, container);
            }
        }
    }

    private static void Contain(Resource content, Resource container)
    {
        content.Container = container;
        container.Contents.Add(content);
    }

    private static XElement? Pair(string name, string? value)
    {
        if (value is null)
        {
            return null;
        }

        return new XElement("nvpair", new XAttribute("name", name), new XAttribute("value", value));
    }

    private static XElement Operation(string id, string name, string interval, string timeout) => new(
        "op", new XAttribute("id", $"{id}-{name}-{interval}"), new XAttribute("name", name),
        new XAttribute("interval", interval), new XAttribute("timeout", timeout));

    /// <summary>Applies the meta attribute <c>container</c> to resources that are not connections.</summary>
    private void PutIntoContainers()
    {
        foreach (Resource leaf in cluster.AllLeafs().ToArray())
        {
            if (leaf.Container is null && leaf.Meta.GetValueOrDefault("container") is { } name
                && cluster.Find(name) is { IsLeaf: true } container && container != leaf)
            {
                Contain(leaf, container);
            }
        }
    }

    private Resource? ReadBundle(XElement e)
    {
        string id = e.Id ?? "";
        if (BundleShape.Read(e) is not { } shape)
        {
            cluster.Problems.Add($"error: Ignoring bundle '{id}': expected one of docker, podman and rkt, and with a "
                + "primitive a network that has ip-range-start or control-port");
            return null;
        }

        Dictionary<string, string> meta = ReadMeta(e, null, [], new RuleContext(cluster));
        bool promotable = shape.PromotedMax > 0 || Bool(meta, "promotable", false);
        var bundle = new Resource(id, id, ResourceKind.Bundle, null)
        {
            Meta = meta,
            Unique = shape.Unique,
            Critical = Bool(meta, "critical", true),
            Stickiness = Score.Parse(meta.GetValueOrDefault("resource-stickiness")) ?? 0,
            AllowUnhealthy = Bool(meta, "allow-unhealthy-nodes", false),
            Bundle = new BundleOptions { Image = shape.Image, PerHost = shape.PerHost },
            Clone = new CloneOptions
            {
                Max = shape.Replicas,
                NodeMax = shape.PerHost,
                Interleave = Bool(meta, "interleave", false),
                Promotable = promotable && e.Element("primitive") is not null,
            },
        };
        Finish(bundle);
        for (int i = 0; i < shape.Replicas; i++)
        {
            AddReplica(bundle, shape, i);
        }

        // Compute the scores again, so that the bundle's own guest nodes are left out.
        bundle.Scores = FirstScores(bundle);
        if (e.Element("primitive") is { } inside)
        {
            _bundleNodes += bundle.Bundle!.Replicas.Count(r => r.Connection?.Connects is { IsListed: false });
            AddInside(bundle, shape, inside);
        }

        return bundle;
    }

    private void AddReplica(Resource bundle, BundleShape shape, int number)
    {
        Resource Part(XElement part) => ReadLeaf(part, bundle, [shape.Bundle], null);
        Resource container = Part(shape.Container(number));
        Resource? address = shape.Address(number) is { } a ? Part(a) : null;
        Resource? connection = shape.Connection(number) is { } c ? Part(c) : null;
        if (connection is not null)
        {
            connection.Meta["container"] = container.Id;
            connection.Parameters.Host = container;
            Contain(connection, container);
        }

        bundle.Bundle!.Replicas.Add(new BundleReplica(number, container, address, connection, shape.Ip(number)));
        bundle.Children.AddRange(new[] { container, address, connection }.OfType<Resource>());
    }

    /// <summary>
    /// Adds the clone that runs inside the containers. Each instance may run only on the guest with the same number.
    /// </summary>
    private void AddInside(Resource bundle, BundleShape shape, XElement inside)
    {
        bool roles = shape.PromotedMax > 0;
        string Text(int n) => n.ToString(System.Globalization.CultureInfo.InvariantCulture);
        string cloneId = bundle.Id + (roles ? "-master" : "-clone");
        string globallyUnique = shape.PerHost > 1 ? "true" : "false";
        string? promotable = roles ? "true" : null;
        string? promotedMax = roles ? Text(shape.PromotedMax) : null;
        var e = new XElement(
            "clone", new XAttribute("id", cloneId),
            new XElement(
                "meta_attributes", Pair("ordered", "true"), Pair("clone-max", Text(shape.Replicas)),
                Pair("clone-node-max", Text(shape.PerHost)), Pair("globally-unique", globallyUnique),
                Pair("promotable", promotable), Pair("promoted-max", promotedMax)),
            new XElement(inside));
        Resource inner = ReadClone(e, bundle, [shape.Bundle]);
        bundle.Children.Add(inner);
        bundle.Bundle!.Inner = inner;
        foreach (BundleReplica replica in bundle.Bundle.Replicas)
        {
            Node guest = replica.Connection!.Connects!;
            inner.Scores[guest] = -Score.Infinity;
            replica.Child = inner.Children[replica.Number];
            // The utilization of the resource inside is charged to the container, and so to the host.
            replica.Container.Utilization = replica.Child.Utilization;
            replica.Child.Utilization = [];
            replica.Child.Scores = new ScoreTable(cluster.Nodes) { [guest] = OwnGuestScore };
        }
    }
}
