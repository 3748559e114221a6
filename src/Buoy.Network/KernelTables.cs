using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Netlink;

namespace Buoy.Network;

/// <summary>
/// A socket for rtnetlink requests. The time that a dump takes depends on other programs' containers, addresses and
/// routes, so only <see cref="NetworkView"/> may request one. A test enforces that. Throws
/// <see cref="LinuxException"/>.
/// </summary>
internal sealed class KernelTables : IDisposable
{
    /// <summary>
    /// The maximum number of times that a dump is repeated. If the table keeps changing, the union of these dumps is
    /// used, because a lasting entry is missing from only a few of them.
    /// </summary>
    private const int DumpTries = 10;

    /// <summary>The number of dumps that a table needs if it does not change.</summary>
    private const int QuietTries = 2;

    /// <summary>Each step by which the read size shrinks is as large as several address messages.</summary>
    private const int BufferSize = 32 * 1024, ReadSizeStep = 512;

    private readonly NetlinkSocket _socket = NetlinkSocket.Open();
    private readonly byte[] _buffer = new byte[BufferSize];
    private readonly List<NetlinkMessage> _messages = [];
    private uint _sequence;

    /// <summary>
    /// The size of each read. It sets the size of a dump's parts, because the kernel makes each part as long as the
    /// socket's longest read so far.
    /// </summary>
    private int _readSize = BufferSize;

    public IEnumerable<LinkInfo> DumpLinks() => Dump(NetlinkCodec.DumpLinks, static m => m.Link, static l => l.Index);

    public IEnumerable<AddressInfo> DumpAddresses() => Dump(
        static s => NetlinkCodec.DumpAddresses(s, AddressFamily.Unspecified),
        static m => m.Address, static a => a.Key);

    /// <summary>
    /// Returns the default routes, the host routes with a metric as high as Buoy's own, and one route for each gateway.
    /// </summary>
    public RouteInfo[] DumpRoutes()
    {
        Dictionary<object, RouteInfo> found = [];
        foreach (var family in (AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.InterNetworkV6])
        {
            _ = Run(s => NetlinkCodec.DumpRoutes(s, family), m => _ = m.Route switch
            {
                { PrefixLength: 0 } or { Gateway: null, PrefixLength: 32 or 128, Metric: >= NetworkStack.KeptMetric } =>
                    found.TryAdd(m.Route, m.Route),
                { Gateway: not null } r => found.TryAdd((r.Interface, r.Gateway), r),
                _ => false,
            });
        }

        return [.. found.Values];
    }

    /// <summary>
    /// Sends a request for one entry and returns the response, which has no content if there is no such entry.
    /// </summary>
    public NetlinkMessage Get(Func<uint, byte[]> request)
    {
        NetlinkMessage response = default;
        _ = Run(request, m => response = m, isSingle: true);
        return response;
    }

    /// <summary>Sends, and reads until the acknowledgement or the end of the dump. Returns 0 or an errno(3).</summary>
    public int Run(Func<uint, byte[]> request, Action<NetlinkMessage>? each = null, bool isSingle = false)
    {
        _socket.Send(request(++_sequence));
        for (int n; (n = _socket.Receive(_buffer.AsSpan(0, _readSize))) > 0;)
        {
            _messages.Clear();
            NetlinkCodec.Read(_buffer.AsSpan(0, n), _messages);
            foreach (var m in _messages.Where(m => m.Sequence == _sequence))
            {
                each?.Invoke(m);
                if (isSingle || m.Kind is NetlinkKind.Ack or NetlinkKind.DumpDone)
                {
                    return m.Errno;
                }
            }
        }

        return DataSyscalls.ETIMEDOUT;
    }

    public void Dispose() => _socket.Dispose();

    /// <summary>
    /// Opens a new socket with a smaller read size, because the parts of a dump never shrink on an existing one.
    /// Returns null on failure, for example if no descriptor is free.
    /// </summary>
    private static KernelTables? WithParts(int size)
    {
        try
        {
            return new KernelTables { _readSize = size };
        }
        catch (LinuxException)
        {
            return null;
        }
    }

    /// <summary>
    /// Repeats a dump until it finds nothing new, because a dump can skip entries when others are removed during it,
    /// and the kernel does not always report that. The result may include entries that were removed meanwhile. Their
    /// netlink notifications remove them later.
    /// </summary>
    private Dictionary<object, T>.ValueCollection Dump<T>(
        Func<uint, byte[]> request, Func<NetlinkMessage, T?> entry, Func<T, object> key)
    {
        Dictionary<object, T> all = [];
        for (int tries = 0, before = -1; tries < DumpTries && all.Count > before; tries++)
        {
            // Entries are skipped between two parts. With parts of one size, each try could miss the same entry.
            using var resized = tries < QuietTries ? null : WithParts(BufferSize - (tries * ReadSizeStep));
            before = all.Count;
            int errno = (resized ?? this).Run(request, m =>
            {
                if (m.Interrupted)
                {
                    before = -1;
                }

                if (entry(m) is { } found)
                {
                    all.TryAdd(key(found), found);
                }
            });
            if (errno != 0)
            {
                throw new LinuxException("a dump of rtnetlink", errno);
            }
        }

        return all.Values;
    }
}
