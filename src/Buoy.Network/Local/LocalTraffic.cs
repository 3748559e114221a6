using Buoy.Linux;
using Buoy.Network.Announcing;
using Buoy.Network.GuardHost;

namespace Buoy.Network.Local;

/// <summary>
/// Makes a program on this node a client or a server of one floating IP like any other host's: it keeps the
/// <see cref="LocalRules"/>, the <see cref="PortMap"/> and the source address. Throws <see cref="LinuxException"/>.
/// </summary>
internal sealed class LocalTraffic(AddressKernelOptions options, NftSession session, Func<LinkInfo> link)
{
    /// <summary>Each renewal wakes all programs that watch addresses, so it is much rarer than the lease's.</summary>
    private const uint LifetimeSeconds = 10, AloneSeconds = 70, RenewMs = 3000;

    private readonly NetworkStack _stack = options.Stack;
    private readonly AddressInfo _address = options.Address;
    private LocalRules? _rules;
    private System.Net.IPAddress? _source;
    private long _drainsUntil, _renewAt;
    private bool _isOpen, _isSourceDue, _dropsSpoofed;

    public bool IsPossible => options.WantsLocalRules() && session.TakesLocalRules(_address.Address);

    public bool HasRules => _rules is not null;

    private AddressInfo? Present => _stack.KnownAddresses(_address.Address.AddressFamily)
        .FirstOrDefault(a => a.Interface == _address.Interface && a.Address.Equals(_address.Address));

    /// <summary>The lease has new tables.</summary>
    public void Lay(long drainMs)
    {
        (_rules, _isOpen, _drainsUntil) = (null, true, drainMs > 0 ? EventLoop.Now + drainMs : 0);
        foreach (var map in options.PortMaps)
        {
            session.Must(s => map.Lay(s, options.Resource, _address.Address, session.Rewrites),
                $"{PortMap.Parameter} needs the kernel module nft_tproxy");
        }

        Update();
    }

    /// <summary>Follows the node's own address, router and MTU.</summary>
    public void Update()
    {
        if (!_isOpen || !(HasRules || IsPossible) || _stack.OwnAddress(_address.Address, link().Index) is not { } own)
        {
            return;
        }

        var router = _stack.DefaultRoute(own.AddressFamily) is { } r && r.Interface == link().Index ? r.Gateway : null;
        bool isNeighbour = options.Kind == AnnounceKind.Arp;
        _ = _address.IsIPv4 && AcceptLocal.TurnOn(_stack, session, LocalRules.LoopbackIndex, LocalRules.Loopback);
        var rules = new LocalRules(options.Resource, _address.Address, own, link().Index, link().Mtu)
        {
            Router = isNeighbour ? null : router,
            SilentRouter = isNeighbour && _address.IsIPv4 ? null : router,
            DropsSpoofed = _dropsSpoofed |= _address.IsIPv4
                && AcceptLocal.TurnOn(_stack, session, link().Index, link().Name),
        };
        if (rules != _rules)
        {
            session.Must(s => rules.Lay(s, session.TableFlags, session.Rewrites, !HasRules), "local rules");
            _rules = rules;
            Drain(Math.Max(0, _drainsUntil - EventLoop.Now));
            if (options.IsInContainer && isNeighbour && session.Rewrites)
            {
                session.Must(rules.Masquerade, "masquerading of pods");
            }
        }

        KeepSource();
    }

    /// <summary>A local client would connect from the floating IP itself, unless that is secondary.</summary>
    public void KeepSource()
    {
        if (_rules is not { Own: var own } || Present is not { } present)
        {
            return;
        }

        var source = present.Flags.HasFlag(AddressFlags.Secondary) ? null : own;
        if (!Equals(source, _source))
        {
            _stack.EndSource(_address.Address);
        }

        if ((_source = source) is not null)
        {
            _stack.KeepSource(_address, _source);
        }

        // The kernel adds its own IPv6 route a moment after the address.
        _isSourceDue = !_address.IsIPv4;
    }

    public void OnActivated()
    {
        Drain(0);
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

        if (options.IsInContainer && _address.IsIPv4 && _source is null && EventLoop.Now >= _renewAt
            && Present is not null)
        {
            uint seconds = options.IsAlone() ? AloneSeconds : LifetimeSeconds;
            _renewAt = EventLoop.Now + RenewMs;
            _stack.Replace(_address with
            {
                ValidLifetime = seconds, PreferredLifetime = Math.Min(seconds, _address.PreferredLifetime),
            });
        }
    }

    public void OnDropped(long drainMs)
    {
        Drain(drainMs);
        if (_renewAt > 0 && Present is not null)
        {
            _stack.Replace(_address);
        }

        _renewAt = 0;
    }

    /// <summary>After the lease's tables are gone. An address that stays gets the kernel's own route back.</summary>
    public void Close()
    {
        bool stays = (HasRules || _renewAt > 0) && Present is not null;
        if (stays)
        {
            _stack.Replace(_address);
        }

        if (HasRules)
        {
            _stack.EndSource(_address.Address);
            AcceptLocal.Restore(_stack, session, keepsLoopback: stays);
        }

        (_rules, _source, _isOpen, _renewAt) = (null, null, false, 0);
    }

    private void Drain(long ms)
    {
        if (_rules is { } rules && (ms > 0 || _drainsUntil > 0))
        {
            session.Must(s => rules.Drain(s, ms), "local rules");
        }

        _drainsUntil = ms > 0 ? EventLoop.Now + ms : 0;
    }
}
