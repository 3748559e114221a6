using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Health;

/// <summary>Bounds of the protocol version, as the wire has them: 0x0301 is TLS 1.0, 0x0304 is TLS 1.3.</summary>
/// <param name="Lowest">ssl-min-ver; 0 = not said.</param>
/// <param name="Highest">ssl-max-ver; 0 = not said.</param>
/// <param name="Without">Bits 0 to 4: no-sslv3, no-tlsv10 … no-tlsv13.</param>
public readonly record struct TlsVersions(int Lowest, int Highest, int Without);

/// <summary>TLS of a server (configuration manual 5.2): of its traffic (<c>ssl</c>) and of its health checks.</summary>
public sealed record CheckTls
{
    /// <summary>ssl: its traffic is encrypted.</summary>
    public bool IsOn { get; init; }

    /// <summary>Its line or default-server says <c>ssl</c>, so the runtime API may undo a <c>no-ssl</c>.</summary>
    public bool IsOffered { get; init; }

    /// <summary>sni: the name that traffic asks for; null = none.</summary>
    internal SampleExpression? TrafficName { get; init; }

    /// <summary>sni-auto: what stands in for a missing <see cref="TrafficName"/> in HTTP mode.</summary>
    internal SampleExpression? AutomaticName { get; init; }

    /// <summary>check-sni-auto: without check-sni, an HTTP check asks for the host of its request.</summary>
    public bool ChecksAskForHost { get; init; }

    /// <summary>renegotiate; null = as ssl-default-server-options says.</summary>
    public bool? Renegotiates { get; init; }

    /// <summary>no-ssl-reuse: every connection agrees on keys of its own.</summary>
    public bool NoReuse { get; init; }

    /// <summary>no-tls-tickets; null = as ssl-default-server-options says.</summary>
    public bool? NoTickets { get; init; }

    /// <summary>What traffic offers of <see cref="TrafficProtocols"/>, as the wire has it.</summary>
    public byte[] TrafficWire { get; init; } = [];

    /// <summary>check-ssl, or what <c>ssl</c> means for checks.</summary>
    public bool Always { get; init; }

    /// <summary>no-check-ssl: <c>ssl</c> does not apply to checks.</summary>
    public bool HasPlainChecks { get; init; }

    /// <summary>verify; null = required, unless ssl-server-verify says otherwise.</summary>
    public bool? Verify { get; init; }

    /// <summary>Path of ca-file; @system-ca = what the system trusts.</summary>
    public string? Authorities { get; init; }

    /// <summary>Path of crl-file.</summary>
    public string? Revocations { get; init; }

    /// <summary>Path of crt: shown to servers that ask for a certificate.</summary>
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

    /// <summary>check-alpn; null = <see cref="TrafficProtocols"/>.</summary>
    public IReadOnlyList<string>? Protocols { get; init; }

    /// <summary>alpn.</summary>
    public IReadOnlyList<string> TrafficProtocols { get; init; } = [];

    /// <summary>What sessions are opened with; null = neither traffic nor checks use TLS.</summary>
    public BackendTlsContext? Exit { get; init; }

    /// <inheritdoc cref="Exit"/>
    public TlsClientContext? Context => Exit?.Context;

    public TlsClient AsClient() => new(Certificate, Authorities, Revocations, Exit);

    /// <summary>The names of an ALPN list.</summary>
    public static IReadOnlyList<string> ProtocolList(string text) =>
        text.Split(',', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>
    /// A session for a connection of a check, as the server line and a connect rule say; null where it is not to be
    /// encrypted.
    /// </summary>
    /// <param name="rule">null = the server line alone says how to connect.</param>
    public TlsClientSession? Open(CheckConnect? rule, CheckRun? run = null)
    {
        bool line = rule is null or { Default: true };
        if (Context is null || !(rule is { Tls: true } || (line && Always)))
        {
            return null;
        }

        string? name = rule?.ServerName ?? (line ? ServerName : null) ?? (ChecksAskForHost ? run?.Host() : null);
        var protocols = rule?.Protocols ?? (line ? Protocols : null) ?? TrafficProtocols;
        return new TlsClientSession(Context, name, name ?? VerifyName, Wire(protocols));
    }

    /// <summary>The text of a check whose server has a certificate for another name.</summary>
    public string OtherName(CheckConnect? rule)
    {
        if ((rule?.ServerName ?? (rule is null or { Default: true } ? ServerName : null)) is null)
        {
            return "Server presented an SSL certificate different from the configured one";
        }

        return "Server presented an SSL certificate different from the expected one";
    }

    /// <summary>Protocols as the wire has them: each name behind its length.</summary>
    internal static byte[] Wire(IEnumerable<string> protocols) =>
        [.. protocols.Where(p => p.Length < 256).SelectMany(p => (byte[])[(byte)p.Length, .. ByteText.Bytes(p)])];
}
