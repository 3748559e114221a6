using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Buoy.Network.Guard;

/// <summary>Identifies one TCP connection between a client and a floating IP.</summary>
/// <param name="Client">The client's address as a number.</param>
/// <param name="ClientPort">The client's port.</param>
/// <param name="Port">The port of the floating IP.</param>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public readonly record struct FlowKey(UInt128 Client, ushort ClientPort, ushort Port)
{
    /// <summary>
    /// Returns the size of a key in bytes: the client's address and both ports, as they follow each other in a packet.
    /// </summary>
    public static int Bytes(bool v4) => v4 ? 8 : 20;

    /// <summary>Makes a key from a client's address of 4 or 16 bytes and the two ports.</summary>
    public static FlowKey Of(ReadOnlySpan<byte> client, ushort clientPort, ushort port) => new(
        client.Length == 4 ? BinaryPrimitives.ReadUInt32BigEndian(client)
            : BinaryPrimitives.ReadUInt128BigEndian(client),
        clientPort, port);

    /// <summary>Parses the result of <see cref="ToBytes"/>.</summary>
    public static FlowKey Read(ReadOnlySpan<byte> key) => Of(
        key[..^4], BinaryPrimitives.ReadUInt16BigEndian(key[^4..]), BinaryPrimitives.ReadUInt16BigEndian(key[^2..]));

    /// <summary>The client's address.</summary>
    public IPAddress Address(bool v4) => new(ToBytes(v4).AsSpan(0, v4 ? 4 : 16));

    /// <summary>Returns the key in network byte order.</summary>
    public byte[] ToBytes(bool v4)
    {
        byte[] bytes = new byte[Bytes(v4)];
        Write(bytes);
        return bytes;
    }

    /// <summary>Fills <paramref name="key"/>, whose length is <see cref="Bytes"/>.</summary>
    public void Write(Span<byte> key)
    {
        if (key.Length == Bytes(v4: true))
        {
            BinaryPrimitives.WriteUInt32BigEndian(key, (uint)Client);
        }
        else
        {
            BinaryPrimitives.WriteUInt128BigEndian(key, Client);
        }

        BinaryPrimitives.WriteUInt16BigEndian(key[^4..], ClientPort);
        BinaryPrimitives.WriteUInt16BigEndian(key[^2..], Port);
    }
}
