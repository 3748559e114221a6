using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;
using Buoy.Tls;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>Lists and certificates as people save and join them.</summary>
public sealed class SavedFileTests : IDisposable
{
    private readonly Scratch _scratch = new();
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;
    private readonly Dictionary<string, ECDsa> _keys = [];

    public void Dispose()
    {
        _keys.Values.ToList().ForEach(static key => key.Dispose());
        _scratch.Dispose();
    }

    [Theory]
    [InlineData("utf-16", "\ufeff/a\r\n/ü\r\n", null)]
    [InlineData("utf-8", "\ufeff/a\n/ü", null)]
    [InlineData("utf-8", "/a\r/ü\r", null)]
    [InlineData("utf-16", "/a\r\n/ü\r\n", "line 1 .* a NUL byte")]
    [InlineData("utf-8", "/a\n\ufeff/ü\n", "line 2 .* a byte order mark")]
    public void List_IsReadAsItWasSaved_OrRefused(string encoding, string text, string? refusal)
    {
        File.WriteAllBytes(_scratch["list"], Encoding.GetEncoding(encoding).GetBytes(text));
        var list = new PatternStore().Open(_scratch["list"], values: false, default, out string error);
        Assert.Matches(refusal ?? "^$", error);
        var entries = list?.Elements().Select(static entry => Encoding.UTF8.GetString(entry.Key)) ?? [];
        Assert.Equal(refusal is null ? "/a /ü" : "", string.Join(' ', entries));
    }

    [Fact]
    public void List_WithAMark_KeepsBytesThatAreNoUtf8()
    {
        File.WriteAllBytes(_scratch["list"], [.. Encoding.UTF8.Preamble, .. Encoding.Latin1.GetBytes("/ü\n")]);
        var list = new PatternStore().Open(_scratch["list"], values: false, default, out _);
        Assert.Equal("/ü", Encoding.Latin1.GetString(list!.Elements().Single().Key));
    }

    [Fact]
    public void ListedPath_WithABlank_ClosesOnlyItsProxyAtAClustersStart()
    {
        File.WriteAllText(_scratch["list"], "/admin \n");
        File.WriteAllText(_scratch["cfg"], "frontend f\n mode http\n bind :80\n"
            + $" acl a path_beg -f {_scratch["list"]}\n http-request deny if a\nfrontend g\n bind :81\n");
        var loaded = ConfigurationLoader.Load([_scratch["cfg"]], new() { SurvivesMistakes = true });
        Assert.Equal(["f"], loaded.Config!.ClosedProxies);
    }

    [Theory]
    [InlineData(" acl a path_beg -f LIST\n", "ends with a blank")]
    [InlineData(" acl a hdr_sub(user-agent) -f LIST\n", null)]
    [InlineData(" # old\r http-request deny\n", "lone CR")]
    public void Line_ThatWouldDenyNothing_IsAnError(string lines, string? error)
    {
        File.WriteAllText(_scratch["list"], "/admin \n");
        string rules = lines.Replace("LIST", _scratch["list"]);
        File.WriteAllText(_scratch["cfg"], $"frontend f\n mode http\n bind :80\n{rules}");
        var loaded = ConfigurationLoader.Load([_scratch["cfg"]]);
        Assert.Equal(error is null, loaded.Config is not null);
        Assert.Contains(error ?? "", string.Concat(loaded.Diagnostics.Select(static d => d.Text)));
    }

    [Theory]
    [InlineData("root ca old old.key", 20, false)]
    [InlineData("old ca old.key new ca new.key", 90, false)]
    [InlineData("old ca new ca new.key", 90, false)]
    [InlineData("new ca new.key old ca old.key", 90, false)]
    [InlineData("old ca old.key new ca", 20, true)]
    [InlineData("old ca old.key other other.key", 20, false)]
    public void Certificate_IsFoundInAnyOrder_AndARenewalWins(string parts, int days, bool isDamage)
    {
        var store = new CertificateStore();
        var loaded = Load(store, parts);
        Assert.Equal(days, Math.Round((loaded.Facts.NotAfter - _now).TotalDays));
        Assert.Equal("/CN=ca", CertificateInfo.OnOneLine(loaded.Chain[0].Subject));
        Assert.Equal(isDamage, store.Damage.Count > 0);
    }

    [Fact]
    public void Authority_WithTheSitesName_IsNoRenewal()
    {
        var store = new CertificateStore();
        Assert.Equal(2, Load(store, "old ca namesake old.key").Chain.Count);
        Assert.Empty(store.Damage);
    }

    [Theory]
    [InlineData("old ca root old.key", null)]
    [InlineData("old ca old.key", null)]
    [InlineData("old impostor old.key", "signature|another certificate")]
    [InlineData("deep sub root deep.key", "lacks /CN=ca")]
    [InlineData("client ca client.key", "purpose")]
    public void Handshake_RefusesWhatAClientWould(string parts, string? refusal)
    {
        var loaded = Load(new(), parts);
        using var client = new TrialHandshake();
        Assert.Matches(refusal ?? "^$", client.Judge(loaded).Refusal ?? "");
    }

    [Theory]
    [InlineData("old ca root old.key", null)]
    [InlineData("old old.key", null)]
    [InlineData("namesake namesake.key", null)]
    [InlineData("old ca expired-root old.key", null)]
    [InlineData("public ca public.key", null)]
    [InlineData("public public.key", "lacks /CN=ca")]
    [InlineData("old impostor old.key", "signature|another certificate")]
    [InlineData("client ca client.key", "purpose")]
    public void HandshakeWithoutAuthorities_RefusesOnlyWhatNoClientTakes(string parts, string? refusal)
    {
        var loaded = Load(new(), parts);
        using var client = new TrialHandshake(hasAuthorities: false);
        Assert.Matches(refusal ?? "^$", client.Judge(loaded).Refusal ?? "");
    }

    [Theory]
    [InlineData(1, "^$")]
    [InlineData(2, "weak")]
    public void SmallKey_IsRefused_OnlyAboveItsSecurityLevel(int level, string refusal)
    {
        Assert.Null(TlsLibrary.Problem);
        using var key = RSA.Create(1024);
        var request = new CertificateRequest("CN=www.a.test", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        using var made = request.CreateSelfSigned(_now.AddDays(-1), _now.AddDays(9));
        string pem = $"{made.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
        using var loaded = TlsCertificate.Read(new(Encoding.ASCII.GetBytes(pem)), out _);
        using var client = new TrialHandshake(hasAuthorities: false, level);
        Assert.Matches(refusal, client.Judge(loaded!).Refusal ?? "");
    }

    [Fact]
    public void PlaceholderOfAcme_IsNotRefused()
    {
        Assert.Null(TlsLibrary.Problem);
        byte[] pem = Buoy.Balancer.Acme.CertificateOrders.Temporary(["www.a.test"]);
        using var placeholder = TlsCertificate.Read(new(pem), out _);
        using var client = new TrialHandshake(hasAuthorities: false);
        Assert.Null(client.Judge(placeholder!).Refusal);
    }

    [Fact]
    public void OtherFormat_IsNamedWithItsCommand()
    {
        using var certificate = X509Certificate2.CreateFromPem(Part("root"), Part("root.key"));
        Assert.Contains("openssl x509 -inform DER -in a", ForeignFormats.Describe("a", certificate.RawData));
        byte[] archive = certificate.Export(X509ContentType.Pfx);
        Assert.Contains("pkcs12 -noenc -in 'a b'", ForeignFormats.Describe("a b", archive));
        Assert.Contains("indented", ForeignFormats.Describe("a", "  -----BEGIN CERTIFICATE-----\n"u8));
        Assert.Null(ForeignFormats.Describe("a", Encoding.ASCII.GetBytes(Part("root"))));
    }

    private TlsCertificate Load(CertificateStore store, string parts)
    {
        Assert.Null(TlsLibrary.Problem);
        File.WriteAllLines(_scratch["pem"], parts.Split(' ').Select(Part));
        return store.Load(_scratch["pem"], out string? problem) ?? throw new InvalidOperationException(problem);
    }

    private ECDsa KeyOf(string name)
    {
        _ = _keys.TryAdd(name, ECDsa.Create(ECCurve.NamedCurves.nistP256));
        return _keys[name];
    }

    private string Part(string name)
    {
        if (name.Split('.') is [var owner, "key"])
        {
            return KeyOf(owner).ExportPkcs8PrivateKeyPem();
        }

        var (subject, issuer, days) = name switch
        {
            "root" => ("root", "root", 900),
            "expired-root" => ("root", "retired", 0),
            "ca" or "impostor" => ("ca", "root", 500),
            "namesake" => ("www.a.test", "www.a.test", 900),
            "sub" => ("sub", "ca", 500),
            "deep" => ("www.a.test", "sub", 20),
            "new" => ("www.a.test", "ca", 90),
            "other" => ("www.b.test", "ca", 90),
            _ => ("www.a.test", "ca", 20),
        };
        var key = KeyOf(name == "expired-root" ? "root" : name);
        var request = new CertificateRequest($"CN={subject}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(days >= 500, false, 0, true));
        if (name == "client")
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.2")], false));
        }

        if (name == "public")
        {
            request.CertificateExtensions.Add(new X509Extension("1.3.6.1.4.1.11129.2.4.2", [4, 2, 0, 0], false));
        }

        using var made = request.Create(new X500DistinguishedName($"CN={issuer}"),
            X509SignatureGenerator.CreateForECDsa(KeyOf(issuer)), _now.AddDays(-1), _now.AddDays(days), [1]);
        return made.ExportCertificatePem();
    }
}
