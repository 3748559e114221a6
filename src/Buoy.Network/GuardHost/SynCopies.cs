using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Fitness;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Keeps the <see cref="SynCopyRules"/> of one interface and family, and reads the other nodes'
/// copies. So whoever has got a SYN-ACK is known there. Networks can drop the copies, and earlier releases ignore them:
/// the datagrams of <see cref="NewClients"/> end only when each receiver has confirmed one.
/// </summary>
public sealed class SynCopies : IDisposable
{
    private const int LookMs = 500, MostReceivers = 2, BufferBytes = 8 << 20;
    private readonly EventLoop _loop;
    private readonly AddressNode _node;
    private readonly FloatingLink _place;
    private readonly HashSet<LinkAddress> _confirmed = [], _told = [];
    private readonly byte[] _packet = new byte[SynListener.PacketBytes];
    private Dictionary<IPAddress, AddressHost> _hosts = [];
    private PacketSocket? _socket;
    private EventLoop.LoopTimer? _look, _pause;

    public SynCopies(EventLoop loop, AddressNode node, FloatingLink place)
    {
        (_loop, _node, _place) = (loop, node, place);
        _look = loop.Schedule(0, Look);
    }

    private bool IsV4 => _place.Family == AddressFamily.InterNetwork;

    private ReadOnlySpan<byte> Confirmation => IsV4 ? "\0BUOY4"u8 : "\0BUOY6"u8;

    public void Dispose()
    {
        _look?.Cancel();
        _pause?.Cancel();
        if (_socket is not null && _pause is null)
        {
            _loop.Remove(_socket.Fd);
        }

        _socket?.Dispose();
    }

    private void Look()
    {
        _look = _loop.Schedule(LookMs - (EventLoop.Now % LookMs), Look);
        var all = _place.Of(_node).FindAll(static a => !a.Kernel.HasTunnel);
        _hosts = all.DistinctBy(static a => a.Kernel.Address)
            .ToDictionary(static a => a.Kernel.Address, static a => a.Host);
        _told.Clear();
        if (all is not [var (first, kernel), ..])
        {
            return;
        }

        first.Try("copies of SYNs", () =>
        {
            Keep(kernel.Link, all);
            if (_socket is null)
            {
                _socket = PacketSocket.Open(_place.Link, SynCopyRules.CopyType, receive: true);
                _socket.SetReceiveBuffer(BufferBytes);
                Read(_socket);
            }
        });
    }

    /// <summary>The standby has the rules too, and they stay when the last receiver is lost.</summary>
    private void Keep(LinkInfo link, List<(AddressHost Host, LinuxAddressKernel Kernel)> all)
    {
        // Any node can reset the clients of a lost one. The successor does it soonest.
        LinkAddress[] receivers = [.. all.SelectMany(static a => a.Host.Peers)
            .Where(static p => p.IsInView && p.Status.Mac != default).OrderBy(static p => p.Details.Outlook.Ms)
            .Select(static p => p.Status.Mac).Distinct().Take(MostReceivers).Order()];
        _confirmed.IntersectWith(receivers);
        foreach (var (host, kernel) in all.Where(static a => a.Kernel.CanCopySyns))
        {
            var lease = kernel.Lease!;
            lease.Rules = receivers is [] ? lease.Rules
                : lease.Rules with { Copies = new(link.Index, link.Name, kernel.Mac, receivers[0], receivers[^1]) };
            lease.Set(LeaseState.Copied, receivers is not []);
            kernel.SetSynsCopied(
                receivers is not [] && lease.IsInstalled && _confirmed.IsSupersetOf(receivers) && host.IsOwn);
        }
    }

    private void Resume()
    {
        _pause = null;
        _loop.Add(_socket!.Fd, PollEvents.Readable, _ => Read(_socket));
    }

    /// <summary>Nobody needs a copy before a takeover, so they are read in batches, with the heartbeats.</summary>
    private void Read(PacketSocket socket)
    {
        long now = EventLoop.Now;
        _loop.Remove(socket.Fd);
        int i = 0, n;
        for (; i < SynCopyRules.MostPerSecond / 10 && (n = socket.Receive(_packet, out ulong mac)) >= 0; i++)
        {
            var from = new LinkAddress(mac);
            if (_packet.AsSpan(0, n).StartsWith(Confirmation))
            {
                _ = _node.IsMember(from) && _confirmed.Add(from);
            }
            else if (_packet[0] >> 4 == (IsV4 ? 4 : 6)
                && _hosts.GetValueOrDefault(new IPAddress(IsV4 ? _packet.AsSpan(16, 4) : _packet.AsSpan(24, 16)))
                    ?.Peers.FirstOrDefault(p => p.Status.Mac == from) is { } peer)
            {
                peer.NewClients.Add([SynListener.FlowOf(_packet, IsV4)], now);
                _ = _told.Add(from) ? socket.Send(Confirmation, from.ToBytes()) : 0;
            }
        }

        _pause = _loop.Schedule(AddressTimes.UntilTick(now), i > 0 ? () => Read(socket) : Resume);
    }
}
