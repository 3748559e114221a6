namespace Buoy.Balancer.Acme;

/// <summary>An acme section: an authority that gives certificates (configuration manual of 3.2, 12.8).</summary>
public sealed record AcmeConfig
{
    public required string Name { get; init; }

    /// <summary>Where the authority says what it can do.</summary>
    public required Uri Directory { get; init; }

    /// <summary>File of the account's key; made where there is none.</summary>
    public required string AccountKey { get; init; }

    /// <summary>Whom the authority writes to; null = nobody.</summary>
    public string? Contact { get; init; }

    /// <summary>Keys of certificates: RSA, else on a curve.</summary>
    public bool UsesRsa { get; init; }

    /// <summary>Bits of RSA keys.</summary>
    public int Bits { get; init; } = 2048;

    /// <summary>P-256, P-384, P-521.</summary>
    public string Curve { get; init; } = "P-384";

    /// <summary>A certificate's renewal keeps its key.</summary>
    public bool ReusesKey { get; init; }

    /// <summary>
    /// The map that rules answer challenges from: a challenge's token, and the thumbprint of the account's key.
    /// </summary>
    public string? Map { get; init; }

    /// <summary>The kind of certificate to order, among those that the CA offers; null = its default.</summary>
    public string? Profile { get; init; }

    /// <summary>What a new account is bound to; null = nothing.</summary>
    public ExternalAccount? External { get; init; }
}

/// <summary>Credentials that a CA gave for external account binding (RFC 8555, 7.3.4).</summary>
/// <param name="Algorithm">HS256, HS384 or HS512.</param>
public sealed record ExternalAccount(string KeyId, byte[] MacKey, string Algorithm);

/// <summary>A certificate that is had from an authority.</summary>
/// <param name="Name">Its name among the certificates.</param>
/// <param name="Section">The acme section.</param>
/// <param name="Hosts">Whom it is for.</param>
public sealed record AcmeCertificate(string Name, string Section, IReadOnlyList<string> Hosts)
{
    /// <summary>Where it is kept.</summary>
    public required string File { get; init; }
}
