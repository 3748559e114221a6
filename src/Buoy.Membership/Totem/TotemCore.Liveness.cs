namespace Buoy.Membership.Totem;

/// <content>
/// Probes, detection of this node's own lateness, and marking silent nodes as failed (design/ring.md, "Silence").
/// Safety does not depend on the fail sets being correct: the original Totem protocol may mark any node as failed when
/// a timer happens to expire. The silence rule changes only the timing: a node from which no member has received
/// anything for the token timeout is marked as failed on entering Gather, instead of consensus ms later.
/// </content>
public sealed partial class TotemCore
{
    private const int ProbeMemory = 64;
    private readonly Dictionary<uint, Peer> _peers = [];
    private readonly Dictionary<uint, ulong> _memberIncarnations = [];
    private readonly HashSet<uint> _digestWarned = [];
    private readonly long[] _probeSentAt = new long[ProbeMemory];
    private ulong _probeNumber;
    private NodeSet _heardSetSent = NodeSet.Empty;
    private long _lastTurn;
    private bool _dropHistory;

    /// <summary>When the token was last here, and when it left here on the last rotation that it completed.</summary>
    private long _roundBegan = long.MinValue / 2, _roundAt = long.MinValue / 2;

    private sealed class Peer
    {
        public ulong Incarnation { get; set; }
        public long LastReceived { get; set; } = long.MinValue / 2;
        public long WatchSince { get; set; }
        public long ConfirmedAt { get; set; } = long.MinValue / 2;
        public long RespondedAt { get; set; } = long.MinValue / 2;

        /// <summary>
        /// Like <see cref="ConfirmedAt"/>, but counts only echoes from a process that was on this node's ring.
        /// </summary>
        public long EvidenceAt { get; set; } = long.MinValue / 2;

        /// <summary>When this node last installed a ring without the peer, after a ring with it.</summary>
        public long PartedAt { get; set; } = long.MinValue / 2;
        public ulong LastNumber { get; set; }
        public ulong EchoedNumber { get; set; }

        /// <summary>
        /// True if this incarnation of the peer has left. Anything that still arrives from it is stale and is ignored.
        /// </summary>
        public bool Departed { get; set; }

        /// <summary>True if it left with a Leave message, and not by exiting.</summary>
        public bool SentLeave { get; set; }

        /// <summary>When the last heartbeat for the peer arrived.</summary>
        public long LastHeartbeatAt { get; set; } = long.MinValue / 2;

        /// <summary>How long the peer may be silent before that counts as a failure, in ms.</summary>
        public int GraceMs { get; set; }
    }

    /// <summary>Returns the known peers, and whether round trips to them work.</summary>
    public IEnumerable<(uint NodeId, bool Reachable)> PeerStates(long now) =>
        _peers.Select(p => (p.Key, IsReachable(now, p.Key))).OrderBy(p => p.Key);

    /// <summary>Returns the times of the last contact with a node.</summary>
    public PeerLiveness SignsOf(uint id)
    {
        if (_peers.TryGetValue(id, out var p))
        {
            return new PeerLiveness(p.LastReceived, p.EvidenceAt);
        }

        return PeerLiveness.None;
    }

    /// <summary>
    /// Returns the last time at which another node is known to have been on this node's ring. Token rotations count as
    /// well as probes, because the token can circulate even if no two members can reach each other in both directions.
    /// </summary>
    public long TogetherAt(uint id) =>
        Math.Max(SignsOf(id).RespondedAt, _myMemb.Contains(id) ? _roundAt : long.MinValue / 2);

    /// <summary>
    /// Returns the time of the latest ring split that separated this node from a peer whose packets still arrive. Such
    /// a peer is alive, and may not know of the split yet.
    /// </summary>
    public long PartedAt(long now) => HeardSet(now).Except(_myMemb).Select(id => _peers[id])
        .Where(static p => !p.Departed).Select(static p => p.PartedAt).DefaultIfEmpty(long.MinValue / 2).Max();

    /// <summary>
    /// Called when the token arrives, which shows that every member has had it since its previous visit.
    /// </summary>
    private void NoteRound(long now)
    {
        if (State is TotemState.Operational)
        {
            _roundAt = _roundBegan;
        }

        _roundBegan = now;
    }

    /// <summary>
    /// The number of entries stored for messages, nodes and rings. The protocol's limits bound it, whatever arrives.
    /// </summary>
    public int Retained => _old.Count + (ReferenceEquals(_ring, _old) ? 0 : _ring.Count) + _peers.Count + _myLast.Count
        + _latestJoin.Count + _mergeHistory.Count + _mergeWanted.Count + _respondedAt.Count + _joinedAt.Count
        + _missCount.Count
        + _digestWarned.Count + _myProcSet.Count + _myFailSet.Count + _retransQueue.Count + _counters.Count;

    /// <summary>Removes the state of nodes that other members named, but that never sent anything or joined.</summary>
    private void ForgetStrangers()
    {
        foreach (uint id in _peers.Where(p => p.Value.Incarnation == 0 && !_myMemb.Contains(p.Key))
            .Select(p => p.Key).ToList())
        {
            _peers.Remove(id);
        }

        foreach (uint id in _mergeHistory.Keys.Where(id => !_peers.ContainsKey(id)).ToList())
        {
            _mergeHistory.Remove(id);
            _respondedAt.Remove(id);
        }

        foreach (uint id in _joinedAt.Keys.Where(id => !_myMemb.Contains(id)).ToList())
        {
            _joinedAt.Remove(id);
        }
    }

    private Peer PeerOf(long now, uint id)
    {
        if (!_peers.TryGetValue(id, out var peer))
        {
            peer = new Peer { WatchSince = now };
            _peers[id] = peer;
        }

        return peer;
    }

    /// <summary>Returns true if the node's last known process left with a Leave message.</summary>
    public bool HasSentLeave(uint id) => _peers.TryGetValue(id, out var p) && p.SentLeave;

    private bool HasDeparted(uint id, ulong incarnation) =>
        _peers.TryGetValue(id, out var p) && p.Departed && p.Incarnation == incarnation;

    /// <summary>
    /// Marks the sender's incarnation as departed once its Leave has taken effect. Otherwise a datagram of that sender
    /// that arrives after the ring change would count as foreign traffic, and the ring would wait a whole token timeout
    /// for a node that is gone.
    /// </summary>
    private void NoteLeave(JoinMessage join)
    {
        if (join.IsLeave && _peers.TryGetValue(join.SenderId, out var peer)
            && (_myFailSet.Contains(join.SenderId) || !_myProcSet.Contains(join.SenderId)))
        {
            peer.SentLeave = true;
            peer.Departed = true;
        }
    }

    /// <summary>
    /// Excludes a node whose messages this node cannot use, until that node restarts. Any node may mark any other as
    /// failed at any time, so this is as safe as an expired timer.
    /// </summary>
    public void Refuse(long now, uint id)
    {
        if (_stopped || id == _myId)
        {
            return;
        }

        Step(() => LeaveOut(now, id, "node refused"), now);
    }

    /// <summary>Excludes the node's current process from the ring, and ignores what still arrives from it.</summary>
    private void LeaveOut(long now, uint id, string cause)
    {
        PeerOf(now, id).Departed = true;
        if (_myProcSet.Contains(id))
        {
            AbortRecovery();
            _myFailSet = _myFailSet.With(id);
            EnterGather(now, cause);
        }
    }

    private bool IsReachable(long now, uint id) =>
        _peers.TryGetValue(id, out var p) && now - p.ConfirmedAt < _parameters.LinkTimeout;

    private bool SameIncarnation(uint id) =>
        _memberIncarnations.TryGetValue(id, out ulong i) && _peers.TryGetValue(id, out var p) && p.Incarnation == i;

    private void RememberIncarnations()
    {
        _memberIncarnations.Clear();
        foreach (uint id in _myMemb)
        {
            if (_peers.TryGetValue(id, out var peer))
            {
                _memberIncarnations[id] = peer.Incarnation;
                peer.EvidenceAt = peer.ConfirmedAt;
            }
        }
    }

    private void OnPeerSeen(long now, uint from, ulong incarnation)
    {
        var peer = PeerOf(now, from);
        peer.LastReceived = now;
        if (peer.Incarnation == incarnation)
        {
            return;
        }

        bool restarted = peer.Incarnation != 0;
        peer.Incarnation = incarnation;
        peer.Departed = false;
        peer.SentLeave = false;
        peer.LastHeartbeatAt = long.MinValue / 2;
        peer.GraceMs = 0;
        peer.WatchSince = now;
        peer.LastNumber = 0;
        peer.EchoedNumber = 0;
        peer.ConfirmedAt = long.MinValue / 2;
        peer.EvidenceAt = long.MinValue / 2;
        peer.PartedAt = long.MinValue / 2;
        _mergeHistory.Remove(from);
        _respondedAt.Remove(from);
        _myLast.Remove(from);
        _latestJoin.Remove(from);
        _consensus.Remove(from);
        if (restarted && State is TotemState.Operational && _myMemb.Contains(from))
        {
            // The process that was a member has exited. The new one joins as a newcomer.
            EnterGather(now, "member restarted");
        }

        Respond(now, peer);
    }

    private void OnProbe(long now, uint from, ProbeMessage probe)
    {
        var peer = PeerOf(now, from);
        peer.LastNumber = Math.Max(peer.LastNumber, probe.Number);
        bool echoed = false;
        foreach (var echo in probe.Echoes)
        {
            if (echo.NodeId == _myId && echo.Incarnation == _myIncarnation && echo.Number <= _probeNumber
                && echo.Number + ProbeMemory > _probeNumber)
            {
                long sentAt = _probeSentAt[echo.Number % ProbeMemory];
                peer.ConfirmedAt = Math.Max(peer.ConfirmedAt, sentAt);
                if (probe.RingId == InstalledRingId)
                {
                    peer.EvidenceAt = Math.Max(peer.EvidenceAt, sentAt);
                }

                echoed = now - sentAt < _parameters.LinkTimeout;
            }
        }

        if (!echoed || peer.EchoedNumber == 0)
        {
            Respond(now, peer);
        }

        if (probe.State is TotemState.Operational)
        {
            OnForeign(now, from, probe.RingId);
        }
    }

    /// <summary>
    /// Returns true if a probe echoes one that this node sent within the link timeout. Only a running process can send
    /// such a probe. A replayed one cannot.
    /// </summary>
    public bool ProvesLife(long now, ProbeMessage probe) => probe.Echoes.Any(e => e.NodeId == _myId
        && e.Incarnation == _myIncarnation && e.Number <= _probeNumber && e.Number + ProbeMemory > _probeNumber
        && now - _probeSentAt[e.Number % ProbeMemory] < _parameters.LinkTimeout);

    /// <summary>Sends an extra probe, so that a new link is confirmed within one round trip.</summary>
    private void Respond(long now, Peer peer)
    {
        if (now - peer.RespondedAt >= _parameters.Join || peer.EchoedNumber == 0)
        {
            peer.RespondedAt = now;
            SendProbe(now);
        }
    }

    private void OnProbeTimeout(long now)
    {
        SendProbe(now);
        Set(TotemTimer.Probe, now + _parameters.ProbeInterval);
    }

    private void SendProbe(long now)
    {
        _probeNumber++;
        _probeSentAt[_probeNumber % ProbeMemory] = now;
        var echoes = new List<ProbeEcho>(_peers.Count);
        foreach (var (id, peer) in _peers)
        {
            if (peer.LastNumber > 0 && echoes.Count < TotemLimits.Members)
            {
                echoes.Add(new ProbeEcho(id, peer.Incarnation, peer.LastNumber));
                peer.EchoedNumber = peer.LastNumber;
            }
        }

        Emit(new Broadcast(new ProbeMessage
        {
            SenderId = _myId, Number = _probeNumber, State = State, RingId = InstalledRingId, Echoes = echoes,
        }));
    }

    private void ObserveLateness(long now)
    {
        long due = _deadlines[(int)TotemTimer.Probe];
        if (due != Never && now > due + _parameters.LateLimit)
        {
            Count("late");
            foreach (var peer in _peers.Values)
            {
                peer.WatchSince = now;
            }
        }

        if (now - _lastTurn > _parameters.Token / 2)
        {
            Emit(new Note(true, $"this node stalled for {now - _lastTurn} ms"));
            NotePause(now, now - _lastTurn);
            _dropHistory = true;
        }
    }

    // ── Silence ──────────────────────────────────────────────────────────────────────────────────────────────────

    private long SilentAt(long now, uint id)
    {
        var peer = PeerOf(now, id);
        return Math.Max(peer.LastReceived, peer.WatchSince) + GraceMsOf(peer);
    }

    private NodeSet HeardSet(long now) =>
        NodeSet.Of(_peers.Where(p => now - p.Value.LastReceived < GraceMsOf(p.Value)).Select(p => p.Key));

    /// <summary>
    /// Adds to the fail set, all at once, every node that has been silent for the token timeout and that no other
    /// responding member has received from (design/ring.md, "Silence"). Returns true if the set grew. Sets the Silence
    /// timer for the next check.
    /// </summary>
    private bool FailSilentPeers(long now)
    {
        Cancel(TotemTimer.Silence);
        if (!_parameters.SilenceRule || State is not TotemState.Gather)
        {
            return false;
        }

        var silent = new List<uint>();
        var others = new List<uint>();
        long next = Never;
        foreach (uint q in Proposal)
        {
            if (q == _myId)
            {
                continue;
            }

            long at = SilentAt(now, q);
            if (at <= now)
            {
                silent.Add(q);
            }
            else
            {
                others.Add(q);
                next = Math.Min(next, at);
            }
        }

        long askedAt = _gatherSince + (2L * _parameters.Join);
        bool asked = now >= askedAt || others.TrueForAll(_latestJoin.ContainsKey);
        if (silent.Count > 0 && !asked)
        {
            next = Math.Min(next, askedAt);
        }

        bool grew = false;
        if (asked)
        {
            foreach (uint q in silent)
            {
                if (!others.Exists(o => _latestJoin.TryGetValue(o, out var join) && join.HeardSet.Contains(q)))
                {
                    _myFailSet = _myFailSet.With(q);
                    Count("silence-accusation");
                    grew = true;
                }
            }
        }

        if (next != Never)
        {
            Set(TotemTimer.Silence, next);
        }

        return grew;
    }

    private void EvaluateSilence(long now)
    {
        if (State is not TotemState.Gather)
        {
            return;
        }

        if (FailSilentPeers(now))
        {
            EnterGather(now, "silence");
        }
        else if (!_heardSetSent.IsSubsetOf(HeardSet(now)))
        {
            SendJoin(now);
        }
    }

    private void OnSilenceTimeout(long now) => EvaluateSilence(now);
}
