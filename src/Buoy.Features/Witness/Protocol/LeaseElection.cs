using Buoy.Cluster.Witness;

namespace Buoy.Features.Witness.Protocol;

/// <summary>The contents of a Kubernetes Lease object.</summary>
/// <param name="Holder">The node that last held the lease, or 0 for none.</param>
/// <param name="TokenMs">The duration of that lease, in ms.</param>
/// <param name="IsLong">True if the lease does not expire, and lasts until its holder releases it.</param>
/// <param name="IsWanted">True if the other node has marked the Lease to show that it is alive and wants it.</param>
public readonly record struct LeaseTerms(uint Holder, int TokenMs, bool IsLong = false, bool IsWanted = false);

/// <summary>A Lease as the store returned it. Each write gives it a version that it never had before.</summary>
public sealed record LeaseState(string Version, LeaseTerms Spec);

/// <summary>Read the Lease.</summary>
public sealed record ReadLease : LeaseStep;

/// <summary>Write the Lease, if it still has this version.</summary>
public sealed record WriteLease(string Version, LeaseTerms Spec) : LeaseStep;

/// <summary>Pass this response to the node's request.</summary>
public sealed record LeaseResponse(WitnessResponse Response) : LeaseStep;

/// <summary>
/// The host's next action. When a read or write finishes, the host calls one of the election's OnDone, OnConflict and
/// OnFailed.
/// </summary>
public closed record LeaseStep;

/// <summary>
/// Responds to a node's requests as a witness would, using a Lease object that both nodes read and write with
/// compare-and-set. The store decides nothing, and its clock is not used.
/// <list type="number">
/// <item>A write that names this node grants the request that preceded it, counted from when the write was sent
/// (<c>L1</c>).</item>
/// <item>A node takes the Lease from another only after it has seen the same version for a token timeout (<c>L2</c>).
/// The holder's last write is older than that, so its lease has expired.</item>
/// <item>A lease that the other node has not wanted for a minute becomes long: it does not expire (<c>L3</c>). Only its
/// holder ends it, and only after its node has received a response that says so.</item>
/// </list>
/// </summary>
/// <param name="run">A random number that identifies this instance of the election.</param>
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

    /// <summary>
    /// The version with which this election made its lease long. It is null again once it starts to end that.
    /// </summary>
    private string? _longVersion;

    /// <summary>
    /// Handles a request of the node. While a call to the store is in progress, only the newest request is kept.
    /// </summary>
    public IReadOnlyList<LeaseStep> OnRequest(in WitnessRequest query, long now)
    {
        _waiting = query;
        _waitingSince = now;
        return _underWay is null ? Next(now) : [];
    }

    /// <summary>Called when a read or write has succeeded, with the resulting Lease.</summary>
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
            _underWay = write;
            return [write];
        }

        // After a read, this node holds the Lease only if it is long. Otherwise it would have written to renew it.
        bool isLong = state.Version == _longVersion;
        _stamps++;
        if (isLong)
        {
            _lastLongStamp = _stamps;
        }

        var verdict = WitnessVerdict.Noted;
        if (_request.Wants)
        {
            verdict = isOwn ? WitnessVerdict.Granted : WitnessVerdict.Refused;
        }

        var reply = new WitnessResponse(_request.Number, new WitnessStamp(run, _stamps), verdict, isLong, waited);
        return [new LeaseResponse(reply), .. Next(now)];
    }

    /// <summary>Called when a write has failed because the Lease had a different version.</summary>
    public IReadOnlyList<LeaseStep> OnConflict(long now)
    {
        TakeRequest(now);
        _underWay = new ReadLease();
        return [_underWay];
    }

    /// <summary>Called when no server has responded. A write may still take effect later.</summary>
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

    /// <summary>
    /// Returns the write that acquires, renews or shortens this node's lease, or null if none is due.
    /// </summary>
    private WriteLease? Claim(long now)
    {
        if (_known is not var (version, terms))
        {
            return null;
        }

        var own = new LeaseTerms(_request.Node, _request.TokenMs);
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

        if (!_request.Wants)
        {
            return null;
        }

        if (now - _minuteSince < LongAfterMs)
        {
            return new WriteLease(version, own with { IsWanted = terms.IsWanted });
        }

        // Once a minute the other node's IsWanted mark is cleared. If that node is still alive, it sets it again.
        return new WriteLease(version, own with { IsLong = !terms.IsWanted });
    }

    /// <summary>
    /// Returns the write that marks the other node's Lease as wanted, or null. It causes a write conflict for the
    /// holder, so it waits until the split has settled.
    /// </summary>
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
