using System.Net;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Addresses;

/// <summary>
/// Edits a CIB in memory to add or remove a floating IP, in a cluster with one active node. It does no I/O.
/// </summary>
internal sealed class AddressPlan(XElement cib)
{
    private const string ByHand = "Make this change with crm configure edit";

    /// <summary>The parameters that can be copied only to an address in the same subnet.</summary>
    private static readonly string[] OfSubnet = ["nic", "cidr_netmask", "broadcast"];

    private readonly ServiceModel _model = new(cib, static _ => null);
    private readonly XElement _constraints = cib.Element("configuration")!.Element("constraints")!;

    /// <summary>
    /// Returns the floating IP whose parameters a new address copies, and whether it is in the same subnet, so that the
    /// interface is copied too.
    /// </summary>
    public (FloatingIp Ip, bool SharesSubnet) ModelFor(IPAddress address)
    {
        var all = _model.FloatingIps.Values.ToList();
        var neighbour = all.Find(ip => IPAddress.TryParse(ip.Address, out var known)
            && known.AddressFamily == address.AddressFamily
            && (!IPNetwork.TryParse($"{known}/{ip.Resource.Value("cidr_netmask")}", out var subnet)
                || subnet.Contains(address)));
        return (neighbour ?? all.FirstOrDefault()
            ?? throw Refusal("the cluster has no floating IP yet; buoy init --address makes the first"),
            neighbour is not null);
    }

    public void Add(IPAddress address, string? length)
    {
        var (model, sharesSubnet) = ModelFor(address);
        if (_model.FloatingIps.Values.FirstOrDefault(ip => ip.IsCloned || !model.Together.Contains(ip.Id)) is { } other)
        {
            throw Refusal($"{other.Id} does not move with one active node, so it is not clear what a further address "
                + $"should follow. {ByHand}");
        }

        if (model.Resource.Value("announce") is not (null or "arp" or "route")
            || model.Service.Any(static s => s.IsCloudAgent))
        {
            throw Refusal($"a provider must bring {model.Id} to its node, and would need the new one too. {ByHand}");
        }

        var ids = cib.Elements("configuration").Descendants().Attributes("id").Select(static a => a.Value).ToList();
        string id = Enumerable.Range(2, ushort.MaxValue).Select(static n => $"address-{n}")
            .First(free => !ids.Exists(used => $"{used}-".StartsWith($"{free}-", StringComparison.Ordinal)));
        List<string?> dropped = ["ip", "iflabel"];
        if (!sharesSubnet)
        {
            dropped.AddRange(OfSubnet);
        }
        else if (length is not null)
        {
            dropped.AddRange(OfSubnet[1..]);
        }

        var sets = model.Resource.Element.Elements("instance_attributes").Select(static s => new XElement(s)).ToList();
        sets.Elements("nvpair").Where(p => dropped.Contains(p.NameAttribute)).Remove();
        var plain = sets.Find(static s => s.Element("rule") is null && s.Attribute("id-ref") is null)
            ?? throw Refusal($"{model.Id} has no plain parameters to copy. {ByHand}");
        plain.AddFirst(Pair("ip", $"{address}"), length is null ? null : Pair("cidr_netmask", length));
        foreach (var (i, attribute) in sets.DescendantsAndSelf().Attributes("id").Index())
        {
            attribute.Value = $"{id}-instance_attributes-{i}";
        }

        var primitive = XElement.Parse($"""
            <primitive id="{id}" class="ocf" provider="heartbeat" type="IPaddr2"><operations>
            <op id="{id}-monitor-20s" name="monitor" interval="20s" timeout="20s"/></operations></primitive>
            """);
        primitive.AddFirst(sets);
        _model.Resources.Section.Add(primitive);
        Tie(id, model);
    }

    /// <summary>Removes a floating IP's constraints, so that stopping it stops nothing else.</summary>
    public void Release(string id)
    {
        var element = _model.Resources.Find(id)!.Element;
        var naming = _constraints.Elements().Where(c => c.DescendantsAndSelf().Attributes()
            .Any(a => a.Value == id && a.Name.LocalName is "rsc" or "with-rsc" or "first" or "then" or "id")).ToList();
        bool PlacesOthers(XElement c) => c.Element("resource_set") is not null || c.WithResourceRef == id
            || (c.Name == "rsc_location" && _model.FloatingIps[id].Together.Count > 1);
        if ((element.Parent!.Name == "resources" ? naming.Find(PlacesOthers) : element.Parent) is { } obstacle)
        {
            throw Refusal($"{id} decides where other resources run, through {obstacle.Id}. "
                + $"{ByHand}, or give it another address: crm resource param {id} set ip IP");
        }

        naming.Remove();
    }

    private static XElement Pair(string name, string value) =>
        new("nvpair", new XAttribute("id", ""), new XAttribute("name", name), new XAttribute("value", value));

    private void Tie(string id, FloatingIp model)
    {
        var balancers = model.Service
            .Where(s => (s.IsBalancer || s.IsBalancerService) && model.Together.Contains(s.Id)).ToList();
        string leader = balancers is [var only] ? only.Id : model.Id;
        _constraints.Add(XElement.Parse(
            $"""<rsc_colocation id="{id}-with-{leader}" score="INFINITY" rsc="{id}" with-rsc="{leader}"/>"""));

        // A mandatory order would restart the running service.
        _constraints.Add(model.Service.Where(s => model.Together.Contains(s.Id)).Select(s => XElement.Parse(
            $"""<rsc_order id="{id}-then-{s.Id}" kind="Optional" first="{id}" then="{s.Id}"/>""")));
    }
}
