using System.Text;
using Buoy.Balancer.Engine.Clients;
using Buoy.Tls;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>
/// Fetches on TLS connections (manual 7.3.4). On a connection without TLS, those that test for TLS return false, and
/// all others find no sample.
/// </summary>
internal static class TlsFetches
{
    private const string DistinguishedName = "[string,integer,string]";

    private delegate bool Read(TlsConnection tls, SampleScope scope, SampleArguments arguments, ref Sample sample);

    public static IEnumerable<FetchEntry> Entries() =>
    [
        .. Connection("fc", SampleSource.ClientConnection), .. Connection("bc", SampleSource.ServerConnection),
        .. Certificate("c", SampleSource.ClientConnection, static t => t.PeerCertificate),
        .. Certificate("f", SampleSource.ClientConnection, static t => t.OwnCertificate),
        .. Certificate("s", SampleSource.ServerConnection, static t => t.PeerCertificate),
        .. Clients(),
        .. TlsCaptureFetches.Entries(),
    ];

    /// <summary>The fetches that exist for both client and server connections.</summary>
    private static IEnumerable<FetchEntry> Connection(string side, SampleSource source) =>
    [
        Always(side, source, static _ => true),
        Always($"{side}_is_resumed", source, static t => t.IsResumed),
        Text($"{side}_alpn", source, static t => t.Protocol), Text($"{side}_npn", source, static _ => null),
        Entry($"{side}_sni", "", SampleType.Str, source,
            static (t, c, _, ref s) => t.ServerNameBytes is [_, ..] name && s.SetCopy(c, name)),
        Text($"{side}_curve", source, static t => t.Curve),
        Text($"{side}_cipher", source, static t => t.Cipher), Text($"{side}_protocol", source, static t => t.Version),
        Number($"{side}_alg_keysize", source, static t => t.AlgorithmBits),
        Number($"{side}_use_keysize", source, static t => t.SecretBits),
        Number($"{side}_err", source, static t => (long)t.Error),
        Text($"{side}_err_str", source, static t => t.ErrorText),
        Binary($"{side}_client_random", source, static t => t.ClientRandom),
        Binary($"{side}_server_random", source, static t => t.ServerRandom),
        Binary($"{side}_session_id", source, static t => t.SessionId),
        Binary($"{side}_session_key", source, static t => t.SessionKey),
        Binary($"{side}_unique_id", source, static t => t.Unique),
    ];

    /// <summary>The fetches that exist only for client connections.</summary>
    private static IEnumerable<FetchEntry> Clients()
    {
        const SampleSource Source = SampleSource.ClientConnection;
        return
        [
            Text("c_san", Source, static t => t.PeerNames),
            Entry("c_r_dn", DistinguishedName, SampleType.Str, Source,
                static (t, c, a, ref s) => Name(t.PeerRoot?.Subject, c, a, ref s), CheckName),

            // Early data is never accepted.
            Entry("fc_early_rcvd", "", SampleType.Bool, Source, static (_, _, _, ref s) => Bool(false, ref s)),
            Always("fc_has_sni", Source, static t => t.ServerName is not null),
            Entry("fc_has_crt", "", SampleType.Bool, Source,
                static (TlsConnection t, SampleScope _, SampleArguments _, ref Sample s) =>
                Bool(t.HasPeerCertificate && !t.IsResumed, ref s)),
            Entry("fc_has_early", "", SampleType.Bool, Source,
                static (TlsConnection _, SampleScope _, SampleArguments _, ref Sample s) => Bool(false, ref s)),
            Entry("c_used", "", SampleType.Bool, Source,
                static (TlsConnection t, SampleScope _, SampleArguments _, ref Sample s) =>
                Bool(t.HasPeerCertificate, ref s)),
            Entry("c_verify", "", SampleType.Sint, Source, static (t, c, _, ref s) =>
            {
                s.SetInteger(t.VerifyResult);
                return c.ClientError == ConnectionError.None;
            }),
            Number("c_err", Source, static t => t.CertificateError),
            Number("c_ca_err", Source, static t => t.AuthorityError),
            Number("c_ca_err_depth", Source, static t => t.AuthorityDepth),
        ];
    }

    private static IEnumerable<FetchEntry> Certificate(
        string side, SampleSource source, Func<TlsConnection, CertificateInfo?> of)
    {
        yield return Binary($"{side}_der", source, t => of(t)?.Der);
        yield return Binary($"{side}_serial", source, t => of(t)?.Serial);
        yield return Binary($"{side}_sha1", source, t => of(t)?.Sha1);
        yield return Text($"{side}_key_alg", source, t => of(t)?.KeyAlgorithm);
        yield return Text($"{side}_sig_alg", source, t => of(t)?.SignatureAlgorithm);
        yield return Text($"{side}_notbefore", source, t => of(t)?.NotBeforeText);
        yield return Text($"{side}_notafter", source, t => of(t)?.NotAfterText);
        yield return Entry($"{side}_version", "", SampleType.Sint, source,
            (TlsConnection t, SampleScope _, SampleArguments _, ref Sample s) =>
            {
                s.SetInteger(of(t)?.Version ?? 0);
                return s.Integer > 0;
            });
        yield return Entry($"{side}_s_dn", DistinguishedName, SampleType.Str, source,
            (TlsConnection t, SampleScope c, SampleArguments a, ref Sample s) => Name(of(t)?.Subject, c, a, ref s),
            CheckName);
        yield return Entry($"{side}_i_dn", DistinguishedName, SampleType.Str, source,
            (TlsConnection t, SampleScope c, SampleArguments a, ref Sample s) => Name(of(t)?.Issuer, c, a, ref s),
            CheckName);
        if (side != "f")
        {
            yield return Binary($"{side}_chain_der", source, static t => t.PeerChain);
        }
    }

    /// <summary>
    /// Fetches a distinguished name, or one of its parts by type and occurrence number. A negative number counts from
    /// the end.
    /// </summary>
    private static bool Name(
        IReadOnlyList<NamePart>? name, SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (name is null)
        {
            return false;
        }

        string? text;
        if (arguments[0]?.Text is { Length: > 0 } type)
        {
            var parts = name.Where(p => p.Type.Equals(type, StringComparison.OrdinalIgnoreCase)).ToList();
            long number = arguments.Integer(1, 1);
            text = parts.ElementAtOrDefault((int)(number < 0 ? parts.Count + number : Math.Max(0, number - 1))).Value;
        }
        else if (arguments[2]?.Text == "rfc2253")
        {
            text = string.Join(',', name.Reverse().Select(p => $"{p.Type}={Escaped(p.Value)}"));
        }
        else
        {
            text = CertificateInfo.OnOneLine(name);
        }

        // An embedded NUL is refused, because a server could take "admin\0x" for "admin".
        return text is { Length: > 0 } && !text.AsSpan().TrimEnd('\0').Contains('\0')
            && sample.SetCopy(scope, Encoding.Latin1.GetBytes(text));
    }

    /// <summary>Escapes a value as in RFC 2253, 2.4. Otherwise it could pose as further parts of the name.</summary>
    private static string Escaped(string value) => string.Concat(value.Select((c, i) =>
    {
        if (c is < ' ' or > '~')
        {
            return $"\\{(int)c:X2}";
        }

        bool isSpecial = c is ',' or '+' or '"' or '\\' or '<' or '>' or ';';
        bool isSpecialAtStart = i == 0 && c is '#' or ' ';
        bool isTrailingSpace = i == value.Length - 1 && c == ' ';
        return isSpecial || isSpecialAtStart || isTrailingSpace ? $"\\{c}" : $"{c}";
    }));

    private static string? CheckName(SampleArguments arguments, SampleContext context)
    {
        if (arguments[2]?.Text is null or "" or "rfc2253")
        {
            return null;
        }

        return "the format must be rfc2253, or be left out.";
    }

    private static FetchEntry Text(string name, SampleSource source, Func<TlsConnection, string?> read) =>
        Entry(name, "", SampleType.Str, source,
            (TlsConnection t, SampleScope c, SampleArguments _, ref Sample s) =>
                read(t) is { } text && s.SetCopy(c, text, Encoding.UTF8));

    private static FetchEntry Binary(string name, SampleSource source, Func<TlsConnection, byte[]?> read) =>
        Entry(name, "", SampleType.Bin, source,
            (TlsConnection t, SampleScope c, SampleArguments _, ref Sample s) =>
                read(t) is { Length: > 0 } bytes && s.SetCopy(c, bytes, SampleType.Bin));

    private static FetchEntry Number(string name, SampleSource source, Func<TlsConnection, long> read) =>
        Entry(name, "", SampleType.Sint, source,
            (TlsConnection t, SampleScope _, SampleArguments _, ref Sample s) =>
            {
                s.SetInteger(read(t));
                return true;
            });

    /// <summary>
    /// Creates a boolean fetch that returns false, instead of no sample, on a connection without TLS.
    /// </summary>
    private static FetchEntry Always(string name, SampleSource source, Func<TlsConnection, bool> read) =>
        new($"ssl_{name}", "", SampleType.Bool, source, (SampleScope c, SampleArguments _, ref Sample s) =>
            Bool(Of(c, source) is { } tls && read(tls), ref s));

    private static FetchEntry Entry(
        string name, string arguments, SampleType type, SampleSource source, Read read,
        ArgumentCheck? check = null) =>
        new($"ssl_{name}", arguments, type, PlaceOf(name, source),
            (SampleScope c, SampleArguments a, ref Sample s) => Of(c, source) is { } tls && read(tls, c, a, ref s),
            check);

    /// <summary>
    /// Returns the source to declare. HAProxy declares the server certificate's fetches as client-side.
    /// </summary>
    private static SampleSource PlaceOf(string name, SampleSource source)
    {
        if (name.StartsWith("s_", StringComparison.Ordinal))
        {
            return SampleSource.ClientConnection;
        }

        return source;
    }

    private static TlsConnection? Of(SampleScope scope, SampleSource source)
    {
        if (source == SampleSource.ClientConnection)
        {
            return scope.ClientTls;
        }

        return scope.ServerTls;
    }

    private static bool Bool(bool value, ref Sample sample)
    {
        sample.SetBool(value);
        return true;
    }
}
