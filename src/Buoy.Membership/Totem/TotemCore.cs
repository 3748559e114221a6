namespace Buoy.Membership.Totem;

/// <summary>
/// One processor of the Totem single-ring protocol (Amir, Moser, Melliar-Smith, Agarwal, Ciarfella, ACM TOCS 13(4),
/// 1995; Agarwal's dissertation, 1994), with the names used there. It is a pure state machine: it takes timed events
/// and returns effects. Below, a "fellow" is a member of the ring being formed, and to "accuse" a node is to add it to
/// the fail set.
/// <code>
///             join / foreign / token loss / fail to receive
///  Operational ──────────────────────────────────────────▶ Gather ◀─────────┐
///       ▲                                                    │ consensus     │ token loss, or a
///       │ install                                            ▼               │ fellow gave up
///    Recovery ◀─────────────────────────────────────────── Commit ───────────┤
///       └────────────────────────────────────────────────────────────────────┘
///
///                 Operational          Gather                 Commit              Recovery
///  Token          order, forward       drop                   drop                exchange, install
///  Regular        store, deliver       store (old ring)       store (old ring)    store (new ring)
///  Join           merge, Gather        merge, try to form     fellow: Gather      fellow: abort, Gather
///  CommitToken    drop                 first rotation: Commit second: Recovery    rep, hop 2n: token
///  Foreign        Gather               Gather                 drop                drop
///  TokenLoss      Gather               Gather (new attempt)   Gather              abort, Gather
///  Consensus      -                    accuse, Gather         -                   -
///  Silence        -                    accuse, Gather         -                   -
/// </code>
/// It deviates from the paper in these ways:
/// <list type="bullet">
/// <item>It has Corosync's token hold, so that an idle ring costs little, and miss_count_const, because switches
/// reorder packets.</item>
/// <item>The ring sequence number is stored durably before the first commit token that carries it, so that no ring ID
/// is used twice, even after a crash.</item>
/// <item>A silent node is accused at once, so that a crash costs one token timeout instead of 2.2 (see
/// TotemCore.Liveness.cs).</item>
/// <item>The ring waits for a node whose heartbeats still arrive, so that a daemon's brief stall costs nothing (see
/// TotemCore.Heartbeats.cs).</item>
/// <item>One probe datagram confirms the round trips to all peers. Foreign traffic of peers that are not reachable in
/// both directions is dropped, which prevents endless merging.</item>
/// </list>
/// </summary>
public sealed partial class TotemCore
{
    private const long Never = long.MaxValue;
    private TotemParameters _parameters;
    private readonly Func<int, int> _random;
    private NodeSet? _allowed;
    private readonly OutgoingQueue _outgoing;
    private readonly List<Effect> _effects = [];
    private readonly Queue<TotemMessage> _toMyself = new();
    private readonly long[] _deadlines = new long[Enum.GetValues<TotemTimer>().Length];
    private readonly SortedDictionary<string, long> _counters = new(StringComparer.Ordinal);
    private readonly uint _myId;
    private readonly ulong _myIncarnation;
    private bool _stepping;
    private bool _stopped;
    private TotemParameters? _nextParameters;

    // Rings.
    private RingId _myRingId;
    private ulong _highestRingSeq;
    private ulong _storedRingSeq;
    private RingLog _ring;
    private RingLog _old;
    private NodeSet _myMemb = NodeSet.Empty;

    /// <summary>A processor that is not started yet.</summary>
    /// <param name="parameters">Timers and constants.</param>
    /// <param name="myId">Non-zero node id.</param>
    /// <param name="incarnation">Identifies this run of the process.</param>
    /// <param name="storedRingSeq">The highest ring sequence number ever stored, or 0 if there is none.</param>
    /// <param name="outgoing">Source of new messages.</param>
    /// <param name="random">Returns a random number in [0, n). It is the core's only source of randomness.</param>
    /// <param name="allowed">
    /// The configured nodes, which are the only ones accepted. If null, any node with the key is accepted.
    /// </param>
    public TotemCore(
        TotemParameters parameters, uint myId, ulong incarnation, ulong storedRingSeq, OutgoingQueue outgoing,
        Func<int, int> random, NodeSet? allowed)
    {
        ArgumentOutOfRangeException.ThrowIfZero(myId);
        _parameters = parameters;
        _myId = myId;
        _myIncarnation = incarnation;
        _storedRingSeq = storedRingSeq;
        _highestRingSeq = storedRingSeq;
        _outgoing = outgoing;
        _random = random;
        _allowed = allowed;
        _myRingId = new RingId(storedRingSeq + 1, myId);
        _old = new RingLog(_myRingId);
        _ring = _old;
        Array.Fill(_deadlines, Never);
    }

    /// <summary>True if the token is overdue, which is the first sign that a member has failed.</summary>
    public bool IsTokenOverdue => _tokenOverdueSince is not null;

    public TotemState State { get; private set; } = TotemState.Operational;

    /// <summary>The ring last accepted or installed.</summary>
    public RingId RingId => _myRingId;

    /// <summary>The ring last installed.</summary>
    public RingId InstalledRingId => _old.Id;

    /// <summary>Members of the ring last installed.</summary>
    public NodeSet Members => _myMemb;

    /// <summary>Messages and decisions counted by name.</summary>
    public IReadOnlyDictionary<string, long> Counters => _counters;

    /// <summary>
    /// When <see cref="OnTimers"/> must be called next, in ms, or <see cref="long.MaxValue"/> for never.
    /// </summary>
    public long NextDeadline => _stopped ? Never : _deadlines.Min();

    /// <summary>Takes the effects of the steps so far; the caller performs them in order.</summary>
    public void TakeEffects(Queue<Effect> into)
    {
        foreach (var effect in _effects)
        {
            into.Enqueue(effect);
        }

        _effects.Clear();
    }

    /// <summary>
    /// Starts with a ring of this node alone, numbered one above the stored sequence number, and sends a Join to find
    /// the others. A node never resumes a ring that it was in before a restart.
    /// </summary>
    public void Start(long now) => Step(() =>
    {
        _lastTurn = now;
        Persist(_myRingId.Seq);
        _highestRingSeq = Math.Max(_highestRingSeq, _myRingId.Seq);
        _myNewMemb = NodeSet.Of(_myId);
        _myProcSet = _myNewMemb;
        _myMemb = _myNewMemb;
        _firstSign = now;
        Emit(new ConfigurationChange(false, _myRingId, _myRingId, 0, _myMemb, _myMemb, NodeSet.Empty, now));
        _outgoing.OnInstalled();
        OnProbeTimeout(now);
        SendJoin(now);
        EnterOperational(now);
        _toMyself.Enqueue(new TokenMessage { RingId = _myRingId });
    }, now);

    /// <summary>Broadcasts a Leave message and stops for good.</summary>
    public void Leave(long now)
    {
        if (!_stopped)
        {
            Emit(new Broadcast(new JoinMessage
            {
                SenderId = _myId, ProcSet = _myProcSet, FailSet = _myFailSet.With(_myId), RingSeq = _highestRingSeq,
                ConfigDigest = _parameters.Digest,
            }));
            _stopped = true;
        }
    }

    /// <summary>
    /// Applies a reloaded configuration. Members reload at different times, so the larger of the old and new token and
    /// consensus timeouts apply until the next ring is installed. That way no member's token timeout expires because
    /// another member's has become longer. A member that is no longer configured is marked as failed at once.
    /// </summary>
    public void Reconfigure(long now, TotemParameters parameters, NodeSet? allowed)
    {
        if (_stopped)
        {
            return;
        }

        _nextParameters = parameters;
        _parameters = parameters with
        {
            Token = Math.Max(_parameters.Token, parameters.Token),
            Consensus = Math.Max(_parameters.Consensus, parameters.Consensus),
        };
        _allowed = allowed;
        _digestWarned.Clear();
        NodeSet removed = NodeSet.Of(_myProcSet.Where(id => !IsAllowed(id)));
        if (removed.Count > 0)
        {
            Step(() =>
            {
                AbortRecovery();
                _myFailSet = _myFailSet.Union(removed);
                EnterGather(now, "node removed");
            }, now);
        }
    }

    /// <summary>
    /// Call first on every wake-up of the host, before queued datagrams are fed: measures this node's own lateness.
    /// </summary>
    public void BeginTurn(long now)
    {
        if (_stopped)
        {
            return;
        }

        ObserveLateness(now);
        _lastTurn = now;
    }

    /// <summary>Call when the datagrams that were queued at <see cref="BeginTurn"/> have all been fed.</summary>
    public void EndDrain() => _dropHistory = false;

    /// <summary>Handles an authenticated message that is not a replay.</summary>
    /// <param name="from">The node that physically sent it.</param>
    /// <param name="incarnation">The incarnation of the sending process.</param>
    public void OnMessage(long now, uint from, ulong incarnation, TotemMessage message)
    {
        if (_stopped || from == _myId)
        {
            return;
        }

        if (!IsAllowed(from))
        {
            Count("drop.unlisted-node");
            return;
        }

        if (MessageFaults.Find(message, from, _myId) is { } fault)
        {
            Count(fault);
            return;
        }

        // Reject an absurd ring sequence number. Once accepted, it would spread to all nodes for good.
        ulong ringSeq = message switch { JoinMessage j => j.RingSeq, CommitTokenMessage c => c.RingId.Seq, _ => 0 };
        if (ringSeq > _highestRingSeq + TotemLimits.RingSeqJump)
        {
            Count("drop.ring-seq-jump");
            return;
        }

        if (HasDeparted(from, incarnation))
        {
            Count("drop.departed");
            return;
        }

        _received[(int)message.Type]++;
        Step(() =>
        {
            OnPeerSeen(now, from, incarnation);
            Dispatch(now, from, message);
            if (message is JoinMessage join && join.SenderId == from)
            {
                NoteLeave(join);
            }
        }, now);
    }

    /// <summary>
    /// Handles a <see cref="SendTo"/> that is addressed to this node itself, and so never uses the network.
    /// </summary>
    public void OnOwnMessage(long now, TotemMessage message)
    {
        if (!_stopped)
        {
            Step(() => Dispatch(now, _myId, message), now);
        }
    }

    /// <summary>Runs the timers that have expired.</summary>
    public void OnTimers(long now)
    {
        if (_stopped)
        {
            return;
        }

        Step(() =>
        {
            for (int budget = 64; budget > 0; budget--)
            {
                int first = 0;
                for (int i = 1; i < _deadlines.Length; i++)
                {
                    if (_deadlines[i] < _deadlines[first])
                    {
                        first = i;
                    }
                }

                if (_deadlines[first] > now)
                {
                    break;
                }

                _deadlines[first] = Never;
                OnTimeout((TotemTimer)first, now);
            }
        }, now);
    }

    /// <summary>
    /// Call this after queueing an outgoing message. A held token is then released or requested at once.
    /// </summary>
    public void OnMessageQueued(long now)
    {
        if (_stopped || State is not TotemState.Operational)
        {
            return;
        }

        if (_heldToken is not null)
        {
            Step(() => ReleaseHeldToken(now), now);
        }
        else if (_holdPolicy.ShouldRequest(_ring.Id.Rep == _myId, _parameters.SeqnoUnchangedConst))
        {
            RequestToken(now);
        }
    }

    /// <summary>
    /// Sets <see cref="TokenHoldPolicy.IsEarly"/> if this is the current ring. If it returns true, the caller must call
    /// <see cref="OnMessageQueued"/>.
    /// </summary>
    public bool RestEarly(RingId ring)
    {
        _holdPolicy.IsEarly |= ring == _ring.Id;
        return _holdPolicy.IsEarly && _outgoing.Count > 0;
    }

    private void Step(Action step, long now)
    {
        if (_stepping)
        {
            throw new InvalidOperationException("a step of the ring began within another");
        }

        _stepping = true;
        try
        {
            step();
            while (_toMyself.TryDequeue(out var message))
            {
                Dispatch(now, _myId, message);
            }
        }
        finally
        {
            _stepping = false;
        }
    }

    private void Dispatch(long now, uint from, TotemMessage message)
    {
        // Each message of the ring passes here, so the actions are static and allocate nothing.
        Action<TotemCore, long, uint, TotemMessage> handle = message switch
        {
            RegularMessage => static (core, now, from, m) => core.OnRegular(now, from, (RegularMessage)m),
            TokenMessage => static (core, now, from, m) => core.OnToken(now, from, (TokenMessage)m),
            JoinMessage => static (core, now, _, m) => core.OnJoin(now, (JoinMessage)m),
            CommitTokenMessage => static (core, now, _, m) => core.OnCommitToken(now, (CommitTokenMessage)m),
            MergeDetectMessage => static (core, now, from, m) =>
                core.OnForeign(now, from, ((MergeDetectMessage)m).RingId),
            HoldCancelMessage => static (core, now, _, m) => core.OnHoldCancel(now, (HoldCancelMessage)m),
            ProbeMessage => static (core, now, from, m) => core.OnProbe(now, from, (ProbeMessage)m),
            HeartbeatMessage => static (core, now, from, m) => core.OnHeartbeat(now, from, (HeartbeatMessage)m),
        };
        handle(this, now, from, message);
    }

    private void OnTimeout(TotemTimer timer, long now)
    {
        switch (timer)
        {
            case TotemTimer.Probe: OnProbeTimeout(now); break;
            case TotemTimer.SendJoin: EmitJoin(now); break;
            case TotemTimer.TokenLoss: OnTokenLossTimeout(now); break;
            case TotemTimer.TokenRetransmit: OnTokenRetransmitTimeout(now); break;
            case TotemTimer.TokenWarning: Emit(new Note(true,
                "token late: " + _parameters.TokenWarningPercent + " % of token")); break;
            case TotemTimer.Hold when _heldToken is null: RequestToken(now); break;
            case TotemTimer.Hold: ReleaseHeldToken(now); break;
            case TotemTimer.Merge: OnMergeTimeout(now); break;
            case TotemTimer.Join: OnJoinTimeout(now); break;
            case TotemTimer.Consensus: OnConsensusTimeout(now); break;
            case TotemTimer.Silence: OnSilenceTimeout(now); break;
        }
    }

    private void Set(TotemTimer timer, long at) => _deadlines[(int)timer] = at;

    private void Cancel(TotemTimer timer) => _deadlines[(int)timer] = Never;

    private bool Pending(TotemTimer timer) => _deadlines[(int)timer] != Never;

    private void Emit(Effect effect)
    {
        var message = effect switch { Broadcast b => b.Message, SendTo s => s.Message, _ => null };
        if (message is not null)
        {
            _sent[(int)message.Type]++;
        }

        _effects.Add(effect);
    }

    private void Send(uint nodeId, TotemMessage message, bool again = false)
    {
        // A commit token to this node itself goes through the host, which first stores its ring sequence number
        // durably.
        if (nodeId == _myId && message is not CommitTokenMessage)
        {
            _toMyself.Enqueue(message);
        }
        else
        {
            Emit(new SendTo(nodeId, message, again));
        }
    }

    private void Persist(ulong seq)
    {
        _storedRingSeq = Math.Max(_storedRingSeq, seq);
        Emit(new PersistRingSeq(seq));
    }

    private bool IsAllowed(uint id) => id == _myId || _allowed is null || _allowed.Contains(id);

    private void Count(string name) => _counters[name] = _counters.GetValueOrDefault(name) + 1;

    /// <summary>
    /// Returns the member after a node in token order, which is ascending and wraps around to the representative.
    /// </summary>
    private static uint Successor(NodeSet members, uint id) => members[(members.IndexOf(id) + 1) % members.Count];
}
