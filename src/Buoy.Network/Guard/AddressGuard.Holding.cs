namespace Buoy.Network.Guard;

/// <summary>The states Held and Muted: rules 2, 7 and 8 in the list in AddressGuard.cs.</summary>
public sealed partial class AddressGuard
{
    /// <summary>
    /// How long an owner keeps probing after a missing member is back. The cluster stops a second owner only when the
    /// running operations have ended.
    /// </summary>
    private const int KeepProbingMs = 60_000;

    private const int SeldomFactor = 4;

    private long _leaseUntil;
    private long _nextRenewal;
    private long _renewedUntil;
    private long _nextCheck, _checksSince;
    private long _checksUntil = long.MinValue;
    private long? _defended;
    private bool _retakeable;

    private void EnterHeld(long since)
    {
        State = GuardState.Held;
        _servesUntil = null;
        // The lease counts from before the call to the kernel, so this node never believes it to last longer than it
        // does.
        _leaseUntil = Math.Min(since + parameters.LeaseMs, _permissionGiven);
        _nextRenewal = RenewalAfter(since);
        Do(new BeginAnnouncing());
    }

    /// <summary>
    /// Returns the time of the next renewal, at most one interval from now. It is a multiple of the interval, so that
    /// an idle loop wakes only once for all work that has this period.
    /// </summary>
    private long RenewalAfter(long now)
    {
        const int renewals = 5, min = 20, last = 3;
        long every = Math.Clamp((PermittedUntil - now) / renewals, min, parameters.RenewMs);
        long next = ((now / every) + 1) * every;

        // No event reports that the ring has extended the permission, so check once more just before it ends.
        if (PermittedUntil - last > now)
        {
            return Math.Min(next, PermittedUntil - last);
        }

        return next;
    }

    private void EnterMuted(bool retakeable)
    {
        State = GuardState.Muted;
        _retakeable = retakeable;
    }

    private void OnHoldingTick(long now)
    {
        if (now < _nextRenewal)
        {
            return;
        }

        _nextRenewal = RenewalAfter(now);
        if (_denied is null && PermittedUntil > now)
        {
            _renewedUntil = Math.Min(now + parameters.LeaseMs, PermittedUntil);
            Do(new RenewLease(PermittedUntil));
        }

        if (_members.Values.Any(static m => !m.InView))
        {
            if (now >= _checksUntil)
            {
                _checksSince = now;
            }

            _checksUntil = now + KeepProbingMs;
        }

        if (now >= _nextCheck && now < _checksUntil)
        {
            // If the segment was cut too, the missing node has taken the address as well, and only a probe shows that.
            // Most cuts heal soon. A node that is away for days must not cost its segment so many broadcasts.
            bool probesOften = Yields || now - _checksSince < KeepProbingMs;
            long every = (long)parameters.OwnerProbeMs * (probesOften ? 1 : SeldomFactor);
            _nextCheck = SpacingMs > every ? now + SpacingMs : ((now / every) + 1) * every;
            Do(new SendProbe(Claiming: false));
        }
    }

    private void OnLeaseRenewed(bool renewed, long now)
    {
        if (State != GuardState.Held)
        {
            return;
        }

        if (renewed)
        {
            _leaseUntil = _renewedUntil;
        }
        else
        {
            OnLeaseOver(now);
        }
    }

    private void OnLeaseOver(long now)
    {
        long late = Math.Max(0, now - _leaseUntil);
        EnterMuted(retakeable: true);
        Do(new DropLease());
        if (_denied is { } why)
        {
            Report(GuardNotice.LeaseLost,
                $"this node stops answering for {address}: its lease was not renewed, {why}");
            return;
        }

        if (PermittedUntil <= now)
        {
            Report(GuardNotice.LeaseLost,
                $"this node stops answering for {address}: neither a majority nor a witness has responded in time");
            BeginTake(Purpose.Retake, now);
            return;
        }

        Report(GuardNotice.LeaseLost,
            $"the lease of {address} has expired: the daemon was {late} ms late to renew it, and probes again");
        BeginTake(Purpose.Retake, now);
    }

    private void OnPermissionChanged(string? denied, long now)
    {
        bool isPermittedAgain = _denied is not null && denied is null;
        _denied = denied;
        if (!isPermittedAgain)
        {
            bool endsBeforeLease = PermittedUntil < _leaseUntil;
            bool isExtendedLate = PermittedUntil > _leaseUntil && _leaseUntil - now < parameters.LeaseMs / 10;
            if (State == GuardState.Held && denied is null && (endsBeforeLease || isExtendedLate))
            {
                _nextRenewal = now;
                OnHoldingTick(now);
            }

            return;
        }

        if (State == GuardState.Muted && _retakeable)
        {
            BeginTake(Purpose.Retake, now);
        }
        else if (State == GuardState.Held)
        {
            _nextRenewal = now;
            OnHoldingTick(now);
        }
    }

    /// <summary>Rule 7: another host claims the address that this node holds.</summary>
    private void OnClaimWhileHolding(AddressPacket packet, long now)
    {
        // Only nodes announce an epoch. The sender may be a missing node whose MAC address is not known here yet.
        bool mayBeNode = packet.Term > 0 && (_members.Count == 0 || _members.Values.Any(static m => !m.InView));
        if (!_members.ContainsKey(packet.Mac) && !mayBeNode)
        {
            if (_defended is null || now - _defended >= parameters.DefendEveryMs)
            {
                _defended = now;
                Do(new Defend());
                Report(GuardNotice.Conflict,
                    $"{packet.Mac}, no node of this cluster, uses {address}, which is held here");
            }
        }
        else if (Yields || HasPrecedence(packet))
        {
            string why = $"{NameOf(packet.Mac)} answers for {address} too and has precedence";
            Do(new DropLease());
            Report(GuardNotice.Contested, $"{why}: given up here");
            EnterMuted(retakeable: false);
            Do(new RemoveAddress());
            Do(new AddressLost(why));
        }
        else
        {
            Do(new BeginAnnouncing());
            Report(GuardNotice.Contested, $"{NameOf(packet.Mac)} announced {address}, but this node has precedence");
        }
    }
}
