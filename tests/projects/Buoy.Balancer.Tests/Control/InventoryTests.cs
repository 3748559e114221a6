using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Buoy.Balancer.Control.Replication;
using Buoy.Balancer.Loading;
using Buoy.Replication;

namespace Buoy.Balancer.Tests.Control;

/// <summary>What a balancer tells its daemon of its certificates. Times are days from now.</summary>
public sealed class InventoryTests : IDisposable
{
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly Scratch _scratch = new();

    public void Dispose()
    {
        _key.Dispose();
        _scratch.Dispose();
    }

    [Theory]
    [InlineData("server-template s 2 app.test:80 init-addr none", false)]
    [InlineData("server-template s 2 localhost:80", true)]
    [InlineData("server s app.test:80 init-addr none", true)]
    public void Line_KeepsItsState_UnlessItIsASlotThatIsFilledLater(string line, bool keepsState)
    {
        File.WriteAllText(_scratch["cfg"], $"listen l\n bind :80\n {line}\n");
        var config = ConfigurationLoader.Load([_scratch["cfg"]], new LoadOptions()).Config!;
        Assert.Equal([keepsState], InventoryReporter.LinesOf(config).Select(static l => l.KeepsState).Distinct());
    }

    [Theory]
    [InlineData(new[] { 5 }, 5, ExpiringPart.Intermediate)]
    [InlineData(new[] { 500 }, 90, ExpiringPart.Certificate)]
    [InlineData(new[] { -1, 500 }, 90, ExpiringPart.Certificate)]
    public void Certificate_EndsWithItsIntermediate_AndNotWithACrossSignedRoot(int[] ends, int end, ExpiringPart part)
    {
        string chain = string.Concat(ends.Select(days => Issue("ca", "root", days))) + Issue("root", "old root", -9);
        var found = Assert.Single(Report(chain).Certificates);
        Assert.Equal((In(end), part), (found.NotAfter, found.Part));
    }

    [Theory]
    [InlineData("verify required", true)]
    [InlineData("verify none", false)]
    [InlineData("verify optional crt-ignore-err all ca-ignore-err all", false)]
    public void Verification_EndsWithTheLastAuthorityAndTheFirstList(string options, bool counts)
    {
        File.WriteAllText(_scratch["ca"], Issue("old", "old", -5) + Issue("a", "a", 30) + Issue("b", "b", 40));
        File.WriteAllText(_scratch["crl"], List("old", -6) + List("a", -1) + List("a", 3) + List("b", 7));
        var found = Report("", $"{options} ca-file {_scratch["ca"]} crl-file {_scratch["crl"]}").Certificates;
        Assert.Equal(counts ? [(ExpiringPart.ClientAuthority, In(40)), (ExpiringPart.RevocationList, In(3))] : [],
            found.Skip(1).Select(static c => (c.Part, c.NotAfter)));
    }

    [Theory]
    [InlineData("ca", "root", ChainKind.Intermediate)]
    [InlineData("ca", "ca", ChainKind.Root)]
    [InlineData("other", "root", ChainKind.Missing)]
    public void Offer_HasTheNamesAndTheChain(string subject, string issuer, ChainKind chain)
    {
        var offer = Assert.Single(TlsOffer.Read(Report(Issue(subject, issuer, 500)).Offers));
        Assert.Equal([443], offer.Ports);
        Assert.Equal(["www.a.test"], offer.Certificates[0].Names);
        Assert.Equal(chain, offer.Certificates[0].Chain);
    }

    private long In(int days) => _now.AddDays(days).ToUnixTimeSeconds();

    private string Issue(string subject, string issuer, int days)
    {
        using var made = new CertificateRequest($"CN={subject}", _key, HashAlgorithmName.SHA256).Create(
            new X500DistinguishedName($"CN={issuer}"), X509SignatureGenerator.CreateForECDsa(_key), _now.AddDays(-99),
            _now.AddDays(days), [1]);
        return made.ExportCertificatePem() + "\n";
    }

    private string List(string issuer, int days)
    {
        byte[] der = new CertificateRevocationListBuilder().Build(new X500DistinguishedName($"CN={issuer}"),
            X509SignatureGenerator.CreateForECDsa(_key), 1, _now.AddDays(days), HashAlgorithmName.SHA256,
            X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier([1]), _now.AddDays(-99));
        return PemEncoding.WriteString("X509 CRL", der) + "\n";
    }

    private Inventory Report(string chain, string options = "")
    {
        File.WriteAllText(_scratch["pem"], $"{Issue("WWW.a.test", "ca", 90)}{chain}{_key.ExportPkcs8PrivateKeyPem()}");
        File.WriteAllText(_scratch["cfg"], $"frontend f\n bind 127.0.0.1:443 ssl crt {_scratch["pem"]} {options}\n");
        using var rig = new ControlRig(ConfigurationLoader.Load([_scratch["cfg"]]).Config!);
        return Inventory.Read(new InventoryReporter(rig.Plane).Report()!.Body);
    }
}
