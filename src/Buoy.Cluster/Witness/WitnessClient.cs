using Buoy.Membership;
using Buoy.Network;

namespace Buoy.Cluster.Witness;

/// <summary>
/// A node's client of the witness, for clusters of two nodes. It takes timed events and returns effects. While both
/// nodes are in one ring, the ring itself grants the lease, and they only report to the witness that they are alive.
/// The witness may then be slow, restart or be down. A node that has lost the other requests the lease from it.
/// <list type="number">
/// <item>This node's permission to serve addresses ends at <see cref="LeaseUntil"/>, whichever process stalls
/// (<c>N1</c>). That is one lease after it sent the last message that the other node or the witness answered.</item>
/// <item>The node that serves clients sends its request at the first overdue token, and the other node after two thirds
/// of the token timeout (<c>N2</c>). So connections stay where they are, and the response precedes the new ring.</item>
/// <item>Nothing is taken over from a lost node before <see cref="TakeFrom"/> (<c>N3</c>). That is one token timeout,
/// the longer of the two nodes', after its last packet.</item>
/// <item>When no member has reached the witness for ten seconds, they agree in total order that it is absent
/// (<c>R1</c>). The cluster then behaves as without a witness until one of them reaches it again.</item>
/// </list>
/// This prevents a split brain as follows. The active node stops serving one lease after it sent its last answered
/// message. The other node starts one token timeout after the active node's last packet, or after the witness received
/// its last request, and both of those are later than that message. The token timeout is longer than the lease by
/// enough to cover clock drift and the kernel's timers.
/// </summary>
/// <param name="me">This node's id.</param>
/// <param name="firstNumber">
/// The number at which requests start. It is random, so that no response to an earlier process is accepted.
/// </param>
/// <param name="startedAt">When this node's daemon started.</param>
/// <param name="report">Reports a failed assertion.</param>
public sealed class WitnessClient(uint me, ulong firstNumber, long startedAt, Action<string> report)
{
    /// <summary>
    /// How much shorter a lease is than the token timeout. It covers two clocks that drift by a thousandth each, the
    /// kernel's timer, and the clock's resolution, at 10 ms each at worst.
    /// </summary>
    public const int MarginMs = 30;

    private const int PingMs = 1000, LostMs = 10_000, Remembered = 64, AsksInToken = 6, UrgentMs = 100;

    /// <summary>
    /// How long a node stays quorate after the other has left cleanly. It is less than a daemon that starts alone waits
    /// before it starts any resource.
    /// </summary>
    private const int GraceMs = 1000;

    private const long Never = long.MinValue / 2;
    private readonly List<WitnessEffect> _effects = [];
    private readonly Dictionary<uint, bool> _reach = [];
    private readonly long[] _sentAt = new long[Remembered];
    private readonly Assertions _assertions = new(() => $"the witness's client on node {me}", report);
    private WitnessConfigured _set = new(false, false);
    private WitnessView _view = new([], 0, false, false);
    private WitnessFacts _signs;
    private bool _silent;

    private ulong _number = firstNumber, _accepted = firstNumber;
    private WitnessStamp _seen;
    private long _requestedAt = Never, _grantedAt = Never, _respondedAt = Never;
    private bool _wanted;

    /// <summary>Since when this node has needed the witness's decision, or null while it does not.</summary>
    private long? _needsSince;

    /// <summary>When this node sent the last request that was answered.</summary>
    private long _reachedAt = Never;

    /// <summary>
    /// After the other node has left cleanly, this node stays quorate until this time, unless the witness refuses it
    /// first.
    /// </summary>
    private long _graceUntil = Never;
    private ReportReach? _reported;

    /// <summary>
    /// The other node's token timeout, which determines its lease. It differs if the nodes' corosync.conf files do.
    /// </summary>
    private int _otherTokenMs;

    /// <summary>The cluster's token timeout, in ms.</summary>
    public int TokenMs { get; set; } = 1000;

    public bool IsQuorate { get; private set; }

    /// <summary>True if a witness is configured and the cluster has two nodes, so that the witness decides.</summary>
    public bool Applies => _set.Exists && _view.Nodes == 2 && _view.Members.Count <= 2;

    /// <summary>True if the members have agreed that none of them reaches the witness.</summary>
    public bool IsAbsent { get; private set; }

    /// <summary>
    /// True if this node has a long lease, which does not expire and needs no renewal by the witness.
    /// </summary>
    public bool IsLong { get; private set; }

    /// <summary>The verdict in the witness's last response.</summary>
    public WitnessVerdict Verdict { get; private set; } = WitnessVerdict.Noted;

    /// <summary>For each member, whether it has reported that it reaches the witness.</summary>
    public IReadOnlyDictionary<uint, bool> Reach => _reach;

    /// <summary>Returns true if the witness has responded to this node recently.</summary>
    public bool Reaches(long now) => now - _respondedAt < LostMs;

    /// <summary>
    /// True once the witness has responded. A newly configured witness counts as reached for a while even before that.
    /// </summary>
    public bool HasResponded { get; private set; }

    /// <summary>N3: the earliest time at which anything may be taken over from a lost node.</summary>
    public long TakeFrom { get; private set; } = Never;

    /// <summary>
    /// N1: returns the time until which this node may serve its addresses, or <see cref="long.MaxValue"/> if there is
    /// no limit.
    /// </summary>
    /// <param name="shortUntil">When the short lease expires that the other node's heartbeats grant.</param>
    public long LeaseUntil(PeerLiveness peer, long shortUntil = long.MaxValue)
    {
        if (!Applies || IsAbsent || (IsAlone && IsLong))
        {
            return long.MaxValue;
        }

        return Math.Max(_grantedAt + LeaseMs, IsAlone ? _graceUntil : Math.Min(peer.RespondedAt + LeaseMs, shortUntil));
    }

    /// <summary>
    /// N8: the earliest time at which this node may leave cleanly. Before it, the witness would refuse the other node,
    /// whose lease would then expire. A Kubernetes Lease is read once a second, so the other node learns of the last
    /// write that much later.
    /// </summary>
    public long LeavesFrom
    {
        get
        {
            if (Applies && !IsAlone)
            {
                return _grantedAt + TokenMs + PingMs;
            }

            return Never;
        }
    }

    /// <summary>When the next <see cref="WitnessTick"/> is due.</summary>
    public long NextAt
    {
        get
        {
            if (!_set.Exists)
            {
                return long.MaxValue;
            }

            long next = _requestedAt + IntervalMs;
            if (IsParted && _needsSince is null)
            {
                next = Math.Min(next, AsksFrom);
            }

            if (IsAlone && IsQuorate && Applies && !IsAbsent && !IsLong)
            {
                return Math.Min(next, Math.Max(_grantedAt + LeaseMs, _graceUntil));
            }

            return next;
        }
    }

    private int LeaseMs => Math.Max(TokenMs - MarginMs, TokenMs / 2);

    private int IntervalMs
    {
        get
        {
            if (_needsSince is null || IsLong)
            {
                return PingMs;
            }

            if (_signs.IsUrgent && _grantedAt < _needsSince)
            {
                return UrgentMs;
            }

            return Math.Max(10, TokenMs / AsksInToken);
        }
    }

    private bool IsAlone => _view.Members.Count == 1;

    private bool WitnessDecides => Applies && IsAlone && !IsAbsent;

    private bool IsParted => Applies && (IsAlone || _silent);

    /// <summary>N2: the time from which this node requests the lease while the ring is silent.</summary>
    private long AsksFrom
    {
        get
        {
            if (_signs.Holds || IsAlone)
            {
                return Never;
            }

            return _signs.Peer.ReceivedAt + (2L * TokenMs / 3);
        }
    }

    /// <summary>
    /// W6: the last request of a daemon that exits. After it, this node must not serve anything or send another
    /// request.
    /// </summary>
    public WitnessRequest Farewell => new(me, _number + 1, _seen, TokenMs: 1, Wants: false);

    /// <summary>Handles one event; the effects are to be carried out in order.</summary>
    public IReadOnlyList<WitnessEffect> Handle(WitnessEvent e, WitnessFacts signs, long now)
    {
        _effects.Clear();
        _signs = signs;
        Action handle = e switch
        {
            WitnessConfigured s => () => OnSet(s, now),
            WitnessView v => () => OnView(v, now),
            BaseQuorumChanged q => () => _view = _view with { Quorate = q.Quorate },
            RingSilence s => () => _silent = s.Silent,
            WitnessResponded a => () => OnResponse(a.Response, now),
            MemberReaches m => () => OnMember(m),
            WitnessTick => static () => { },
        };
        handle();

        Ask(now);
        Report(now);
        Judge(now);
        AssertRules(now);
        return _effects.ToArray();
    }

    private void AssertRules(long now)
    {
        // N1: a lease that counted from a later time would outlast the one that the witness has granted.
        _assertions.That(_grantedAt <= now);
        _assertions.That(!(WitnessDecides && IsQuorate) || LeaseUntil(_signs.Peer) > now);

        // Nothing that a node was allowed while alone may outlive the other node's return.
        _assertions.That(IsAlone || (!IsLong && _graceUntil == Never && TakeFrom == Never));
        _assertions.That(!IsAbsent || _set is { Exists: true, IsStrict: false });
    }

    private void OnSet(WitnessConfigured set, long now)
    {
        if (set.Exists && !_set.Exists)
        {
            // Give a new witness time to respond before it is reported as unreachable.
            _respondedAt = now;
            HasResponded = false;
        }

        _set = set;
        IsAbsent &= set is { Exists: true, IsStrict: false };
        IsLong &= set.Exists;
    }

    private void OnView(WitnessView view, long now)
    {
        bool otherLeftCleanly = view is { LeftInOrder: true, Members.Count: 1 } && _view.Members.Count == 2;
        _graceUntil = otherLeftCleanly && IsQuorate
            ? Math.Min(now + GraceMs, _signs.Peer.RespondedAt + LeaseMs) : Never;
        _view = view;
        if (IsAlone)
        {
            if (view is { LeftInOrder: true, StillOwnedAddress: false })
            {
                TakeFrom = Never;
            }
            else
            {
                TakeFrom = Math.Max(_signs.Peer.ReceivedAt, startedAt) + Math.Max(TokenMs, _otherTokenMs);
            }

            return;
        }

        // Each member reports again whether it reaches the witness, because a node that has just joined must know too.
        TakeFrom = Never;
        IsLong = false;
        IsAbsent = false;
        _reach.Clear();
        _reported = null;
    }

    private void OnResponse(WitnessResponse a, long now)
    {
        if (a.Number <= _accepted || a.Number > _number || a.Number + Remembered <= _number)
        {
            return;
        }

        if (IsLong && !a.IsLong && now - _sentAt[a.Number % Remembered] >= LeaseMs)
        {
            // The lease from this late response has already expired, and the kernel's lease cannot be shortened to
            // that. Wait for a quicker response to end the long lease.
            return;
        }

        bool isAnother = a.Stamp.Run != _seen.Run;
        _accepted = a.Number;
        _seen = a.Stamp;
        _respondedAt = now;
        Verdict = a.Verdict;
        IsLong = a.IsLong && IsAlone;
        HasResponded = true;
        _reachedAt = _sentAt[a.Number % Remembered];
        if (a.Verdict == WitnessVerdict.Refused)
        {
            _graceUntil = Never;
        }

        if (a.Verdict == WitnessVerdict.Granted)
        {
            _grantedAt = Math.Max(_grantedAt, _sentAt[a.Number % Remembered] + a.WaitedMs);
        }

        if (IsAlone)
        {
            IsAbsent = false;
        }

        if (isAnother)
        {
            // This is a new witness process. Request again at once: echoing its stamp proves that the request is not a
            // replay.
            _requestedAt = Never;
        }
    }

    /// <summary>R1: records whether a member reaches the witness, and decides whether the witness is absent.</summary>
    private void OnMember(MemberReaches m)
    {
        if (IsAlone)
        {
            // This is this node's own report from before the split, which the other node may not have received.
            IsAbsent &= !m.Reaches;
            return;
        }

        if (m.Node != me)
        {
            _otherTokenMs = m.TokenMs;
        }

        _reach[m.Node] = m.Reaches;
        IsAbsent = Applies && !_set.IsStrict
            && _view.Members.All(id => _reach.TryGetValue(id, out bool reaches) && !reaches);
    }

    private void Ask(long now)
    {
        if (!_set.Exists)
        {
            return;
        }

        bool needs = (IsParted && now >= AsksFrom) || (Applies && _signs.IsUrgent);
        bool begins = needs && _needsSince is null;
        _needsSince = needs ? _needsSince ?? now : null;

        // A node that receives nothing would be granted a lease that it never learns of, and would keep the other node
        // from taking over.
        bool wants = needs && (_wanted || IsAlone || !_signs.HasShortLease || _reachedAt >= _needsSince);
        if (begins || now >= _requestedAt + IntervalMs || (wants && !_wanted))
        {
            _number++;
            _requestedAt = now;
            _sentAt[_number % Remembered] = now;
            _effects.Add(new QueryWitness(new WitnessRequest(me, _number, _seen, TokenMs, wants)));
        }

        _wanted = wants;
    }

    private void Report(long now)
    {
        bool reaches = Reaches(now);
        if (_set.Exists && _view.Members.Count > 1 && (reaches != _reported?.Reaches || TokenMs != _reported.TokenMs))
        {
            _effects.Add(_reported = new ReportReach(reaches, TokenMs));
        }
    }

    private void Judge(long now)
    {
        bool quorate = _view.Quorate;
        if (WitnessDecides)
        {
            quorate = IsLong || now < Math.Max(_grantedAt + LeaseMs, _graceUntil);
        }

        if (quorate != IsQuorate)
        {
            IsQuorate = quorate;
            _effects.Add(new QuorumJudged(quorate));
        }
    }
}
