using Buoy.Linux;
using Buoy.Network.Announcing;
using Buoy.Network.GuardHost;
using Buoy.Network.Rules;

namespace Buoy.Network.Local;

/// <summary>
/// Lets a program on this node be a client or a server of one floating IP, just like a program on any other host. For
/// that it maintains the <see cref="LocalRules"/> and the source address. Throws <see cref="LinuxException"/>.
/// </summary>
internal sealed class LocalTraffic(AddressKernelOptions options, Ruleset ruleset, KernelLease lease)
{
    /// <summary>
    /// The interval at which the address's lifetime is renewed. Each renewal wakes all programs that watch addresses,
    /// so it is much rarer than the lease's.
    /// </summary>
    private const uint RenewMs = 3000;

    private readonly NetworkStack _stack = options.Stack;
    private readonly AddressInfo _address = options.Address;
    private System.Net.IPAddress? _source;
    private long _renewAt;
    private bool _isSourceDue, _hadRules;

    public bool IsPossible => !options.IsShared && ruleset.Trials.HasLocal(_address.IsIPv4);

    public bool HasRules => lease.Rules.Local is not null;

    private bool CanExpire => options.IsInContainer && _address.IsIPv4;

    private AddressInfo? Present => _stack.View.Find(_address.Address).Find(a => a.Interface == _address.Interface);

    /// <summary>Follows the node's own address, router and MTU.</summary>
    public void Update(LinkInfo link)
    {
        if (_stack.OwnAddress(_address.Address, link.Index) is not { } own)
        {
            return;
        }

        // An address that is cloned while it is served loses its local rules. The settings that they needed are undone
        // in Close.
        _hadRules |= HasRules && lease.IsOpen;
        bool isNeighbour = options.Kind == AnnounceKind.Arp;
        System.Net.IPAddress? router = null;
        bool usesArp = isNeighbour && _address.IsIPv4;
        if (!usesArp && _stack.DefaultRoute(own.AddressFamily) is { } route && route.Interface == link.Index)
        {
            router = route.Gateway;
        }

        LocalRules? local = null;
        if (IsPossible)
        {
            local = new(own, link.Index, link.Name, link.Mtu)
            {
                Router = isNeighbour ? null : router,
                MutedRouter = router,
                DropsSpoofed = _address.IsIPv4 && ruleset.AcceptLocal.Claim(link.Index, link.Name, lease.IsOpen),
                Masquerades = options.IsInContainer && isNeighbour,
            };
        }

        lease.Rules = lease.Rules with
        {
            Own = own,
            CanExpire = CanExpire,
            IsInOtherSubnet = isNeighbour && _address.PrefixLength < 32 && !_address.Covers(own),
            Local = local,
        };
        if (HasRules && _address.IsIPv4)
        {
            _ = ruleset.AcceptLocal.Claim(LocalRules.LoopbackIndex, LocalRules.Loopback, lease.IsOpen);
        }

        if (_hadRules && !HasRules && !ruleset.Leases.Exists(static l => l.Rules is { IsV4: true, Local: not null }))
        {
            // No rule is left that drops packets with a forged local source.
            ruleset.AcceptLocal.Restore(keepsLoopback: true);
        }

        KeepSource();
    }

    /// <summary>
    /// Makes local clients connect from the node's own address. They would otherwise connect from the floating IP
    /// itself, unless that is a secondary address.
    /// </summary>
    public void KeepSource()
    {
        // The address may have been added again, and has no lifetime until the next renewal.
        lease.Set(LeaseState.Expires, false);
        _renewAt = Math.Min(_renewAt, EventLoop.Now);
        if (!lease.IsOpen || lease.Rules.Local is not { Own: var own } || Present is not { } present
            || _stack.View.Find(own).Count == 0)
        {
            return;
        }

        var source = present.Flags.HasFlag(AddressFlags.Secondary) ? null : own;
        if (!Equals(source, _source))
        {
            _stack.EndSource(_address.Address);
        }

        _source = source;
        if (_source is not null)
        {
            _stack.KeepSource(_address, _source);
        }

        // The kernel adds its own IPv6 route a moment after the address.
        _isSourceDue = !_address.IsIPv4;
    }

    public void OnActivated()
    {
        KeepSource();
        if (HasRules && !_address.IsIPv4)
        {
            _stack.RerouteSockets(_address);
        }
    }

    public void OnRenewed()
    {
        if (_isSourceDue)
        {
            KeepSource();
            _isSourceDue = false;
        }

        if (CanExpire && _source is null && EventLoop.Now >= _renewAt && Present is not null)
        {
            bool isLong = options.Node.ServesAlone(options.Resource);
            uint seconds = (uint)(isLong ? LeaseRules.LongLifetimeMs : LeaseRules.LifetimeMs) / 1000;
            _renewAt = EventLoop.Now + RenewMs;
            _stack.Replace(_address with
            {
                ValidLifetime = seconds, PreferredLifetime = Math.Min(seconds, _address.PreferredLifetime),
            });
            lease.Expire(isLong);
        }
    }

    public void OnDropped()
    {
        if (_renewAt > 0 && Present is not null)
        {
            _stack.Replace(_address);
        }

        _renewAt = 0;
    }

    /// <summary>Called after the lease is closed. An address that stays gets the kernel's own route back.</summary>
    public void Close()
    {
        bool stays = (HasRules || _hadRules || _renewAt > 0) && Present is not null;
        if (stays)
        {
            _stack.Replace(_address);
        }

        if (HasRules || _hadRules)
        {
            _stack.EndSource(_address.Address);
            ruleset.RestoreAcceptLocal(keepsLoopback: stays);
        }

        _source = null;
        _renewAt = 0;
        _hadRules = false;
    }
}
