using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Buoy.Balancer.Acme;

/// <summary>Creates certificate signing requests and placeholder certificates.</summary>
internal static class CertificateOrders
{
    /// <summary>The request (PKCS #10, DER) for a certificate of these hosts.</summary>
    public static byte[] Request(IReadOnlyList<string> names, AsymmetricAlgorithm key) =>
        For(names, key).CreateSigningRequest();

    /// <summary>
    /// Returns a self-signed certificate with its key, in PEM. Listeners use it until the CA has issued a real one. It
    /// is due for renewal at once, and valid for a year, because probes verify its dates until DNS has the name.
    /// </summary>
    public static byte[] Temporary(IReadOnlyList<string> names)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = DateTimeOffset.UtcNow;
        using var made = For(names, key).CreateSelfSigned(now.AddYears(-3), now.AddYears(1));
        return Encoding.ASCII.GetBytes($"{made.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
    }

    private static CertificateRequest For(IReadOnlyList<string> names, AsymmetricAlgorithm key)
    {
        var subject = new X500DistinguishedName($"CN=\"{names[0]}\"");
        var request = key is ECDsa curve ? new CertificateRequest(subject, curve, HashAlgorithmName.SHA256)
            : new CertificateRequest(subject, (RSA)key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var all = new SubjectAlternativeNameBuilder();
        foreach (string name in names)
        {
            all.AddDnsName(name);
        }

        request.CertificateExtensions.Add(all.Build());
        return request;
    }
}
