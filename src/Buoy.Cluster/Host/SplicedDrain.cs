using System.Collections.Concurrent;
using System.Net;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>
/// A floating IP may move to a node that cannot continue protected connections: one that joined after they were handed
/// over. Then they stay here, and that node passes their packets on as it does for connections with sockets.
/// </summary>
internal sealed class SplicedDrain(Func<SpliceService?> service) : ISplicedDrain
{
    private readonly HashSet<IPAddress> _draining = [];
    private readonly ConcurrentDictionary<IPAddress, FlowKey[]> _known = [];

    /// <summary>The address leaves, and its connections stay.</summary>
    public void Begin(IPAddress address) => _draining.Add(address);

    /// <summary>The address is back, or nobody gets it.</summary>
    public void Cancel(IPAddress address) => _draining.Remove(address);

    /// <summary>Gives the connections away where their address has gone to a node that can continue them.</summary>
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
            _ = _known.TryRemove(address, out _);
            return [];
        }

        // The loop does not wait for the splicer.
        open.Records(address, records => _known[address] = [.. records.Select(static r => Key(r.Client, r.Front))]);
        return _known.GetValueOrDefault(address, []);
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

    private static FlowKey Key(Endpoint peer, Endpoint own) =>
        FlowKey.Of(peer.Address.Address.GetAddressBytes(), (ushort)peer.Port, (ushort)own.Port);
}
