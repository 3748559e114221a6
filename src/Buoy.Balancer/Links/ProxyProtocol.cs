using System.Buffers.Binary;
using System.Buffers.Text;
using System.Net;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Links;

/// <summary>The result of parsing a PROXY header.</summary>
internal enum ProxyHeaderResult
{
    /// <summary>A header with addresses.</summary>
    Addresses,

    /// <summary>A LOCAL or UNKNOWN header, with which the connection keeps its own addresses.</summary>
    Own,

    /// <summary>The header is incomplete. The sender must send it in one piece (PROXY protocol 2).</summary>
    Truncated,

    /// <summary>The data does not begin like a PROXY header.</summary>
    NotOne,
    Invalid,

    /// <summary>Version 1: neither TCP4, TCP6 nor UNKNOWN.</summary>
    UnhandledProtocol,
}

/// <summary>
/// Parses the PROXY protocol header, version 1 or 2, at the start of a connection. It does no I/O, and reads only the
/// bytes that it is given.
/// </summary>
internal static unsafe class ProxyProtocol
{
    /// <summary>The maximum length of a header, which is a version 2 header with its addresses and TLVs.</summary>
    public const int MaxLength = 16 + 65535;

    /// <summary>Longest line of version 1.</summary>
    private const int MaxLine = 107;

    private const int Fixed = 16;
    private const byte Crc = 3;

    /// <summary>The types of TLVs, which follow the addresses.</summary>
    public const byte Authority = 2;
    public const byte UniqueId = 5;

    private static ReadOnlySpan<byte> Signature => "\r\n\r\n\0\r\nQUIT\n"u8;

    /// <summary>Parses a header. <paramref name="length"/> receives its length if it is valid.</summary>
    public static ProxyHeaderResult Read(
        ReadOnlySpan<byte> data, out int length, out SocketAddressBytes source, out SocketAddressBytes destination)
    {
        length = 0;
        source = default;
        destination = default;
        if (Starts(data, "PROXY "u8))
        {
            if (data.Length < 6)
            {
                return ProxyHeaderResult.Truncated;
            }

            return Line(data, out length, ref source, ref destination);
        }

        if (!Starts(data, Signature))
        {
            return ProxyHeaderResult.NotOne;
        }

        if (data.Length < Fixed)
        {
            return ProxyHeaderResult.Truncated;
        }

        return Binary(data, out length, ref source, ref destination);
    }

    /// <summary>
    /// Like <see cref="Read"/>, but returns the connection error to log. The addresses are all zero if the connection
    /// keeps its own.
    /// </summary>
    public static ConnectionError Check(
        ReadOnlySpan<byte> data, out int length, out SocketAddressBytes source, out SocketAddressBytes destination) =>
        Read(data, out length, out source, out destination) switch
        {
            ProxyHeaderResult.Addresses or ProxyHeaderResult.Own => ConnectionError.None,
            ProxyHeaderResult.Truncated => ConnectionError.ProxyTruncated,
            ProxyHeaderResult.NotOne => ConnectionError.ProxyNotHeader,
            ProxyHeaderResult.UnhandledProtocol => ConnectionError.ProxyBadProtocol,
            _ => ConnectionError.ProxyInvalid,
        };

    /// <summary>
    /// Returns the value of a TLV in a valid version 2 header, or null if there is none of that type.
    /// </summary>
    public static byte[]? Value(ReadOnlySpan<byte> header, byte type)
    {
        int at = header.Length - Values(header).Length;
        while (at + 3 <= header.Length)
        {
            int end = at + 3 + BinaryPrimitives.ReadUInt16BigEndian(header[(at + 1)..]);
            if (header[at] == type)
            {
                return header[(at + 3)..end].ToArray();
            }

            at = end;
        }

        return null;
    }

    /// <summary>Returns all TLVs of a valid header, each with its type and length.</summary>
    public static ReadOnlySpan<byte> Values(ReadOnlySpan<byte> header)
    {
        if (!header.StartsWith(Signature) || header[12] == 0x20)
        {
            return default;
        }

        return header[13] switch { 0x11 => header[(Fixed + 12)..], 0x21 => header[(Fixed + 36)..], _ => default };
    }

    private static bool Starts(ReadOnlySpan<byte> data, ReadOnlySpan<byte> with)
    {
        int n = Math.Min(data.Length, with.Length);
        return data[..n].SequenceEqual(with[..n]);
    }

    private static ProxyHeaderResult Line(
        ReadOnlySpan<byte> data, out int length, ref SocketAddressBytes source, ref SocketAddressBytes destination)
    {
        length = 0;
        int end = data[..Math.Min(data.Length, MaxLine)].IndexOf((byte)'\r');
        var words = data[6..(end < 0 ? Math.Min(data.Length, MaxLine) : end)];
        if (words.StartsWith("TCP4 "u8) || words.StartsWith("TCP6 "u8))
        {
            if (end < 0)
            {
                if (data.Length < MaxLine && !words.Contains((byte)'\n'))
                {
                    return ProxyHeaderResult.Truncated;
                }

                return ProxyHeaderResult.Invalid;
            }

            bool six = words[3] == '6';
            if (!Tcp(words[5..], six, ref source, ref destination))
            {
                return ProxyHeaderResult.Invalid;
            }
        }
        else if (!words.SequenceEqual("UNKNOWN"u8))
        {
            bool begun = end < 0 && data.Length < MaxLine
                && (Starts(words, "TCP4 "u8) || Starts(words, "TCP6 "u8) || Starts(words, "UNKNOWN"u8));
            if (begun)
            {
                return ProxyHeaderResult.Truncated;
            }

            return ProxyHeaderResult.UnhandledProtocol;
        }

        if (end < 0 || end + 1 >= data.Length)
        {
            return ProxyHeaderResult.Truncated;
        }

        if (data[end + 1] != '\n')
        {
            return ProxyHeaderResult.Invalid;
        }

        length = end + 2;
        if (*(ushort*)System.Runtime.CompilerServices.Unsafe.AsPointer(ref source) != 0)
        {
            return ProxyHeaderResult.Addresses;
        }

        return ProxyHeaderResult.Own;
    }

    /// <summary><c>SOURCE DESTINATION PORT PORT</c>, one space between them.</summary>
    private static bool Tcp(
        ReadOnlySpan<byte> text, bool six, ref SocketAddressBytes source, ref SocketAddressBytes destination)
    {
        Span<Range> parts = stackalloc Range[4];
        int count = 0;
        foreach (var range in text.Split((byte)' '))
        {
            if (count == parts.Length)
            {
                return false;
            }

            parts[count++] = range;
        }

        if (count != parts.Length || !Address(text[parts[0]], six, out var from)
            || !Address(text[parts[1]], six, out var to)
            || !Port(text[parts[2]], out int fromPort) || !Port(text[parts[3]], out int toPort))
        {
            return false;
        }

        fixed (SocketAddressBytes* s = &source, d = &destination)
        {
            Sockets.Write(from, fromPort, s);
            Sockets.Write(to, toPort, d);
        }

        return true;
    }

    private static bool Address(ReadOnlySpan<byte> text, bool six, out IPAddress address)
    {
        address = IPAddress.Any;
        if (text.IsEmpty || text.Contains((byte)':') != six || text.Contains((byte)'%') || text.Contains((byte)'['))
        {
            return false;
        }

        if (six)
        {
            return IPAddress.TryParse(text, out address!);
        }

        // As in HAProxy, missing numbers at the end are 0.
        uint value = 0;
        int count = 0;
        foreach (var range in text.Split((byte)'.'))
        {
            if (++count > 4 || !Utf8Parser.TryParse(text[range], out byte part, out int used)
                || used != text[range].Length)
            {
                return false;
            }

            value |= (uint)part << (32 - (8 * count));
        }

        Span<byte> bytes = stackalloc byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, value);
        address = new IPAddress(bytes);
        return true;
    }

    /// <summary>Parses a port. A number above 65535 is truncated to 16 bits, as in HAProxy.</summary>
    private static bool Port(ReadOnlySpan<byte> text, out int port)
    {
        bool good = Utf8Parser.TryParse(text, out uint n, out int used) && used == text.Length;
        port = (ushort)n;
        return good;
    }

    private static ProxyHeaderResult Binary(
        ReadOnlySpan<byte> data, out int length, ref SocketAddressBytes source, ref SocketAddressBytes destination)
    {
        const int Version = 0x20;
        length = 0;
        if ((data[12] & 0xF0) != Version)
        {
            return ProxyHeaderResult.NotOne;
        }

        int size = Fixed + BinaryPrimitives.ReadUInt16BigEndian(data[14..]);
        if (size > data.Length)
        {
            return ProxyHeaderResult.Truncated;
        }

        int command = data[12] & 0xF;
        if (command == 0)
        {
            length = size;
            return ProxyHeaderResult.Own;
        }

        int width = data[13] switch { 0x11 => 4, 0x21 => 16, _ => 0 };
        int values = Fixed + (2 * width) + 4;
        if (command != 1 || width == 0 || size < values || !Values(data[..size], values))
        {
            return ProxyHeaderResult.Invalid;
        }

        int family = width == 4 ? AF_INET : AF_INET6;
        fixed (byte* p = data)
        fixed (SocketAddressBytes* s = &source, d = &destination)
        {
            byte* ports = p + Fixed + (2 * width);
            Sockets.Write(family, p + Fixed, (ports[0] << 8) | ports[1], s);
            Sockets.Write(family, p + Fixed + width, (ports[2] << 8) | ports[3], d);
        }

        length = size;
        return ProxyHeaderResult.Addresses;
    }

    /// <summary>
    /// Returns true if the TLVs fill the rest of the header exactly, and a CRC32C among them is correct.
    /// </summary>
    private static bool Values(ReadOnlySpan<byte> header, int at)
    {
        while (at < header.Length)
        {
            int end = at + 3 > header.Length
                ? int.MaxValue : at + 3 + BinaryPrimitives.ReadUInt16BigEndian(header[(at + 1)..]);
            if (end > header.Length)
            {
                return false;
            }

            if (header[at] == Crc)
            {
                if (end - at != 7)
                {
                    return false;
                }

                uint checksum = BinaryPrimitives.ReadUInt32BigEndian(header[(at + 3)..]);
                if (checksum != Crc32C.Of(header[..(at + 3)], 4, header[end..]))
                {
                    return false;
                }
            }

            at = end;
        }

        return true;
    }
}
