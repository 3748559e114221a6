using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Health;

/// <summary>The allowed TLS versions, numbered as in the protocol: 0x0301 is TLS 1.0, and 0x0304 is TLS 1.3.</summary>
/// <param name="Lowest"><c>ssl-min-ver</c>, or 0 if it is not set.</param>
/// <param name="Highest"><c>ssl-max-ver</c>, or 0 if it is not set.</param>
/// <param name="Without">Bits 0 to 4: no-sslv3, no-tlsv10 … no-tlsv13.</param>
public readonly record struct TlsVersions(int Lowest, int Highest, int Without);

/// <summary>
/// A server's TLS settings (configuration manual 5.2), both for its traffic (<c>ssl</c>) and for its health checks.
/// </summary>
public sealed record CheckTls
{
    /// <summary><c>ssl</c>: traffic to the server is encrypted.</summary>
    public bool IsOn { get; init; }

    /// <summary>
    /// Whether the server line or default-server has <c>ssl</c>, so that the runtime API may undo a <c>no-ssl</c>.
    /// </summary>
    public bool IsOffered { get; init; }

    /// <summary><c>sni</c>: the server name for traffic connections, or null.</summary>
    internal SampleExpression? TrafficName { get; init; }

    /// <summary>
    /// <c>sni-auto</c>: the server name that is used in HTTP mode if <see cref="TrafficName"/> is not set.
    /// </summary>
    internal SampleExpression? AutomaticName { get; init; }

    /// <summary>
    /// <c>check-sni-auto</c>: without <c>check-sni</c>, an HTTP check uses its request's host as the server name.
    /// </summary>
    public bool ChecksAskForHost { get; init; }

    /// <summary><c>renegotiate</c>, or null to follow ssl-default-server-options.</summary>
    public bool? Renegotiates { get; init; }

    /// <summary><c>no-ssl-reuse</c>: sessions are not resumed, so every connection does a full handshake.</summary>
    public bool NoReuse { get; init; }

    /// <summary><c>no-tls-tickets</c>, or null to follow ssl-default-server-options.</summary>
    public bool? NoTickets { get; init; }

    /// <summary>
    /// The protocols of <see cref="TrafficProtocols"/> that traffic connections offer, in ALPN's wire format.
    /// </summary>
    public byte[] TrafficWire { get; init; } = [];

    /// <summary>Whether checks use TLS, because of <c>check-ssl</c> or because <c>ssl</c> applies to them.</summary>
    public bool Always { get; init; }

    /// <summary>no-check-ssl: <c>ssl</c> does not apply to checks.</summary>
    public bool HasPlainChecks { get; init; }

    /// <summary><c>verify</c>. Null means required, unless ssl-server-verify overrides that.</summary>
    public bool? Verify { get; init; }

    /// <summary>The path of <c>ca-file</c>. "@system-ca" means the system's CAs.</summary>
    public string? Authorities { get; init; }

    /// <summary>Path of crl-file.</summary>
    public string? Revocations { get; init; }

    /// <summary>The path of <c>crt</c>, the client certificate for servers that request one.</summary>
    public string? Certificate { get; init; }
    public string? Ciphers { get; init; }
    public string? CipherSuites { get; init; }

    /// <summary>curves.</summary>
    public string? Curves { get; init; }

    /// <summary>sigalgs.</summary>
    public string? Signatures { get; init; }

    /// <summary>client-sigalgs.</summary>
    public string? ClientSignatures { get; init; }
    public TlsVersions Versions { get; init; }

    /// <summary>check-sni.</summary>
    public string? ServerName { get; init; }

    /// <summary>verifyhost.</summary>
    public string? VerifyName { get; init; }

    /// <summary><c>check-alpn</c>, or null to use <see cref="TrafficProtocols"/>.</summary>
    public IReadOnlyList<string>? Protocols { get; init; }

    /// <summary>alpn.</summary>
    public IReadOnlyList<string> TrafficProtocols { get; init; } = [];

    /// <summary>The TLS context for connections to the server, or null if neither traffic nor checks use TLS.</summary>
    public BackendTlsContext? Exit { get; init; }

    /// <inheritdoc cref="Exit"/>
    public TlsClientContext? Context => Exit?.Context;

    public TlsClient AsClient() => new(Certificate, Authorities, Revocations, Exit);

    /// <summary>The names of an ALPN list.</summary>
    public static IReadOnlyList<string> ProtocolList(string text) =>
        text.Split(',', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>
    /// Creates the TLS session for a check's connection, from the server line and the connect rule. Returns null if the
    /// connection does not use TLS.
    /// </summary>
    /// <param name="rule">The connect rule, or null if only the server line applies.</param>
    public TlsClientSession? Open(CheckConnect? rule, CheckRun? run = null)
    {
        bool line = rule is null or { Default: true };
        if (Context is null || !(rule is { Tls: true } || (line && Always)))
        {
            return null;
        }

        string? configuredName = rule?.ServerName ?? (line ? ServerName : null);
        string? name = configuredName ?? (ChecksAskForHost ? run?.Host() : null);
        var protocols = rule?.Protocols ?? (line ? Protocols : null) ?? TrafficProtocols;
        return new TlsClientSession(Context, name, name ?? VerifyName, Wire(protocols));
    }

    /// <summary>Returns the check's error message for a server certificate that has the wrong name.</summary>
    public string OtherName(CheckConnect? rule)
    {
        if ((rule?.ServerName ?? (rule is null or { Default: true } ? ServerName : null)) is null)
        {
            return HaproxyTexts.UnconfiguredCertificate;
        }

        return HaproxyTexts.UnexpectedCertificate;
    }

    /// <summary>Encodes protocols in ALPN's wire format, in which each name follows its length.</summary>
    internal static byte[] Wire(IEnumerable<string> protocols) =>
        [.. protocols.Where(p => p.Length < 256).SelectMany(p => (byte[])[(byte)p.Length, .. ByteText.Bytes(p)])];
}
