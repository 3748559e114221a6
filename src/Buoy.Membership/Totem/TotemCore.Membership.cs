namespace Buoy.Membership.Totem;

/// <content>Gather and Commit: Joins, consensus, the commit token (design/ring.md, "Gather and Commit").</content>
public sealed partial class TotemCore
{
    private NodeSet _myProcSet = NodeSet.Empty;
    private NodeSet _myFailSet = NodeSet.Empty;
    private NodeSet _myNewMemb = NodeSet.Empty;
    private readonly HashSet<uint> _consensus = [];
    private readonly Dictionary<uint, JoinMessage> _myLast = [];
    private readonly Dictionary<uint, JoinMessage> _latestJoin = [];
    private bool _consensusReached;
    private bool _commitAcceptedSinceInstall;
    private (NodeSet Proc, NodeSet Fail, int Deaths)? _lastAttempt;
    private uint _myRotationCount;
    private (uint To, CommitTokenMessage Token)? _lastCommitSent;
    private bool _regularTokenCreated;
    private long _gatherSince;
    private long _firstSign;
    private long? _tokenOverdueSince;
    private readonly Dictionary<uint, (int Fruitless, long NotBefore)> _mergeHistory = [];
    private readonly HashSet<uint> _mergeWanted = [];
    private readonly Dictionary<uint, long> _respondedAt = [];
    private readonly Dictionary<uint, long> _joinedAt = [];

    private NodeSet Proposal => _myProcSet.Except(_myFailSet);

    // ── Enter<State> ─────────────────────────────────────────────────────────────────────────────────────────────

    private void EnterOperational(long now)
    {
        State = TotemState.Operational;
        Count(Entered + "operational");
        Cancel(TotemTimer.Join);
        Cancel(TotemTimer.SendJoin);
        Cancel(TotemTimer.Consensus);
        Cancel(TotemTimer.Silence);
        RestartTokenLoss(now);
        _lastCommitSent = null;
        _tokenOverdueSince = null;
    }

    /// <summary>Enters Gather: broadcasts this node's sets, and counts again which nodes propose the same.</summary>
    private void EnterGather(long now, string cause)
    {
        if (State is TotemState.Operational)
        {
            _firstSign = _tokenOverdueSince ?? now;
        }

        if (State is not TotemState.Gather)
        {
            _gatherSince = now;
            _latestJoin.Clear();
            foreach (var (id, join) in _myLast)
            {
                _latestJoin[id] = join;
            }

            Count(Entered + "gather");
            Emit(new Note(false, $"{State} to Gather: {cause}"));
        }

        AbortRecovery();
        State = TotemState.Gather;
        Count("gather." + cause.Replace(' ', '-'));
        _discardRegularToken = true;
        _heldToken = null;
        _lastCommitSent = null;
        FailSilentPeers(now);
        Cancel(TotemTimer.TokenLoss);
        Cancel(TotemTimer.TokenRetransmit);
        Cancel(TotemTimer.TokenWarning);
        Cancel(TotemTimer.Hold);
        Cancel(TotemTimer.Merge);
        Set(TotemTimer.Join, now + _parameters.Join);
        Set(TotemTimer.Consensus, now + _parameters.Consensus);
        SendJoin(now);
        _consensusReached = false;
        _consensus.Clear();
        _consensus.Add(_myId);
        foreach (var join in _myLast.Values)
        {
            if (SetsEqualMine(join) && !join.IsLeave)
            {
                _consensus.Add(join.SenderId);
            }
        }

        TryToForm(now);
    }

    private void EnterCommit(long now, CommitTokenMessage token, NodeSet members)
    {
        State = TotemState.Commit;
        Count(Entered + "commit");
        _myNewMemb = members;
        _commitAcceptedSinceInstall = true;
        _regularTokenCreated = false;
        _myLast.Clear();
        _myRotationCount = 1;
        Cancel(TotemTimer.Join);
        Cancel(TotemTimer.SendJoin);
        Cancel(TotemTimer.Consensus);
        Cancel(TotemTimer.Silence);
        ResetOrdering();
        Set(TotemTimer.TokenLoss, now + _parameters.Token);
        SendCommitToken(now, token);
    }

    // ── Joins ────────────────────────────────────────────────────────────────────────────────────────────────────

    private void SendJoin(long now)
    {
        if (_parameters.SendJoin > 0)
        {
            Set(TotemTimer.SendJoin, now + _random(_parameters.SendJoin + 1));
        }
        else
        {
            EmitJoin(now);
        }
    }

    private void EmitJoin(long now)
    {
        _heardSetSent = HeardSet(now);
        Emit(new Broadcast(new JoinMessage
        {
            SenderId = _myId, ProcSet = _myProcSet, FailSet = _myFailSet, RingSeq = _highestRingSeq,
            RotationCount = _myRotationCount, HeardSet = _heardSetSent, ConfigDigest = _parameters.Digest,
        }));
    }

    private void OnJoin(long now, JoinMessage join)
    {
        uint q = join.SenderId;
        if (_dropHistory)
        {
            Count("drop.join-history");
            return;
        }

        if (join.ConfigDigest != _parameters.Digest && _digestWarned.Add(q))
        {
            Emit(new Note(true, $"node {q} has other totem timers than this node"));
        }

        bool member = _myMemb.Contains(q);
        if (!member && !IsReachable(now, q))
        {
            Count("drop.join-one-way");
            return;
        }

        switch (State)
        {
            case TotemState.Operational:
                if (join.FailSet.Contains(_myId) || (join.IsLeave && !member))
                {
                    Count("drop.join-accuses-me");
                    return;
                }

                if (member && join.RingSeq < _myRingId.Seq && SameIncarnation(q))
                {
                    Count("drop.join-stale");
                    return;
                }

                if (!member && !MayRespond(now, q))
                {
                    return;
                }

                Merge(join);
                EnterGather(now, join.IsLeave ? "leave" : "join");
                break;

            case TotemState.Gather:
                if (!join.IsLeave || _myProcSet.Contains(q))
                {
                    OnJoinInGather(now, join);
                }

                break;

            case TotemState.Commit or TotemState.Recovery:
                _highestRingSeq = Math.Max(_highestRingSeq, join.RingSeq);

                // A node that receives nothing never learns the new ring sequence number. Waiting for it would cost a
                // second token timeout.
                if (_myNewMemb.Contains(q)
                    && (join.RingSeq >= _myRingId.Seq || (join.FailSet.Contains(_myId) && !IsReachable(now, q))))
                {
                    AbortRecovery();
                    Merge(join);
                    EnterGather(now, "fellow gave up");
                }
                else
                {
                    Count("drop.join-state");
                }

                break;
        }
    }

    private void OnJoinInGather(long now, JoinMessage join)
    {
        bool grew = Merge(join);
        if (grew)
        {
            EnterGather(now, "sets grew");
            return;
        }

        if (SetsEqualMine(join) && !join.IsLeave && _consensus.Add(join.SenderId))
        {
            TryToForm(now);
        }

        if (State is TotemState.Gather)
        {
            EvaluateSilence(now);
        }
    }

    /// <summary>
    /// The merge rule: stores the Join and merges its sets into this node's, as far as allowed. Returns true if one of
    /// this node's sets grew.
    /// </summary>
    private bool Merge(JoinMessage join)
    {
        uint q = join.SenderId;
        _myLast[q] = join;
        _latestJoin[q] = join;
        _highestRingSeq = Math.Max(_highestRingSeq, join.RingSeq);

        // 1. Nodes in the fail set are ignored until a ring is installed. 2. Equal sets mean agreement. 3. Subsets of
        // this node's sets are outdated.
        if (_myFailSet.Contains(q) || SetsEqualMine(join)
            || (join.ProcSet.IsSubsetOf(_myProcSet) && join.FailSet.IsSubsetOf(_myFailSet)))
        {
            return false;
        }

        // 4. Merge the sets. Only allowed nodes count, and an outsider cannot mark members of this ring as failed.
        NodeSet proc = _myProcSet.Union(Considered(join.ProcSet));
        NodeSet fail;
        if (join.FailSet.Contains(_myId))
        {
            fail = _myFailSet.With(q);
        }
        else if (_myMemb.Contains(q))
        {
            fail = _myFailSet.Union(Considered(join.FailSet));
        }
        else
        {
            fail = _myFailSet.Union(Considered(join.FailSet.Except(_myMemb)));
        }

        if (proc.Count > TotemLimits.Members)
        {
            Count("drop.join-too-many");
            return false;
        }

        bool grew = !proc.Equals(_myProcSet) || !fail.Equals(_myFailSet);
        _myProcSet = proc;
        _myFailSet = fail;
        return grew;
    }

    private NodeSet Considered(NodeSet ids)
    {
        if (_allowed is null || ids.IsSubsetOf(_allowed))
        {
            return ids;
        }

        Count("drop.unlisted-in-join");
        return ids.Intersect(_allowed);
    }

    private bool SetsEqualMine(JoinMessage join) => join.ProcSet.Equals(_myProcSet) && join.FailSet.Equals(_myFailSet);

    // ── Foreign messages ─────────────────────────────────────────────────────────────────────────────────────────

    /// <summary>
    /// Handles a message of another ring, which means that a partition has healed or a node has started.
    /// </summary>
    private void OnForeign(long now, uint from, RingId ring)
    {
        if (from == _myId || ring == _myRingId || ring == _old.Id)
        {
            return;
        }

        bool member = _myMemb.Contains(from);
        if ((member && ring.Seq < _myRingId.Seq) || State is TotemState.Commit or TotemState.Recovery)
        {
            Count("drop.superseded-ring");
            return;
        }

        if (!member && !IsReachable(now, from))
        {
            Count("drop.foreign-one-way");
            return;
        }

        // The member has formed a ring without this node and receives nothing from it, so its Join will never come.
        bool hasGatheredForJoinTime = State is TotemState.Gather && now - _gatherSince >= _parameters.Join;
        if (member && _parameters.SilenceRule && hasGatheredForJoinTime && !_myFailSet.Contains(from))
        {
            var peer = PeerOf(now, from);
            if (now - Math.Max(peer.ConfirmedAt, peer.WatchSince) >= GraceMsOf(peer))
            {
                _myFailSet = _myFailSet.With(from);
                EnterGather(now, "member does not hear");
                return;
            }
        }

        if (State is TotemState.Gather && _myProcSet.Contains(from))
        {
            return;
        }

        if (member || MayMerge(now, from))
        {
            _myProcSet = _myProcSet.With(from);
            EnterGather(now, "foreign message");
        }
    }

    private bool MayMerge(long now, uint from)
    {
        if (_mergeHistory.TryGetValue(from, out var history) && now < history.NotBefore)
        {
            Count("drop.merge-pause");
            return false;
        }

        _mergeWanted.Add(from);
        return true;
    }

    /// <summary>
    /// Returns true if a non-member's Join may be answered. That is allowed now and then even while merging with the
    /// sender is paused. Otherwise two nodes that both pause would send each other Joins in turn for ever.
    /// </summary>
    private bool MayRespond(long now, uint from)
    {
        bool paused = _mergeHistory.TryGetValue(from, out var history) && now < history.NotBefore;
        if (paused && now - _respondedAt.GetValueOrDefault(from, long.MinValue / 2) < TotemLimits.MergeBackoff)
        {
            Count("drop.merge-pause");
            return false;
        }

        _respondedAt[from] = now;
        _mergeWanted.Add(from);
        return true;
    }

    /// <summary>
    /// Called after a ring is installed. Pauses merging with each node that was expected but did not join, or that
    /// joined and left within <see cref="TotemLimits.MergeBackoff"/>. The pause doubles each time. A new incarnation
    /// starts without this history.
    /// </summary>
    private void SettleMerges(long now, NodeSet before)
    {
        foreach (uint q in _myMemb.Except(before))
        {
            _joinedAt[q] = now;
        }

        var gone = NodeSet.Of(before.Except(_myMemb).Concat(_mergeWanted.Where(q => !_myMemb.Contains(q))));
        foreach (uint q in gone)
        {
            bool stayed = before.Contains(q) && now - _joinedAt.GetValueOrDefault(q) >= TotemLimits.MergeBackoff;
            int fruitless = stayed ? 0 : _mergeHistory.GetValueOrDefault(q).Fruitless + 1;
            long pause = 0;
            if (fruitless >= TotemLimits.FruitlessMerges)
            {
                pause = Math.Min(TotemLimits.MergeBackoff, (long)_parameters.Merge << Math.Min(fruitless, 16));
            }

            // If one link among three nodes is broken, each merge attempt ends in a timeout. The ring needs time to
            // work between the attempts.
            bool wasCostly = !before.Contains(q) && now - _firstSign >= _parameters.Token;
            _mergeHistory[q] = (fruitless, now + Math.Max(pause, wasCostly ? _parameters.Token : 0));
        }

        _mergeWanted.Clear();
        ForgetStrangers();
    }

    // ── Consensus ────────────────────────────────────────────────────────────────────────────────────────────────

    private void TryToForm(long now)
    {
        NodeSet proposal = Proposal;
        if (_consensusReached || !proposal.All(_consensus.Contains))
        {
            return;
        }

        if (_lastAttempt is { Deaths: >= 2 } last && last.Proc.Equals(_myProcSet) && last.Fail.Equals(_myFailSet)
            && proposal.Count > 1)
        {
            ExcludeByForce(now, proposal);
            return;
        }

        _consensusReached = true;
        if (proposal.Lowest != _myId)
        {
            _myRotationCount = 0;
            Cancel(TotemTimer.Consensus);
            Set(TotemTimer.TokenLoss, now + _parameters.Token);
            return;
        }

        ulong seq = Math.Max(Math.Max(_highestRingSeq, _myRingId.Seq), _storedRingSeq) + TotemLimits.RingSeqStep;
        _myRingId = new RingId(seq, _myId);
        _highestRingSeq = seq;
        Persist(seq);
        var entries = proposal.Select(id => id == _myId ? MyEntry() : new CommitEntry(id, default, 0, 0, false, false));
        EnterCommit(now, new CommitTokenMessage { RingId = _myRingId, Hop = 1, Members = [.. entries] }, proposal);
    }

    /// <summary>
    /// Excludes a node on the token's path, so that an attempt to form a ring that has lost the token twice is not
    /// repeated.
    /// </summary>
    private void ExcludeByForce(long now, NodeSet proposal)
    {
        uint RotationsOf(uint id)
        {
            if (id == _myId)
            {
                return _myRotationCount;
            }

            return _myLast.TryGetValue(id, out var join) ? join.RotationCount : 0;
        }

        uint victim = proposal.MinBy(RotationsOf);
        Count("forced-exclusion");
        Emit(new Note(true, $"two attempts to form {proposal} lost the token: leaving out node {victim}"));
        _myFailSet = victim == _myId ? _myFailSet.Union(proposal.Except(NodeSet.Of(_myId))) : _myFailSet.With(victim);
        EnterGather(now, "forced exclusion");
    }

    private CommitEntry MyEntry() => new(_myId, _old.Id, _old.Aru, _old.HighDelivered, _myReceivedFlag, true);

    private void OnCommitToken(long now, CommitTokenMessage token)
    {
        if (_dropHistory)
        {
            Count("drop.commit-token-history");
            return;
        }

        NodeSet members = NodeSet.Of(token.Members.Select(m => m.Id));
        uint n = (uint)members.Count;
        uint me = (uint)members.IndexOf(_myId);
        bool isFirstRotation = State is TotemState.Gather && token.RingId.Seq > _myRingId.Seq && token.Hop == me
            && members.Equals(Proposal);
        bool isSecondRotation = State is TotemState.Commit && token.RingId == _myRingId && token.Hop == n + me
            && members.Equals(_myNewMemb);
        bool isBackAtRepresentative = token.RingId == _myRingId && me == 0 && token.Hop == 2 * n;
        switch (State)
        {
            case TotemState.Gather
                when isFirstRotation && token.RingId.Seq - TotemLimits.TransitionalStep <= _old.Id.Seq:
                // The token is based on a Join of an earlier incarnation of this node, which has restarted more than
                // once since. The transitional configuration would reuse the ID of one of this node's rings. A new
                // Join with their ring's sequence number keeps the others from waiting for this token.
                Count("drop.commit-token-former-life");
                _highestRingSeq = token.RingId.Seq;
                SendJoin(now);
                break;

            case TotemState.Gather when isFirstRotation:
                _myRingId = token.RingId;
                _highestRingSeq = Math.Max(_highestRingSeq, token.RingId.Seq);
                Persist(token.RingId.Seq);
                CommitEntry[] entries = [.. token.Members];
                entries[me] = MyEntry();
                EnterCommit(now, token with { Hop = token.Hop + 1, Members = entries }, members);
                break;

            case TotemState.Commit when isSecondRotation && token.Members[(int)me].OldRingId == _old.Id:
                EnterRecovery(now, token);
                break;

            case TotemState.Recovery when isBackAtRepresentative && !_regularTokenCreated:
                _regularTokenCreated = true;
                _toMyself.Enqueue(new TokenMessage { RingId = _myRingId });
                break;

            default:
                Count("drop.commit-token-state");
                break;
        }
    }

    private void SendCommitToken(long now, CommitTokenMessage token)
    {
        uint to = Successor(_myNewMemb, _myId);
        _lastCommitSent = (to, token);
        Set(TotemTimer.TokenRetransmit, now + _parameters.TokenRetransmit);
        Send(to, token);
    }

    // ── Timers ───────────────────────────────────────────────────────────────────────────────────────────────────

    private void OnTokenLossTimeout(long now)
    {
        if (State is TotemState.Operational
            && WaitsFor(now, _myMemb, TotemTimer.TokenLoss, _tokenLossFrom + _parameters.Token))
        {
            return;
        }

        Count("token-loss");
        Count(TokenLost + NameOf(State));
        if (State is not TotemState.Operational)
        {
            if (_lastAttempt is { } last && last.Proc.Equals(_myProcSet) && last.Fail.Equals(_myFailSet))
            {
                _lastAttempt = (last.Proc, last.Fail, last.Deaths + 1);
            }
            else
            {
                _lastAttempt = (_myProcSet, _myFailSet, 1);
            }

            _myLast.Clear();
        }

        EnterGather(now, "token loss");
    }

    private void OnJoinTimeout(long now)
    {
        Set(TotemTimer.Join, now + _parameters.Join);
        SendJoin(now);
        EvaluateSilence(now);
    }

    private void OnConsensusTimeout(long now)
    {
        if (_consensusReached)
        {
            return;
        }

        NodeSet missing = NodeSet.Of(Proposal.Where(q => !_consensus.Contains(q)));
        if (WaitsFor(now, missing, TotemTimer.Consensus, _gatherSince + _parameters.Consensus))
        {
            return;
        }

        _myFailSet = _myFailSet.Union(missing);
        _myLast.Clear();
        _continuousGather++;
        EnterGather(now, "consensus timeout");
    }
}
