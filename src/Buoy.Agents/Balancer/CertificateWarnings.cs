using Buoy.Replication;

namespace Buoy.Agents.Balancer;

/// <summary>Warns if clients that verify the running certificates would refuse those that an apply installs.</summary>
public static class CertificateWarnings
{
    private const int MaxNamed = 5;

    /// <param name="output">
    /// The output of the configuration check of the new files. Only an apply's check lists certificates.
    /// </param>
    /// <param name="now">Seconds since 1970.</param>
    public static List<string> Of(Inventory? running, IEnumerable<string> output, long now)
    {
        if (running is not { Offers.Length: > 0 } || TlsOffer.ListedIn(output) is not { Length: > 0 } listed)
        {
            return [];
        }

        if (listed.AsSpan().SequenceEqual(running.Offers))
        {
            return [];
        }

        var before = TlsOffer.Read(running.Offers);
        var next = TlsOffer.Read(listed);
        var warnings = Flaws(CertificatesOf(before), CertificatesOf(next), now)
            .Concat(before.SelectMany(listener => LostNames(listener, next, now)));
        return ReloadWarnings.Limited(MaxNamed, warnings, "more warnings about certificates");
    }

    /// <summary>Returns those of the warnings that mean that a name loses the valid certificate that it has.</summary>
    /// <param name="retired">The names that are meant to lose it.</param>
    public static List<string> Losses(
        Inventory? running, IEnumerable<string> output, long now, IReadOnlyList<string>? retired = null)
    {
        if (running is not { Offers.Length: > 0 } || TlsOffer.ListedIn(output) is not { Length: > 0 } listed)
        {
            return [];
        }

        var before = TlsOffer.Read(running.Offers);
        var next = TlsOffer.Read(listed);
        var served = CertificatesOf(before);
        var valid = served.Where(c => c.NotBefore <= now && now <= c.NotAfter && c.Chain != ChainKind.SelfSigned)
            .SelectMany(static c => c.Names).ToHashSet();
        var successors = CertificatesOf(next).FindAll(c => c.Names.Any(valid.Contains));
        var losses = Flaws(served, successors, now)
            .Concat(before.SelectMany(listener => LostNames(listener, next, now, retired)));
        return ReloadWarnings.Limited(MaxNamed, losses, "more names lose their certificate");
    }

    /// <summary>
    /// Returns each running certificate's file for which the apply has a later one, and when that ends.
    /// </summary>
    public static IEnumerable<(string File, long NotAfter)> Renewals(
        Inventory? running, IEnumerable<string> output, long now)
    {
        if (running is not { Offers.Length: > 0 } || TlsOffer.ListedIn(output) is not { Length: > 0 } listed)
        {
            return [];
        }

        var before = CertificatesOf(TlsOffer.Read(running.Offers)).DistinctBy(static c => c.File).ToList();
        var next = CertificatesOf(TlsOffer.Read(listed));
        var replaced = before.ExceptBy(next.Select(static c => (c.File, c.NotAfter)), static c => (c.File, c.NotAfter));
        var added = next.ExceptBy(before.Select(static c => (c.File, c.NotAfter)), static c => (c.File, c.NotAfter))
            .Where(c => c.NotBefore <= now && !c.IsManaged)
            .SelectMany(static c => c.Names, static (c, name) => (c, name))
            .ToLookup(static p => p.name, static p => p.c);
        return from old in replaced
               let renewed = old.Names.SelectMany(name => added[name]).FirstOrDefault(c => Renews(c, old))
               where renewed is not null
               select (old.File, renewed.NotAfter);
    }

    /// <summary>Returns the warnings for a certificate that has no predecessor.</summary>
    public static IEnumerable<string> OfFirst(OfferedCertificate first, long now) => Flaws([], [first], now);

    private static bool Renews(OfferedCertificate next, OfferedCertificate old) =>
        next.NotAfter > old.NotAfter && (next.Chain != ChainKind.SelfSigned || old.Chain == ChainKind.SelfSigned);

    private static List<OfferedCertificate> CertificatesOf(IEnumerable<TlsOffer> listeners) =>
        [.. listeners.SelectMany(static l => l.Certificates)];

    private static IEnumerable<string> LostNames(
        TlsOffer listener, List<TlsOffer> next, long now, IReadOnlyList<string>? retired = null)
    {
        // A port that closes or loses TLS has its own warning.
        var successors = next.FindAll(l => l.Ports.Any(listener.Ports.Contains));
        if (successors.Count == 0)
        {
            return [];
        }

        var offered = CertificatesOf(successors);
        var names = offered.SelectMany(static c => c.Names).ToHashSet();
        bool staysSelfSigned = offered.Exists(static c => c is { Chain: ChainKind.SelfSigned, IsManaged: false });
        return from c in listener.Certificates
               let wasPlaceholder = c.Chain == ChainKind.SelfSigned && !staysSelfSigned
               where c.NotAfter >= now && !wasPlaceholder
               from name in c.Names
               where !TlsOffer.Covers(names, name) && retired?.Contains(name) != true
               select $"{name} loses its certificate, which was in {c.File}";
    }

    private static IEnumerable<string> Flaws(List<OfferedCertificate> before, List<OfferedCertificate> next, long now)
    {
        var known = before.Select(static c => (c.File, c.NotBefore, c.NotAfter)).ToHashSet();

        // Clients have accepted these issuers without an intermediate certificate, as with a private root CA.
        var trusted = before.Where(static c => c.Chain != ChainKind.Intermediate).Select(c => c.Issuer).ToHashSet();
        foreach (var c in next.Where(static c => !c.IsManaged))
        {
            bool isNew = !known.Contains((c.File, c.NotBefore, c.NotAfter));
            if (isNew && now > c.NotAfter)
            {
                yield return $"a certificate in {c.File} expired at {Time(c.NotAfter)}";
            }
            else if (isNew && now < c.NotBefore)
            {
                yield return $"the certificate {c.File} is not valid before {Time(c.NotBefore)}";
            }

            if (c.Chain == ChainKind.Missing && !trusted.Contains(c.Issuer))
            {
                yield return $"the certificate {c.File} lacks its chain, so clients fail unless they trust {c.Issuer}";
            }
            else if (c.Refusal != "")
            {
                yield return $"a client refuses the certificate {c.File}: {c.Refusal}";
            }
        }
    }

    private static string Time(long seconds) => $"{DateTimeOffset.FromUnixTimeSeconds(seconds):yyyy-MM-dd HH:mm} UTC";
}
