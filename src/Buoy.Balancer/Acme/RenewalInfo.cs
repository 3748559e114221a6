using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Buoy.Tls;

namespace Buoy.Balancer.Acme;

/// <summary>When the CA wants a certificate renewed (ARI, RFC 9773).</summary>
/// <param name="RenewAt">The suggested time of renewal, or null if the CA suggests none.</param>
/// <param name="NextPoll">When to ask again.</param>
internal sealed record RenewalInfo(DateTimeOffset? RenewAt, DateTimeOffset NextPoll)
{
    private const int Minute = 60, UsualPoll = 6 * 3600, Day = 86400;

    /// <summary>The issuer's key identifier and the serial number (4.1); null if the former is missing.</summary>
    public static string? IdOf(CertificateInfo facts)
    {
        try
        {
            using var certificate = X509CertificateLoader.LoadCertificate(facts.Der);
            if (certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier
                is { } issuer)
            {
                return $"{AcmeKey.Encode(issuer.Span)}.{AcmeKey.Encode(certificate.SerialNumberBytes.Span)}";
            }

            return null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    /// <summary>Queries the CA. Throws <see cref="AcmeException"/> on failure.</summary>
    public static async Task<RenewalInfo> Fetch(AcmeClient client, string id, DateTimeOffset now)
    {
        const string What = "the renewal information";
        if ((await client.Directory()).Member("renewalInfo").Length == 0)
        {
            return new RenewalInfo(null, now.AddSeconds(Day));
        }

        var source = await client.Resource("renewalInfo");
        var response = await client.Get(new Uri($"{source.AbsoluteUri.TrimEnd('/')}/{id}"), What);
        if (Time("start") is not { } start || Time("end") is not { } end || end <= start)
        {
            throw new AcmeException($"{What}: the response has no valid window");
        }

        // The time is pseudo-random within the window (4.2), but the same for each poll, process and node.
        double share = BitConverter.ToUInt16(SHA256.HashData(Encoding.ASCII.GetBytes(id))) / 65536.0;
        double poll = Math.Clamp(response.RetryAfter?.TotalSeconds ?? UsualPoll, Minute, Day);
        return new RenewalInfo(start + ((end - start) * share), now.AddSeconds(poll));

        DateTimeOffset? Time(string name)
        {
            if (!DateTimeOffset.TryParse(
                response.Json.Child("suggestedWindow").Member(name), CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out var time))
            {
                return null;
            }

            return time;
        }
    }
}
