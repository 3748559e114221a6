namespace Buoy.Tls;

/// <summary>Are clients asked for a certificate?</summary>
public enum ClientVerification
{
    None,

    /// <summary>Who shows one must show a good one.</summary>
    Optional,
    Required,
}

/// <summary>What clients of a server's certificate are offered and asked for. Equal settings share contexts.</summary>
public sealed record TlsServerSettings
{
    /// <summary>Bounds of the protocol version as the wire has them (0x0303 = TLS 1.2); 0 = OpenSSL's own.</summary>
    public int Lowest { get; init; }

    /// <inheritdoc cref="Lowest"/>
    public int Highest { get; init; }

    /// <summary>Ciphers up to TLS 1.2, in OpenSSL's language; null = its own.</summary>
    public string? Ciphers { get; init; }

    /// <summary>Cipher suites of TLS 1.3.</summary>
    public string? CipherSuites { get; init; }

    /// <summary>Elliptic curves and other groups.</summary>
    public string? Curves { get; init; }

    /// <summary>Signature algorithms of the handshake; null = OpenSSL's own.</summary>
    public string? Signatures { get; init; }

    /// <summary>Likewise those that clients' certificates may be used with.</summary>
    public string? ClientSignatures { get; init; }

    /// <summary>The client's order of ciphers counts, not ours.</summary>
    public bool ClientChooses { get; init; }

    /// <summary>OpenSSL's level of what is too weak, 0 to 5; null = its own.</summary>
    public int? SecurityLevel { get; init; }

    /// <summary>Connections remember the secrets that somebody needs who is to read them from outside.</summary>
    public bool KeepsSecrets { get; init; }

    /// <summary>DH parameters in PEM, for certificates without their own; null = none.</summary>
    public string? DhParameters { get; init; }

    /// <summary>Without DH parameters: the largest standard group to use, in bits; 0 = no DHE.</summary>
    public int DhBits { get; init; }

    /// <summary>How long a session can be resumed, in seconds; 0 = OpenSSL's default.</summary>
    public int SessionLifetime { get; init; }

    /// <summary>Sessions in the cache at most; 0 = no cache, null = OpenSSL's default.</summary>
    public int? CachedSessions { get; init; }

    /// <summary>Root certificates in a chain are not sent.</summary>
    public bool SkipsRoots { get; init; }

    /// <summary>The handshake travels in QUIC packets (<see cref="QuicHandshake"/>).</summary>
    public bool IsQuic { get; init; }

    /// <summary>No session tickets.</summary>
    public bool NoTickets { get; init; }

    /// <summary>ALPN: the protocols that are offered, best first, separated by commas; null = none.</summary>
    public string? Protocols { get; init; }

    public ClientVerification Verification { get; init; }

    /// <summary>File of the authorities that clients' certificates lead to, and whose names clients are told.</summary>
    public string? Authorities { get; init; }

    /// <summary>File of more of them, whose names are not told.</summary>
    public string? UntoldAuthorities { get; init; }

    /// <summary>No names of authorities are told.</summary>
    public bool NoCaNames { get; init; }

    /// <summary>File of revoked certificates.</summary>
    public string? Revocations { get; init; }

    /// <summary>
    /// Errors of the verification that are let pass, of a client's certificate and of those above it: numbers of
    /// OpenSSL's between commas, or <c>all</c>.
    /// </summary>
    public string? IgnoredErrors { get; init; }

    /// <inheritdoc cref="IgnoredErrors"/>
    public string? IgnoredAuthorityErrors { get; init; }
}
