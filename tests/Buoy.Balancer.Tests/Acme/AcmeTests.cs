using System.Security.Cryptography;
using System.Text;
using Buoy.Balancer.Acme;
using Buoy.Balancer.Outbound;

namespace Buoy.Balancer.Tests.Acme;

/// <summary>Accounts' keys, and refused orders. The whole way is tests/scripts/ours_acme.sh.</summary>
public sealed class AcmeTests
{
    private static readonly AcmeConfig Section = new()
    {
        Name = "own", Directory = new Uri("http://a.test/directory"), AccountKey = "", Curve = "P-256",
    };

    /// <summary>The example of RFC 7638, 3.1.</summary>
    [Fact]
    public void Thumbprint_OfAKey_IsThatOfTheStandard()
    {
        const string Modulus = "0vx7agoebGcQSuuPiLJXZptN9nndrQmbXEps2aiAFbWhM78LhWx4cbbfAAtVT86zwu1RK7aPFFxuhDR1L6tSoc"
            + "_BJE"
            + "CPebWKRXjBZCiFV4n3oknjhMstn64tZ_2W-5JsGY4Hc5n9yBXArwl93lqt7_RN5w6Cf0h4QyQ5v-65YGjQR0_FDW2Q"
            + "vzqY368QQMicAtaSqzs8KJZgnYb9c7d0zgdAZHzu6qMQvRL5hajrn1n91CbOpbISD08qNLyrdkt-bFTWhAI4vMQFh6"
            + "WeZu0fM4lFd2NcRwr3XPksINHaQ-G_xBniIqbw0Ls1jF44-csFCur-kEgU8awapJzKnqDKgw";
        using var rsa = RSA.Create(new RSAParameters
        {
            Modulus = System.Buffers.Text.Base64Url.DecodeFromChars(Modulus), Exponent = [1, 0, 1],
        });
        using var key = AcmeKey.Read(rsa.ExportSubjectPublicKeyInfoPem());
        Assert.Equal("NzbLsXh8uDCcd-6MNwXF4W_7noWXFZAfHkxZsRGC9Xs", key.Thumbprint);
    }

    [Theory]
    [InlineData("{}", 200, "http://a.test/directory is no ACME directory: it has no \"newAccount\"")]
    [InlineData("no", 503, "the directory: refused (status 503)")]
    [InlineData(
        "{\"type\":\"urn:ietf:params:acme:error:rateLimited\",\"detail\":\"too many\"}", 429,
        "the directory: too many (status 429)")]
    public void Order_ThatIsRefused_SaysWhy(string answer, int status, string why)
    {
        using var key = AcmeKey.Read(AcmeKey.Make(Section));
        var order = new AcmeOrder(Section, key, ["a.test"], [])
        {
            Reply = new HttpAnswer(status, new Dictionary<string, string>(), Encoding.UTF8.GetBytes(answer)),
        };
        Assert.Equal(why, Assert.Throws<AcmeException>(() => order.Steps().Count()).Message);
    }
}
