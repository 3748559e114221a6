using Buoy.Replication;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Finds the CA and CRL files whose expiry would make a listener reject its clients' certificates.</summary>
internal static class ClientTrust
{
    /// <summary>X509_V_ERR_CERT_HAS_EXPIRED and X509_V_ERR_CRL_HAS_EXPIRED.</summary>
    private const string CertificateExpired = "10", ListExpired = "12";

    public static IEnumerable<LoadedCertificate> Of(
        ListenerTlsContext listener, CertificateStore store, DateTimeOffset now)
    {
        var verifying = listener.Entries.Where(static e => e.Settings.Verification != ClientVerification.None);
        foreach (var entries in verifying.GroupBy(static e => e.Settings))
        {
            var settings = entries.Key;
            var periods = store.PeriodsOf(entries.Key)!;
            bool isUsed = entries.SelectMany(static e => e.Paths).Select(p => store.Certificates.GetValueOrDefault(p))
                .Any(static c => c is { WasRequested: true } or { WasDefault: true });
            if (periods.LastAuthority(now) is { } last && !Ignores(settings.IgnoredAuthorityErrors, CertificateExpired))
            {
                yield return Entry(settings.Authorities ?? settings.UntoldAuthorities!, last, isUsed)
                    with { Part = ExpiringPart.ClientAuthority };
            }

            // OpenSSL reports an expired list for the client's certificate, and again for its CA.
            bool takesExpiredLists =
                Ignores(settings.IgnoredErrors, ListExpired) && Ignores(settings.IgnoredAuthorityErrors, ListExpired);
            if (periods.FirstList(now) is { } list && !takesExpiredLists)
            {
                yield return Entry(settings.Revocations!, list, isUsed) with { Part = ExpiringPart.RevocationList };
            }
        }
    }

    private static bool Ignores(string? errors, string error) =>
        errors is not null && (errors == "all" || errors.Split(',').Contains(error));

    private static LoadedCertificate Entry(string file, TrustPeriod period, bool isUsed) =>
        new(file, period.Start.ToUnixTimeSeconds(), period.End.ToUnixTimeSeconds(), isUsed, "");
}
