using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Buoy.Tls;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>
/// Fetches on handshake data that is kept only if the configuration asks for it (manual 7.3.4): the ClientHello
/// (tune.ssl.capture-buffer-size) and the secrets (tune.ssl.keylog).
/// </summary>
internal static class TlsCaptureFetches
{
    private const int Groups = 10, PointFormats = 11, Signatures = 13, Versions = 43;

    private delegate ReadOnlySpan<byte> Part(TlsHello hello);

    public static IEnumerable<FetchEntry> Entries() =>
    [
        Numbers("cipherlist_bin", static h => h.Ciphers), Numbers("extlist_bin", ExtensionsOf),
        Numbers("eclist_bin", static h => h.ListOf(Groups, 2)),
        Numbers("sigalgs_bin", static h => h.ListOf(Signatures, 2)) with { Type = SampleType.Bin },
        Numbers("supported_versions_bin", static h => h.ListOf(Versions, 1)) with { Type = SampleType.Bin },
        Entry("ecformats_bin", "", SampleType.Str, static (TlsConnection _, TlsHello hello, SampleScope c,
            SampleArguments _, ref Sample s) => s.SetCopy(c, hello.ListOf(PointFormats, 1), SampleType.Bin)),
        Entry("cipherlist_hex", "[integer]", SampleType.Bin, static (TlsConnection _, TlsHello hello, SampleScope c,
            SampleArguments a, ref Sample s) =>
            s.SetCopy(c, Encoding.ASCII.GetBytes(Convert.ToHexString(Kept(hello.Ciphers, a, c))))),
        Entry("cipherlist_str", "[integer]", SampleType.Str, Names),
        Entry("cipherlist_xxh", "", SampleType.Sint, static (TlsConnection _, TlsHello hello, SampleScope _,
            SampleArguments _, ref Sample s) => Number((long)XxHash64.HashToUInt64(hello.Ciphers), ref s)),
        Entry("protocol_hello_id", "", SampleType.Sint, static (TlsConnection _, TlsHello hello, SampleScope _,
            SampleArguments _, ref Sample s) => Number(hello.Version, ref s)),
        .. new[]
        {
            "client_early_traffic_secret", "client_handshake_traffic_secret", "client_traffic_secret_0",
            "early_exporter_secret", "exporter_secret", "server_handshake_traffic_secret", "server_traffic_secret_0",
        }.SelectMany(static name => (FetchEntry[])[Secret(name, ofServer: false), Secret(name, ofServer: true)]),
    ];

    private delegate bool Read(
        TlsConnection tls, TlsHello hello, SampleScope scope, SampleArguments arguments, ref Sample sample);

    /// <summary>
    /// Creates a fetch for a list of numbers. Its declared type is HAProxy's, but the sample is always binary.
    /// </summary>
    private static FetchEntry Numbers(string name, Part part) => Entry(name, "[integer]", SampleType.Str,
        (TlsConnection _, TlsHello hello, SampleScope c, SampleArguments a, ref Sample s) =>
            s.SetCopy(c, Kept(part(hello), a, c), SampleType.Bin));

    private static bool Names(
        TlsConnection tls, TlsHello hello, SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        byte[] ciphers = Kept(hello.Ciphers, arguments, scope);
        var names = Enumerable.Range(0, ciphers.Length / 2).Select(
            i => BinaryPrimitives.ReadUInt16BigEndian(ciphers.AsSpan(2 * i)))
            .Select(n => tls.CipherName(n) ?? FormattableString.Invariant($"UNKNOWN({n:x4})"));
        return sample.SetCopy(scope, Encoding.ASCII.GetBytes(string.Join(',', names)));
    }

    /// <summary>
    /// Returns as many two-byte numbers as the capture buffer holds, without GREASE values (RFC 8701) if the argument
    /// is 1.
    /// </summary>
    private static byte[] Kept(ReadOnlySpan<byte> all, SampleArguments arguments, SampleScope scope)
    {
        int max = scope.Settings?.CapturedHello ?? all.Length;
        var kept = new List<byte>(all.Length);
        for (int i = 0; i + 1 < Math.Min(all.Length, max); i += 2)
        {
            bool meaningless = (all[i] & 0x0F) == 0x0A && all[i] == all[i + 1];
            if (!meaningless || arguments.Integer(0, 0) != 1)
            {
                kept.AddRange(all.Slice(i, 2));
            }
        }

        return [.. kept];
    }

    private static ReadOnlySpan<byte> ExtensionsOf(TlsHello hello)
    {
        var types = new List<byte>();
        for (var e = hello.Extensions; e.Length >= 4;)
        {
            types.AddRange(e[..2]);
            int length = 4 + BinaryPrimitives.ReadUInt16BigEndian(e[2..]);
            e = e[Math.Min(e.Length, length)..];
        }

        return types.ToArray();
    }

    private static FetchEntry Secret(string name, bool ofServer)
    {
        string keyword = $"ssl_{(ofServer ? 'b' : 'f')}c_{name}";
        var source = ofServer ? SampleSource.ServerConnection : SampleSource.ClientConnection;
        return new(keyword, "", SampleType.Str, source, (SampleScope c, SampleArguments _, ref Sample s) =>
        {
            var tls = ofServer ? c.ServerTls : c.ClientTls;
            var line = tls?.Secrets.FirstOrDefault(l => l.StartsWith(name + " ", StringComparison.OrdinalIgnoreCase));
            return line is not null && s.SetCopy(c, Encoding.ASCII.GetBytes(line[(line.LastIndexOf(' ') + 1)..]));
        });
    }

    private static FetchEntry Entry(string name, string arguments, SampleType type, Read read) => new(
        $"ssl_fc_{name}", arguments, type, SampleSource.ClientConnection,
        (SampleScope c, SampleArguments a, ref Sample s) => c.ClientTls is { Hello: { } bytes } tls
            && TlsHello.Read(bytes, out var hello) == HelloResult.Found && read(tls, hello, c, a, ref s));

    private static bool Number(long value, ref Sample sample)
    {
        sample.SetInteger(value);
        return true;
    }
}
