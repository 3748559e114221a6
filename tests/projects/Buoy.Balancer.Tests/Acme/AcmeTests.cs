using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Buoy.Balancer.Acme;
using Buoy.Tls;

namespace Buoy.Balancer.Tests.Acme;

/// <summary>The protocol against a mock CA. tests/balancer/scripts/tls/ours_acme*.sh run the whole balancer.</summary>
public sealed class AcmeTests : IDisposable
{
    private static readonly AcmeConfig Section = new()
    {
        Name = "own", Directory = new Uri("http://a.test/directory"), AccountKey = "", Curve = "P-256",
    };

    private static readonly DateTimeOffset Now = MockCa.Now;
    private readonly MockCa _ca = new();
    private readonly AcmeKey _account = AcmeKey.Read(AcmeKey.Make(Section));
    private readonly List<TimeSpan> _waits = [];
    private readonly List<PlacedOrder> _placed = [];
    private readonly List<string> _published = [];

    [Theory]
    [InlineData(30, 1440)]
    [InlineData(2, 720)]
    [InlineData(0.1, 100)]
    [InlineData(0, 1440)]
    [InlineData(-0.1, 100)]
    [InlineData(-30, 1440)]
    public void FailingOrder_BacksOff(double daysLeft, double longest) => Assert.Equal([1, 10, 100, longest, longest],
        Enumerable.Range(1, 5).Select(n => ManagedCertificate.PauseAfter(n, TimeSpan.FromDays(daysLeft)).TotalMinutes));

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
    public async Task Order_ThatIsRefused_SaysWhy(string answer, int status, string why)
    {
        _ca.Overrides.Enqueue(("/directory", () => MockCa.Response(status, answer)));
        Assert.Equal(why, (await Failure()).Message);
    }

    [Fact]
    public async Task Order_OfAWildcard_FailsWithTheReason()
    {
        const string OnlyDns = """
            {"status":"pending","wildcard":true,"identifier":{"value":"a.test"},"challenges":[{"type":"dns-01"}]}
            """;
        _ca.Overrides.Enqueue(("/host", () => MockCa.Response(200, OnlyDns)));
        var order = new AcmeOrder(Client(), Section, _account, ["*.a.test"])
        {
            Placed = placed => Add(_placed, placed), Publish = token => Add(_published, token),
        };
        var failure = await Assert.ThrowsAsync<AcmeException>(order.Run);
        Assert.StartsWith("*.a.test: HTTP-01 cannot obtain a wildcard", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Order_WithRelativeLocations_GivesTheChainAndItsKey()
    {
        string pem = await Order().Run();
        Assert.Equal($"{MockCa.Chain}\n{Assert.Single(_placed).Key}", pem);
        Assert.Equal(["token"], _published);
    }

    [Fact]
    public async Task BadNonces_AreRepeatedAtOnce_ButNotForEver()
    {
        _ca.Refuse("/new-order", 5, 400, "badNonce");
        await Order().Run();
        Assert.Empty(_waits);
        _ca.Refuse("/new-order", 100, 400, "badNonce");
        Assert.True((await Failure()).IsTransient);
    }

    [Theory]
    [InlineData(503, "2", 2)]
    [InlineData(429, "0", 1)]
    [InlineData(429, "Sun, 01 Jan 2040 00:00:30 GMT", 30)]
    public async Task ShortRetryAfter_IsWaitedFor(int status, string retryAfter, int seconds)
    {
        _ca.Refuse("/new-order", 1, status, "rateLimited", retryAfter);
        await Order().Run();
        Assert.Equal([TimeSpan.FromSeconds(seconds)], _waits);
    }

    [Theory]
    [InlineData("86400")]
    [InlineData("Mon, 02 Jan 2040 00:00:00 GMT")]
    public async Task LongRetryAfter_EndsTheAttempt(string retryAfter)
    {
        _ca.Refuse("/new-order", 1, 429, "rateLimited", retryAfter);
        Assert.Equal(TimeSpan.FromDays(1), (await Failure(replaces: "old")).RetryAfter);
        Assert.Single(_ca.Payloads("/new-order"));
    }

    [Fact]
    public async Task Order_ThatTheCaNeedsTimeFor_IsResumedWithItsKey()
    {
        _ca.Overrides.Enqueue(("/order", () => MockCa.Response(200, """{"status":"processing"}""", "600")));
        var why = await Failure();
        Assert.Equal((true, TimeSpan.FromMinutes(10)), (why.IsTransient, why.RetryAfter));
        Assert.EndsWith(_placed[0].Key, await Order(earlier: _placed[0]).Run());
        Assert.Single(_ca.Payloads("/new-order"));
        Assert.Single(_ca.Payloads("/finalize"));
    }

    [Theory]
    [InlineData(404, "{}")]
    [InlineData(200, """{"status":"invalid"}""")]
    public async Task EarlierOrder_ThatIsGone_IsReplaced(int status, string body)
    {
        _ca.Overrides.Enqueue(("/gone", () => MockCa.Response(status, body)));
        await Order(earlier: new PlacedOrder(new Uri("http://a.test/gone"), "")).Run();
        Assert.Single(_placed);
    }

    [Theory]
    [InlineData("/challenge")]
    [InlineData("/finalize")]
    public async Task Step_ThatAnotherProcessHasTaken_IsNoFailure(string path)
    {
        _ca.Overrides.Enqueue((path, () =>
        {
            _ca.Handle(path).Dispose();
            return MockCa.Response(403, "{}");
        }));
        Assert.StartsWith(MockCa.Chain, await Order().Run());
    }

    [Fact]
    public async Task Refusal_InLatin1_IsReported()
    {
        _ca.Overrides.Enqueue(("/finalize", () => MockCa.Response(403, "{\"detail\":\"f\u00fcr\"}")));
        var why = await Failure();
        Assert.Equal(("the certificate: f\ufffdr (status 403)", false), (why.Message, why.IsTransient));
    }

    [Fact]
    public async Task Replaces_ThatIsRefused_IsLeftOut()
    {
        _ca.Refuse("/new-order", 1, 409, "alreadyReplaced");
        await Order(replaces: "old").Run();
        Assert.Equal(["old", ""], _ca.Payloads("/new-order").Select(static p => p.Member("replaces")));
    }

    [Fact]
    public async Task Profile_IsOrdered_IfTheCaOffersIt()
    {
        await Order(Section with { Profile = "short" }).Run();
        Assert.Equal("short", Assert.Single(_ca.Payloads("/new-order")).Member("profile"));
        var why = await Assert.ThrowsAsync<AcmeException>(Order(Section with { Profile = "long" }).Run);
        Assert.Equal("the CA has no profile 'long'; it offers classic, short", why.Message);
    }

    [Fact]
    public async Task ExternalAccount_SignsTheKey_OnlyForANewAccount()
    {
        var section = Section with { External = new ExternalAccount("kid-1", [1, 2, 3], "HS384") };
        _ca.Refuse("/new-account", 1, 400, "accountDoesNotExist");
        await Order(section).Run();
        await Order(section).Run();
        var binding = Assert.Single(
            _ca.Payloads("/new-account").Select(static p => p.Child("externalAccountBinding")),
            static b => b.ValueKind == JsonValueKind.Object);
        Assert.Equal("""{"alg":"HS384","url":"http://a.test/new-account","kid":"kid-1"}""",
            MockCa.Decode(binding, "protected").GetRawText());
        Assert.Equal(_account.Public, MockCa.Decode(binding, "payload").GetRawText());
        byte[] signed = Encoding.ASCII.GetBytes($"{binding.Member("protected")}.{binding.Member("payload")}");
        Assert.Equal(AcmeKey.Encode(HMACSHA384.HashData(section.External.MacKey, signed)), binding.Member("signature"));
    }

    /// <summary>The key identifier and serial number of the example in RFC 9773, 4.1.</summary>
    [Fact]
    public void RenewalId_KeepsTheLeadingZeroOfTheSerialNumber()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=a.test", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(
            Convert.FromHexString("69885B6B87464041E1B37B847BA0AE2CDE01C8D4")));
        using var certificate = request.Create(new X500DistinguishedName("CN=ca"),
            X509SignatureGenerator.CreateForECDsa(key), Now, Now.AddDays(1), [0, 0x87, 0x65, 0x43, 0x21]);
        Assert.Equal(
            "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE", RenewalInfo.IdOf(CertificateInfo.Read(certificate.RawData)!));
    }

    [Theory]
    [InlineData(null, 6 * 3600)]
    [InlineData("7200", 7200)]
    [InlineData("1", 60)]
    [InlineData("9999999", 86400)]
    public async Task RenewalInfo_IsATimeInTheWindow_AndTheNextPoll(string? retryAfter, int seconds)
    {
        _ca.Overrides.Enqueue(("/renewal/a.b", () => MockCa.Response(200, Window("02", "04"), retryAfter)));
        var info = await RenewalInfo.Fetch(Client(), "a.b", Now);
        Assert.InRange(info.RenewAt!.Value, Now.AddDays(1), Now.AddDays(3));
        Assert.Equal(Now.AddSeconds(seconds), info.NextPoll);
    }

    [Theory]
    [InlineData("04", "02")]
    [InlineData("02", "99")]
    public async Task RenewalInfo_WithAWrongWindow_IsRefused(string start, string end)
    {
        _ca.Overrides.Enqueue(("/renewal/a.b", () => MockCa.Response(200, Window(start, end))));
        await Assert.ThrowsAsync<AcmeException>(() => RenewalInfo.Fetch(Client(), "a.b", Now));
    }

    public void Dispose() => _account.Dispose();

    private static string Window(string start, string end) =>
        $$$"""{"suggestedWindow":{"start":"2040-01-{{{start}}}T00:00:00Z","end":"2040-01-{{{end}}}T00:00:00.5Z"}}""";

    private AcmeClient Client() => new(new HttpClient(_ca), Section.Directory, time => Add(_waits, time), default);

    private AcmeOrder Order(AcmeConfig? section = null, PlacedOrder? earlier = null, string? replaces = null) =>
        new(Client(), section ?? Section, _account, ["a.test"])
        {
            Earlier = earlier, Replaces = replaces,
            Placed = order => Add(_placed, order), Publish = token => Add(_published, token),
        };

    private Task<AcmeException> Failure(string? replaces = null) =>
        Assert.ThrowsAsync<AcmeException>(Order(replaces: replaces).Run);

    private static Task Add<T>(List<T> list, T item)
    {
        list.Add(item);
        return Task.CompletedTask;
    }
}
