using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <param name="Description">
/// The member's description, or null if it uses a different key or sends none.
/// </param>
public sealed record RunningMember(string Name, byte[]? Description);

/// <summary>
/// Finds the running members, from a node whose own daemon is not running. It uses that node's ID and port, but sends
/// no Totem message, so the membership does not change.
/// </summary>
public sealed class RingInquiry
{
    /// <summary>
    /// The limits count rounds instead of time, so that a stall of this process is not mistaken for unresponsive nodes.
    /// </summary>
    private const int SilentRounds = 30, DescriptionRounds = 100, RepeatMs = 100;

    private readonly RingTransport _transport;
    private readonly DatagramCrypto _crypto;
    private readonly uint _id;
    private readonly byte[] _plain = new byte[65536];
    private readonly Dictionary<uint, Peer> _peers = [];
    private readonly HashSet<string> _withOtherKey = [];

    private RingInquiry(RingTransport transport, DatagramCrypto seal, uint id)
    {
        _transport = transport;
        _crypto = seal;
        _id = id;
    }

    /// <summary>
    /// Returns the running members. The list is also empty if this machine has no address from the node list.
    /// </summary>
    /// <exception cref="IOException">Another program has the ring's port.</exception>
    public static List<RunningMember> Ask(CorosyncConfig config, byte[] key)
    {
        using var loop = new EventLoop();
        using var transport = new RingTransport(loop, config, static (_, _) => { }, static _ => false);
        if (Open(loop, transport, config) is not { } id)
        {
            if (transport.Refusal is { } refusal)
            {
                throw new IOException(refusal);
            }

            return [];
        }

        ulong incarnation = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() << 20;
        using var seal =
            new DatagramCrypto(config.Crypto, key, config.ClusterName, id, incarnation, config.Totem.Token);
        var inquiry = new RingInquiry(transport, seal, id);
        inquiry.Run(loop, config.Nodes.Count - 1);
        return
        [
            .. inquiry._peers.Select(p => new RunningMember(
                config.Nodes.FirstOrDefault(n => n.NodeId == p.Key)?.Label ?? p.Value.Address,
                p.Value.IsComplete ? [.. p.Value.Description] : null)),
            .. inquiry._withOtherKey.Select(static address => new RunningMember(address, null)),
        ];
    }

    /// <summary>
    /// Opens the ring's port and returns this node's ID, or null on failure. It retries, because host names in the node
    /// list take time to resolve.
    /// </summary>
    private static uint? Open(EventLoop loop, RingTransport transport, CorosyncConfig config)
    {
        for (int round = 0; round < SilentRounds; round++, Pause(loop))
        {
            transport.Resolve();
            var (id, self) = transport.Identify(HostNames.Own);
            if (id == 0)
            {
                continue;
            }

            transport.Use(config, self);
            transport.Check();
            if (transport.IsOpen)
            {
                return id;
            }
        }

        return null;
    }

    private static void Pause(EventLoop loop)
    {
        Thread.Sleep(RepeatMs);
        loop.RunOnce(0);
    }

    private void Run(EventLoop loop, int otherNodes)
    {
        _transport.Readable = () => _transport.Drain(OnDatagram);
        int round = 0;
        loop.Post(Repeat);
        loop.Run();

        void Repeat()
        {
            int complete = _peers.Values.Count(static p => p.IsComplete);
            if (complete == otherNodes || ++round > (complete < _peers.Count ? DescriptionRounds : SilentRounds))
            {
                loop.Stop();
                return;
            }

            PingAll();
            _peers.Keys.ToList().ForEach(RequestPage);
            loop.Schedule(RepeatMs, Repeat);
        }
    }

    /// <summary>Pings all nodes.</summary>
    private void PingAll()
    {
        foreach (var link in _transport.Links.Where(static l => l.IsOpen))
        {
            byte[] ping = new byte[LinkMessage.Size];
            _ = new LinkMessage(false, link.Number, 0).Encode(ping);
            byte[] datagram = Protect(ping);
            if (!link.Multicast(datagram, datagram.Length))
            {
                link.Peers.Keys.Except([_id]).ToList().ForEach(node => link.SendTo(node, datagram, datagram.Length));
            }
        }
    }

    private void RequestPage(uint node)
    {
        if (_peers[node] is { IsComplete: false } peer)
        {
            byte[] request = new InquiryMessage(false, peer.Description.Count, 0, []).Encode();
            _transport.SendOn(peer.Link, node, Protect(request), whole: false);
        }
    }

    private byte[] Protect(byte[] message)
    {
        byte[] datagram = new byte[message.Length + _crypto.Overhead];
        return datagram[.._crypto.Protect(message, datagram)];
    }

    private void OnDatagram(int link, ReadOnlyMemory<byte> datagram, UdpEndpoint from)
    {
        bool isListed = _transport.IsListed(link, from, _crypto.IsKeyless);
        if (!isListed && _crypto.IsKeyless)
        {
            return;
        }

        string? drop = _crypto.Open(EventLoop.Now, datagram.Span, _plain, out uint sender, out _, out int length);
        if (drop is "drop.authentication" or "drop.other-crypto" && isListed)
        {
            _withOtherKey.Add($"{from.Address}");
        }

        if (drop is not null)
        {
            return;
        }

        // A received ping does not prove that a daemon is running, because other nodes may be making their own
        // inquiries. Totem's multicasts do count: if this machine replaces another, a member sends its pongs to the old
        // MAC address until it gets a unicast from this one.
        var plain = _plain.AsSpan(0, length);
        if (LinkMessage.Decode(plain) is { IsPong: true } || Totem.MessageCodec.Decode(plain) is not null)
        {
            _transport.Learn(link, sender, from);
            _peers.TryAdd(sender, new Peer(link, $"{from.Address}"));
        }
        else if (InquiryMessage.Decode(plain) is { IsResponse: true } page && _peers.TryGetValue(sender, out var peer)
            && page.Offset == peer.Description.Count)
        {
            peer.Description.AddRange(page.Page);
            peer.IsComplete = peer.Description.Count >= page.Total;
            RequestPage(sender);
        }
    }

    private sealed record Peer(int Link, string Address)
    {
        public List<byte> Description { get; } = [];

        public bool IsComplete { get; set; }
    }
}
