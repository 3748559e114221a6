using Buoy.Balancer.Configuration;
using Buoy.Linux.Files;
using Buoy.Replication;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Lists the <see cref="TlsOffer"/>s of a configuration.</summary>
internal static class TlsOffers
{
    public static void WriteIfAsked(BalancerConfig config)
    {
        if (Environment.GetEnvironmentVariable(TlsOffer.Variable) is not { Length: > 0 } path)
        {
            return;
        }

        using var judge = new OfferJudge(
            config.Certificates, Environment.GetEnvironmentVariable(ReferencedFiles.ServedVariable));
        var offers = judge.Judge(OffersOf(config).ConvertAll(offer => WithOrdered(offer, config)));
        try
        {
            File.WriteAllBytes(path, TlsOffer.Write(offers));
        }
        catch (IOException)
        {
            // A full /run only loses the warnings. It must not block applying the configuration.
            File.Delete(path);
        }
    }

    public static byte[] Of(BalancerConfig config) => TlsOffer.Write(OffersOf(config));

    /// <summary>The file of an ACME certificate may be older than the one that a new balancer will get.</summary>
    private static TlsOffer WithOrdered(TlsOffer offer, BalancerConfig config)
    {
        var ordered = config.Acme.SelectMany(static c => c.Hosts, static (c, host) => (c.Name, Host: host))
            .ToLookup(static order => order.Name, static order => order.Host.ToLowerInvariant());
        return offer with
        {
            Certificates = [.. offer.Certificates.Select(c => c with { Names = [.. c.Names.Union(ordered[c.File])] })],
        };
    }

    /// <summary>A listener that generates certificates has one for each name, and is left out.</summary>
    private static List<TlsOffer> OffersOf(BalancerConfig config)
    {
        var managed = config.Acme.Select(static c => c.Name).ToHashSet();
        return
        [
            .. from bind in config.Binds
               where !config.Proxies[bind.Proxy].Disabled && bind.Tls?.Entrance is { Generator: null }
               group (bind.EndPoint ?? bind.Quic?.EndPoint)?.Port ?? 0 by bind.Tls!.Entrance! into ports
               select new TlsOffer([.. ports],
                   [.. ports.Key.Served().Select(s => Describe(s.Path, s.Use, managed.Contains(s.Path)))]),
        ];
    }

    private static OfferedCertificate Describe(string file, CertificateUse use, bool isManaged)
    {
        var certificate = use.Certificate;
        var facts = use.Certificate.Facts;
        var chain = certificate.IssuerInChain switch
        {
            _ when facts.IsSelfIssued => ChainKind.SelfSigned,
            null => ChainKind.Missing,
            { IsSelfIssued: true } => ChainKind.Root,
            _ => ChainKind.Intermediate,
        };
        return new(file, [.. NamesOf(use)], facts.NotBefore.ToUnixTimeSeconds(), certificate.End.ToUnixTimeSeconds(),
            CertificateInfo.OnOneLine(facts.Issuer), chain, isManaged);
    }

    private static IEnumerable<string> NamesOf(CertificateUse use)
    {
        // Clients ignore the common name if there are alternative names, and it is often not a host name at all.
        var facts = use.Certificate.Facts;
        var hostNames = facts.DnsNames.Count > 0
            ? facts.DnsNames
            : facts.HostNames.Where(static n => n.Contains('.') && !n.Contains(' '));
        var valid = Lower(hostNames);
        var selecting = Lower(use.Names ?? []);
        if (selecting.Contains("*"))
        {
            return valid;
        }

        return valid.Union(selecting).Where(n => TlsOffer.Covers(valid, n) && TlsOffer.Covers(selecting, n));

        static HashSet<string> Lower(IEnumerable<string> names) => [.. names.Select(static n => n.ToLowerInvariant())];
    }
}
