using System.Security.Cryptography;
using System.Text;

namespace Buoy.Tls;

/// <summary>
/// Finds the site's certificate in a file whose parts have any order, or to which a renewal was appended.
/// </summary>
internal static class ChainOrder
{
    /// <summary>Whether each certificate is followed by its issuer, and none renews the first.</summary>
    public static bool IsUsual(List<CertificateInfo> all) =>
        all.Zip(all.Skip(1)).All(static pair => IsIssuer(pair.Second, pair.First))
        && !all.Exists(other => Renews(other, all[0]));

    /// <summary>
    /// Returns the certificate to serve: the first that has a key, or the latest one that can take its place. Null if
    /// none has a key.
    /// </summary>
    public static CertificateInfo? Leaf(List<CertificateInfo> all, Func<CertificateInfo, bool> hasKey)
    {
        if (all.FirstOrDefault(hasKey) is not { } first)
        {
            return null;
        }

        return all.Where(other => Replaces(other, first) && hasKey(other)).MaxBy(static c => c.NotAfter) ?? first;
    }

    /// <summary>Returns the leaf and its issuers in PEM, in the order of RFC 8446, 4.4.2.</summary>
    public static byte[] Pem(CertificateInfo leaf, List<CertificateInfo> all)
    {
        List<CertificateInfo> path = [leaf];
        var rest = all.FindAll(c => c != leaf && !Renews(leaf, c) && !Renews(c, leaf));
        for (int i = 0; i < path.Count; i++)
        {
            var issuers = rest.FindAll(c => IsIssuer(c, path[i]));
            path.AddRange(issuers);
            rest.RemoveAll(issuers.Contains);
        }

        // Other certificates may be meant for some clients, unless they belong to one that is not served.
        var sent = leaf == all[0] ? path.Concat(rest) : path.DistinctBy(static c => Convert.ToHexString(c.Sha1));
        return Encoding.ASCII.GetBytes(
            string.Concat(sent.Select(static c => PemEncoding.WriteString("CERTIFICATE", c.Der) + "\n")));
    }

    /// <summary>Returns the part of a text that begins with each of its private keys.</summary>
    public static IEnumerable<byte[]> Keys(byte[]? pem)
    {
        string text = Encoding.Latin1.GetString(pem ?? []);
        for (int at = text.IndexOf("-----BEGIN ", StringComparison.Ordinal); at >= 0;
            at = text.IndexOf("-----BEGIN ", at + 1, StringComparison.Ordinal))
        {
            string line = text[at..].Split('\n', 2)[0];
            if (line.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            {
                yield return pem![at..];
            }
        }
    }

    /// <summary>
    /// Whether one certificate ends later than another of the same site. Two with different kinds of keys that were
    /// issued together are a pair, and no renewal.
    /// </summary>
    public static bool Renews(CertificateInfo next, CertificateInfo old)
    {
        var margin = next.KeyAlgorithm == old.KeyAlgorithm ? TimeSpan.Zero : TimeSpan.FromDays(1);

        // A private authority is often given the site's name as its own.
        bool isRelated = IsIssuer(next, old) != IsIssuer(old, next) || (next.IsAuthority && !old.IsAuthority);
        return next.NotAfter - old.NotAfter > margin && !isRelated
            && NamesOf(next).Intersect(NamesOf(old), StringComparer.OrdinalIgnoreCase).Any();
    }

    private static bool Replaces(CertificateInfo next, CertificateInfo old) => Renews(next, old)
        && next.NotBefore <= DateTimeOffset.UtcNow
        && !NamesOf(old).Except(NamesOf(next), StringComparer.OrdinalIgnoreCase).Any();

    private static IEnumerable<string> NamesOf(CertificateInfo c) => c.DnsNames.Count > 0 ? c.DnsNames : c.HostNames;

    /// <summary>Names are enough to sort by. <see cref="TrialHandshake"/> shows whether the signatures fit.</summary>
    private static bool IsIssuer(CertificateInfo issuer, CertificateInfo of) => issuer.Subject.SequenceEqual(of.Issuer);
}
