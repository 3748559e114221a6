using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Buoy.Features.Witness;

namespace Buoy.Features.Tests;

public sealed class LeaseTrustTests
{
    [Theory]
    [InlineData("the authority", true)]
    [InlineData("the authority, sent with its root", true)]
    [InlineData("the authority, expired", false)]
    [InlineData("another key under its name", false)]
    [InlineData("another key under its name, sent along", false)]
    [InlineData("its root, sent along", false)]
    public void Server_IsTrusted_OnlyIfTheIntermediateAuthorityHasSignedIt(string signer, bool isTrusted)
    {
        using X509Certificate2 root = Make("company", null), authority = Make("kubernetes", root);
        using var other = Make("kubernetes", root);
        var issuer = signer.StartsWith("the", StringComparison.Ordinal) ? authority
            : signer.StartsWith("its", StringComparison.Ordinal) ? root : other;
        using var server = Make("apiserver", issuer, signer.EndsWith("expired", StringComparison.Ordinal) ? -1 : 1);
        var trust = LeaseApi.Trust(Convert.ToBase64String(Encoding.UTF8.GetBytes(authority.ExportCertificatePem())));
        using var chain = new X509Chain { ChainPolicy = trust.Clone() };
        if (signer.Contains("sent", StringComparison.Ordinal))
        {
            chain.ChainPolicy.ExtraStore.AddRange((X509Certificate2[])[authority, issuer, root]);
        }

        Assert.Equal(isTrusted, chain.Build(server) || LeaseApi.IsAnchored(chain, trust));
    }

    private static X509Certificate2 Make(string name, X509Certificate2? issuer, int days = 9)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        var today = new DateTimeOffset(DateTime.UtcNow.Date);
        return issuer is null ? request.CreateSelfSigned(today.AddDays(-5), today.AddDays(99))
            : request.Create(issuer, today.AddDays(-5), today.AddDays(2 * days), [1]).CopyWithPrivateKey(key);
    }
}
