using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Buoy.Network.Guard;

/// <summary>
/// One TCP connection of a client with a guarded address: what its packets have that no other's have.
/// </summary>
/// <param name="Client">The client's address as a number.</param>
/// <param name="ClientPort">The client's port.</param>
/// <param name="Port">The port of the guarded address.</param>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
public readonly record struct FlowKey(UInt128 Client, ushort ClientPort, ushort Port)
{
    /// <summary>Bytes of a key: the client's address and both ports, as they follow each other in a packet.</summary>
    public static int Bytes(bool v4) => v4 ? 8 : 20;

    /// <summary>Of a client's address in bytes (4 or 16).</summary>
    public static FlowKey Of(ReadOnlySpan<byte> client, ushort clientPort, ushort port) => new(
        client.Length == 4 ? BinaryPrimitives.ReadUInt32BigEndian(client)
            : BinaryPrimitives.ReadUInt128BigEndian(client),
        clientPort, port);

    /// <summary>From <see cref="ToBytes"/>.</summary>
    public static FlowKey Read(ReadOnlySpan<byte> key) => Of(
        key[..^4], BinaryPrimitives.ReadUInt16BigEndian(key[^4..]), BinaryPrimitives.ReadUInt16BigEndian(key[^2..]));

    /// <summary>The client's address.</summary>
    public IPAddress Address(bool v4) => new(ToBytes(v4).AsSpan(0, v4 ? 4 : 16));

    /// <summary>In network order.</summary>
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
