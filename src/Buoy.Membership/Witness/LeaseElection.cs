namespace Buoy.Membership.Witness;

/// <summary>What a Lease object says.</summary>
/// <param name="Holder">The node that had the right last; 0: none.</param>
/// <param name="TokenMs">How long that right lasted.</param>
/// <param name="IsLong">It lasts until the holder ends it.</param>
/// <param name="IsWanted">The other node has said that it is there.</param>
public readonly record struct LeaseSpec(uint Holder, int TokenMs, bool IsLong = false, bool IsWanted = false);

/// <summary>A Lease as the store had it. Each write gives it a version that it never had.</summary>
public sealed record LeaseState(string Version, LeaseSpec Spec);

/// <summary>Read the Lease.</summary>
public sealed record ReadLease : LeaseStep;

/// <summary>Write the Lease, if it still has this version.</summary>
public sealed record WriteLease(string Version, LeaseSpec Spec) : LeaseStep;

/// <summary>The question has its answer.</summary>
public sealed record LeaseResponse(WitnessResponse Response) : LeaseStep;

/// <summary>What the host does next. A read or a write ends with one call of the election.</summary>
public abstract record LeaseStep;

/// <summary>
/// Answers a node's questions as a witness would, from an object that both nodes read and write by compare-and-set.
/// The store decides nothing and its clock is not used.
/// <list type="number">
/// <item>A write that names this node grants the question that came before it, from the moment that the write left
/// (<c>L1</c>).</item>
/// <item>A node takes the Lease from anybody else only when it has known that version for a token (<c>L2</c>). The
/// holder's last write is older than the version, so its right is over.</item>
/// <item>A right that the other node has not wanted for a minute becomes long (<c>L3</c>). Only its holder ends it,
/// after its node has taken an answer that says so.</item>
/// </list>
/// </summary>
/// <param name="run">A random number of this election.</param>
public sealed class LeaseElection(ulong run)
{
    private const int LongAfterMs = 60_000, WantAfterMs = 10_000;
    private WitnessRequest _request;
    private WitnessRequest? _waiting;
    private LeaseStep? _underWay;
    private LeaseState? _known;
    private long _knownSince, _wantsSince, _minuteSince;
    private long _waitingSince, _askedAt, _wroteAt;
    private ulong _stamps, _lastLongStamp;

    /// <summary>The version with which this election made its right long, until it begins to end that.</summary>
    private string? _longVersion;

    /// <summary>The node asks. While the store is busy only the newest question waits.</summary>
    public IReadOnlyList<LeaseStep> OnRequest(in WitnessRequest query, long now)
    {
        _waiting = query;
        _waitingSince = now;
        return _underWay is null ? Next(now) : [];
    }

    /// <summary>The read or the write was done, and this is the Lease after it.</summary>
    public IReadOnlyList<LeaseStep> OnDone(LeaseState state, long now)
    {
        if (state.Version != _known?.Version)
        {
            _knownSince = now;
        }

        if (state.Spec.Holder != _request.Node || state.Spec.IsLong
            || (_known is { Spec.IsWanted: true } && !state.Spec.IsWanted))
        {
            _minuteSince = now;
        }

        _known = state;
        bool isOwn = state.Spec.Holder == _request.Node;
        long waited = 0;
        if (_underWay is WriteLease)
        {
            waited = _wroteAt - _askedAt;
            _longVersion = isOwn && state.Spec.IsLong ? state.Version : null;
        }
        else if ((Claim(now) ?? Want(state, now)) is { } write)
        {
            _wroteAt = now;
            return [_underWay = write];
        }

        // After a read the Lease is this node's only where it is long: else it would have been written.
        bool isLong = state.Version == _longVersion;
        _stamps++;
        if (isLong)
        {
            _lastLongStamp = _stamps;
        }

        var word = !_request.Wants ? WitnessVerdict.Noted : isOwn ? WitnessVerdict.Granted : WitnessVerdict.Refused;
        var reply = new WitnessResponse(_request.Number, new WitnessStamp(run, _stamps), word, isLong, waited);
        return [new LeaseResponse(reply), .. Next(now)];
    }

    /// <summary>The Lease had another version, and was not written.</summary>
    public IReadOnlyList<LeaseStep> OnConflict(long now)
    {
        TakeRequest(now);
        return [_underWay = new ReadLease()];
    }

    /// <summary>No server answered. A write may still be done later.</summary>
    public IReadOnlyList<LeaseStep> OnFailed(long now) => Next(now);

    private IReadOnlyList<LeaseStep> Next(long now)
    {
        _underWay = TakeRequest(now) ? Claim(now) ?? (LeaseStep)new ReadLease() : null;
        _wroteAt = now;
        return _underWay is null ? [] : [_underWay];
    }

    private bool TakeRequest(long now)
    {
        if (_waiting is not { } query)
        {
            return false;
        }

        if (!query.Wants || !_request.Wants)
        {
            _wantsSince = now;
            _minuteSince = now;
            _longVersion = null;
        }

        _request = query;
        _waiting = null;
        _askedAt = _waitingSince;
        return true;
    }

    /// <summary>The write that takes, renews or shortens this node's right; null: none is due.</summary>
    private WriteLease? Claim(long now)
    {
        if (_known is not var (version, terms))
        {
            return null;
        }

        var own = new LeaseSpec(_request.Node, _request.TokenMs);
        if (terms.Holder != _request.Node)
        {
            bool isOver = !terms.IsLong && now - _knownSince >= Math.Max(terms.TokenMs, own.TokenMs);
            if (_request.Wants && isOver)
            {
                return new WriteLease(version, own);
            }

            return null;
        }

        if (terms.IsLong)
        {
            bool knowsItsEnd = _request.Seen.Run == run && _request.Seen.Number > _lastLongStamp;
            if (!knowsItsEnd)
            {
                return null;
            }

            return new WriteLease(version, own with { IsWanted = terms.IsWanted });
        }

        // Each minute the other node's mark is wiped: one that is still there sets it again.
        if (!_request.Wants)
        {
            return null;
        }

        return new WriteLease(version, now - _minuteSince < LongAfterMs
            ? own with { IsWanted = terms.IsWanted } : own with { IsLong = !terms.IsWanted });
    }

    /// <summary>The mark costs the holder a conflict, so it waits until the split has settled.</summary>
    private WriteLease? Want(LeaseState state, long now)
    {
        if (_request.Wants && state.Spec is { IsWanted: false, Holder: not 0 } terms && terms.Holder != _request.Node
            && (terms.IsLong || now - _wantsSince >= WantAfterMs))
        {
            return new WriteLease(state.Version, terms with { IsWanted = true });
        }

        return null;
    }
}
