using System.Buffers.Binary;

namespace Buoy.Balancer.Resolvers;

/// <summary>
/// Frames DNS messages on a stream, where each is preceded by its length in two bytes (RFC 1035 4.2.2, RFC 7766). It
/// does no I/O, and buffers at most one message and the bytes that arrived with it.
/// </summary>
internal sealed class DnsFrames
{
    private const int Prefix = 2;
    private byte[] _data = new byte[1024];
    private int _from;
    private int _to;

    /// <summary>Returns a message with its length prefix.</summary>
    public static byte[] Frame(ReadOnlySpan<byte> message) =>
        [(byte)(message.Length >> 8), (byte)message.Length, .. message];

    /// <summary>Appends received bytes.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        if (_from > 0)
        {
            _data.AsSpan(_from, _to - _from).CopyTo(_data);
            _to -= _from;
            _from = 0;
        }

        if (_data.Length - _to < bytes.Length)
        {
            Array.Resize(ref _data, Math.Max(_data.Length * 2, _to + bytes.Length));
        }

        bytes.CopyTo(_data.AsSpan(_to));
        _to += bytes.Length;
    }

    /// <summary>
    /// Takes the next complete message, which is valid until more bytes are added. Returns false if there is none yet.
    /// </summary>
    public bool Take(out ReadOnlySpan<byte> message)
    {
        message = default;
        var have = _data.AsSpan(_from, _to - _from);
        if (have.Length < Prefix)
        {
            return false;
        }

        int length = BinaryPrimitives.ReadUInt16BigEndian(have);
        if (have.Length < Prefix + length)
        {
            return false;
        }

        message = have.Slice(Prefix, length);
        _from += Prefix + length;
        return true;
    }

    /// <summary>Discards the buffered bytes. Called for a new connection.</summary>
    public void Clear()
    {
        _from = 0;
        _to = 0;
    }
}
