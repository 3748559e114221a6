using static Buoy.Linux.Crypto.OpenSslCertificates;

namespace Buoy.Tls;

/// <summary>When a CA's certificate or its revocation list is valid.</summary>
public sealed record TrustPeriod(string Authority, DateTimeOffset Start, DateTimeOffset End);

/// <summary>
/// The validity periods of the CAs and CRLs of a <see cref="TrustStore"/>, which limit how long it can verify clients.
/// </summary>
public sealed unsafe class TrustPeriods
{
    /// <summary>
    /// The periods by the CA's name. A file often has a renewed certificate or list next to the previous one.
    /// </summary>
    private readonly Dictionary<string, TrustPeriod> _authorities = [], _lists = [];

    /// <summary>Returns the CA that expires last, among those whose validity has begun.</summary>
    public TrustPeriod? LastAuthority(DateTimeOffset now) =>
        _authorities.Values.Where(a => a.Start <= now).MaxBy(static a => a.End);

    /// <summary>
    /// Returns the CRL that expires first. Nobody renews the CRL of an expired CA, so such a list is ignored.
    /// </summary>
    public TrustPeriod? FirstList(DateTimeOffset now) => _lists.Values
        .Where(l => !_authorities.TryGetValue(l.Authority, out var issuer) || issuer.End > now)
        .MinBy(static l => l.End);

    internal void AddAuthority(nint certificate)
    {
        if (TlsCertificate.FactsOf(certificate) is { } facts)
        {
            KeepLater(_authorities, new(CertificateInfo.OnOneLine(facts.Subject), facts.NotBefore, facts.NotAfter));
        }
    }

    internal void AddList(nint list)
    {
        byte[] der = new byte[Math.Max(0, i2d_X509_CRL(list, null))];
        fixed (byte* start = der)
        {
            byte* next = start;
            _ = der.Length > 0 ? i2d_X509_CRL(list, &next) : 0;
        }

        if (CrlInfo.Read(der, withEntries: false) is { NextAt: { } end } facts)
        {
            KeepLater(_lists, new(CertificateInfo.OnOneLine(facts.Issuer), facts.MadeAt, end));
        }
    }

    /// <summary>
    /// Keeps the period that ends later. If that one has not begun yet, it counts as an extension of the current one.
    /// </summary>
    private static void KeepLater(Dictionary<string, TrustPeriod> all, TrustPeriod period)
    {
        var known = all.GetValueOrDefault(period.Authority, period);
        var later = period.End > known.End ? period : known;
        var earliest = period.Start < known.Start ? period.Start : known.Start;
        all[period.Authority] = later.Start > DateTimeOffset.UtcNow ? later with { Start = earliest } : later;
    }
}
