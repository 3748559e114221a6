using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using static Buoy.Features.Web.PageParts;

namespace Buoy.Features.Web;

/// <summary>
/// The certificates that the nodes' balancers have loaded: those with problems first, and then by expiry date.
/// </summary>
internal static class CertificateSection
{
    private const int ShownCertificates = 5, ShownNames = 10, SecondsPerDay = 86_400;

    /// <param name="names">The host names of each certificate file, as this node's balancer has them.</param>
    public static Html Of(ClusterOverview overview, ILookup<string, string> names)
    {
        long now = overview.Now.ToUnixTimeSeconds();
        int reporters = overview.Balancers.Where(static b => b.Balancer.Certificates is not null)
            .DistinctBy(static b => b.Node).Count();
        var loaded = overview.Balancers
            .SelectMany(static b => b.Balancer.Certificates ?? [], static (b, certificate) => (b.Node, certificate));
        var rows = (
            from same in loaded.GroupBy(static c => (c.certificate.File, c.certificate.NotAfter))
            let certificate = same.Select(static c => c.certificate).MaxBy(static c => c.RenewalError is not null)
            let nodes = same.Select(static c => c.Node).Distinct().ToList()
            let health = HealthOf(certificate, now)
            let place = nodes.Count < reporters ? $", only on {string.Join(" and ", nodes)}" : ""
            orderby health descending, certificate.NotAfter, certificate.File
            select Row(Title(certificate, names), certificate.File + place, health, State(certificate, now),
                Detail(certificate))).ToList();
        if (rows.Count == 0)
        {
            return default;
        }

        return Html.Of($"""
            <section id="certificates"><h2>Certificates</h2>
            {Fold(rows, ShownCertificates, "certificates", Table)}</section>
            """);
    }

    private static Health HealthOf(CertificateDiagnostics certificate, long now)
    {
        if (!certificate.IsValid(now))
        {
            return Health.Critical;
        }

        if (certificate.NeedsAttention(now) || certificate.RenewalError is not null)
        {
            return Health.Warning;
        }

        return Health.Good;
    }

    private static string Title(CertificateDiagnostics certificate, ILookup<string, string> names) =>
        (certificate.Part, names[certificate.File].Distinct().ToList()) switch
        {
            (CertificateDiagnostics.ClientAuthority, _) => "The clients' CA",
            (CertificateDiagnostics.RevocationList, _) => "A revocation list",
            (_, []) => Path.GetFileName(certificate.File),
            (_, { Count: > ShownNames } all) =>
                $"{string.Join(", ", all.Take(ShownNames))} and {all.Count - ShownNames} more",
            (_, var all) => string.Join(", ", all),
        };

    private static string State(CertificateDiagnostics certificate, long now)
    {
        if (now < certificate.NotBefore)
        {
            return "not valid yet";
        }

        if (certificate.Refusal is not null)
        {
            return "refused by clients";
        }

        long secondsLeft = certificate.NotAfter - now;
        return secondsLeft switch
        {
            < 0 => "expired",
            < 2 * SecondsPerDay => $"{secondsLeft / 3600} h left",
            _ => $"{secondsLeft / SecondsPerDay} days left",
        };
    }

    private static string Detail(CertificateDiagnostics certificate)
    {
        string part = certificate.Part == CertificateDiagnostics.Intermediate ? ", the end of its intermediate" : "";
        string renewal = certificate.RenewalError is null ? "" : "; its renewal fails";
        return $"{CibTime.FromUnix(certificate.NotAfter):yyyy-MM-dd HH:mm} UTC{part}{renewal}";
    }
}
