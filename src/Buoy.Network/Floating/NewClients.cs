using System.Buffers.Binary;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// The connections that another node has just accepted, until its <see cref="ClientLedger"/> reports them. A client
/// whose request was acknowledged just before a crash would wait for ever. So the node lists them in a datagram, which
/// is sent outside the ring, because a message there costs two rotations of the token. The class does no I/O.
/// <code>
/// "BUOYC" | node 4 | resource 4 | bytes of a flow 1 | flows | HMAC-SHA256 with the heartbeats' key, first 16
/// </code>
/// A datagram that comes twice does no harm, so it has no number.
/// </summary>
public sealed class NewClients
{
    /// <summary>
    /// The maximum number of connections in one datagram, which must not be longer than the longest heartbeat.
    /// </summary>
    public const int AtOnce = 64;

    /// <summary>The pause after a datagram, on average. It bounds what a SYN flood costs both nodes.</summary>
    public const int GapMs = 5;

    private const int KeepMs = 4 * ClientLedger.PollMs, MaxCount = 200_000, HeaderBytes = 14,
        SumBytes = Heartbeats.SumBytes;
    /// <summary>
    /// Entries are kept 1 ms longer for every this many listed connections, because a node with many connections scans
    /// them less often.
    /// </summary>
    private const int ListedPerMs = 15;
    private readonly Queue<(long At, FlowKey Flow)> _flows = new();

    public int Count => _flows.Count;

    /// <summary>How many connections the node's ledgers have.</summary>
    public int Listed { get; set; }

    internal static ReadOnlySpan<byte> Magic => "BUOYC"u8;

    public static bool Is(ReadOnlySpan<byte> datagram) => datagram.StartsWith(Magic);

    public static byte[] Write(Heartbeats keys, uint node, uint resource, IReadOnlyList<FlowKey> flows, bool v4)
    {
        int size = FlowKey.Bytes(v4);
        byte[] datagram = new byte[HeaderBytes + (flows.Count * size) + SumBytes];
        Magic.CopyTo(datagram);
        BinaryPrimitives.WriteUInt32BigEndian(datagram.AsSpan(5), node);
        BinaryPrimitives.WriteUInt32BigEndian(datagram.AsSpan(9), resource);
        datagram[HeaderBytes - 1] = (byte)size;
        for (int i = 0; i < flows.Count; i++)
        {
            flows[i].Write(datagram.AsSpan(HeaderBytes + (i * size), size));
        }

        _ = keys.Sign(datagram, datagram.Length - SumBytes);
        return datagram;
    }

    /// <summary>Parses a datagram. Returns null if it is malformed or not signed by a member.</summary>
    public static (uint Node, uint Resource, FlowKey[] Flows)? Read(ReadOnlySpan<byte> datagram, Heartbeats keys)
    {
        if (datagram.Length < HeaderBytes + SumBytes)
        {
            return null;
        }

        var text = datagram[..^SumBytes];
        uint node = BinaryPrimitives.ReadUInt32BigEndian(text[5..]);
        int size = text[HeaderBytes - 1];
        bool hasWholeFlows = (size == FlowKey.Bytes(true) || size == FlowKey.Bytes(false))
            && (text.Length - HeaderBytes) % size == 0;
        if (!hasWholeFlows || !keys.IsSignedBy(node, datagram))
        {
            return null;
        }

        var flows = new FlowKey[(text.Length - HeaderBytes) / size];
        for (int i = 0; i < flows.Length; i++)
        {
            flows[i] = FlowKey.Read(text.Slice(HeaderBytes + (i * size), size));
        }

        return (node, BinaryPrimitives.ReadUInt32BigEndian(text[9..]), flows);
    }

    public void Add(ReadOnlySpan<FlowKey> flows, long now)
    {
        foreach (var flow in flows)
        {
            _flows.Enqueue((now, flow));
        }

        Forget(now);
    }

    /// <summary>
    /// Forgets the entries that the node's ledger has had time to report. Only the time in which the node was alive
    /// counts.
    /// </summary>
    /// <param name="aliveAt">When the node was last known to be alive.</param>
    public void Forget(long aliveAt)
    {
        while (_flows.TryPeek(out var oldest)
            && (aliveAt - oldest.At > KeepMs + (Listed / ListedPerMs) || _flows.Count > MaxCount))
        {
            _ = _flows.Dequeue();
        }
    }

    /// <summary>Returns all and forgets them.</summary>
    public FlowKey[] Take()
    {
        FlowKey[] all = [.. _flows.Select(static f => f.Flow)];
        _flows.Clear();
        return all;
    }
}
