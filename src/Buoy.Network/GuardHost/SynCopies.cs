using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Fitness;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Keeps the <see cref="SynCopyRules"/> of one interface and family on the active node, and reads the copies on the
/// others. So whoever has got a SYN-ACK is known there. Networks can drop the copies, and earlier releases ignore them:
/// the datagrams of <see cref="NewClients"/> end only when each receiver has confirmed one.
/// </summary>
public sealed class SynCopies : IDisposable
{
    private const int LookMs = 500, ReadMs = 20, MostReceivers = 2, BufferBytes = 8 << 20;
    private readonly EventLoop _loop;
    private readonly NftSession _session;
    private readonly AddressNode _node;
    private readonly FloatingLink _place;
    private readonly HashSet<LinkAddress> _confirmed = [], _told = [];
    private readonly byte[] _packet = new byte[SynListener.PacketBytes];
    private Dictionary<IPAddress, AddressHost> _hosts = [];
    private (LinkInfo Link, IPAddress[] Addresses, LinkAddress[] Receivers)? _plan;
    private PacketSocket? _socket;
    private EventLoop.LoopTimer? _look, _pause;
    private bool _isLaid;

    public SynCopies(EventLoop loop, NftSession session, AddressNode node, FloatingLink place)
    {
        (_loop, _session, _node, _place) = (loop, session, node, place);
        _look = loop.Schedule(0, Look);
    }

    private bool IsV4 => _place.Family == AddressFamily.InterNetwork;

    private ReadOnlySpan<byte> Confirmation => IsV4 ? "\0BUOY4"u8 : "\0BUOY6"u8;

    public void Dispose()
    {
        _look?.Cancel();
        _pause?.Cancel();
        Lift();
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
            Lift();
            return;
        }

        first.Try("copies of SYNs", () =>
        {
            Keep(kernel.Link);
            if (_socket is null)
            {
                _socket = PacketSocket.Open(_place.Link, SynCopyRules.EtherType, receive: true);
                _socket.SetReceiveBuffer(BufferBytes);
                Resume();
            }
        });
        all.ForEach(a => a.Kernel.SetSynsCopied(
            _isLaid && _plan is { } p && _confirmed.IsSupersetOf(p.Receivers) && a.Host.IsOwn));
    }

    private void Keep(LinkInfo link)
    {
        IPAddress[] addresses = [.. _hosts.Where(static h => h.Value.IsOwn).Select(static h => h.Key)];

        // Any node can reset the clients of a lost one. The successor does it soonest.
        LinkAddress[] receivers = [.. addresses.SelectMany(a => _hosts[a].Peers)
            .Where(static p => p.IsInView && p.Status.Mac != default).OrderBy(static p => p.Details.Outlook.Ms)
            .Select(static p => p.Status.Mac).Distinct().Take(MostReceivers).Order()];
        if (_plan is { } p && p.Link == link && p.Addresses.SequenceEqual(addresses)
            && p.Receivers.SequenceEqual(receivers) && (!_isLaid || _session.KeepsRules
                || _session.HaveRules([(NftBatch.FamilyNetdev, SynCopyRules.TableOf(link, IsV4))])))
        {
            return;
        }

        // A killed daemon has left its table.
        _plan ??= (link, [], []);
        if (receivers.Length == 0 || _plan.Value.Link.Name != link.Name)
        {
            Lift();
        }

        _confirmed.Clear();
        _plan = (link, addresses, receivers);
        _isLaid = receivers.Length > 0
            && _session.Run(s => SynCopyRules.Lay(s, link, addresses, receivers, _session.TableFlags)) == 0;
    }

    private void Lift()
    {
        if (_plan is { } p)
        {
            _ = _session.Run(s => ForwardRules.Lift(s, [SynCopyRules.TableOf(p.Link, IsV4)]));
        }

        (_plan, _isLaid) = (null, false);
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
        _pause = _loop.Schedule(ReadMs - (now % ReadMs), Resume);
        int n;
        for (int i = 0; i < SynCopyRules.MostPerSecond / 10 && (n = socket.Receive(_packet, out ulong mac)) >= 0; i++)
        {
            var from = new LinkAddress(mac);
            if (_packet.AsSpan(0, n).StartsWith(Confirmation))
            {
                _ = _plan?.Receivers.Contains(from) == true && _confirmed.Add(from);
            }
            else if (_packet[0] >> 4 == (IsV4 ? 4 : 6)
                && _hosts.GetValueOrDefault(new IPAddress(IsV4 ? _packet.AsSpan(16, 4) : _packet.AsSpan(24, 16)))
                    ?.Peers.FirstOrDefault(p => p.Status.Mac == from) is { } peer)
            {
                peer.NewClients.Add([SynListener.FlowOf(_packet, IsV4)], now);
                _ = _told.Add(from) ? socket.Send(Confirmation, from.ToBytes()) : 0;
            }
        }
    }
}
