using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>
/// One floating IP in the sets of the <see cref="LeaseRules"/>. It remembers its state, and restores it when a firewall
/// has removed the tables. Until then the address answers as with keepalived: while it is on its interface.
/// </summary>
internal sealed class KernelLease : IAddressLease
{
    /// <summary>
    /// The lifetime of the ticket (see <see cref="LeaseRules"/>) for renewing a lease that must end at a given time.
    /// </summary>
    private const int GlanceMs = AddressTimes.GlanceMs;

    private readonly Ruleset _ruleset;
    private readonly LeaseCommands _commands;
    private readonly ILeaseOwner _owner;
    private readonly byte[] _key;
    private (byte[]? Key, long Until) _ticket;
    private long _leaseUntil;
    private LeaseState _state;
    private bool _isDue;

    public KernelLease(Ruleset ruleset, AddressRules rules, ILeaseOwner owner)
    {
        _ruleset = ruleset;
        _commands = ruleset.Commands;
        _owner = owner;
        _key = rules.Address.GetAddressBytes();
        Rules = rules;
        ruleset.Leases.Add(this);
    }

    public AddressRules Rules
    {
        get;
        set
        {
            if (field != value)
            {
                _ruleset.Change();
            }

            field = value;
        }
    }

    public bool IsOpen => _state.HasFlag(LeaseState.Guarded);

    /// <summary>Whether the nf_tables tables were there at the last check.</summary>
    public bool IsInstalled { get; set; }

    /// <summary>
    /// Whether the lease's nftables rules are not in effect for the address, and are not about to be.
    /// </summary>
    public bool HasFailed { get; private set; }

    private static long Now => EventLoop.Now;

    public void Open(bool drains, long leaseMs)
    {
        _leaseUntil = Now + leaseMs;
        _state = LeaseState.Guarded | (drains ? LeaseState.Draining : default);
        Restore();
    }

    public void Close()
    {
        _leaseUntil = 0;
        _ticket = default;
        Set(_state, false);
    }

    /// <summary>
    /// Detaches this object from the ruleset. An address that is still open stays under the lease's rules, and its
    /// lease expires.
    /// </summary>
    public void Leave()
    {
        if (!IsOpen)
        {
            _ruleset.Leases.Remove(this);
        }

        _ruleset.Change();
    }

    public void Set(LeaseState bits, bool isOn)
    {
        var before = _state;
        _state = isOn ? _state | bits : _state & ~bits;
        if (_state != before && before.HasFlag(LeaseState.Guarded))
        {
            SendState();
        }
    }

    /// <summary>
    /// Called when the address has got a new lifetime. Until the lease is dropped, the lease's rules stop applying to
    /// the address after that lifetime.
    /// </summary>
    public void Expire(bool isLong)
    {
        _state = (_state & ~LeaseState.LivesLong) | LeaseState.Expires | (isLong ? LeaseState.LivesLong : default);
        SendState();
    }

    public void PlaceTicket(int ms)
    {
        _ticket = (IsInstalled ? _commands.PlaceTicket(_key, ms) : null, Now + ms);
        Check(_ticket.Key is not null);
    }

    public bool Activate(int ms)
    {
        var ticket = _ticket;
        long began = Now;
        _owner.SetAddress(true);
        _ticket = default;
        if (!(IsInstalled && ticket.Key is { } key && _commands.Grant(_key, key, ms))
            && (Verify() || Now >= ticket.Until))
        {
            // Withdraw the lease, because one of the two tables (ip and arp) may have granted it in time.
            End();
            return false;
        }

        _leaseUntil = began + ms;
        _state |= LeaseState.KeepsLease;
        Set(LeaseState.Draining, false);
        return true;
    }

    public bool Renew(int ms, long until)
    {
        const int tries = 3, grainMs = 10;
        bool isAlone = _owner.IsAlone;
        long before = _leaseUntil, wanted = Math.Min(Now + ms, until);
        Set(LeaseState.KeepsAlone, isAlone);

        // Some of the tables may still be there, and drop the clients' packets unless they are renewed.
        if (!IsInstalled && until - Now > 2 * ms)
        {
            _commands.Send(LeaseCommand.NeedsLease, LeaseCommands.StepOf(ms), _key, null);
        }

        // Shortly before the deadline, none of the lease's fixed durations fits any more.
        for (int i = 0; i < tries && IsInstalled && (until - Now >= 2 * GlanceMs || before > until); i++)
        {
            // The clock is read after the ticket is placed, so a daemon that freezes here adds nothing to the lease.
            byte[]? ticket = until == long.MaxValue ? null : _commands.PlaceTicket(_key, GlanceMs);
            int step = LeaseCommands.StepOf(Math.Min(ms, until - Now - (GlanceMs / 2)));
            Check(until == long.MaxValue || ticket is not null);
            var command = LeaseCommand.NeedsLease;
            if (until != long.MaxValue)
            {
                command |= LeaseCommand.NeedsTicket;
            }

            if (isAlone)
            {
                command |= LeaseCommand.Alone;
            }

            _commands.Send(command, step, _key, Now < until ? ticket : null);
            long? left = _commands.Left(_key);
            if (left is null && Verify())
            {
                return false;
            }

            if (left - LeaseRules.StepsMs[step] is >= -grainMs and <= grainMs)
            {
                break;
            }
        }

        _leaseUntil = IsInstalled || Now < before ? wanted : 0;
        return _leaseUntil > 0;
    }

    public void Drop(bool drains)
    {
        // After a stall the daemon of a lone node drops the lease and probes. The long lease serves meanwhile.
        bool keepsAlone = _owner.IsAlone && _leaseUntil - Now <= AddressTimes.RenewMs;
        _state &= ~LeaseState.Draining & ~(keepsAlone ? default : LeaseState.KeepsAlone);
        _state |= drains ? LeaseState.Draining : default;
        End();
    }

    /// <summary>Called when the <see cref="RuleWriter"/> has checked or written the tables.</summary>
    public void OnWritten(RuleResult result)
    {
        if (result.Error is not null)
        {
            Report(result.Error);
        }

        if (result.Error is not null && !_commands.AreWhole(Rules.IsV4))
        {
            Fail();
        }
        else if (!IsInstalled || result.IsWritten)
        {
            HasFailed = false;
            IsInstalled = true;
            if (IsOpen || _isDue)
            {
                Restore();
            }

            if (IsOpen && IsInstalled && result.WasRemoved)
            {
                _owner.OnRulesRestored();
            }
        }
    }

    /// <summary>
    /// Sends the state again for the table of the drains, which is created later than the lease's tables and can
    /// outlast them.
    /// </summary>
    public void Repeat() => _commands.Send(LeaseCommand.SetState, IsOpen ? (int)_state : 0, _key, null);

    public void Report(string error) => _owner.OnRulesFailed(error);

    public void Fail()
    {
        HasFailed = true;
        IsInstalled = false;
        Report("the table buoy of nf_tables does not work; a filter on lo can cause that. The floating IP "
            + "has no lease meanwhile, and a move ends its connections");
        if (IsOpen && _leaseUntil <= Now)
        {
            _owner.SetAddress(false);
        }
    }

    /// <summary>
    /// Returns whether the lease's nftables rules still apply to the open address. If not, the rules of all floating
    /// IPs are installed again.
    /// </summary>
    public bool Verify()
    {
        if (IsInstalled && !(_commands.AreWhole(Rules.IsV4) && _commands.IsGuarded(Rules.Address)))
        {
            _ruleset.Reinstall(isDeaf: false);
        }

        return IsInstalled;
    }

    private void End()
    {
        _leaseUntil = 0;
        _ticket = default;
        _state &= ~LeaseState.KeepsLease & ~LeaseState.Expires;
        SendState();
        if (!IsInstalled && !_state.HasFlag(LeaseState.KeepsAlone))
        {
            _owner.SetAddress(false);
        }
    }

    /// <summary>
    /// Sends the lease and the state to the kernel again. The lease goes first, so that the rules drop no packet of an
    /// address that is serving.
    /// </summary>
    private void Restore()
    {
        _state &= ~LeaseState.KeepsLease;
        if (IsInstalled && _leaseUntil > Now)
        {
            // The daemon's own clock shows how long the lease lasts. A busy machine can miss such a short ticket, so
            // this tries several times.
            for (int i = 0; i < 5 && _commands.PlaceTicket(_key, GlanceMs) is { } ticket; i++)
            {
                long left = _leaseUntil - Now - (GlanceMs / 2);
                if (left < GlanceMs || _commands.Grant(_key, ticket, left))
                {
                    break;
                }
            }

            _state |= LeaseState.KeepsLease;
        }

        SendState();
    }

    private void SendState()
    {
        if (!IsInstalled && _state.HasFlag(LeaseState.KeepsLease) && _ruleset.Drains.Count > 0)
        {
            Repeat();
        }

        Check(IsInstalled && _commands.SetState(Rules.Address, IsOpen ? _state : default));
        _isDue = !IsInstalled;
    }

    private void Check(bool isConfirmed)
    {
        if (IsInstalled && !isConfirmed)
        {
            _ruleset.Reinstall(isDeaf: _commands.IsDeaf);
        }
    }
}

/// <summary>What a <see cref="KernelLease"/> and a <see cref="KernelForwarding"/> need of their floating IP.</summary>
internal interface ILeaseOwner
{
    /// <summary>Whether no other node could take over, and this node needs no other's permission to serve.</summary>
    bool IsAlone { get; }

    void SetAddress(bool isThere);

    void OnRulesRestored();

    void OnRulesFailed(string why);
}
