using static Buoy.Linux.OpenSslCertificates;

namespace Buoy.Tls;

/// <summary>When a CA's certificate or its revocation list is valid.</summary>
public sealed record TrustPeriod(string Authority, DateTimeOffset Start, DateTimeOffset End);

/// <summary>Says until when a <see cref="TrustStore"/> can verify clients.</summary>
public sealed unsafe class TrustPeriods
{
    /// <summary>By the CA's name. A renewed certificate or list often stands beside the previous one.</summary>
    private readonly Dictionary<string, TrustPeriod> _authorities = [], _lists = [];

    /// <summary>The CA that ends last, of those that have begun.</summary>
    public TrustPeriod? LastAuthority(DateTimeOffset now) =>
        _authorities.Values.Where(a => a.Start <= now).MaxBy(static a => a.End);

    /// <summary>The list that ends first. Nobody renews that of an expired CA, so it is left out.</summary>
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

    /// <summary>One that was installed ahead of its time continues the present one.</summary>
    private static void KeepLater(Dictionary<string, TrustPeriod> all, TrustPeriod period)
    {
        var known = all.GetValueOrDefault(period.Authority, period);
        var later = period.End > known.End ? period : known;
        var earliest = period.Start < known.Start ? period.Start : known.Start;
        all[period.Authority] = later.Start > DateTimeOffset.UtcNow ? later with { Start = earliest } : later;
    }
}
