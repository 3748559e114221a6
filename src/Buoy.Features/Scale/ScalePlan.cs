using System.Net;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;

namespace Buoy.Features.Scale;

/// <summary>
/// Changes resources and constraints between one active node and all of them. It writes plain configuration, which an
/// operator may edit. No change restarts a resource. It does no I/O.
/// </summary>
internal sealed class ScalePlan
{
    /// <summary>
    /// The score with which a floating IP prefers its home node. It is above any usual stickiness, and below the scores
    /// that keep an address off an impaired node.
    /// </summary>
    private const string HomeScore = "10000";
    private const string HomeSuffix = "-home", ReturnPrefix = "return-";

    /// <summary>The description by which a return address is known while only one node is active.</summary>
    private const string ReturnDescription = "return address";

    private static readonly string[] ResourceAttributes = ["rsc", "with-rsc", "first", "then"];
    private readonly XElement _before, _cib, _resources, _constraints;
    private readonly CibPrimitive _balancer;

    /// <exception cref="CibException">The configuration is not one that this can change.</exception>
    public ScalePlan(XElement cib)
    {
        _before = cib;
        _cib = new XElement(cib);
        var resources = new CibResources(_cib);
        _resources = resources.Section;
        _constraints = _cib.Element("configuration")!.Element("constraints")!;
        var balancers = resources.Primitives.Where(static p => p.IsBalancer).ToList();
        if (balancers is not [var only] || only.Value("binpath") is not null)
        {
            throw Refusal("expected a cluster with one built-in balancer, as buoy init makes it");
        }

        _balancer = only;
        foreach (string id in new ResourceDependencies(_cib).Of(_balancer.Id))
        {
            if (Obstacle(resources.Find(id)) is { } obstacle)
            {
                throw Refusal($"{id} {obstacle}");
            }
        }

        if (Addresses.Count == 0)
        {
            throw Refusal($"expected a floating IP with a colocation constraint of its own to {_balancer.Id}");
        }
    }

    public CibPrimitive Balancer => _balancer;

    /// <summary>The floating IPs that are colocated with the balancer.</summary>
    public List<CibPrimitive> Addresses => [.. new CibResources(_cib).Primitives
        .Where(p => p.IsBuiltInFloatingIp && Between(p).Exists(static c => c.Name == "rsc_colocation"))];

    /// <summary>The changes to apply. There are none if the configuration is already as wanted.</summary>
    public CibOperation[] Operations =>
    [
        .. from section in (XElement[])[_resources, _constraints]
           where !XNode.DeepEquals(section, _before.Element("configuration")!.Element(section.Name))
           select new CibOperation(CibOperationKind.Replace, section.Name.LocalName, Xml: CibText.Compact(section)),
    ];

    public static CibException Refusal(string why) => new(ControlStatus.Error, why);

    /// <summary>Whether <see cref="Out"/> has tied floating IPs to nodes, so that a new node should get one.</summary>
    public static bool HasHomes(XElement cib) => cib.Descendants("rsc_location").Any(IsOwnHome);

    /// <param name="further">
    /// Further floating IPs, each as IP[/LENGTH]. Those that the cluster already has are left as they are.
    /// </param>
    public void Out(IEnumerable<string> further)
    {
        if (Locations([_balancer, .. Addresses]).Find(static l => IdOf(l).StartsWith("cli-", StringComparison.Ordinal))
            is { } move)
        {
            throw Refusal(
                $"a move or a ban is in force; end it first: crm resource clear {move.ResourceRef}");
        }

        // Refuse resources that follow a floating IP. A gateway of the servers, for example, would route all their
        // responses to one node.
        if (new ResourceDependencies(_cib).Of(_balancer.Id)
            .Except([_balancer.Id, .. Addresses.Select(static p => p.Id)])
            .FirstOrDefault() is { } follower)
        {
            throw Refusal($"{follower} follows another floating IP. If it is the servers' gateway, only one node can "
                + $"be active. Otherwise colocate it with {_balancer.Id}");
        }

        bool isRouted = IsRouted(Addresses[0]);
        if (Addresses.Find(p => IsRouted(p) != isRouted) is { } other && !Addresses.Exists(IsCloned))
        {
            throw Refusal($"only one of {Addresses[0].Id} and {other.Id} has announce=route, expected all or none");
        }

        var known = Addresses;
        bool wasCloned = IsCloned(_balancer);
        List<CibPrimitive> shared = [];
        if (isRouted && !known.Exists(IsCloned))
        {
            shared = known.FindAll(static p => !Description(p).EndsWith(ReturnDescription, StringComparison.Ordinal));
        }

        shared.ForEach(Clone);
        Clone(_balancer);
        (wasCloned ? shared : known).ForEach(Tie);
        foreach (string address in further)
        {
            Add(address, isRouted);
        }

        if (AllActive.Of(_cib) is null)
        {
            throw Refusal("on one segment each node needs a floating IP of its own: name the further ones");
        }
    }

    /// <summary>
    /// Goes back to one active node. All floating IPs stay, because clients and protected connections still use them.
    /// </summary>
    public void In()
    {
        Locations(Addresses).Where(IsOwnHome).Remove();
        if (Addresses.Exists(IsCloned))
        {
            foreach (var address in Addresses.FindAll(static p => !IsCloned(p)))
            {
                if (!Description(address).EndsWith(ReturnDescription, StringComparison.Ordinal))
                {
                    address.Element.SetAttributeValue(
                        "description", $"{Description(address)} {ReturnDescription}".TrimStart());
                }
            }
        }

        foreach (var resource in Addresses.Append(_balancer).Where(IsCloned))
        {
            var clone = resource.Element.Parent!;
            clone.Elements("meta_attributes").Elements("nvpair").Where(static p => p.NameAttribute
                is "interleave" or "clone-max" or "clone-min" or "clone-node-max" or "notify" or "ordered").Remove();
            resource.Element.Remove();
            resource.Element.Add(clone.Elements().Where(static set => set.HasElements));
            clone.ReplaceWith(resource.Element);
            Rename(IdOf(clone), resource.Id);
        }
    }

    /// <summary>
    /// For each address family, assigns the floating IPs that prefer no node to the nodes that have no floating IP.
    /// </summary>
    /// <param name="nodes">All nodes of the cluster. The first gets the first address.</param>
    public void Spread(IReadOnlyList<string> nodes)
    {
        foreach (var family in Addresses.Where(static p => !IsCloned(p)).GroupBy(IsIPv6))
        {
            var homes = family.ToDictionary(static p => p, p => Locations([p])
                .Where(static l => l.Score is not (null or "0" or ['-', ..]))
                .Select(static l => (string?)l.Attribute("node") ?? "").Intersect(nodes).ToList());
            var idle = nodes.Except(homes.Values.SelectMany(static names => names));
            foreach (var (address, node) in family.Where(p => homes[p].Count == 0).Zip(idle))
            {
                Locations([address]).Where(IsOwnHome).Remove();
                _constraints.Add(Element("rsc_location", FreeId(address.Id + HomeSuffix),
                    ("rsc", address.Id), ("score", HomeScore), ("node", node)));
            }
        }
    }

    private static string IdOf(XElement e) => e.Id ?? "";

    private static bool IsOwnHome(XElement location) => location.Score == HomeScore
        && IdOf(location).StartsWith(location.ResourceRef + HomeSuffix, StringComparison.Ordinal);

    private static string Description(CibPrimitive p) => (string?)p.Element.Attribute("description") ?? "";

    private static bool IsCloned(CibPrimitive p) => p.Element.Parent!.Name == "clone";

    private static bool IsIPv6(CibPrimitive p) => p.Value("ip")?.Contains(':') == true;

    private static bool IsRouted(CibPrimitive p) => p.Value("announce")?.ToLowerInvariant() == "route";

    /// <summary>Returns the id that constraints use for the resource: its clone's, if it is cloned.</summary>
    private static string Outer(CibPrimitive p) => IsCloned(p) ? IdOf(p.Element.Parent!) : p.Id;

    private static XElement Element(string name, string id, params (string Name, string Value)[] attributes) =>
        new(name, new XAttribute("id", id), attributes.Select(static a => new XAttribute(a.Name, a.Value)));

    private static XElement Set(string kind, string owner, IEnumerable<(string Name, string Value)> pairs)
    {
        var set = Element(kind, $"{owner}-{kind}");
        set.Add(pairs.Select(p => Element("nvpair", $"{owner}-{kind}-{p.Name}", ("name", p.Name), ("value", p.Value))));
        return set;
    }

    private string? Obstacle(CibPrimitive? p) => p switch
    {
        not ({ IsBalancer: true } or { IsBuiltInFloatingIp: true }) =>
            $"is tied to {_balancer.Id}, expected only floating IPs",
        _ when p.Element.Parent!.Name.LocalName is not ("resources" or "clone") =>
            $"is part of {IdOf(p.Element.Parent)}, expected colocation constraints in place of a group",
        _ when _constraints.Descendants("resource_ref").Any(r => p.IsWithin(IdOf(r))) =>
            "is part of a resource set, expected constraints between two resources",
        _ when p.Parameters.SelectMany(static values => values).Any(static v => v.HasRule) =>
            "has a parameter that depends on a rule, expected one value for all nodes",
        _ when p.Value("port_map") is not null => "has a port_map, expected servers that run on other machines",
        _ when p.Value("announce")?.ToLowerInvariant() is not (null or "arp" or "route") =>
            $"has announce={p.Value("announce")}, expected arp or route",
        _ => null,
    };

    private List<XElement> Locations(List<CibPrimitive> of) => [.. _constraints.Elements("rsc_location")
        .Where(l => of.Exists(p => p.IsWithin(l.ResourceRef)))];

    private List<XElement> Between(CibPrimitive address) =>
    [
        .. from constraint in _constraints.Elements()
           let named = ResourceAttributes.Select(end => (string?)constraint.Attribute(end)).ToList()
           where named.Exists(address.IsWithin) && named.Exists(_balancer.IsWithin)
           select constraint,
    ];

    private string FreeId(string wanted) =>
        FirstFree(Enumerable.Range(2, ushort.MaxValue).Select(n => $"{wanted}-{n}").Prepend(wanted));

    private string FirstFree(IEnumerable<string> ids) =>
        ids.Except(_cib.Elements("configuration").Descendants().Select(IdOf)).First();

    private void Rename(string from, string to)
    {
        foreach (var end in _constraints.Elements().Attributes()
            .Where(a => ResourceAttributes.Contains(a.Name.LocalName)))
        {
            if (end.Value == from)
            {
                end.Value = to;
            }
        }
    }

    private void Clone(CibPrimitive resource)
    {
        if (!IsCloned(resource))
        {
            var clone = Element("clone", FreeId($"{resource.Id}-clone"));
            resource.Element.ReplaceWith(clone);
            clone.Add(Set("meta_attributes", IdOf(clone), [("interleave", "true")]), resource.Element);
            Rename(resource.Id, IdOf(clone));
        }
    }

    /// <summary>
    /// Colocates a floating IP with the balancer. The order is optional, because with a mandatory one each move of an
    /// address would restart the balancers of all nodes.
    /// </summary>
    private void Tie(CibPrimitive address)
    {
        Between(address).Remove();
        _constraints.Add(
            Element("rsc_colocation", FreeId($"{address.Id}-with-haproxy"),
                ("score", "INFINITY"), ("rsc", Outer(address)), ("with-rsc", Outer(_balancer))),
            Element("rsc_order", FreeId($"{address.Id}-then-haproxy"),
                ("kind", "Optional"), ("first", Outer(address)), ("then", Outer(_balancer))));
    }

    /// <summary>Adds a floating IP with the parameters of the first one of its address family.</summary>
    private void Add(string text, bool isRouted)
    {
        string[] parts = text.Split('/');
        var ip = IPAddress.Parse(parts[0]);
        bool HasIt(CibPrimitive p) => p.Addresses.Any(a => IPAddress.TryParse(a, out var other) && other.Equals(ip));
        if (Addresses.Exists(HasIt))
        {
            return;
        }

        if (new CibResources(_cib).Primitives.FirstOrDefault(HasIt) is { } owner)
        {
            throw Refusal($"{ip} belongs to the resource {owner.Id}, expected a free address");
        }

        var model = Addresses.Find(p => IsIPv6(p) == text.Contains(':'))
            ?? throw Refusal($"found {ip}, expected an address of the family of {Addresses[0].Value("ip")}");
        var parameters = model.Parameters.ToDictionary(static p => p.Key, static p => p.First().Value);
        parameters["ip"] = $"{ip}";
        if (parts is [_, var length])
        {
            parameters["cidr_netmask"] = length;
            parameters.Remove("broadcast");
        }

        var returnIds = Enumerable.Range(1, ushort.MaxValue).Select(static n => $"{ReturnPrefix}{n}");
        string id = isRouted ? FirstFree(returnIds) : FreeId(model.Id);
        var primitive = Element("primitive", id, ("class", "ocf"), ("provider", "heartbeat"), ("type", "IPaddr2"));
        primitive.Add(Set("instance_attributes", id, parameters.Select(static p => (p.Key, p.Value))));
        primitive.Add(new XElement("operations",
            Element("op", $"{id}-monitor", ("name", "monitor"), ("interval", "20s"), ("timeout", "20s"))));
        _resources.Add(primitive);
        Tie(new CibResources(_cib).Find(id)!);
    }
}
