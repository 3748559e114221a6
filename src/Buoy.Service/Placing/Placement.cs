using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Scheduler;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Output;

namespace Buoy.Service.Placing;

/// <summary>The inputs that decide where the floating IPs run.</summary>
/// <param name="Schedule">Runs the scheduler without any added scores.</param>
public sealed record PlacementFacts(
    XElement Cib, DateTimeOffset Now, Func<XElement, DateTimeOffset, Transition> Schedule)
{
    /// <summary>
    /// Returns the id of the member that currently owns a floating IP. The CIB records a takeover only later.
    /// </summary>
    public Func<string, uint?> ServerOf { get; init; } = static _ => null;

    /// <summary>
    /// Returns the balancer that is tied to a floating IP. After a failed probe, that balancer counts as running.
    /// </summary>
    public Func<string, string?> BalancerOf { get; init; } = static _ => null;

    /// <summary>The current membership. If it is null, quorum is assumed to stay as recorded in the CIB.</summary>
    public MembershipReport? Ring { get; init; }

    /// <summary>The nodes' impairments. If this is null, they are read from the CIB.</summary>
    public IReadOnlyList<NodeImpairment>? Impairments { get; init; }

    /// <summary>Builds the inputs for a command-line tool, from the CIB and the daemon's membership report.</summary>
    public static PlacementFacts Of(
        XElement cib, DateTimeOffset now, PatternMatcher patterns, MembershipReport? ring = null) =>
        new(cib, now, (input, at) => Scheduler.Scheduler.Compute(input, at, patterns))
        {
            Ring = ring, ServerOf = address => ring?.Member(ring.Serving?.GetValueOrDefault(address))?.NodeId,
        };
}

/// <summary>Why a node serves a floating IP, or why it does not.</summary>
public enum NodeReason
{
    Serves,
    Offline,
    Standby,
    Maintenance,

    /// <summary>
    /// The node cannot serve clients. It may still get the floating IP if no better node is eligible.
    /// </summary>
    Impaired,
    NoQuorum,

    /// <summary>
    /// The node has returned or recovered, and takes clients only after its checks, notify scripts and delay.
    /// </summary>
    Waiting,

    /// <summary>Constraints, failures or scores favour another node.</summary>
    Constraints,
}

/// <summary>
/// Computes where each resource runs. The daemon acts on the result, and all tools use it too (fitness.md,
/// "Placement").
/// </summary>
public sealed class Placement
{
    private readonly PlacementFacts _present, _facts;

    private Placement(PlacementFacts present, PlacementFacts assumed)
    {
        _present = present;
        _facts = assumed;
        Plan = new AddressPlacer(assumed).Place();
    }

    public Transition Transition => Plan.Transition;

    /// <summary>Whether the members have quorum, or the configuration lets them serve without it.</summary>
    public bool MayServe => Status.HasQuorum || Status.IgnoresQuorum;

    /// <summary>The planned resource actions by task, such as start or stop.</summary>
    public ILookup<string, (string Id, string Node)> Actions => field ??= Transition.Synapses
        .Select(static s => s.Action).Where(static a => a.Kind == ActionKind.Resource).ToLookup(
            static a => a.Task == "migrate_from" ? "start" : a.Task,
            static a => (ResourceIds.WithoutInstance(a.Resource!.Id), a.Node!));

    internal Plan Plan { get; }

    internal IReadOnlyList<NodeImpairment> Impairments =>
        field ??= _present.Impairments ?? [.. NodeImpairment.Certain(_present.Cib)];

    private ClusterStatus Status => field ??= ClusterStatus.Unpack(_facts.Cib, _facts.Now);

    private ResourceDependencies Ties => field ??= new(_facts.Cib);

    private ResourceDependencies Colocations => field ??= new(_facts.Cib, onOneNode: true);

    private ILookup<string, string> Places => field ??= Status.Running.Except(Actions["stop"]).Union(Actions["start"])
        .ToLookup(static place => place.Id, static place => place.Node);

    public static Placement Of(PlacementFacts facts, AssumedEvent? assumed = null) =>
        new(facts, assumed?.After(facts) ?? facts);

    /// <summary>The nodes that run a resource after the transition.</summary>
    public IEnumerable<string> NodesOf(string resource) => Places[resource];

    public NodeReason ReasonFor(string address, string node) => Status.Nodes.FirstOrDefault(n => n.Name == node) switch
    {
        null or { Online: false } => NodeReason.Offline,
        { Standby: true } => NodeReason.Standby,
        { Maintenance: true } => NodeReason.Maintenance,
        _ when ImpairmentOf(address, node) is not null => NodeReason.Impaired,
        _ when NodesOf(address).Contains(node) => NodeReason.Serves,
        _ when !MayServe => NodeReason.NoQuorum,
        { Attributes: var attributes } when NodeImpairment.Waits(attributes).Any() => NodeReason.Waiting,
        _ => NodeReason.Constraints,
    };

    /// <summary>
    /// Returns the impairment that would keep a node from serving a floating IP's clients, or null if none is known.
    /// </summary>
    public NodeImpairment? ImpairmentOf(string address, string node)
    {
        return Impairments.FirstOrDefault(
            impairment => impairment.Node == node && impairment.PreventsTakeover && Concerns(impairment));

        // A cloned balancer ties all floating IPs together, but another one's start or check does not matter here.
        bool Concerns(NodeImpairment impairment) => ResourceIds.WithoutInstance(impairment.Resource) switch
        {
            "" => true,
            var id when Colocations.Of(address).Contains(id) => true,
            var id when impairment.Kind is not (NodeImpairment.Start or NodeImpairment.Service)
                && Ties.Of(address).Contains(id) => true,
            var id => Actions["start"].Contains((id, node)),
        };
    }

    /// <summary>
    /// Returns the placement that follows if this one is carried out and the configuration is then replaced.
    /// </summary>
    public Placement Then(XElement configuration)
    {
        var (cib, _) = Simulation.Execute(_facts.Cib, Transition, _facts.Now);
        cib.Element("configuration")!.ReplaceWith(new XElement(configuration));
        return Of(_present with { Cib = cib, ServerOf = static _ => null });
    }
}
