using Buoy.Agents.Balancer;
using Buoy.Replication;

namespace Buoy.Agents.Tests;

/// <summary>An apply at the time 100 replaces one certificate.</summary>
public sealed class CertificateWarningTests
{
    private static readonly OfferedCertificate Site =
        new("/a.pem", ["www.a.test"], 0, 200, "/CN=ca", ChainKind.Intermediate, false);

    [Theory]
    [InlineData("shop.a.test", "www.a.test loses its certificate")]
    [InlineData("*.test", "www.a.test loses its certificate")]
    [InlineData("*.a.test", null)]
    public void Name_MustStayCovered(string name, string? text) => Expect(text, Site, Site with { Names = [name] });

    [Fact]
    public void Name_OfAPlaceholderOrAnExpiredCertificate_IsNoLoss()
    {
        Expect(null, Site with { Names = ["old.test"], Chain = ChainKind.SelfSigned }, Site);
        Expect(null, Site with { Names = ["old.test"], NotAfter = 99 }, Site);
    }

    [Theory]
    [InlineData(100, 300, false, null)]
    [InlineData(101, 300, false, "is not valid before")]
    [InlineData(0, 99, false, "expired at")]
    [InlineData(0, 99, true, null)]
    public void NewCertificate_MustBeValid(long start, long end, bool isManaged, string? text) =>
        Expect(text, Site, Site with { NotBefore = start, NotAfter = end, IsManaged = isManaged });

    [Theory]
    [InlineData(ChainKind.Intermediate, ChainKind.Missing, "/CN=ca", "lacks its chain")]
    [InlineData(ChainKind.Missing, ChainKind.Missing, "/CN=other", "lacks its chain")]
    [InlineData(ChainKind.Missing, ChainKind.Missing, "/CN=ca", null)]
    [InlineData(ChainKind.Root, ChainKind.Missing, "/CN=ca", null)]
    [InlineData(ChainKind.SelfSigned, ChainKind.SelfSigned, "/CN=other", null)]
    public void Chain_IsNeeded_UnlessClientsDidWithout(ChainKind before, ChainKind next, string issuer, string? text) =>
        Expect(text, Site with { Chain = before }, Site with { Chain = next, Issuer = issuer, NotAfter = 300 });

    private static void Expect(string? text, OfferedCertificate before, OfferedCertificate next)
    {
        var warnings = CertificateWarnings.Of(new([], [], []) { Offers = TlsOffer.Write([new([443], [before])]) },
            [TlsOffer.LineOf(TlsOffer.Write([new([443], [next])]))], 100);
        Assert.Equal(text is null ? 0 : 1, warnings.Count);
        Assert.All(warnings, w => Assert.Contains(text!, w));
    }
}
