using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux.Netlink;

/// <summary>Builds netlink requests (netlink(7)): a header, a fixed part and attributes, for each message.</summary>
public sealed class NetlinkWriter
{
    private const ushort Request = 1;
    private readonly List<byte> _bytes = new(256);
    private int _message;

    /// <summary>For several messages, each between <see cref="Begin"/> and <see cref="End"/>.</summary>
    public NetlinkWriter()
    {
    }

    /// <summary>For one message, which <see cref="Finish"/> returns.</summary>
    public NetlinkWriter(ushort type, int flags, uint sequence, ReadOnlySpan<byte> body) =>
        Begin(type, flags, sequence, body);

    /// <summary>For one message whose fixed part is filled in through <see cref="Body"/>.</summary>
    public NetlinkWriter(ushort type, int flags, uint sequence, int bodyBytes) =>
        Begin(type, flags, sequence, new byte[bodyBytes]);

    /// <summary>What follows the header of the newest message. It is valid until something is added.</summary>
    public Span<byte> Body => Bytes[(_message + NetlinkFrame.HeaderBytes)..];

    /// <summary>All bytes written so far.</summary>
    public Span<byte> Bytes => CollectionsMarshal.AsSpan(_bytes);

    /// <summary>Gives the messages of a finished batch new sequence numbers, counting on from the given one.</summary>
    public static void Renumber(Span<byte> batch, ref uint sequence)
    {
        ReadOnlySpan<byte> rest = batch;
        for (int at = 0; NetlinkFrame.Next(ref rest, out _); at = batch.Length - rest.Length)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(batch[(at + 8)..], sequence++);
        }
    }

    /// <summary>Begins a message and returns its offset. NLM_F_REQUEST is always set.</summary>
    public int Begin(ushort type, int flags, uint sequence, ReadOnlySpan<byte> body)
    {
        _message = _bytes.Count;
        Span<byte> header = stackalloc byte[NetlinkFrame.HeaderBytes];
        BinaryPrimitives.WriteUInt16LittleEndian(header[4..], type);
        BinaryPrimitives.WriteUInt16LittleEndian(header[6..], (ushort)(Request | flags));
        BinaryPrimitives.WriteUInt32LittleEndian(header[8..], sequence);
        _bytes.AddRange(header);
        _bytes.AddRange(body);
        return _message;
    }

    /// <summary>Ends the message at an offset.</summary>
    public void End(int message) => BinaryPrimitives.WriteInt32LittleEndian(Bytes[message..], _bytes.Count - message);

    /// <summary>Ends the newest message and returns all bytes.</summary>
    public byte[] Finish()
    {
        End(_message);
        return [.. _bytes];
    }

    /// <summary>Sets more flags in the message at an offset.</summary>
    public void AddFlags(int message, ushort flags)
    {
        var field = Bytes[(message + 6)..];
        BinaryPrimitives.WriteUInt16LittleEndian(
            field, (ushort)(BinaryPrimitives.ReadUInt16LittleEndian(field) | flags));
    }

    public NetlinkWriter Attribute(ushort type, ReadOnlySpan<byte> value)
    {
        int at = Open(type);
        _bytes.AddRange(value);
        Close(at);
        _bytes.AddRange("\0\0\0"u8[..(NetlinkFrame.Align(value.Length) - value.Length)]);
        return this;
    }

    /// <summary>An attribute with a string that ends in a zero byte.</summary>
    public NetlinkWriter Text(ushort type, string value) => Attribute(type, Encoding.UTF8.GetBytes(value + "\0"));

    /// <summary>An attribute with a number in the host's byte order.</summary>
    public NetlinkWriter Number(ushort type, uint value) => Attribute(type, BitConverter.GetBytes(value));

    /// <summary>Begins an attribute that holds others, until <see cref="Close"/>. Returns its offset.</summary>
    public int Open(ushort type)
    {
        _bytes.AddRange([0, 0, (byte)type, (byte)(type >> 8)]);
        return _bytes.Count - NetlinkFrame.AttributeHeaderBytes;
    }

    public void Close(int attribute) =>
        BinaryPrimitives.WriteUInt16LittleEndian(Bytes[attribute..], (ushort)(_bytes.Count - attribute));

    /// <summary>Sends the one message, which must request an acknowledgement. Returns 0 or an errno(3).</summary>
    public int Ask(NetlinkSocket socket)
    {
        socket.Send(Finish());
        Span<byte> buffer = stackalloc byte[1024];
        ReadOnlySpan<byte> response = buffer[..Math.Max(0, socket.Receive(buffer))];
        if (NetlinkFrame.Next(ref response, out var frame) && frame.Errno is { } errno)
        {
            return errno;
        }

        return DataSyscalls.ETIMEDOUT;
    }
}
