using System.Buffers.Binary;
using System.Net;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>
/// Counts how many of a floating IP's open connections would survive the loss of its node. The active node reports how
/// many it has, and every other member how many records it keeps. So the count is of records that arrived, not of those
/// sent.
/// </summary>
/// <param name="held">The floating IPs that are on this node.</param>
/// <param name="isOff">Whether a floating IP has no protection.</param>
/// <param name="counted">Called after each count, about once a second.</param>
internal sealed class ProtectedConnections(
    EventLoop loop, SpliceContext context, IReadOnlySet<IPAddress> held, Func<IPAddress, bool> isOff,
    Action counted) : IDisposable
{
    private const int PollMs = 1000, AddressBytes = 16, EntryBytes = AddressBytes + 9;
    private EventLoop.LoopTimer? _timer;
    private bool _disposed;

    /// <summary>One node's connection counts for one floating IP.</summary>
    /// <param name="Holds">Whether the node holds the address.</param>
    /// <param name="Spliced">The connections that the kernel forwards there, or would forward after a failover.</param>
    /// <param name="WithSockets">The other open connections to the address on that node, which have sockets.</param>
    internal readonly record struct AddressCounts(IPAddress Address, bool Holds, int Spliced, int WithSockets);

    /// <summary>This node's last count.</summary>
    public AddressCounts[] Figures { get; private set; } = [];

    /// <summary>Why connections were unprotected at the last count.</summary>
    public IReadOnlyList<ProtectionStatusMessage.Count> Reasons { get; private set; } = [];

    /// <summary>Schedules the next count. Each count calls this again, until the daemon exits.</summary>
    public void Begin(SpliceService service) => _timer = loop.ScheduleAligned(PollMs, () =>
        service.CountByAddress(counts => loop.Post(() => Count(service, counts)),
            hasSockets: Figures.Any(static f => f.WithSockets > 0)));

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        _timer?.Cancel();
    }

    /// <summary>
    /// Reports each floating IP's open and protected connections. The protected number is the smallest number of
    /// records that any other member keeps, or 0 if there is no other member.
    /// </summary>
    internal static IReadOnlyList<ProtectionReport> Report(
        IReadOnlyDictionary<uint, AddressCounts[]> countsByNode, IReadOnlySet<uint> members, Func<uint, string> name)
    {
        var reports = new List<ProtectionReport>();
        foreach (var (node, figures) in countsByNode)
        {
            foreach (var f in figures.Where(static f => f.Holds && f.Spliced + f.WithSockets > 0))
            {
                int[] kept = [.. countsByNode.Where(t => t.Key != node && members.Contains(t.Key))
                    .Select(t => t.Value.FirstOrDefault(k => !k.Holds && k.Address.Equals(f.Address)).Spliced)];
                reports.Add(new ProtectionReport(f.Address.ToString(), name(node),
                    Math.Min(f.Spliced, kept.Length == 0 ? 0 : kept.Min()), f.Spliced + f.WithSockets));
            }
        }

        return [.. reports.OrderBy(static r => r.Address, StringComparer.Ordinal)];
    }

    internal static byte[] Write(IReadOnlyCollection<AddressCounts> figures)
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

    internal static AddressCounts[] Read(ReadOnlySpan<byte> message)
    {
        var figures = new AddressCounts[message.Length / EntryBytes];
        for (int i = 0; i < figures.Length; i++)
        {
            var f = message[(i * EntryBytes)..];
            var address = new IPAddress(f[..AddressBytes]);
            figures[i] =
                new AddressCounts(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, f[AddressBytes] != 0,
                BinaryPrimitives.ReadInt32BigEndian(f[(AddressBytes + 1)..]),
                BinaryPrimitives.ReadInt32BigEndian(f[(AddressBytes + 5)..]));
        }

        return figures;
    }

    private void Count(SpliceService service, IReadOnlyDictionary<IPAddress, SpliceCensus> counts)
    {
        if (_disposed)
        {
            return;
        }

        // Connections stay protected after the setting is turned off, and are reported until the last one ends.
        IPAddress[] here = [.. held.Where(a => !isOff(a) || counts.GetValueOrDefault(a).Ours > 0)];
        Figures = [.. here.Select(a => new AddressCounts(a, true, counts.GetValueOrDefault(a).Ours, WithSockets(a)))
            .Concat(counts.Where(static c => c.Value.Kept > 0)
                .Select(static c => new AddressCounts(c.Key, false, c.Value.Kept, 0)))];
        Reasons = [.. here.SelectMany(a => (counts.GetValueOrDefault(a).Reasons?.AsEnumerable() ?? [])
            .Where(static r => r is { Key: not UnprotectedReason.None, Value: > 0 }).OrderBy(static r => r.Key)
            .Select(r => new ProtectionStatusMessage.Count(a, r.Key, r.Value)))];
        Begin(service);
        counted();
    }

    private int WithSockets(IPAddress address)
    {
        try
        {
            return context.Sockets?.Clients(address) ?? 0;
        }
        catch (LinuxException)
        {
            // The kernel was busy; it is asked again in a second.
            return 0;
        }
    }
}
