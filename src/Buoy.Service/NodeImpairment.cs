using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Service;

/// <summary>
/// A problem that limits a node's ability to serve clients. It comes from a node attribute, whose value is the reason,
/// or from a failed service check. The status, the metrics and the placement of floating IPs all use this one list.
/// </summary>
/// <param name="Resource">The affected resource, or empty if the whole node is affected.</param>
/// <param name="Fitter">
/// The ids of the healthier nodes: those that have passed a check for the resource that this node fails.
/// </param>
public sealed record NodeImpairment(
    string Node, string Resource, string Kind, string Reason, IReadOnlyList<string> Fitter)
{
    /// <summary>The kind of a balancer that would not start, or of a floating IP that cannot be announced.</summary>
    public const string Start = "start";

    /// <summary>The kinds of impairment with which a node still serves all clients.</summary>
    public const string Disk = "disk", Quic = "quic", Tunnel = "tunnel";

    /// <summary>
    /// <c>Restarts</c> means that the balancer fails repeatedly. <c>Clients</c> means that a move to this node cut off
    /// the service.
    /// </summary>
    public const string Restarts = "restarts", Clients = "clients";

    /// <summary>Another node had to take over repeatedly, although this node is alive.</summary>
    public const string Stalls = "stalls";

    /// <summary>A check of the service behind a floating IP has failed: <see cref="ServiceChecks"/>.</summary>
    public const string Service = "service";

    /// <summary>The value of <see cref="HealthierName"/> on a node that has just recovered or returned.</summary>
    public const string Nobody = "none";

    private const string StartPrefix = "cannot-run-", Prefix = "cannot-serve-", HealthierPrefix = "#fitter-";
    private const string PartialPrefix = "#partial-", StillFailingPrefix = "#still-failing-";

    /// <summary>
    /// Set if the node still serves some clients. It lists the ids of the nodes that are worth moving to. Null if the
    /// node serves no clients, or if its release does not report this.
    /// </summary>
    public IReadOnlyList<string>? Partial { get; init; }

    /// <summary>
    /// The check resource that found an impairment of kind <see cref="Service"/>, or null for other kinds.
    /// </summary>
    public string? Check { get; init; }

    /// <summary>
    /// Whether <see cref="Check"/> is only presumed to test the service, because no meta attribute declares that. The
    /// impairment is reported, but only the check's location rule moves a floating IP.
    /// </summary>
    public bool IsPresumed { get; init; }

    /// <summary>Whether the node's BGP daemon does not respond, so that the route may still be announced.</summary>
    public bool IsUnconfirmed => PeerTexts.IsSilentBgpDaemon(Reason);

    public bool ServesNobody => Partial is null && !IsMinor;

    /// <summary>A failover to this node would make things worse.</summary>
    public bool PreventsTakeover => Kind is Clients or Service || (ServesNobody && (Kind == Start || Fitter.Count > 0));

    public bool IsMinor => Kind is Disk or Quic or Tunnel;

    public static string NameOf(string resource, string kind)
    {
        if (kind == Start)
        {
            return StartPrefix + resource;
        }

        return Prefix + kind + (resource.Length > 0 ? "-" + resource : "");
    }

    public static string PartialName(string resource, string kind) =>
        $"{PartialPrefix}{kind}-{ResourceIds.WithoutInstance(resource)}";

    public static string HealthierName(string resource) => HealthierPrefix + resource;

    public static bool IsOfStart(string name) => name.StartsWith(StartPrefix, StringComparison.Ordinal);

    /// <summary>Whether an attribute can keep its node from taking clients from a healthy one.</summary>
    public static bool IsWait(string name) => name.StartsWith(HealthierPrefix, StringComparison.Ordinal)
        || name.StartsWith(StillFailingPrefix, StringComparison.Ordinal);

    /// <summary>
    /// Returns the name of the attribute that lists a node's failing checks. The checks' weights decide placement until
    /// one of them passes, and from then on the node waits before it takes clients. The list is published in advance,
    /// because otherwise the floating IP would fail back before the node could report that it waits.
    /// </summary>
    public static string StillFailingName(string resource) => StillFailingPrefix + resource;

    /// <summary>The resources for which a node with these attributes takes no clients from a healthy one.</summary>
    public static IEnumerable<string> Waits(IReadOnlyDictionary<string, string> attributes) =>
        from name in attributes.Keys
        where IsWait(name)
        let prefix = name.StartsWith(HealthierPrefix, StringComparison.Ordinal) ? HealthierPrefix : StillFailingPrefix
        let resource = name[prefix.Length..]
        let failing = attributes.GetValueOrDefault(StillFailingName(resource))?.Split(' ')
        where failing?.All(check => attributes.GetValueOrDefault(check) == ServiceChecks.Failed) != true
        select resource;

    /// <summary>Whether an attribute holds the result of the checks that run all the time.</summary>
    public static bool IsChecked(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) || IsWait(name)
        || name.StartsWith(PartialPrefix, StringComparison.Ordinal);

    /// <summary>
    /// Returns the nodes' impairments for resources that are still configured, without the presumed ones. The daemon
    /// acts on these.
    /// </summary>
    public static IEnumerable<NodeImpairment> Certain(XElement cib) =>
        Published(cib).Concat(ServiceChecks.Impairments(cib));

    private static IEnumerable<NodeImpairment> Published(XElement cib)
    {
        var resources = new Lazy<HashSet<string>>(() =>
            ["", .. cib.Elements("configuration").Elements("resources").Descendants().Attributes("id")
                .Select(static id => id.Value)]);
        return from state in cib.Elements("status").Elements("node_state")
               let attributes = AttributesOf(state)
               from attribute in attributes
               let parts = KindAndResource(attribute.Key)
               let resource = parts.ElementAtOrDefault(1) ?? ""
               where parts.Length > 0 && resources.Value.Contains(ResourceIds.WithoutInstance(resource))
               select new NodeImpairment(state.NodeName ?? "", resource, parts[0], attribute.Value,
                   [.. attributes.GetValueOrDefault(HealthierName(resource), Nobody).Split(' ').Except([Nobody])])
               {
                   Partial = attributes.GetValueOrDefault(PartialName(resource, parts[0]))?.Split(' ').Except([Nobody])
                       .ToList(),
               };
    }

    /// <summary>
    /// Splits an attribute's name into the kind and, if it names one, the resource. Returns an empty array if the
    /// attribute is not an impairment.
    /// </summary>
    private static string[] KindAndResource(string name)
    {
        if (IsOfStart(name))
        {
            return [Start, name[StartPrefix.Length..]];
        }

        if (name.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return name[Prefix.Length..].Split('-', 2);
        }

        return [];
    }

    /// <summary>The transient attributes in a node_state.</summary>
    public static Dictionary<string, string> AttributesOf(XElement state) => state.Elements("transient_attributes")
        .Descendants("nvpair").Select(static a => KeyValuePair.Create(
            a.NameAttribute ?? "", a.ValueAttribute ?? "")).DistinctBy(static a => a.Key)
        .ToDictionary();
}
