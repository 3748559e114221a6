namespace Buoy.Balancer.Acme;

/// <summary>An acme section: a CA that issues certificates (configuration manual of 3.2, 12.8).</summary>
public sealed record AcmeConfig
{
    public required string Name { get; init; }

    /// <summary>The URL of the CA's ACME directory.</summary>
    public required Uri Directory { get; init; }

    /// <summary>The file of the account's key. It is created if it does not exist.</summary>
    public required string AccountKey { get; init; }

    /// <summary>The account's e-mail address, or null if there is none.</summary>
    public string? Contact { get; init; }

    /// <summary>Whether certificates get RSA keys instead of ECDSA keys.</summary>
    public bool UsesRsa { get; init; }

    /// <summary>The size of RSA keys, in bits.</summary>
    public int Bits { get; init; } = 2048;

    /// <summary>The curve of ECDSA keys: P-256, P-384 or P-521.</summary>
    public string Curve { get; init; } = "P-384";

    /// <summary>Whether a renewed certificate keeps its key.</summary>
    public bool ReusesKey { get; init; }

    /// <summary>
    /// The map from which rules answer challenges. It maps a challenge's token to the thumbprint of the account's key.
    /// </summary>
    public string? Map { get; init; }

    /// <summary>
    /// The kind of certificate to order, among those that the CA offers, or null for the CA's default.
    /// </summary>
    public string? Profile { get; init; }

    /// <summary>The external account that a new account is bound to, or null if there is none.</summary>
    public ExternalAccount? External { get; init; }
}

/// <summary>Credentials that a CA gave for external account binding (RFC 8555, 7.3.4).</summary>
/// <param name="Algorithm">HS256, HS384 or HS512.</param>
public sealed record ExternalAccount(string KeyId, byte[] MacKey, string Algorithm);

/// <summary>A certificate that is ordered from a CA.</summary>
/// <param name="Name">Its name in the certificate store.</param>
/// <param name="Section">The acme section.</param>
/// <param name="Hosts">The host names that it covers.</param>
public sealed record AcmeCertificate(string Name, string Section, IReadOnlyList<string> Hosts)
{
    /// <summary>The file in which it is stored.</summary>
    public required string File { get; init; }
}
