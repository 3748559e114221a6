using System.Net;
using System.Runtime.InteropServices;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>
/// Drains protected connections when a floating IP moves to a node that cannot continue them, because it joined after
/// they were spliced. They stay on this node, and the new owner forwards their packets as it does for connections with
/// sockets.
/// </summary>
internal sealed class SplicedDrain(Func<SpliceService?> service) : ISplicedDrain
{
    /// <summary>
    /// After the clients were listed, the next listing waits one millisecond for every this many connections.
    /// </summary>
    private const int ListedPerMs = 50;
    private readonly HashSet<IPAddress> _draining = [];

    /// <summary>
    /// The clients of each address. It is replaced whole and only after a change, so a caller can compare references.
    /// </summary>
    private volatile Dictionary<WireAddress, List<FlowKey>> _known = [];
    private long _version, _nextList;

    /// <summary>Called when the address leaves this node and its connections stay.</summary>
    public void Begin(IPAddress address) => _draining.Add(address);

    /// <summary>Called when the address is back, or when no node takes it.</summary>
    public void Cancel(IPAddress address) => _draining.Remove(address);

    /// <summary>Hands over the connections of each address that has moved to a node that can continue them.</summary>
    public void Release(Func<IPAddress, bool> continued)
    {
        foreach (var address in _draining.Where(continued).ToList())
        {
            Cancel(address);
            service()?.Give(address);
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<FlowKey> Of(IPAddress address)
    {
        var (records, _) = _draining.Contains(address) && service() is { } open ? open.List(address) : ([], 0);
        return [.. records.SelectMany(static r => (FlowKey[])[Key(r.Client, r.Front), Key(r.Server, r.Source)])];
    }

    /// <inheritdoc/>
    public IReadOnlyCollection<FlowKey> Known(IPAddress address)
    {
        if (service() is not { Count: not (_, 0, 0) } open)
        {
            if (_known.Count != 0)
            {
                _known = [];
            }

            return [];
        }

        // The loop does not wait for the splicer.
        if (EventLoop.Now >= _nextList)
        {
            _nextList = EventLoop.Now + 1 + ((open.Count.Here + open.Count.Kept) / ListedPerMs);
            open.Records(List);
        }

        return _known.GetValueOrDefault(WireAddress.Of(address)) ?? [];
    }

    /// <inheritdoc/>
    public IEnumerable<FlowKey> Current(IPAddress address) =>
        service()?.List(address).Records.Select(static r => Key(r.Client, r.Front)) ?? [];

    /// <inheritdoc/>
    public void Close(IPAddress address, bool onlyIdle)
    {
        if (onlyIdle && _draining.Contains(address))
        {
            service()?.CloseIdle(address);
        }
        else if (_draining.Remove(address))
        {
            service()?.Stop(address, certain: true);
        }
    }

    private static FlowKey Key(Endpoint peer, Endpoint own)
    {
        var address = peer.Address;
        var bytes = MemoryMarshal.AsBytes(new ReadOnlySpan<WireAddress>(in address));
        return FlowKey.Of(address.IsIPv4 ? bytes[12..] : bytes, (ushort)peer.Port, (ushort)own.Port);
    }

    /// <summary>Rebuilds the client lists of all addresses in one pass. It runs on the splicer's thread.</summary>
    private void List(IEnumerable<SpliceRecord> records, long version)
    {
        if (version == _version && _known.Count > 0)
        {
            return;
        }

        Dictionary<WireAddress, List<FlowKey>> known = [];
        foreach (var r in records)
        {
            ref var clients = ref CollectionsMarshal.GetValueRefOrAddDefault(known, r.Front.Address, out _);
            clients ??= new List<FlowKey>(_known.GetValueOrDefault(r.Front.Address)?.Count * 9 / 8 ?? 0);
            clients.Add(Key(r.Client, r.Front));
        }

        _known = known;
        _version = version;
    }
}
