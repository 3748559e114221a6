using Buoy.Cluster.Controller;
using Buoy.Membership.Quorum;
using Buoy.Network.Announcing;
using Buoy.Network.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>What a simulated cluster is made of, and what of it is broken on purpose.</summary>
internal sealed record ClusterSetup
{
    public static readonly ClusterSetup TwoNodes = new();

    /// <summary>A majority decides, and who has none stops.</summary>
    public static readonly ClusterSetup ThreeNodes = new()
    {
        Nodes = 3, Quorum = new QuorumSettings { ExpectedVotes = 3 }, WithoutQuorum = "stop",
    };

    /// <summary>A witness decides between two nodes, always: none of them ever goes on as if there were none.</summary>
    public static readonly ClusterSetup Witnessed = new() { HasWitness = true, IsWitnessStrict = true };

    public int Nodes { get; init; } = 2;

    /// <summary>A third machine says who goes on.</summary>
    public bool HasWitness { get; init; }

    /// <summary>That machine only keeps a Lease object, as Kubernetes does.</summary>
    public bool IsWitnessALease { get; init; }

    /// <summary>quorum-witness-lost=stop.</summary>
    public bool IsWitnessStrict { get; init; }

    /// <summary>quorum {} of corosync.conf.</summary>
    public QuorumSettings Quorum { get; init; } = new() { ExpectedVotes = 2, TwoNode = true };

    /// <summary>The ring also runs over the address's segment, when its own network fails.</summary>
    public bool HasSpareLink { get; init; }

    /// <summary>no-quorum-policy, or serve-alone for that option.</summary>
    public string WithoutQuorum { get; init; } = "ignore";

    /// <summary>XML for the CIB's sections.</summary>
    public (string Resources, string Constraints) More { get; init; } = ("", "");

    /// <summary>The ring's token. Above 300 ms, and above 700 with a witness, a standby takes over before it.</summary>
    public int TokenMs { get; init; } = 300;

    public AnnounceKind Announce { get; init; }

    /// <summary>Address and balancer are clones, and the address has a route.</summary>
    public bool IsShared { get; init; }

    /// <summary>The kind of the order from address to balancer. A mandatory one stops both together.</summary>
    public string Order { get; init; } = "Mandatory";

    /// <summary>As each floating IP of a cluster that has scaled out on one segment prefers a node.</summary>
    public bool PrefersFirstNode { get; init; }

    public string? Interleave { get; init; } = "true";

    /// <summary>A drawn scenario has <see cref="ImpairingFaults"/>.</summary>
    public bool IsImpaired { get; init; }

    /// <summary>A drawn scenario is one of <see cref="ForecastJudge"/>.</summary>
    public bool JudgesForecasts { get; init; }

    /// <summary>Operators change the same options on all nodes, all the time.</summary>
    public bool HasManyChanges { get; init; }

    /// <summary>Other delays for a seed's faults. A race that a new message has shifted is found again with it.
    /// </summary>
    public int Timing { get; init; }

    public RouterMemory RouterMemory { get; init; }

    /// <summary>move_to_fittest.</summary>
    public bool MovesToFittest { get; init; } = true;

    public GuardParameters Guard { get; init; } = new();

    /// <summary>What the daemons do wrong.</summary>
    public ClusterMutation Mutation { get; init; }

    /// <summary>What their controllers do wrong.</summary>
    public BrokenRules BrokenRules { get; init; }

    /// <summary>The CIB that every node starts with.</summary>
    public string Cib => $"""
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
        <configuration>
          <crm_config><cluster_property_set id="cib-bootstrap-options">
            <nvpair name="stonith-enabled" value="no" id="cib-bootstrap-options-stonith-enabled"/>
            {QuorumOption}
            {WitnessOptions}
          </cluster_property_set></crm_config>
          <nodes/>
          <resources>
            {CloneOf("vips")}<primitive id="{Address1}" class="ocf" provider="heartbeat" type="IPaddr2">
              <instance_attributes id="vip-i"><nvpair name="ip" value="192.0.2.20" id="vip-i-ip"/>
                {(Announce == AnnounceKind.Arp ? "" : $"<nvpair name='announce' value='{Announce}' id='vip-i-a'/>")}
                {(MovesToFittest ? "" : "<nvpair name='move_to_fittest' value='false' id='vip-i-f'/>")}
              </instance_attributes>
              <meta_attributes id="vip-m"><nvpair name="migration-threshold" value="2" id="vip-m-t"/></meta_attributes>
              <operations><op name="monitor" interval="20" timeout="60" id="vip-monitor-20"/></operations>
            </primitive>{EndOfClone}
            {CloneOf("lbs")}<primitive id="{Balancer}" class="ocf" provider="heartbeat" type="haproxy">
              <operations>
                <op name="monitor" interval="5" timeout="10" id="lb-monitor-5"/>
                <op name="start" interval="0" timeout="10" id="lb-start-0"/>
              </operations>
            </primitive>{EndOfClone}
          {More.Resources}</resources>
          <constraints>{More.Constraints}
            <rsc_colocation id="loc" score="INFINITY" rsc="{Address1}{Plural}" with-rsc="{Balancer}{Plural}"/>
            <rsc_order id="ord" kind="{Order}" first="{Address1}{Plural}" then="{Balancer}{Plural}"/>
            {(PrefersFirstNode ? $"<rsc_location id='home' rsc='{Address1}' node='n1' score='10000'/>" : "")}
          </constraints>
          <rsc_defaults><meta_attributes id="rsc-options">
            <nvpair name="resource-stickiness" value="100" id="rsc-options-s"/>
          </meta_attributes></rsc_defaults>
        </configuration><status/></cib>
        """;

    private string QuorumOption => WithoutQuorum == "serve-alone"
        ? "<nvpair name='serve-alone' value='true' id='alone'/>"
        : $"<nvpair name='no-quorum-policy' value='{WithoutQuorum}' id='cib-bootstrap-options-no-quorum-policy'/>";

    private string Plural => IsShared ? "s" : "";

    private string EndOfClone => IsShared ? "</clone>" : "";

    private string CloneOf(string id) => !IsShared ? "" : $"<clone id='{id}'><meta_attributes id='{id}-m'>"
        + (Interleave is null ? "" : $"<nvpair name='interleave' value='{Interleave}' id='{id}-i'/>")
        + "</meta_attributes>";

    private string WitnessOptions => !HasWitness ? ""
        : "<nvpair name=\"quorum-witness\" value=\"witness\" id=\"witness\"/>"
            + $"<nvpair name=\"quorum-witness-lost\" value=\"{(IsWitnessStrict ? "stop" : "continue")}\" id=\"lost\"/>";

    /// <summary>The address's resource, and the balancer's behind it.</summary>
    public const string Address1 = "vip", Balancer = "lb";
}

/// <summary>Rules that are left out, to see that the invariants notice.</summary>
[Flags]
internal enum ClusterMutation
{
    None = 0,

    /// <summary>That a refused address is free again is never told.</summary>
    NeverForgives = 2,

    /// <summary>A new daemon does not wait for agents that one before it began.</summary>
    ForgetsLeftovers = 8,

    /// <summary>A witness that is started again takes no account of what it said before.</summary>
    WitnessForgets = 16,

    /// <summary>A lease does not end with the right to it.</summary>
    OutlivesItsRight = 32,

    /// <summary>A lost node's address is taken as soon as the ring is another.</summary>
    TakesTooEarly = 64,

    /// <summary>A Lease object is written whatever its version.</summary>
    WritesBlindly = 128,

    /// <summary>The quorum of a view holds until the next view, however long that takes.</summary>
    TrustsItsView = 256,

    /// <summary>No probe leaves a node.</summary>
    NeverProbes = 512,

    /// <summary>The kernel's lease does not run out.</summary>
    EndlessLease = 1024,

    /// <summary>No heartbeat gets through, as behind a firewall. That alone must do no harm.</summary>
    BlocksHeartbeats = 2048,

    /// <summary>The known clients are forgotten with the daemon.</summary>
    StoresNoClients = 4096,

    /// <summary>No node checks its gateway, or announces the address after the first second.</summary>
    NeverWatchesTheSegment = 8192,
}
