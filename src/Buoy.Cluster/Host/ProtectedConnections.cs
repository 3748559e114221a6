using System.Buffers.Binary;
using System.Net;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.GuardHost;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>
/// Counts how many of a floating IP's open connections would go on if its node were lost. The active node says how
/// many it has, every other member how many it keeps: what counts is what is there, not what was sent.
/// </summary>
/// <param name="held">The floating IPs that are here.</param>
/// <param name="isOff">Whether a floating IP has no protection.</param>
/// <param name="counted">Called after each count, about once a second.</param>
internal sealed class ProtectedConnections(
    EventLoop loop, IReadOnlySet<IPAddress> held, Func<IPAddress, bool> isOff, Action counted) : IDisposable
{
    private const int LookMs = 1000, AddressBytes = 16, EntryBytes = AddressBytes + 9;

    /// <summary>After listing many sockets, pause so many times as long.</summary>
    private const int RestFactor = 50, LongestRestMs = 10_000;
    private EventLoop.LoopTimer? _timer;
    private SocketTable? _sockets;
    private SocketReader? _reader;
    private bool _disposed;

    /// <summary>What a node says of an address.</summary>
    /// <param name="Holds">The address is there.</param>
    /// <param name="Spliced">Connections that the kernel passes on, or would.</param>
    /// <param name="WithSockets">Others of the same address that are open there.</param>
    internal readonly record struct Figure(IPAddress Address, bool Holds, int Spliced, int WithSockets);

    /// <summary>This node's last count.</summary>
    public Figure[] Figures { get; private set; } = [];

    /// <summary>The reasons of that count.</summary>
    public IReadOnlyList<ProtectionNote.Count> Reasons { get; private set; } = [];

    /// <summary>Begins with the first count, and goes on for the daemon's life.</summary>
    public void Begin(SpliceService service) => Schedule(service, LookMs);

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        _timer?.Cancel();
        _reader?.Dispose();
        _sockets?.Dispose();
    }

    /// <summary>The smallest number that another member keeps; none, where nobody does.</summary>
    internal static IReadOnlyList<ProtectionReport> Report(
        IReadOnlyDictionary<uint, Figure[]> told, IReadOnlySet<uint> members, Func<uint, string> name)
    {
        var reports = new List<ProtectionReport>();
        foreach (var (node, figures) in told)
        {
            foreach (var f in figures.Where(static f => f.Holds && f.Spliced + f.WithSockets > 0))
            {
                int[] kept = [.. told.Where(t => t.Key != node && members.Contains(t.Key))
                    .Select(t => t.Value.FirstOrDefault(k => !k.Holds && k.Address.Equals(f.Address)).Spliced)];
                reports.Add(new ProtectionReport(f.Address.ToString(), name(node),
                    Math.Min(f.Spliced, kept.Length == 0 ? 0 : kept.Min()), f.Spliced + f.WithSockets));
            }
        }

        return [.. reports.OrderBy(static r => r.Address, StringComparer.Ordinal)];
    }

    internal static byte[] Write(IReadOnlyCollection<Figure> figures)
    {
        byte[] message = new byte[figures.Count * EntryBytes];
        var rest = message.AsSpan();
        foreach (var f in figures)
        {
            f.Address.MapToIPv6().GetAddressBytes().CopyTo(rest);
            rest[AddressBytes] = f.Holds ? (byte)1 : (byte)0;
            BinaryPrimitives.WriteInt32BigEndian(rest[(AddressBytes + 1)..], f.Spliced);
            BinaryPrimitives.WriteInt32BigEndian(rest[(AddressBytes + 5)..], f.WithSockets);
            rest = rest[EntryBytes..];
        }

        return message;
    }

    internal static Figure[] Read(ReadOnlySpan<byte> message)
    {
        var figures = new Figure[message.Length / EntryBytes];
        for (int i = 0; i < figures.Length; i++)
        {
            var f = message[(i * EntryBytes)..];
            var address = new IPAddress(f[..AddressBytes]);
            figures[i] = new Figure(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, f[AddressBytes] != 0,
                BinaryPrimitives.ReadInt32BigEndian(f[(AddressBytes + 1)..]),
                BinaryPrimitives.ReadInt32BigEndian(f[(AddressBytes + 5)..]));
        }

        return figures;
    }

    private void Schedule(SpliceService service, long ms) => _timer = loop.Schedule(ms - (EventLoop.Now % LookMs), () =>
        service.CountByAddress(counts => loop.Post(() => Count(service, counts)),
            hasSockets: Figures.Any(static f => f.WithSockets > 0)));

    private void Count(SpliceService service, IReadOnlyDictionary<IPAddress, SpliceCensus> counts)
    {
        if (_disposed)
        {
            return;
        }

        long began = EventLoop.NowMicros;

        // Connections stay protected after the setting is turned off, and are reported until the last one ends.
        IPAddress[] here = [.. held.Where(a => !isOff(a) || counts.GetValueOrDefault(a).Ours > 0)];
        CountSockets(here, withSockets => Report(service, counts, withSockets, began));
    }

    private void Report(SpliceService service, IReadOnlyDictionary<IPAddress, SpliceCensus> counts,
        Dictionary<IPAddress, int> withSockets, long began)
    {
        IPAddress[] here = [.. withSockets.Keys.Where(held.Contains)];
        Figures = [.. here.Select(a => new Figure(a, true, counts.GetValueOrDefault(a).Ours, withSockets[a]))
            .Concat(counts.Where(c => c.Value.Kept > 0 && !held.Contains(c.Key))
                .Select(static c => new Figure(c.Key, false, c.Value.Kept, 0)))];
        Reasons = [.. here.SelectMany(a => (counts.GetValueOrDefault(a).Reasons?.AsEnumerable() ?? [])
            .Where(static r => r is { Key: not Unprotected.None, Value: > 0 }).OrderBy(static r => r.Key)
            .Select(r => new ProtectionNote.Count(a, r.Key, r.Value)))];
        Schedule(service, Math.Clamp(RestFactor * (EventLoop.NowMicros - began) / 1000, LookMs, LongestRestMs));
        counted();
    }

    /// <summary>
    /// Clients' connections: a balancer's own to its servers have the same address, but no listener's port.
    /// </summary>
    private void CountSockets(IPAddress[] here, Action<Dictionary<IPAddress, int>> done)
    {
        var found = here.ToDictionary(static a => a, static _ => 0);
        int left = here.Length + 1;
        foreach (var address in here)
        {
            Try(() => (_reader ??= new(loop, _sockets = new SocketTable())).ReadOpen(address, flows => () =>
            {
                found[address] = flows.ByPort is { Count: > 0 } byPort
                    ? _reader.OpenPorts(address).Sum(byPort.GetValueOrDefault) : 0;
                End();
            }, Try));
        }

        End();

        void End() => (--left == 0 ? done : null)?.Invoke(found);

        void Try(Action action)
        {
            try
            {
                action();
            }
            catch (LinuxException)
            {
                // The kernel was busy; it is asked again in a second.
                End();
            }
        }
    }
}
