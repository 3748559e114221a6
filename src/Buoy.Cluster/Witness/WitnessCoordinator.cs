using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Membership;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Witness;

/// <summary>
/// Connects a node's witness client to its cluster. The configuration says whether there is a witness, views and quorum
/// changes pass through this class, and it gives the floating IPs' guard the end of their lease. It has no I/O and no
/// clock, so the daemon and the simulator run the same code.
/// </summary>
internal sealed class WitnessCoordinator : IAddressQuorum
{
    /// <summary>
    /// The cluster options for the witness's address, for the key that it shares with the nodes, and for whether it is
    /// still required after it has been unreachable for long.
    /// </summary>
    public const string Host = "quorum-witness", Key = "quorum-witness-password", Lost = "quorum-witness-lost";

    private readonly ClusterController _controller;
    private readonly AddressNode? _guard;
    private readonly IReadOnlyList<uint> _configured;
    private readonly Func<uint, PeerLiveness?> _signs;
    private readonly MajorityLease _majority;
    private bool _ringQuorate;

    /// <summary>
    /// True while a view is being installed, and before the first. Quorum changes are not reported separately then,
    /// because the view carries them.
    /// </summary>
    private bool _viewing = true;
    private uint _other;
    private object? _known;

    /// <param name="configured">The IDs in the ring's node list.</param>
    /// <param name="signs">
    /// Returns the signs of life between this node and another. Null means that the ring does not report them, and then
    /// no witness is used.
    /// </param>
    /// <param name="backedAt">See <see cref="IClusterEngine.BackedAt"/>. It is used if no witness decides.</param>
    public WitnessCoordinator(
        ClusterController controller, AddressNode? guard, WitnessClient client, IReadOnlyList<uint> configured,
        Func<uint, PeerLiveness?> signs, Func<long> backedAt)
    {
        _controller = controller;
        _guard = guard;
        Client = client;
        _configured = configured;
        _signs = signs;
        _majority = new MajorityLease(backedAt);
        guard?.Quorum = this;
    }

    long IAddressQuorum.LeaseUntil
    {
        get
        {
            if (Client.Applies)
            {
                return Client.LeaseUntil(Peer, _guard!.ShortLeaseUntil);
            }

            long until = _majority.Until;
            if (until < long.MaxValue)
            {
                return Math.Min(until, _guard!.IsolatedUntil);
            }

            return long.MaxValue;
        }
    }

    long IAddressQuorum.TakeFrom
    {
        get
        {
            if (Client.Applies)
            {
                return Client.TakeFrom;
            }

            if (_majority.Applies)
            {
                return _controller.LeasesEndAt;
            }

            return long.MinValue;
        }
    }

    bool IAddressQuorum.RunsElsewhere(string resource) => (Client.Applies || _majority.Applies) && States.Any(n =>
        (string?)n.Attribute("in_ccm") is not "false" && n.Id != $"{_controller.NodeId}"
        && LrmHistory.RanLast(n, resource));

    /// <summary>Carries out an effect of the witness client.</summary>
    public required Action<WitnessEffect> Carry { get; init; }

    /// <summary>The state machine of the witness client.</summary>
    public WitnessClient Client { get; }

    /// <summary>Returns the witness's host as it is configured, or null if there is none.</summary>
    public static string? HostOf(XElement cib) => Option(cib, Host);

    /// <summary>Returns the key that is shared with the witness, or null if there is none.</summary>
    public static string? KeyOf(XElement cib) => Option(cib, Key);

    /// <summary>
    /// Returns the certificate authority for the API servers that hold a Kubernetes Lease, or null if none is
    /// configured.
    /// </summary>
    public static string? AuthorityOf(XElement cib) => Option(cib, "quorum-witness-ca");

    /// <summary>
    /// Processes a new view, and returns it with the quorum state that takes the witness into account.
    /// </summary>
    public ClusterView OnView(ClusterView view, long now)
    {
        _ringQuorate = view.Quorate;
        uint[] members = [.. view.Members.Select(static m => m.NodeId)];
        uint[] nodes = [.. _controller.KnownNodeIds().Union(_configured).Union(members)];
        _other = nodes.FirstOrDefault(id => id != _controller.NodeId);
        bool inOrder = nodes.Except(members).All(id => States.Any(n =>
            n.Id == $"{id}" && (string?)n.Attribute("expected") == "down"));
        _viewing = true;
        bool answered = _guard?.Hosts.SelectMany(static h => h.Peers)
            .Any(p => !members.Contains(p.Node) && p.Status.Role == AddressRole.Active) == true;
        Feed(new WitnessView(members, nodes.Length, QuorateWithoutWitness, inOrder) { StillOwnedAddress = answered },
            now);
        _viewing = false;
        return view with { Quorate = Client.IsQuorate };
    }

    /// <summary>Called when the ring's own quorum state changes.</summary>
    public void OnQuorum(bool quorate, long now)
    {
        _ringQuorate = quorate;
        Feed(new BaseQuorumChanged(QuorateWithoutWitness), now);
    }

    /// <summary>Checks whether the configuration has changed, or the witness client's timer is due.</summary>
    public void Poll(long now)
    {
        _majority.TokenMs = Client.TokenMs;
        object known = (_controller.Version with { NumUpdates = 0 }, _controller.IgnoresQuorum);
        if (!known.Equals(_known))
        {
            _known = known;
            _majority.Applies = !_controller.KeepsWithoutQuorum && !_controller.IgnoresQuorum;
            Feed(new WitnessConfigured(HostOf(_controller.Cib) is not null && _signs(_other) is not null,
                Option(_controller.Cib, Lost) == "stop"), now);
            Feed(new BaseQuorumChanged(QuorateWithoutWitness), now);
        }

        if (Client.NextAt <= now)
        {
            Feed(new WitnessTick(), now);
        }
    }

    /// <summary>Passes an event to the witness client, and carries out its effects.</summary>
    public void Feed(WitnessEvent e, long now)
    {
        var effects = Client.Handle(e, Signs, now);
        _guard?.HasWitness = Client.Applies;
        if (e is WitnessResponded { Response.Verdict: WitnessVerdict.Granted })
        {
            _guard?.NotifyContext();
        }

        foreach (var effect in effects)
        {
            if (!_viewing || effect is not QuorumJudged)
            {
                Carry(effect);
            }
        }
    }

    private IEnumerable<XElement> States => _controller.Cib.Element("status")?.Elements("node_state") ?? [];

    private PeerLiveness Peer => _signs(_other) ?? PeerLiveness.None;

    private WitnessFacts Signs => new(Peer, _guard?.HoldsAny == true)
    {
        HasShortLease = _guard?.HasShortLease == true, IsUrgent = _guard?.WantsWitness == true,
    };

    /// <summary>
    /// The quorum state that applies while the witness does not decide. If a witness is configured, the scheduler acts
    /// on a lost quorum whatever no-quorum-policy says. So with "ignore" this reports quorum, to keep the behaviour of
    /// a cluster without a witness.
    /// </summary>
    private bool QuorateWithoutWitness => _ringQuorate
        || (HostOf(_controller.Cib) is not null && _controller.IgnoresQuorum);

    private static string? Option(XElement cib, string name)
    {
        if (Cib.ClusterProperties.Value(cib, name) is not { Length: > 0 } value)
        {
            return null;
        }

        return value;
    }
}
