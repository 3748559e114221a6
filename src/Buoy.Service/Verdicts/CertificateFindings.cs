using Buoy.Cib;
using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>Reports certificates in use that are refused, expire, fail to renew or are damaged.</summary>
internal static class CertificateFindings
{
    public static IEnumerable<Finding> Of(ClusterOverview o) => [.. Renewals(o), .. Expiries(o), .. Damage(o)];

    private static IEnumerable<Finding> Damage(ClusterOverview o) =>
        from b in o.Balancers
        from damage in b.Balancer.Damage ?? []
        group b.Node by damage into nodes
        select Warning(Reason.DamagedPem, $"A damaged PEM file is in use on {string.Join(", ", nodes.Distinct())}",
            "Its damaged part has no effect, so clients can fail.", "Repair it. Then: buoy apply")
            with { Quote = nodes.Key };

    private static IEnumerable<Finding> Renewals(ClusterOverview o) =>
        from c in o.Balancers.SelectMany(static b => b.Balancer.Certificates ?? [])
            .Where(static c => c.RenewalError is not null).DistinctBy(static c => c.File)
        select Warning(Reason.RenewalFails, $"The renewal of {c.File} by ACME fails", "",
            "Correct that. The order is repeated by itself, and after a reload unless the CA has asked to wait.")
            with { Quote = c.RenewalError, IsCause = !c.IsValid(o.Now.ToUnixTimeSeconds()) };

    /// <summary>
    /// Reports invalid and expiring certificates. One that no client gets does no harm and is skipped, except that a
    /// balancer without clients so far must have a good one.
    /// </summary>
    private static IEnumerable<Finding> Expiries(ClusterOverview o)
    {
        long now = o.Now.ToUnixTimeSeconds();
        var used = o.Balancers.SelectMany(static b => b.Balancer.Certificates ?? []).Where(static c => c.IsUsed)
            .Select(static c => c.File).ToHashSet();
        return from b in o.Balancers
               where o.ActiveNames.Contains(b.Node)
               let all = b.Balancer.Certificates ?? []
               let hasClients = o.Clients.Ports.Any()
               let hasGoodOne = HasGoodServerCertificate(all, now)
               from c in all
               let canDoWithout = hasClients || (hasGoodOne && !VerifiesClients(c))
               where c.NeedsAttention(now)
               where used.Contains(c.File) || !canDoWithout
               select Describe(c, now);
    }

    private static bool HasGoodServerCertificate(IEnumerable<CertificateDiagnostics> certificates, long now) =>
        certificates.Any(c => !VerifiesClients(c) && !c.NeedsAttention(now));

    private static bool VerifiesClients(CertificateDiagnostics c) =>
        c.Part is CertificateDiagnostics.ClientAuthority or CertificateDiagnostics.RevocationList;

    private static Finding Describe(CertificateDiagnostics c, long now)
    {
        if (c.Refusal is not null && c.IsValid(now))
        {
            return Doubt(Reason.CertificateInvalid, $"Clients refuse the certificate {c.File}", "",
                "Replace it or repair its chain, or remove it if no site needs it. Then: buoy apply")
                with { Quote = c.Refusal, IsCause = true, DeniesFailover = true };
        }

        const string Renew = "Renew it, or remove it if no site needs it. Then: buoy apply";
        string title = c.Part switch
        {
            CertificateDiagnostics.Intermediate when now >= c.NotBefore => $"The intermediate certificate in {c.File}",
            CertificateDiagnostics.ClientAuthority => $"The last CA certificate in {c.File}",
            CertificateDiagnostics.RevocationList => $"The revocation list {c.File}",
            _ => $"The certificate {c.File}",
        };
        if (c.IsValid(now))
        {
            string overdue = c.Part is null && c.RenewalError is null
                ? "If a job such as certbot renews it, that is overdue: see that it still runs on a node." : "";
            return Warning(Reason.CertificateExpiring, $"{title} expires at {Time(c.NotAfter)}", overdue, Renew);
        }

        string state;
        string advice;
        if (now > c.NotAfter)
        {
            state = $"expired at {Time(c.NotAfter)}";
            advice = Renew;
        }
        else
        {
            state = $"is not valid before {Time(c.NotBefore)}";
            advice = "Check this node's clock, or go back to the previous one.";
        }

        string effect = VerifiesClients(c) ? "Clients with a certificate are rejected."
            : "Clients that verify it fail.";
        return Doubt(Reason.CertificateInvalid, $"{title} {state}", effect, advice)
            with { IsCause = true, DeniesFailover = true };
    }

    private static string Time(long seconds) => $"{CibTime.FromUnix(seconds):yyyy-MM-dd HH:mm} UTC";
}
