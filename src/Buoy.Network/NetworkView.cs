using System.Net;
using Buoy.Linux;
using Buoy.Linux.Netlink;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Network;

/// <summary>
/// A cache of the interfaces and addresses of a network namespace, kept up to date by the kernel's notifications. Each
/// call reads the pending notifications first, so it is as current as a dump, and another program's change costs only
/// one lookup. Address lifetimes are not kept current. All <see cref="NetworkStack"/> objects created on one thread
/// share a view, and any thread may use it.
/// </summary>
public sealed class NetworkView
{
    /// <summary>Routes are read again after a change, but that may take at most 1/CostPart of the time.</summary>
    private const int CostPart = 200, MinPauseMs = 100;

    [ThreadStatic]
    private static NetworkView? _ofThread;

    private readonly Lock _lock = new();
    private readonly KernelTables _tables = new();
    private readonly NetlinkSocket _notices = NetlinkSocket.OpenLinkNotices();
    private readonly NetlinkSocket _changes = NetlinkSocket.OpenChangeFlag();
    private readonly byte[] _buffer = new byte[32 * 1024];
    private readonly List<NetlinkMessage> _messages = [];
    private readonly SortedDictionary<int, LinkInfo> _links = [];
    private readonly Dictionary<int, LinkedList<AddressInfo>> _byLink = [];
    private readonly Dictionary<IPAddress, List<LinkedListNode<AddressInfo>>> _byAddress = [];
    private RouteInfo[]? _routes;
    private long _routesAt;
    private int _users;
    private bool _isLoaded;

    public List<LinkInfo> Links() => Read(() => _links.Values.ToList());

    /// <summary>Returns the addresses of one interface, in the kernel's order.</summary>
    public List<AddressInfo> Addresses(int link) => Read(() => (_byLink.GetValueOrDefault(link) ?? [])
        .OrderBy(static a => a.IsIPv4 && a.Flags.HasFlag(AddressFlags.Secondary)).ToList());

    /// <summary>Returns the addresses of the interfaces that match a predicate.</summary>
    public List<(LinkInfo Link, AddressInfo Address)> Addresses(Func<LinkInfo, bool> links) => Read(() => _links.Values
        .Where(links).SelectMany(l => _byLink.GetValueOrDefault(l.Index) ?? [], static (l, a) => (l, a)).ToList());

    /// <summary>All entries of one address.</summary>
    public List<AddressInfo> Find(IPAddress address) => Read(() =>
    {
        // For IPv6 the kernel sends its notification only when the address is ready, so query it directly.
        Apply(address.IsIPv4() ? default : _tables.Get(s => NetlinkCodec.LookupAddress(s, address)));
        return _byAddress.GetValueOrDefault(address)?.ConvertAll(static n => n.Value) ?? [];
    });

    /// <summary>As <see cref="UdpInterfaces.List"/>.</summary>
    public IReadOnlyList<UdpInterface> Interfaces() => Addresses(static l => l.IsUp).ConvertAll(static e =>
    {
        var (link, a) = e;
        var mask = a.PrefixLength == 0 ? 0 : UInt128.MaxValue << (128 - a.PrefixLength);
        var address =
            UdpAddress.Of(a.Address.IsIPv6LinkLocal ? new(a.Address.GetAddressBytes(), link.Index) : a.Address);
        var netmask = a.IsIPv4 ? UdpAddress.V4((uint)(mask >> 96)) : new UdpAddress(mask, true, 0);
        return new UdpInterface(a.Label ?? link.Name, (uint)link.Index, address, netmask, link.Mtu);
    });

    /// <summary>
    /// Returns the routes that <see cref="KernelTables.DumpRoutes"/> selects. The first call reads them. After a
    /// change, a background thread reads them again, and a later call returns the new result.
    /// </summary>
    public RouteInfo[] Routes()
    {
        lock (_lock)
        {
            if (EventLoop.Now >= _routesAt && _changes.Discard() && _routes is not null)
            {
                _routesAt = long.MaxValue;
                _ = Threads.StartWhenPossible("routes", ReadRoutes, 256 << 10);
            }

            return _routes ??= _tables.DumpRoutes();
        }
    }

    /// <summary>Reads the pending notifications, before so many queue up that the kernel drops some.</summary>
    public void Follow() => Read(static () => 0);

    internal static NetworkView Share()
    {
        if (_ofThread is not { _users: > 0 })
        {
            _ofThread = new();
        }

        var view = _ofThread;
        Interlocked.Increment(ref view._users);
        return view;
    }

    internal void Release()
    {
        if (Interlocked.Decrement(ref _users) == 0)
        {
            _tables.Dispose();
            _notices.Dispose();
            _changes.Dispose();
        }
    }

    private void ReadRoutes()
    {
        long began = EventLoop.Now;
        try
        {
            using var tables = new KernelTables();
            _routes = tables.DumpRoutes();
        }
        catch (LinuxException)
        {
            // The daemon reports a shortage of descriptors elsewhere. The cached routes are used until the next change.
        }

        Volatile.Write(ref _routesAt, began + Math.Max(MinPauseMs, CostPart * (EventLoop.Now - began)));
    }

    private T Read<T>(Func<T> result)
    {
        lock (_lock)
        {
            ReadNotices();
            if (!_isLoaded)
            {
                _notices.Discard();
                _links.Clear();
                _byLink.Clear();
                _byAddress.Clear();
                _tables.DumpLinks().ToList().ForEach(l => _links[l.Index] = l);
                _tables.DumpAddresses().ToList().ForEach(a => Apply(a, isGone: false));
                _isLoaded = true;
                ReadNotices();
            }

            return result();
        }
    }

    private void ReadNotices()
    {
        for (int n; _isLoaded && (n = _notices.Receive(_buffer)) != 0; _isLoaded = n > 0)
        {
            _messages.Clear();
            NetlinkCodec.Read(_buffer.AsSpan(0, Math.Max(n, 0)), _messages);
            _messages.ForEach(Apply);
        }
    }

    private void Apply(NetlinkMessage m)
    {
        if (m.Address is { } address)
        {
            Apply(address, m.Kind == NetlinkKind.RemovedAddress);
        }
        else if (m is { Link: { } link, Kind: NetlinkKind.NewLink })
        {
            _links[link.Index] = link;
        }
        else if (m.Link is { } gone)
        {
            _byLink.GetValueOrDefault(gone.Index)?.ToList().ForEach(a => Apply(a, isGone: true));
            _links.Remove(gone.Index);
            _byLink.Remove(gone.Index);
        }
    }

    private void Apply(AddressInfo a, bool isGone)
    {
        var same = _byAddress.GetValueOrDefault(a.Address) ?? [];
        _byAddress[a.Address] = same;
        var known = same.Find(n => n.Value.Interface == a.Interface && n.Value.PrefixLength == a.PrefixLength);

        // An address that becomes primary goes behind the other primary ones.
        if (known is not null && (isGone || (known.Value.Flags ^ a.Flags).HasFlag(AddressFlags.Secondary)))
        {
            same.Remove(known);
            known.List!.Remove(known);
            known = null;
        }

        known?.Value = a;
        if (known is null && !isGone)
        {
            var onLink = _byLink.GetValueOrDefault(a.Interface) ?? [];
            _byLink[a.Interface] = onLink;
            same.Add(onLink.AddLast(a));
        }

        if (same.Count == 0)
        {
            _byAddress.Remove(a.Address);
        }
    }
}
