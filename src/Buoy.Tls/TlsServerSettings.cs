using Buoy.Tls.Quic;

namespace Buoy.Tls;

/// <summary>Are clients asked for a certificate?</summary>
public enum ClientVerification
{
    None,

    /// <summary>A client need not present a certificate, but one that it presents must be valid.</summary>
    Optional,
    Required,
}

/// <summary>The TLS settings for the clients of a certificate. Equal settings share contexts.</summary>
public sealed record TlsServerSettings
{
    /// <summary>
    /// A bound of the protocol version, as a wire value (0x0303 is TLS 1.2). 0 means OpenSSL's default.
    /// </summary>
    public int Lowest { get; init; }

    /// <inheritdoc cref="Lowest"/>
    public int Highest { get; init; }

    /// <summary>The ciphers up to TLS 1.2, in OpenSSL's syntax, or null for its default.</summary>
    public string? Ciphers { get; init; }

    /// <summary>Cipher suites of TLS 1.3.</summary>
    public string? CipherSuites { get; init; }

    /// <summary>Elliptic curves and other groups.</summary>
    public string? Curves { get; init; }

    /// <summary>The signature algorithms of the handshake, or null for OpenSSL's default.</summary>
    public string? Signatures { get; init; }

    /// <summary>The signature algorithms for client certificates, or null for OpenSSL's default.</summary>
    public string? ClientSignatures { get; init; }

    /// <summary>Whether the client's cipher order applies instead of ours.</summary>
    public bool ClientChooses { get; init; }

    /// <summary>OpenSSL's security level, from 0 to 5, or null for its default.</summary>
    public int? SecurityLevel { get; init; }

    /// <summary>Whether connections keep their key log, with which their traffic can be decrypted externally.</summary>
    public bool KeepsSecrets { get; init; }

    /// <summary>The DH parameters in PEM for certificates without their own, or null if there are none.</summary>
    public string? DhParameters { get; init; }

    /// <summary>
    /// The size in bits of the largest standard group to use if there are no DH parameters. 0 disables DHE.
    /// </summary>
    public int DhBits { get; init; }

    /// <summary>How long a session can be resumed, in seconds. 0 means OpenSSL's default.</summary>
    public int SessionLifetime { get; init; }

    /// <summary>
    /// The maximum number of cached sessions. 0 disables the cache, and null means OpenSSL's default.
    /// </summary>
    public int? CachedSessions { get; init; }

    /// <summary>Root certificates in a chain are not sent.</summary>
    public bool SkipsRoots { get; init; }

    /// <summary>The handshake travels in QUIC packets (<see cref="QuicHandshake"/>).</summary>
    public bool IsQuic { get; init; }

    /// <summary>Whether session tickets are disabled.</summary>
    public bool NoTickets { get; init; }

    /// <summary>The ALPN protocols in order of preference, separated by commas, or null for none.</summary>
    public string? Protocols { get; init; }

    public ClientVerification Verification { get; init; }

    /// <summary>
    /// The file of the CAs that verify client certificates, and whose names are sent to clients (ca-file).
    /// </summary>
    public string? Authorities { get; init; }

    /// <summary>A file of further CAs, whose names are not sent to clients (ca-verify-file).</summary>
    public string? UntoldAuthorities { get; init; }

    /// <summary>Whether no CA names are sent to clients.</summary>
    public bool NoCaNames { get; init; }

    /// <summary>The CRL file.</summary>
    public string? Revocations { get; init; }

    /// <summary>
    /// The verification errors to ignore, as comma-separated OpenSSL error numbers or <c>all</c>. One property is for
    /// the client's certificate, and the other for its CAs.
    /// </summary>
    public string? IgnoredErrors { get; init; }

    /// <inheritdoc cref="IgnoredErrors"/>
    public string? IgnoredAuthorityErrors { get; init; }
}
