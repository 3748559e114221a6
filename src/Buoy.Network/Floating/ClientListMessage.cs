using System.Buffers.Binary;
using System.Text;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>What a <see cref="ClientListMessage"/> says about its connections.</summary>
public enum ClientListKind : byte
{
    Open = 11,
    Closed = 12,
}

/// <summary>A change of the connections that the sender has on one floating IP (<see cref="ClientLedger"/>).</summary>
/// <remarks>
/// The format on the ring, in network byte order: kind, flags (1 = IPv4, 8 = full list), 24 unused bytes, length and
/// name of the resource (2, UTF-8), two zero bytes, number of flows (4) and flows.
/// </remarks>
/// <param name="IsFullList">Whether this list replaces the earlier ones.</param>
public sealed record ClientListMessage(ClientListKind Kind, IReadOnlyList<FlowKey> Flows, bool IsFullList = false)
{
    private const int IPv4Flag = 1, FullListFlag = 8;
    private const int NameLengthAt = 26, NameAt = 28;

    /// <summary>The offsets of the number of flows and of the flows, after the name.</summary>
    private const int CountAt = 2, FlowsAt = 6;

    /// <summary>Parses a message. Returns null if the bytes are none.</summary>
    public static (string Resource, ClientListMessage Message)? Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < NameAt || !Enum.IsDefined((ClientListKind)bytes[0]))
        {
            return null;
        }

        int nameLength = BinaryPrimitives.ReadUInt16BigEndian(bytes[NameLengthAt..]);
        if (bytes.Length < NameAt + nameLength + FlowsAt)
        {
            return null;
        }

        var rest = bytes[(NameAt + nameLength)..];
        long count = BinaryPrimitives.ReadUInt32BigEndian(rest[CountAt..]);
        int size = FlowKey.Bytes((bytes[1] & IPv4Flag) != 0);
        if (rest.Length != FlowsAt + (count * size))
        {
            return null;
        }

        var flows = new FlowKey[count];
        for (int i = 0; i < flows.Length; i++)
        {
            flows[i] = FlowKey.Read(rest.Slice(FlowsAt + (i * size), size));
        }

        string resource = Encoding.UTF8.GetString(bytes.Slice(NameAt, nameLength));
        return (resource, new((ClientListKind)bytes[0], flows, (bytes[1] & FullListFlag) != 0));
    }

    public byte[] Write(string resource, bool v4)
    {
        byte[] name = Encoding.UTF8.GetBytes(resource);
        int size = FlowKey.Bytes(v4);
        byte[] bytes = new byte[NameAt + name.Length + FlowsAt + (Flows.Count * size)];
        bytes[0] = (byte)Kind;
        bytes[1] = (byte)((v4 ? IPv4Flag : 0) | (IsFullList ? FullListFlag : 0));
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(NameLengthAt), (ushort)name.Length);
        name.CopyTo(bytes, NameAt);

        var rest = bytes.AsSpan(NameAt + name.Length);
        BinaryPrimitives.WriteInt32BigEndian(rest[CountAt..], Flows.Count);
        for (int i = 0; i < Flows.Count; i++)
        {
            Flows[i].ToBytes(v4).CopyTo(rest[(FlowsAt + (i * size))..]);
        }

        return bytes;
    }
}
