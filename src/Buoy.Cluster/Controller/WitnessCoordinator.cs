using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Membership;
using Buoy.Membership.Witness;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Ties a node's witness to its cluster: the configuration says whether there is one, views and quorum go through it,
/// and the guard of addresses hears how long they may be spoken for. No I/O and no clock: the daemon's host and the
/// simulator use the same.
/// </summary>
internal sealed class WitnessCoordinator : IAddressQuorum
{
    /// <summary>Options of the cluster: where the witness is, the key that it shares with the nodes, and whether it is
    /// also asked when it has been away for long.</summary>
    public const string Host = "quorum-witness", Key = "quorum-witness-password", Lost = "quorum-witness-lost";

    private readonly ClusterController _controller;
    private readonly AddressNode? _guard;
    private readonly IReadOnlyList<uint> _configured;
    private readonly Func<uint, PeerLiveness?> _signs;
    private readonly MajorityLease _majority;
    private bool _ringQuorate;

    /// <summary>A view is being installed, or none was yet: it carries its verdict itself.</summary>
    private bool _viewing = true;
    private uint _other;
    private object? _known;

    /// <param name="configured">Ids of the ring's node list.</param>
    /// <param name="signs">
    /// Signs between this node and another; null: the ring does not tell them, and no witness is asked.
    /// </param>
    /// <param name="backedAt">See <see cref="IClusterEngine.BackedAt"/>: it counts where no witness decides.</param>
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

            if (_majority.Until is < long.MaxValue and var until)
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

    /// <summary>Carries out what the core wants done.</summary>
    public required Action<WitnessEffect> Carry { get; init; }

    /// <summary>The core.</summary>
    public WitnessClient Client { get; }

    /// <summary>A witness's name as the configuration has it; null: there is none.</summary>
    public static string? HostOf(XElement cib) => Option(cib, Host);

    /// <summary>The key; null: there is none.</summary>
    public static string? KeyOf(XElement cib) => Option(cib, Key);

    /// <summary>Who signs the certificates of a Lease's API servers; null: nobody is named.</summary>
    public static string? AuthorityOf(XElement cib) => Option(cib, "quorum-witness-ca");

    /// <summary>A new view: the same with the verdict that holds.</summary>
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
        Feed(new WitnessView(members, nodes.Length, Without, inOrder) { StillOwnedAddress = answered }, now);
        _viewing = false;
        return view with { Quorate = Client.IsQuorate };
    }

    /// <summary>The ring's own verdict changed.</summary>
    public void OnQuorum(bool quorate, long now)
    {
        _ringQuorate = quorate;
        Feed(new BaseQuorumChanged(Without), now);
    }

    /// <summary>The configuration may have changed, or the time come that the core waits for.</summary>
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
            Feed(new BaseQuorumChanged(Without), now);
        }

        if (Client.NextAt <= now)
        {
            Feed(new WitnessTick(), now);
        }
    }

    /// <summary>Hands an event to the core.</summary>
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
    /// What holds without a witness. The scheduler heeds a lost quorum where there is one, whatever no-quorum-policy
    /// says; where it does not decide, that must be as before.
    /// </summary>
    private bool Without => _ringQuorate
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
