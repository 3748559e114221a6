using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Placing;

/// <summary>
/// Finds the nodes on which the configuration forbids a floating IP to start. Rules are not evaluated, so a node that
/// is not reported may still be banned. Such a node is treated as able to take over.
/// </summary>
public sealed class BannedNodes(XElement cib)
{
    private readonly CibResources _resources = new(cib);

    /// <summary>Whether the cluster neither starts nor stops any floating IP.</summary>
    public static bool IsAllUnmanaged(XElement cib) => IsInMaintenance(cib)
        || (new CibResources(cib).Primitives.Where(static p => p.IsBuiltInFloatingIp).ToList() is [_, ..] all
            && all.TrueForAll(IsUnmanaged));

    /// <summary>Whether the cluster neither starts nor stops this resource.</summary>
    public static bool IsUnmanaged(XElement cib, CibPrimitive p) => IsInMaintenance(cib) || IsUnmanaged(p);

    /// <summary>The names of all configured nodes.</summary>
    public IEnumerable<string> All => Nodes.Select(NameOf);

    private IEnumerable<XElement> Nodes => cib.Elements("configuration").Elements("nodes").Elements("node");

    private string[] InStandbyOrMaintenance => field ??= [.. With("standby"), .. With("maintenance")];

    private (string Resource, string Node)[] Bans => field ??= [.. cib.Elements("configuration")
        .Elements("constraints").Elements("rsc_location")
        .Where(static l => l.Score == "-INFINITY" && l.Element("lifetime") is null)
        .Select(static l => (l.ResourceRef ?? "", (string?)l.Attribute("node") ?? ""))];

    /// <summary>The nodes on which an attribute is true.</summary>
    public IEnumerable<string> With(string attribute) => Nodes.Concat(cib.Elements("status").Elements("node_state"))
        .Where(n => IsSurelyTrue(n.Elements("transient_attributes").Append(n), attribute)).Select(NameOf);

    public HashSet<string> Of(string address)
    {
        if (_resources.Find(address) is not { } primitive)
        {
            return [];
        }

        if (IsUnmanaged(cib, primitive))
        {
            return [.. All];
        }

        return [.. InStandbyOrMaintenance, .. Bans.Where(b => Concerns(b.Resource)).Select(static b => b.Node)];

        bool Concerns(string id) => primitive.Element.AncestorsAndSelf().Any(e => e.Id == id);
    }

    public bool IsInStandby(string node) => With("standby").Contains(node);

    /// <summary>The first set without a rule decides, unless a set with a rule ranks above it and disagrees.</summary>
    private static bool IsSurelyTrue(IEnumerable<XElement> owners, string attribute)
    {
        foreach (var pair in owners.Elements("instance_attributes").Pairs().Where(pair => pair.Name == attribute))
        {
            if (!CibBoolean.IsTrue(pair.Value) || pair.Set.Element("rule") is null)
            {
                return CibBoolean.IsTrue(pair.Value);
            }
        }

        return false;
    }

    private static bool IsInMaintenance(XElement cib) =>
        CibBoolean.IsTrue(ClusterProperties.Value(cib, "maintenance-mode"))
        && !ClusterProperties.DependsOnRule(cib, "maintenance-mode");

    private static bool IsUnmanaged(CibPrimitive p) =>
        CibBoolean.IsTrue(p.Meta("maintenance")) || CibBoolean.IsFalse(p.Meta("is-managed"));

    private static string NameOf(XElement node) => node.NodeName ?? "";
}
