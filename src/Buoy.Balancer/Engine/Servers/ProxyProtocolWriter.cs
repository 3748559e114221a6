using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Links;
using Buoy.Linux.Sockets;
using Buoy.Tls;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>The fields that follow the addresses in a version 2 header (<c>proxy-v2-options</c>).</summary>
[Flags]
internal enum ProxyHeaderOptions
{
    None = 0,
    Crc32C = 1,
    UniqueId = 2,

    /// <summary>The client's TLS: whether there is any, its version, and whether it showed a certificate.</summary>
    Ssl = 4,

    /// <summary>The name that the client asked for over TLS.</summary>
    Authority = 8,

    /// <summary>
    /// This and the next values add more TLS details: the name in the client's certificate, the cipher, and the
    /// signature and key algorithms of the balancer's certificate.
    /// </summary>
    ClientName = 0x10,
    Cipher = 0x20,
    Signature = 0x40,
    Key = 0x80,
    AnyTls = Ssl | ClientName | Cipher | Signature | Key,
}

/// <summary>Makes headers of the PROXY protocol for servers.</summary>
internal static class ProxyProtocolWriter
{
    /// <summary>Longest header: IPv6 addresses, checksum, an id, TLS fields.</summary>
    public const int MaxLength = 2048;

    /// <summary>The longest name that is sent. Names come from clients, so longer ones are left out.</summary>
    private const int MaxName = 512;

    private const int MaxId = 128;

    /// <summary>A line of version 1; without addresses it is UNKNOWN.</summary>
    public static int WriteLine(Span<byte> into, IPEndPoint? source, IPEndPoint? destination)
    {
        if (source is null || destination is null)
        {
            "PROXY UNKNOWN\r\n"u8.CopyTo(into);
            return 15;
        }

        bool six = source.AddressFamily == AddressFamily.InterNetworkV6
            || destination.AddressFamily == AddressFamily.InterNetworkV6;
        string line = string.Create(
            CultureInfo.InvariantCulture, $"PROXY TCP{(six ? 6 : 4)} {Text(source.Address, six)} "
            + $"{Text(destination.Address, six)} {source.Port} {destination.Port}\r\n");
        return Encoding.ASCII.GetBytes(line, into);
    }

    /// <summary>A header of version 2; without addresses it is LOCAL.</summary>
    public static int WriteBinary(
        Span<byte> into, IPEndPoint? source, IPEndPoint? destination, ProxyHeaderOptions options, string? uniqueId,
        TlsConnection? tls = null, ReadOnlySpan<byte> values = default)
    {
        "\r\n\r\n\0\r\nQUIT\n"u8.CopyTo(into);
        int at = 16;
        if (source is null || destination is null)
        {
            into[12] = 0x20;
            into[13] = 0;
        }
        else
        {
            bool six = source.AddressFamily == AddressFamily.InterNetworkV6
                || destination.AddressFamily == AddressFamily.InterNetworkV6;
            into[12] = 0x21;
            into[13] = (byte)(six ? 0x21 : 0x11);
            at += Bytes(source.Address, six, into[at..]);
            at += Bytes(destination.Address, six, into[at..]);
            BinaryPrimitives.WriteUInt16BigEndian(into[at..], (ushort)source.Port);
            BinaryPrimitives.WriteUInt16BigEndian(into[(at + 2)..], (ushort)destination.Port);
            at += 4;
        }

        int crc = 0;
        if ((options & ProxyHeaderOptions.Crc32C) != 0)
        {
            crc = at + 3;
            at += Value(into[at..], 3, [0, 0, 0, 0]);
        }

        values.CopyTo(into[at..]);
        at += values.Length;
        at += Text(into[at..], 1, tls?.Protocol);
        if ((options & ProxyHeaderOptions.Authority) != 0)
        {
            at += Text(into[at..], 2, tls?.ServerName);
        }

        if ((options & ProxyHeaderOptions.UniqueId) != 0 && uniqueId is not null)
        {
            byte[] id = Encoding.Latin1.GetBytes(uniqueId);
            at += Value(into[at..], 5, id.AsSpan(0, Math.Min(id.Length, MaxId)));
        }

        if ((options & ProxyHeaderOptions.AnyTls) != 0)
        {
            at += tls is null ? Value(into[at..], 0x20, [0, 0, 0, 0, 0]) : Tls(into[at..], tls, options);
        }

        BinaryPrimitives.WriteUInt16BigEndian(into[14..], (ushort)(at - 16));
        if (crc > 0)
        {
            BinaryPrimitives.WriteUInt32BigEndian(into[crc..], Crc32C.Of(into[..at], 0, default));
        }

        return at;
    }

    /// <summary>Returns the TLVs of the server's <c>set-proxy-v2-tlv-fmt</c>, or null if they do not fit.</summary>
    public static unsafe byte[]? Values(ServerConfig server, SampleScope scope)
    {
        var all = new ScratchText(scope).Space;
        int at = 0;
        foreach (var (type, format) in server.ProxyValues)
        {
            byte* value = ScratchText.Of(scope, format, out int length);
            if (value == null || at + 3 + length > ushort.MaxValue - MaxLength)
            {
                _ = scope.Fail("the values of set-proxy-v2-tlv-fmt do not fit into a PROXY header");
                return null;
            }

            at += Value(all[at..], type, new(value, length));
        }

        return all[..at].ToArray();
    }

    /// <summary>
    /// Writes the TLV about the client's TLS, with its sub-TLVs (PROXY protocol specification, 2.2.6).
    /// </summary>
    private static int Tls(Span<byte> into, TlsConnection tls, ProxyHeaderOptions options)
    {
        const byte IsTls = 1, ShowedNow = 2, ShowedEver = 4;
        bool showed = tls.HasPeerCertificate;
        into[0] = 0x20;
        int flags = IsTls;
        if (showed)
        {
            flags |= tls.IsResumed ? ShowedEver : ShowedEver | ShowedNow;
        }

        into[3] = (byte)flags;
        BinaryPrimitives.WriteUInt32BigEndian(into[4..], (uint)tls.VerifyResult);
        int at = 8 + Text(into[8..], 0x21, tls.Version);
        if ((options & ProxyHeaderOptions.ClientName) != 0 && showed)
        {
            at += Text(into[at..], 0x22, tls.PeerCertificate?.Subject.FirstOrDefault(static p => p.Type == "CN").Value);
        }

        if ((options & ProxyHeaderOptions.Key) != 0)
        {
            at += Text(into[at..], 0x25, tls.OwnKeyName);
        }

        if ((options & ProxyHeaderOptions.Signature) != 0)
        {
            at += Text(into[at..], 0x24, tls.OwnCertificate?.SignatureAlgorithm);
        }

        if ((options & ProxyHeaderOptions.Cipher) != 0)
        {
            at += Text(into[at..], 0x23, tls.Cipher);
        }

        BinaryPrimitives.WriteUInt16BigEndian(into[1..], (ushort)(at - 3));
        return at;
    }

    private static int Text(Span<byte> into, byte type, string? text)
    {
        if (text is not { Length: > 0 and <= MaxName })
        {
            return 0;
        }

        return Value(into, type, Encoding.Latin1.GetBytes(text));
    }

    private static int Value(Span<byte> into, byte type, ReadOnlySpan<byte> value)
    {
        into[0] = type;
        BinaryPrimitives.WriteUInt16BigEndian(into[1..], (ushort)value.Length);
        value.CopyTo(into[3..]);
        return 3 + value.Length;
    }

    private static IPAddress Wide(IPAddress address, bool six)
    {
        if (six && address.AddressFamily == AddressFamily.InterNetwork)
        {
            return address.MapToIPv6();
        }

        return address;
    }

    private static string Text(IPAddress address, bool six) => Wide(address, six).ToString();

    private static int Bytes(IPAddress address, bool six, Span<byte> into) =>
        Wide(address, six).TryWriteBytes(into, out int n) ? n : 0;

    /// <summary>The header of a connection that has no client, such as a health check's.</summary>
    public static byte[] OfOwnConnection(int fd, int version, GlobalConfig global)
    {
        var from = ControlSocket.LocalEndPoint(fd);
        var to = ControlSocket.RemoteEndPoint(fd);
        if (version == 2)
        {
            // Without a source the header's command is LOCAL.
            Span<byte> header = stackalloc byte[MaxLength];
            var source = global.Kept.ContainsKey("pp2-never-send-local") ? from : null;
            return header[..WriteBinary(header, source, to, default, null)].ToArray();
        }

        if (from is null || to is null)
        {
            return System.Text.Encoding.ASCII.GetBytes("PROXY UNKNOWN\r\n");
        }

        string family = from.Address.AddressFamily == AddressFamily.InterNetworkV6 ? "TCP6" : "TCP4";
        return System.Text.Encoding.ASCII.GetBytes(
            FormattableString.Invariant($"PROXY {family} {from.Address} {to.Address} {from.Port} {to.Port}\r\n"));
    }
}
