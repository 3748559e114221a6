using System.Buffers.Binary;
using System.Text;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// The kinds of <see cref="HandoverMessage"/>. Nodes of the current release exchange only the lists of clients.
/// </summary>
public enum HandoverMessageKind : byte
{
    /// <summary>The sender serves until another node is ready.</summary>
    Offer = 1,
    Drains,

    /// <summary>The sender has finished with the address, or has taken it.</summary>
    Done,

    /// <summary>The sender is ready, and asks for the others' connections.</summary>
    Ask,
    Flows,

    /// <summary>The sender requests the address.</summary>
    Mute,

    /// <summary>The sender has released the address.</summary>
    Muted,

    /// <summary>Lists the connections that began after the address was released.</summary>
    More,

    /// <summary>The resource was stopped and is not started on any other node.</summary>
    Stopped,

    /// <summary>The sender was meant to take the address, and has not.</summary>
    Declined,

    /// <summary>These clients are connected to the sender (<see cref="ClientLedger"/>).</summary>
    Clients,
    ClientsLeft,

    /// <summary>
    /// An earlier release uses this kind and the next two to test whether forwarded packets arrive. They need no
    /// response.
    /// </summary>
    Passed,
    Arrived,
    Dropped,
}

/// <summary>A message about one floating IP, in the format of the releases up to 0.1.0.</summary>
public sealed record HandoverMessage(HandoverMessageKind Kind)
{
    /// <summary>The sender's MAC address.</summary>
    public MacAddress Mac { get; init; }

    /// <summary>The node that a request is for.</summary>
    public uint To { get; init; }

    /// <summary>No further part of this list follows.</summary>
    public bool Last { get; init; } = true;

    /// <summary>The sender's lease had lapsed before it released the address.</summary>
    public bool WasMuted { get; init; }

    /// <summary>This list of clients replaces the earlier ones.</summary>
    public bool IsFullList { get; init; }

    /// <summary>The number of open connections.</summary>
    public int Alive { get; init; }

    /// <summary>The time left until the open connections are closed.</summary>
    public long LeftMs { get; init; }

    public IReadOnlyCollection<ushort> Ports { get; init; } = [];

    public IReadOnlyList<FlowKey> Flows { get; init; } = [];
}

/// <summary>
/// The format of a <see cref="HandoverMessage"/> on the ring, in network byte order: kind, flags (1 = IPv4 flows, 2 =
/// last, 4 = was muted, 8 = full list), MAC address (8 bytes), to (4), alive (4), left (8), length and name of the
/// resource (2, UTF-8), number of ports (2) and ports, number of flows (4) and flows.
/// </summary>
public static class HandoverCodec
{
    private const int FixedBytes = 28;

    public static byte[] Encode(string resource, HandoverMessage message, bool v4)
    {
        byte[] name = Encoding.UTF8.GetBytes(resource);
        int key = FlowKey.Bytes(v4);
        byte[] b = new byte[FixedBytes + name.Length + 2 + (message.Ports.Count * 2) + 4 + (message.Flows.Count * key)];
        b[0] = (byte)message.Kind;
        int flags = v4 ? 1 : 0;
        flags |= message.Last ? 2 : 0;
        flags |= message.WasMuted ? 4 : 0;
        flags |= message.IsFullList ? 8 : 0;
        b[1] = (byte)flags;
        BinaryPrimitives.WriteUInt64BigEndian(b.AsSpan(2), message.Mac.Value);
        BinaryPrimitives.WriteUInt32BigEndian(b.AsSpan(10), message.To);
        BinaryPrimitives.WriteInt32BigEndian(b.AsSpan(14), message.Alive);
        BinaryPrimitives.WriteInt64BigEndian(b.AsSpan(18), message.LeftMs);
        BinaryPrimitives.WriteUInt16BigEndian(b.AsSpan(26), (ushort)name.Length);
        name.CopyTo(b, FixedBytes);
        int at = FixedBytes + name.Length;
        BinaryPrimitives.WriteUInt16BigEndian(b.AsSpan(at), (ushort)message.Ports.Count);
        at += 2;
        foreach (ushort port in message.Ports)
        {
            BinaryPrimitives.WriteUInt16BigEndian(b.AsSpan(at), port);
            at += 2;
        }

        BinaryPrimitives.WriteInt32BigEndian(b.AsSpan(at), message.Flows.Count);
        at += 4;
        foreach (var flow in message.Flows)
        {
            flow.ToBytes(v4).CopyTo(b, at);
            at += key;
        }

        return b;
    }

    /// <summary>Parses a message. Returns null if the bytes are not a handover message.</summary>
    public static (string Resource, HandoverMessage Word)? Decode(ReadOnlySpan<byte> b)
    {
        if (b.Length < FixedBytes || !Enum.IsDefined((HandoverMessageKind)b[0]))
        {
            return null;
        }

        int name = BinaryPrimitives.ReadUInt16BigEndian(b[26..]), key = FlowKey.Bytes((b[1] & 1) != 0);
        var rest = b[FixedBytes..];
        if (rest.Length < name + 2)
        {
            return null;
        }

        string resource = Encoding.UTF8.GetString(rest[..name]);
        int ports = BinaryPrimitives.ReadUInt16BigEndian(rest[name..]);
        rest = rest[(name + 2)..];
        if (rest.Length < (ports * 2) + 4)
        {
            return null;
        }

        ushort[] open = new ushort[ports];
        for (int i = 0; i < ports; i++)
        {
            open[i] = BinaryPrimitives.ReadUInt16BigEndian(rest[(i * 2)..]);
        }

        long flows = BinaryPrimitives.ReadUInt32BigEndian(rest[(ports * 2)..]);
        rest = rest[((ports * 2) + 4)..];
        if (rest.Length != flows * key)
        {
            return null;
        }

        var list = new FlowKey[flows];
        for (int i = 0; i < list.Length; i++)
        {
            list[i] = FlowKey.Read(rest.Slice(i * key, key));
        }

        return (resource, new HandoverMessage((HandoverMessageKind)b[0])
        {
            Last = (b[1] & 2) != 0,
            WasMuted = (b[1] & 4) != 0,
            IsFullList = (b[1] & 8) != 0,
            Mac = new MacAddress(BinaryPrimitives.ReadUInt64BigEndian(b[2..])),
            To = BinaryPrimitives.ReadUInt32BigEndian(b[10..]),
            Alive = BinaryPrimitives.ReadInt32BigEndian(b[14..]),
            LeftMs = BinaryPrimitives.ReadInt64BigEndian(b[18..]),
            Ports = open,
            Flows = list,
        });
    }
}
