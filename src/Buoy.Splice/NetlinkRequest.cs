using System.Buffers.Binary;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>A netlink request with a fixed part and attributes (netlink(7)).</summary>
internal sealed class NetlinkRequest
{
    private const int HeaderBytes = 16, Request = 1, ErrorMessage = 2;
    private readonly List<byte> _bytes = new(256);

    public NetlinkRequest(ushort type, int how, ReadOnlySpan<byte> body)
    {
        _bytes.AddRange(new byte[HeaderBytes]);
        Put(4, type);
        Put(6, Request | how);
        _bytes.AddRange(body);
    }

    public NetlinkRequest Text(ushort type, string value) =>
        Value(type, [.. System.Text.Encoding.ASCII.GetBytes(value), 0]);

    public NetlinkRequest Number(ushort type, uint value) => Value(type, BitConverter.GetBytes(value));

    public NetlinkRequest Value(ushort type, ReadOnlySpan<byte> value)
    {
        int length = 4 + value.Length;
        _bytes.AddRange([(byte)length, (byte)(length >> 8), (byte)type, (byte)(type >> 8)]);
        _bytes.AddRange(value);
        _bytes.AddRange(new byte[((length + 3) & ~3) - length]);
        return this;
    }

    /// <summary>Begins an attribute that holds others, until <see cref="Close"/>.</summary>
    public int Open(ushort type)
    {
        int at = _bytes.Count;
        _ = Value(type, []);
        return at;
    }

    public void Close(int at) => Put(at, _bytes.Count - at);

    public byte[] End()
    {
        Put(0, _bytes.Count);
        return [.. _bytes];
    }

    /// <summary>Sends a request that asks for an acknowledgement. Returns 0 or an errno(3).</summary>
    public int Ask(NetlinkSocket socket)
    {
        socket.Send(End());
        Span<byte> answer = stackalloc byte[1024];
        int n = socket.Receive(answer);
        return n >= HeaderBytes + 4 && BinaryPrimitives.ReadUInt16LittleEndian(answer[4..]) == ErrorMessage
            ? -BinaryPrimitives.ReadInt32LittleEndian(answer[HeaderBytes..]) : DataSyscalls.ETIMEDOUT;
    }

    private void Put(int at, int value) => (_bytes[at], _bytes[at + 1]) = ((byte)value, (byte)(value >> 8));
}
