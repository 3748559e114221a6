using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Network.Floating;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>An address with early_takeover, as one node sees it.</summary>
/// <param name="Address">Its resource.</param>
/// <param name="Balancer">The balancer's resource; empty: there is none, or there are several.</param>
/// <param name="Denied">Why this node may not answer before the cluster has decided; null: it may.</param>
public readonly record struct EarlyChoice(string Address, string Balancer, string? Denied);

/// <summary>
/// Which addresses may be answered for early, and by whom. The configuration says whether (<see cref="Refusal"/>): only
/// the built-in balancer may be tied to the address, for two that pass connections on do little harm, and two that
/// write do. The scheduler says who: the node on which it would start both if their present one were lost.
/// </summary>
public static class EarlyPolicy
{
    private const string Parameter = "early_takeover";
    private const string Address = "ocf:heartbeat:IPaddr2", Balancer = "ocf:heartbeat:haproxy";

    /// <summary>Each node foresees what the cluster would do, after every change: that must cost nothing.</summary>
    private const int MostResources = 100;

    /// <summary>Addresses for which neither their parameter nor the configuration forbids it.</summary>
    public static IReadOnlyList<string> Candidates(XElement cib) =>
        [.. Wanted(cib).Where(address => Refusal(cib, address, out _) is null)];

    /// <summary>What the configuration says of an address. Who is next in line is left open.</summary>
    public static AddressPlan PlanOf(XElement cib, string address, int tokenMs, bool hasWitness)
    {
        var tied = Tied(cib, address).Select(id => Primitive(cib, id)).ToList();
        var balancers = tied.FindAll(p => Type(cib, p) == Balancer);
        bool isAlone = tied.TrueForAll(p => Type(cib, p) == Address);
        return new AddressPlan(
            balancers is [var one] && Value(cib, one!, "binpath") is null ? (string?)one!.Attribute("id") : null,
            balancers.Count > 0
                || (isAlone && Resources(cib).Descendants("primitive").Any(p => Type(cib, p) == Balancer)),
            !Wanted(cib).Contains(address) ? $"its parameter {Parameter} is false" : Refusal(cib, address, out _)
                ?? (TakeoverWatch.WaitMs(hasWitness) >= tokenMs ? "the token is as short" : null), null);
    }

    /// <summary>All candidates.</summary>
    /// <param name="quorateWithout">Whether the others have quorum when the node of that id is lost.</param>
    public static IReadOnlyList<EarlyChoice> Of(
        XElement cib, string node, ISchedulerSeam scheduler, DateTimeOffset now, Func<string, bool> quorateWithout)
    {
        var found = new List<EarlyChoice>();
        var starts = new Dictionary<XElement, HashSet<string>?>();
        foreach (string address in Candidates(cib))
        {
            _ = Refusal(cib, address, out string balancer);
            var holder = HoldersOf(cib, address).FirstOrDefault();
            if (holder is not null && (string?)holder.Attribute("uname") != node && !starts.ContainsKey(holder))
            {
                starts[holder] = StartsWithout(
                    cib, holder, node, scheduler, now, quorateWithout((string?)holder.Attribute("id") ?? ""));
            }

            found.Add(new EarlyChoice(address, balancer, holder is null ? "it runs nowhere"
                : !starts.TryGetValue(holder, out var here) ? "it runs here"
                : here is null ? "what the cluster would do cannot be foreseen"
                : here.Contains(address) && (here.Contains(balancer) || Runs(cib, node, balancer)) ? null
                : "this node would not be the next one"));
        }

        return found;
    }

    /// <summary>The states of the members that run it.</summary>
    public static IEnumerable<XElement> HoldersOf(XElement cib, string address) => cib.Elements("status")
        .Elements("node_state")
        .Where(n => (string?)n.Attribute("in_ccm") is not "false" && StatusWriter.RanLast(n, address));

    /// <summary>Resources whose parameter is not off, in the words that the agent takes.</summary>
    public static IEnumerable<string> Wanted(XElement cib) => Primitives(cib)
        .Where(p => Value(cib, p, Parameter)?.ToLowerInvariant()
            is null or "yes" or "true" or "1" or "ja" or "on" or "y")
        .Select(static p => (string)p.Attribute("id")!);

    /// <summary>All addresses that could ask for it.</summary>
    public static IEnumerable<string> Addresses(XElement cib) =>
        Primitives(cib).Select(static p => (string)p.Attribute("id")!);

    internal static IEnumerable<XElement> Primitives(XElement cib) => Resources(cib).Descendants("primitive")
        .Where(p => Type(cib, p) == Address);

    /// <summary>What in the configuration forbids it; null: nothing.</summary>
    public static string? Refusal(XElement cib, string address, out string balancer)
    {
        balancer = "";
        if (ClusterProperties.Fences(cib) || ClusterProperties.DependsOnRule(cib, ClusterProperties.FencingEnabled))
        {
            return "fencing is on: nothing is taken from a node that may live";
        }

        if (Resources(cib).Descendants("primitive").Skip(MostResources).Any())
        {
            return $"there are more than {MostResources} resources";
        }

        var tied = Tied(cib, address);
        var balancers = new List<string>();
        foreach (string id in tied)
        {
            var primitive = Primitive(cib, id);
            switch (Type(cib, primitive))
            {
                case Balancer when Value(cib, primitive!, "binpath") is null:
                    balancers.Add(id);
                    break;
                case Address:
                    break;
                default:
                    return $"{id} is tied to it, and may write";
            }

            // A plain clone of the balancer is a standby that the cluster has started.
            if (primitive!.Ancestors().Any(a => a.Name.LocalName is "master" or "bundle"
                || (a.Name == "clone" && (!balancers.Contains(id) || IsSpecial(a)))))
            {
                return $"{id} is part of a clone";
            }
        }

        if (balancers.Count != 1)
        {
            return balancers.Count == 0 ? "no balancer is tied to it" : "several balancers are tied to it";
        }

        balancer = balancers[0];
        return null;
    }

    /// <summary>What the cluster would start on a node if another were lost; null: nobody knows.</summary>
    private static HashSet<string>? StartsWithout(
        XElement cib, XElement lost, string node, ISchedulerSeam scheduler, DateTimeOffset now, bool quorate)
    {
        int place = lost.ElementsBeforeSelf().Count();
        var trial = new XElement(cib);
        if (!quorate)
        {
            trial.SetAttributeValue("have-quorum", "0");
        }

        StatusWriter.Fenced(trial.Element("status")!.Elements().ElementAt(place));
        try
        {
            return [.. scheduler.Compute(trial, now).Synapses.Select(static s => s.Action)
                .Where(a => a is { Kind: not ActionKind.Pseudo, Task: "start" } && a.Node == node)
                .Select(static a => a.Resource?.Id).OfType<string>()];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>All that groups and constraints tie to a resource, over any number of steps; itself too.</summary>
    private static HashSet<string> Tied(XElement cib, string resource)
    {
        var ties = new List<HashSet<string>>();
        var parents = Resources(cib).Descendants()
            .Where(static e => e.Name.LocalName is "group" or "clone" or "master").ToList();
        foreach (var parent in parents)
        {
            ties.Add([(string)parent.Attribute("id")!, .. Ids(parent.Descendants("primitive"), "id")]);
        }

        foreach (var c in cib.Element("configuration")?.Element("constraints")?.Elements() ?? [])
        {
            if (c.Name.LocalName is "rsc_colocation" or "rsc_order")
            {
                ties.Add([.. ((string[])["rsc", "with-rsc", "first", "then"]).Select(a => (string?)c.Attribute(a))
                    .OfType<string>(), .. Ids(c.Descendants("resource_ref"), "id")]);
            }
        }

        HashSet<string> tied = [resource];
        while (ties.FirstOrDefault(t => t.Overlaps(tied) && !t.IsSubsetOf(tied)) is { } more)
        {
            tied.UnionWith(more);
        }

        tied.ExceptWith(Ids(parents, "id"));
        return tied;
    }

    private static IEnumerable<string> Ids(IEnumerable<XElement> elements, string name) =>
        elements.Select(e => (string?)e.Attribute(name)).OfType<string>();

    private static XElement Resources(XElement cib) =>
        cib.Element("configuration")?.Element("resources") ?? new XElement("resources");

    internal static XElement? Template(XElement cib, XElement primitive) => Resources(cib).Elements("template")
        .FirstOrDefault(t => (string?)t.Attribute("id") == (string?)primitive.Attribute("template"));

    private static XElement? Primitive(XElement cib, string id) =>
        Resources(cib).Descendants("primitive").FirstOrDefault(p => (string?)p.Attribute("id") == id);

    private static bool Runs(XElement cib, string node, string resource) =>
        StatusWriter.FindNodeByName(cib.Element("status")!, node) is { } state && StatusWriter.RanLast(state, resource);

    private static bool IsSpecial(XElement clone) => clone.Elements("meta_attributes").Elements("nvpair")
        .Any(static p => (string?)p.Attribute("name") is "promotable" or "globally-unique"
            && ((string?)p.Attribute("value"))?.ToLowerInvariant() is not ("false" or "no" or "off" or "0" or "n"));

    private static string Type(XElement cib, XElement? primitive)
    {
        if (primitive is null)
        {
            return "";
        }

        var from = primitive.Attribute("type") is null ? Template(cib, primitive) ?? primitive : primitive;
        return $"{(string?)from.Attribute("class")}:{(string?)from.Attribute("provider")}:"
            + (string?)from.Attribute("type");
    }

    private static string? Value(XElement cib, XElement primitive, string name) =>
        ((XElement?[])[primitive, Template(cib, primitive)]).OfType<XElement>().Elements("instance_attributes")
            .Elements("nvpair").Where(p => (string?)p.Attribute("name") == name)
            .Select(static p => ((string?)p.Attribute("value"))?.Trim()).FirstOrDefault();
}
