using System.Buffers.Binary;
using System.Security.Cryptography;
using static Buoy.Network.Floating.AddressTimes;

namespace Buoy.Network.Floating;

/// <summary>What the heartbeats show of another node. Times are in this node's clock.</summary>
public sealed class PeerContact
{
    internal const long Never = long.MinValue / 2;

    /// <summary>The time at which the peer's last heartbeat arrived.</summary>
    public long ReceivedAt { get; internal set; } = Never;

    /// <summary>
    /// The time at which the peer last showed that it receives this node's heartbeats. Time in which this node stalled
    /// is not counted.
    /// </summary>
    public long ContactAt { get; internal set; } = Never;

    /// <summary>
    /// The arrival time of the last heartbeat to which this node consented. This node's consent flag prolongs the
    /// peer's lease.
    /// </summary>
    public long ConsentedAt { get; internal set; } = Never;

    /// <summary>
    /// The send time of this node's last heartbeat to which the peer consented. The peer's consent flag prolongs this
    /// node's lease.
    /// </summary>
    public long Evidence { get; internal set; } = Never;

    /// <summary>
    /// Whether the peer has promised to stop answering ARP <see cref="WitnessTakeMs"/> after this node's last consent.
    /// </summary>
    public bool Promises { get; internal set; }

    /// <summary>Whether the node is idle, so that one heartbeat per tick is enough for it.</summary>
    public bool Rests { get; internal set; }

    public bool HadContact => ContactAt > Never;

    /// <summary>The number of the peer's connections, over all floating IPs.</summary>
    internal int Clients { get; set; }

    internal byte[]? Key { get; set; }

    internal ulong Number { get; set; }

    /// <summary>
    /// The send time in the peer's last heartbeat, and the send time of this node that the peer echoed.
    /// </summary>
    internal (long Theirs, long Ours) Echo { get; set; } = (Never, Never);
}

/// <summary>
/// Writes and reads the heartbeats, which nodes send each other outside the ring. Each echoes the send time of the last
/// one received, so a node knows whether its own heartbeats arrive too. The class does no I/O.
/// <code>
/// "BUOYS" | node 4 | number 8 | sent at 8 | promise 1 | count 1 | count x (node 4, sent at 8, consent 1)
///         | any number of (resource 4, status) | one byte if the node is idle | HMAC-SHA256, first 16
/// </code>
/// Each daemon makes a key when it starts and sends it through the ring. The number grows, so a replay is ignored.
/// </summary>
/// <param name="key">This daemon's HMAC key.</param>
public sealed class Heartbeats(byte[] key)
{
    /// <summary>The number of statuses that fit into one packet.</summary>
    public const int MaxAddresses = 32;

    public const int KeyBytes = 32, SumBytes = 16;
    public const int MaxBytes = HeaderBytes + (MaxPeers * EchoBytes) + (MaxAddresses * EntryBytes) + 1 + SumBytes;

    private const int MaxPeers = 32, HeaderBytes = 27, EchoBytes = 13;
    private const int EntryBytes = 4 + AddressStatus.Bytes;
    private readonly Dictionary<uint, PeerContact> _peers = [];

    /// <summary>
    /// The HMAC state for each peer. It is reused, because setting up a key costs more than the HMAC of a heartbeat.
    /// </summary>
    private readonly Dictionary<uint, IncrementalHash> _theirSums = [];
    private IncrementalHash? _ownSum;
    private bool _isSending;

    /// <summary>Called for each status in a heartbeat.</summary>
    public delegate void Receiver(uint node, ulong number, uint resource, AddressStatus status);

    public byte[] Key => key;

    /// <inheritdoc cref="PeerContact.Rests"/>
    public bool Rests { get; set; }

    private static ReadOnlySpan<byte> Magic => "BUOYS"u8;

    public static bool Is(ReadOnlySpan<byte> datagram) => datagram.StartsWith(Magic);

    public PeerContact Of(uint node) => _peers.TryGetValue(node, out var peer) ? peer : _peers[node] = new();

    /// <summary>
    /// Sets a member's HMAC key. Returns true if the key is new, which means that the member runs a new daemon.
    /// </summary>
    public bool SetKey(uint node, ReadOnlySpan<byte> theirs)
    {
        var peer = Of(node);
        if (theirs.SequenceEqual(peer.Key))
        {
            return false;
        }

        peer.Key = theirs.ToArray();
        peer.Number = 0;
        peer.Promises = false;
        _theirSums.GetValueOrDefault(node)?.Dispose();
        _theirSums[node] = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, theirs);
        return true;
    }

    /// <summary>
    /// Called when the heartbeat interval has passed. The time by which this call is late does not count as silence of
    /// the peers.
    /// </summary>
    public void Tick(long now, long late)
    {
        _isSending = true;
        if (late > HeartbeatMs)
        {
            foreach (var peer in _peers.Values.Where(static p => p.HadContact))
            {
                peer.ContactAt = Math.Min(now, peer.ContactAt + late);
            }
        }
    }

    /// <summary>Called when this node stops sending heartbeats. From then on a lack of contact means nothing.</summary>
    public void Pause()
    {
        _isSending = false;
        foreach (var peer in _peers.Values)
        {
            peer.ContactAt = PeerContact.Never;
        }
    }

    /// <summary>Writes this node's heartbeat and returns its length.</summary>
    public int Write(
        Span<byte> to, uint node, ulong number, bool promises, ReadOnlySpan<(uint, AddressStatus)> statuses, long now)
    {
        Magic.CopyTo(to);
        BinaryPrimitives.WriteUInt32BigEndian(to[5..], node);
        BinaryPrimitives.WriteUInt64BigEndian(to[9..], number);
        BinaryPrimitives.WriteInt64BigEndian(to[17..], now);
        to[25] = promises ? (byte)1 : (byte)0;
        to[26] = 0;
        int at = HeaderBytes;
        foreach (var (id, peer) in _peers)
        {
            if (peer.Key is not null && to[26] < MaxPeers)
            {
                // A node that may be about to take over must not prolong the other node's lease.
                bool consents = now - peer.ContactAt < SuspectMs;
                if (consents)
                {
                    peer.ConsentedAt = peer.ReceivedAt;
                }

                BinaryPrimitives.WriteUInt32BigEndian(to[at..], id);
                BinaryPrimitives.WriteInt64BigEndian(to[(at + 4)..], peer.Echo.Theirs);
                to[at + 12] = consents ? (byte)1 : (byte)0;
                to[26]++;
                at += EchoBytes;
            }
        }

        foreach (var (resource, status) in statuses)
        {
            BinaryPrimitives.WriteUInt32BigEndian(to[at..], resource);
            status.Write(to[(at + 4)..]);
            at += EntryBytes;
        }

        to[at] = 0;
        if (Rests)
        {
            at++;
        }

        return Sign(to, at);
    }

    /// <summary>
    /// Processes a datagram. Returns false if it is not a member's heartbeat, or has already arrived by another path.
    /// </summary>
    public bool Read(ReadOnlySpan<byte> datagram, uint own, long now, Receiver receiver)
    {
        if (datagram.Length < HeaderBytes + SumBytes || !Is(datagram))
        {
            return false;
        }

        uint node = BinaryPrimitives.ReadUInt32BigEndian(datagram[5..]);
        ulong number = BinaryPrimitives.ReadUInt64BigEndian(datagram[9..]);
        var text = datagram[..^SumBytes];
        int statuses = HeaderBytes + (text[26] * EchoBytes);
        if (!_peers.TryGetValue(node, out var peer) || peer.Key is null || number <= peer.Number
            || statuses > text.Length)
        {
            return false;
        }

        if (!IsSignedBy(node, datagram))
        {
            return false;
        }

        peer.Number = number;
        peer.ReceivedAt = now;
        peer.Promises = text[25] == 1;
        peer.Rests = (text.Length - statuses) % EntryBytes > 0;
        peer.Echo = (BinaryPrimitives.ReadInt64BigEndian(text[17..]), peer.Echo.Ours);
        for (var echo = text[HeaderBytes..statuses]; !echo.IsEmpty; echo = echo[EchoBytes..])
        {
            long ours = BinaryPrimitives.ReadInt64BigEndian(echo[4..]);
            bool isOwnEcho = BinaryPrimitives.ReadUInt32BigEndian(echo) == own && ours <= now;

            // Two nodes that tick at the same moment can miss each other, and repeat an echo.
            bool mayBeRepeated = Rests && peer.Rests && now - ours < TickMs + LateMs;
            if (isOwnEcho && (ours != peer.Echo.Ours || mayBeRepeated))
            {
                peer.Echo = (peer.Echo.Theirs, ours);
                if (_isSending)
                {
                    peer.ContactAt = now;
                }

                if (echo[12] == 1)
                {
                    peer.Evidence = Math.Max(peer.Evidence, ours);
                }
            }
        }

        for (var rest = text[statuses..]; rest.Length >= EntryBytes; rest = rest[EntryBytes..])
        {
            receiver(node, number, BinaryPrimitives.ReadUInt32BigEndian(rest), AddressStatus.Read(rest[4..]));
        }

        return true;
    }

    /// <summary>
    /// Appends this daemon's HMAC of the first <paramref name="length"/> bytes, and returns the new length.
    /// </summary>
    internal int Sign(Span<byte> datagram, int length)
    {
        Span<byte> sum = stackalloc byte[HMACSHA256.HashSizeInBytes];
        Hash(_ownSum ??= IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, key), datagram[..length], sum);
        sum[..SumBytes].CopyTo(datagram[length..]);
        return length + SumBytes;
    }

    internal bool IsSignedBy(uint node, ReadOnlySpan<byte> datagram)
    {
        if (!_theirSums.TryGetValue(node, out var hmac))
        {
            return false;
        }

        Span<byte> sum = stackalloc byte[HMACSHA256.HashSizeInBytes];
        Hash(hmac, datagram[..^SumBytes], sum);
        return CryptographicOperations.FixedTimeEquals(sum[..SumBytes], datagram[^SumBytes..]);
    }

    private static void Hash(IncrementalHash hmac, ReadOnlySpan<byte> text, Span<byte> sum)
    {
        hmac.AppendData(text);
        _ = hmac.GetHashAndReset(sum);
    }
}
