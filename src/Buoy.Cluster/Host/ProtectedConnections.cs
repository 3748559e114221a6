using System.Buffers.Binary;
using System.Net;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>
/// How many of an address's open connections would go on if its node were lost. The holder says how many it has, every
/// other member how many it keeps: what counts is what is there, not what was sent. Told once a second, where something
/// changed.
/// </summary>
/// <param name="service">The node's splicer; null: not in use yet.</param>
/// <param name="fronts">The addresses that the cluster moves and that are here.</param>
/// <param name="send">Gets what the members are to be told.</param>
/// <param name="own">This node's number.</param>
internal sealed class ProtectedConnections(
    EventLoop loop, Func<SpliceService?> service, Func<IReadOnlyCollection<IPAddress>> fronts, Action<byte[]> send,
    uint own)
    : IDisposable
{
    private const int LookMs = 1000, AddressBytes = 16, EntryBytes = AddressBytes + 9;
    private readonly Dictionary<uint, Figure[]> _told = [];
    private EventLoop.LoopTimer? _timer;
    private SocketTable? _sockets;
    private HashSet<uint> _members = [];
    private bool _anew;

    /// <summary>What a node says of an address.</summary>
    /// <param name="Holds">The address is there.</param>
    /// <param name="Spliced">Connections that the kernel passes on, or would.</param>
    /// <param name="WithSockets">Others of the same address that are open there.</param>
    internal readonly record struct Figure(IPAddress Address, bool Holds, int Spliced, int WithSockets);

    /// <summary>For people: one line for each address with open connections.</summary>
    public IReadOnlyList<ProtectionReport> Report(Func<uint, string> name) => Report(_told, _members, name);

    /// <summary>Begins with the first look, and goes on for the daemon's life.</summary>
    public void Begin() => _timer ??= loop.Schedule(LookMs, Look);

    /// <summary>Who joins knows nothing yet, and who has left keeps nothing.</summary>
    public void SetMembers(HashSet<uint> members)
    {
        _members = members;
        _anew = true;
        foreach (uint gone in _told.Keys.Where(n => !members.Contains(n)).ToList())
        {
            _ = _told.Remove(gone);
        }
    }

    /// <summary>A member's figures.</summary>
    public void Hear(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender != own)
        {
            _told[sender] = Read(message);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer?.Cancel();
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

    private void Look()
    {
        _timer = loop.Schedule(LookMs, Look);
        service()?.CountByAddress(counts => loop.Post(() => Tell(counts)));
    }

    private void Tell(IReadOnlyDictionary<IPAddress, SpliceCensus> counts)
    {
        var held = fronts();
        Figure[] figures = [.. held.Select(a => new Figure(a, true, counts.GetValueOrDefault(a).Ours, WithSockets(a)))
            .Concat(counts.Where(c => c.Value.Kept > 0 && !held.Contains(c.Key))
                .Select(static c => new Figure(c.Key, false, c.Value.Kept, 0)))];
        if (!_anew && _told.TryGetValue(own, out var before) && before.SequenceEqual(figures))
        {
            return;
        }

        _told[own] = figures;
        _anew = false;
        if (_members.Count > 1)
        {
            send(Write(figures));
        }
    }

    /// <summary>
    /// Clients' connections: a balancer's own to its servers have the same address, but no listener's port.
    /// </summary>
    private int WithSockets(IPAddress address)
    {
        try
        {
            _sockets ??= new SocketTable();
            var open = _sockets.Open(address);
            if (open.Count == 0)
            {
                return 0;
            }

            var ports = _sockets.OpenPorts(address);
            return open.Count(f => ports.Contains(f.Port));
        }
        catch (LinuxException)
        {
            // The kernel was busy; it is asked again in a second.
            return 0;
        }
    }
}
