using System.Buffers.Binary;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>
/// Fetches on the TLS hello in the buffer of a connection that is forwarded without decryption (manual 7.3.5).
/// </summary>
internal static unsafe class TlsHelloFetches
{
    private const int SupportedGroups = 10;
    private const int Signatures = 13;
    private const int KeyShares = 51;
    private const int Alpn = 16;
    private const int SessionTicket = 35;

    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("req.ssl_hello_type", "", SampleType.Sint, SampleSource.RequestBuffer, RequestType),
        new("req_ssl_hello_type", "", SampleType.Sint, SampleSource.RequestBuffer, RequestType),
        new("res.ssl_hello_type", "", SampleType.Sint, SampleSource.ResponseBuffer, ResponseType),
        new("rep_ssl_hello_type", "", SampleType.Sint, SampleSource.ResponseBuffer, ResponseType),
        new("req.ssl_ver", "", SampleType.Sint, SampleSource.RequestBuffer, Version),
        new("req_ssl_ver", "", SampleType.Sint, SampleSource.RequestBuffer, Version),
        new("req.ssl_sni", "", SampleType.Str, SampleSource.RequestBuffer, Sni),
        new("req_ssl_sni", "", SampleType.Str, SampleSource.RequestBuffer, Sni),
        new("req.ssl_alpn", "", SampleType.Str, SampleSource.RequestBuffer, AlpnNames),
        new("req.ssl_ec_ext", "", SampleType.Bool, SampleSource.RequestBuffer, EllipticCurves),
        new("req.ssl_st_ext", "", SampleType.Sint, SampleSource.RequestBuffer, Ticket),
        List("cipherlist", static h => h.Ciphers), List("sigalgs", static h => h.ListOf(Signatures, 2)),
        List("supported_groups", static h => h.ListOf(SupportedGroups, 2)), List("keyshare_groups", SharedGroups),
    ];

    private static FetchEntry List(string name, Func<TlsHello, ReadOnlySpan<byte>> part) => new(
        $"req.ssl_{name}", "", SampleType.Bin, SampleSource.RequestBuffer, (c, _, ref s) =>
            Client(c, ref s, out var hello) && part(hello) is [_, ..] list && s.SetCopy(c, list, SampleType.Bin));

    /// <summary>Each share is a group, a length and a key (RFC 8446, 4.2.8).</summary>
    private static ReadOnlySpan<byte> SharedGroups(TlsHello hello)
    {
        var groups = new List<byte>();
        for (var rest = hello.ListOf(KeyShares, 2); rest.Length >= 4;)
        {
            groups.AddRange(rest[..2]);
            rest = rest[Math.Min(rest.Length, 4 + BinaryPrimitives.ReadUInt16BigEndian(rest[2..]))..];
        }

        return groups.ToArray();
    }

    private static bool Client(SampleScope scope, ref Sample sample, out TlsHello hello)
    {
        var result = TlsHello.Read(new ReadOnlySpan<byte>(scope.RequestBytes, scope.RequestLength), out hello);
        if (result == HelloResult.Incomplete && scope.AwaitsBytes)
        {
            sample.Flags |= SampleFlags.MayChange;
        }

        return result == HelloResult.Found && hello.Type == 1;
    }

    private static bool RequestType(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Type(scope, new ReadOnlySpan<byte>(scope.RequestBytes, scope.RequestLength), ref sample);

    private static bool ResponseType(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Type(scope, new ReadOnlySpan<byte>(scope.ResponseBytes, scope.ResponseLength), ref sample);

    private static bool Type(SampleScope scope, ReadOnlySpan<byte> data, ref Sample sample)
    {
        var result = TlsHello.Read(data, out var hello);
        if (result == HelloResult.Incomplete && scope.AwaitsBytes)
        {
            sample.Flags |= SampleFlags.MayChange;
        }

        if (result != HelloResult.Found)
        {
            return false;
        }

        sample.SetInteger(hello.Type);
        return true;
    }

    /// <summary>
    /// Fetches the version with the major number in the upper 16 bits, which is how patterns such as 3.1 are parsed.
    /// </summary>
    private static bool Version(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Client(scope, ref sample, out var hello) || hello.Version == 0)
        {
            return false;
        }

        sample.SetInteger(((hello.Version >> 8) << 16) | (hello.Version & 0xff));
        return true;
    }

    private static bool Sni(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Client(scope, ref sample, out var hello) || hello.ServerName is not [_, ..] name)
        {
            return false;
        }

        fixed (byte* p = name)
        {
            sample.SetText(p, name.Length); // It points into the scratch buffer, which does not move.
        }

        return true;
    }

    /// <summary>The client's protocols one after the other, its favourite first (RFC 7301, 3.1).</summary>
    private static bool AlpnNames(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Client(scope, ref sample, out var hello) || !hello.TryExtension(Alpn, out var data) || data.Length < 3)
        {
            return false;
        }

        int at = scope.Iterate && sample.Cursor > 0 ? (int)sample.Cursor : 2;
        int length = Math.Min(data[at], data.Length - at - 1);
        fixed (byte* p = data.Slice(at + 1, length))
        {
            sample.SetText(p, length);
        }

        at += 1 + length;
        if (scope.Iterate && at < data.Length)
        {
            sample.Cursor = at;
            sample.Flags |= SampleFlags.NotLast;
        }

        return true;
    }

    private static bool EllipticCurves(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Client(scope, ref sample, out var hello) || !hello.TryExtension(SupportedGroups, out _))
        {
            return false;
        }

        sample.SetBool(true);
        return true;
    }

    /// <summary>
    /// Fetches 0 if there is no session ticket extension, 1 if it is empty, and 2 if it has a ticket.
    /// </summary>
    private static bool Ticket(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Client(scope, ref sample, out var hello))
        {
            return false;
        }

        if (!hello.TryExtension(SessionTicket, out var data))
        {
            sample.SetInteger(0);
            return !hello.IsCut;
        }

        sample.SetInteger(data.IsEmpty ? 1 : 2);
        return true;
    }
}
