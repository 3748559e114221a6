using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Udp;

/// <summary>
/// The sockets of one shard's flows in a section. Creating and polling a socket costs more than a DNS query, so they
/// are reused. A socket that gets responses has a new random port for each flow, because a late response must not reach
/// another client.
/// </summary>
internal sealed unsafe class UdpFlowPool(UdpSection section)
{
    private readonly ShardContext _shard = section.Shard.Context;
    private readonly bool _isOneWay = section.Proxy.Udp!.Responses == 0;
    private readonly int _maxSpare =
        UdpConfig.SpareSockets(section.Proxy.MaxConn, section.Shard.Context.Counters.Shards);
    private readonly HashSet<UdpFlow> _all = [];

    /// <summary>Spare sockets by address family. One-way sockets stay connected, and are kept by server.</summary>
    private readonly Dictionary<int, Queue<UdpFlow>> _spare = [];
    private int _spareCount;

    public UdpFlow[] Active() => [.. _all.Where(static flow => flow.IsActive)];

    /// <summary>Returns a flow connected to the server, or null if there is no socket, port or route.</summary>
    /// <param name="askedPort">The port that the client sent to. It is used if the server line has no port.</param>
    /// <param name="isUnreachable">
    /// True if the failure is specific to this server, so that another one may work.
    /// </param>
    public UdpFlow? Connect(int server, int askedPort, out bool isUnreachable)
    {
        // The epoch is read first: an old address must never get the new one.
        int epoch = Volatile.Read(ref _shard.Servers[server].Epoch);
        var slot = _shard.Servers[server];
        SocketAddressBytes target;
        uint length = Sockets.Write(slot.Family, slot.Address, slot.Port + (slot.MapPort * askedPort), &target);
        var source = _shard.Config.Servers[server].Source ?? section.Proxy.Source;
        int key = _isOneWay ? server : slot.Family;

        // 0.0.0.0 is a placeholder. The kernel would send to this machine, perhaps to this very section.
        var flow = slot.AnyAddress != 0 ? null : TakeSpare(key, source, target) ?? Open(slot.Family, source);
        isUnreachable = false;
        if (flow is null || (!flow.WasConnected && connect(flow.Descriptor, &target, length) < 0))
        {
            // EAGAIN: no local port is free.
            isUnreachable = slot.AnyAddress != 0
                || (flow is null ? _shard.Errno == EAFNOSUPPORT : _shard.Errno != EAGAIN);
            Discard(flow);
            return null;
        }

        flow.WasConnected = true;
        flow.Key = key;
        flow.Source = source;
        flow.Epoch = epoch;
        flow.Target = target;
        return flow;
    }

    private UdpFlow? TakeSpare(int key, SourceConfig? source, in SocketAddressBytes target)
    {
        if (!_spare.TryGetValue(key, out var queue) || !queue.TryDequeue(out var flow))
        {
            return null;
        }

        _spareCount--;
        if (flow.Source == source)
        {
            // A one-way socket must still lead to the target. Any other must not hold a late response.
            bool fits = _isOneWay
                ? ((ReadOnlySpan<byte>)flow.Target).SequenceEqual(target)
                : recv(flow.Descriptor, null, 0, 0) < 0 && _shard.Errno == EAGAIN;
            if (fits)
            {
                return flow;
            }
        }

        Discard(flow);
        return null;
    }

    private UdpFlow? Open(int family, SourceConfig? source)
    {
        int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
        {
            return null;
        }

        var flow = new UdpFlow(section);
        SocketAddressBytes own;
        ListenerFactory.Buffers(fd, _shard.Config.Global.Tuning.ServerReceive, _shard.Config.Global.Tuning.ServerSend);
        if (section.Shard.WatchDatagrams(flow, fd)
            && (source is null || bind(fd, &own, Sockets.Write(source.Address, 0, &own)) == 0))
        {
            _ = _all.Add(flow);
            return flow;
        }

        flow.Close();
        return null;
    }

    public void Return(UdpFlow flow)
    {
        // A connect to AF_UNSPEC gives the port back.
        SocketAddressBytes nowhere = default;
        if (_spareCount == _maxSpare
            || (!_isOneWay && connect(flow.Descriptor, &nowhere, (uint)sizeof(SocketAddressBytes)) < 0))
        {
            Discard(flow);
            return;
        }

        flow.WasConnected = _isOneWay;
        _spareCount++;
        (CollectionsMarshal.GetValueRefOrAddDefault(_spare, flow.Key, out _) ??= []).Enqueue(flow);
    }

    private void Discard(UdpFlow? flow)
    {
        if (flow is not null && _all.Remove(flow))
        {
            flow.Close();
        }
    }
}
