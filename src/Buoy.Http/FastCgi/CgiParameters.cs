using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Buoy.Http.Http2;

namespace Buoy.Http.FastCgi;

/// <summary>The parameters of one request (RFC 3875, section 4.1), encoded for FastCGI.</summary>
public sealed class CgiParameters
{
    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"u8);

    private readonly ArrayBufferWriter<byte> _pairs = new();

    /// <summary>The names that <see cref="Override"/> was given.</summary>
    private readonly List<byte[]> _overrides = [];

    public void Clear()
    {
        _pairs.ResetWrittenCount();
        _overrides.Clear();
    }

    public void CopyFrom(CgiParameters other)
    {
        Clear();
        _pairs.Write(other._pairs.WrittenSpan);
        _overrides.AddRange(other._overrides);
    }

    /// <summary>
    /// Adds a parameter and suppresses all later ones with its name, because applications differ in which duplicate
    /// they use. An empty value only suppresses them, because scripts test whether a parameter is set.
    /// </summary>
    public void Override(byte[] name, ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty)
        {
            Add(name, value);
        }

        _overrides.Add(name);
    }

    /// <summary>Adds a parameter whose value is the three parts together.</summary>
    public void Add(
        ReadOnlySpan<byte> name, ReadOnlySpan<byte> a, ReadOnlySpan<byte> b = default, ReadOnlySpan<byte> c = default)
    {
        foreach (byte[] hidden in _overrides)
        {
            if (name.SequenceEqual(hidden))
            {
                return;
            }
        }

        int length = a.Length + b.Length + c.Length;
        var into = _pairs.GetSpan(8 + name.Length + length);
        int at = WriteLength(into, name.Length);
        at += WriteLength(into[at..], length);
        name.CopyTo(into[at..]);
        at += name.Length;
        a.CopyTo(into[at..]);
        b.CopyTo(into[(at + a.Length)..]);
        c.CopyTo(into[(at + a.Length + b.Length)..]);
        _pairs.Advance(at + length);
    }

    /// <summary>
    /// Adds the request's headers, except credentials and hop-by-hop ones. <c>Proxy</c> is left out because it would
    /// become the variable that HTTP libraries read (httpoxy), and a name like <c>X_User</c> because it would collide
    /// with <c>X-User</c>.
    /// </summary>
    public void AddHeaders(FieldReader fields)
    {
        Span<byte> buffer = stackalloc byte[5 + PackedHeaders.MaxName];
        while (fields.Next(out var field, out var value))
        {
            if (field.ContainsAnyExcept(NameBytes))
            {
                continue;
            }

            // A rule can add a longer name than a client may send.
            if (5 + field.Length > buffer.Length)
            {
                buffer = new byte[5 + field.Length];
            }

            "HTTP_"u8.CopyTo(buffer);
            _ = Ascii.ToUpper(field, buffer[5..], out int length);
            var name = buffer.Slice(5, length);
            name.Replace((byte)'-', (byte)'_');
            if (!IsWithheld(name))
            {
                Add(name.SequenceEqual("CONTENT_TYPE"u8) ? name : buffer[..(5 + length)], value);
            }
        }
    }

    private static bool IsWithheld(ReadOnlySpan<byte> name)
    {
        bool isCredential = name.SequenceEqual("AUTHORIZATION"u8) || name.SequenceEqual("PROXY_AUTHORIZATION"u8);
        if (isCredential || name.SequenceEqual("PROXY"u8))
        {
            return true;
        }

        bool isHopByHop = name.SequenceEqual("PROXY_CONNECTION"u8)
            || name.SequenceEqual("CONNECTION"u8)
            || name.SequenceEqual("KEEP_ALIVE"u8)
            || name.SequenceEqual("TE"u8)
            || name.SequenceEqual("UPGRADE"u8);
        return isHopByHop || name.SequenceEqual("TRANSFER_ENCODING"u8) || name.SequenceEqual("CONTENT_LENGTH"u8);
    }

    /// <summary>
    /// Writes the parameters as FastCGI records. A record ends only between pairs, since PHP parses each record alone.
    /// </summary>
    public void WriteTo(ByteQueue into)
    {
        for (var rest = _pairs.WrittenSpan; !rest.IsEmpty;)
        {
            var record = rest;
            if (rest.Length > ushort.MaxValue)
            {
                SkipPair(ref rest);
            }
            else
            {
                rest = default;
            }

            FastCgiRecords.Write(into, RecordType.Parameters, record[..^rest.Length]);
        }

        FastCgiRecords.Write(into, RecordType.Parameters, default);
    }

    private static void SkipPair(ref ReadOnlySpan<byte> pairs)
    {
        int nameLength = TakeLength(ref pairs), valueLength = TakeLength(ref pairs);
        pairs = pairs[(nameLength + valueLength)..];
    }

    private static int TakeLength(ref ReadOnlySpan<byte> pairs)
    {
        int length = pairs[0] < 128 ? pairs[0] : BinaryPrimitives.ReadInt32BigEndian(pairs) & int.MaxValue;
        pairs = pairs[(length < 128 ? 1 : 4)..];
        return length;
    }

    private static int WriteLength(Span<byte> into, int length)
    {
        BinaryPrimitives.WriteInt32BigEndian(into, length < 128 ? length << 24 : length | int.MinValue);
        return length < 128 ? 1 : 4;
    }
}
