using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>Which errors a cluster's start survives. <c>ours_mistakes.sh</c> shows what clients then get.</summary>
public sealed class MistakeTests : IDisposable
{
    private const string Listen = "listen l\nmode http\nbind :80\n";
    private const string If = ".if version_atleast(3.0)\n";
    private const string Closed = "'l' rejects all its traffic";

    private static readonly LoadOptions Start = new() { SurvivesMistakes = true, QuicProblem = static () => null };

    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-mistakes").FullName;

    public MistakeTests()
    {
        using var key = RSA.Create(2048);
        using var certificate = new CertificateRequest("CN=a", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
        string pem = certificate.ExportCertificatePem() + "\n";
        File.WriteAllText($"{_folder}/site.pem", pem + key.ExportPkcs8PrivateKeyPem() + "\n");
        Directory.CreateDirectory($"{_folder}/authorities");
        File.WriteAllText($"{_folder}/authorities/root", pem);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("global\nsetcap cap_nothing", "without this setting")]
    [InlineData("global\nssl-dh-param-file DIR/missing", "without this setting")]
    [InlineData("global\ntune.stick-counters many", "without this setting")]
    [InlineData("global\ntune.ssl.lifetime long", "without this setting")]
    [InlineData("global\ntune.lua.maxmem much", "without this setting")]
    [InlineData("global\ntune.quic.retry-threshold x", "without this setting")]
    [InlineData("global\nlua-prepend-path a b", "without this setting")]
    [InlineData("global\nmaxconn 2k", "expected only digits")]
    [InlineData("global\ntune.bufsize 32kb", "is not a size")]
    [InlineData("peers p\npeer a 127.0.0.1:1 tcp-ut x", "tcp-ut")]
    [InlineData("peers p\nbind :1 mss 0\nserver me", "mss")]
    [InlineData("peers p\nbind :1 ca-file missing.pem\nserver me", "missing.pem")]
    [InlineData("global\nstats socket :1 id 0", "'id'")]
    [InlineData(Listen + "bind :81o", "expected only digits")]
    [InlineData(Listen + "option httpchk GET / HTTP/1.1 a%zz", "Write %%")]
    [InlineData(Listen + "bind quic4@:443", "QUIC needs 'ssl'")]
    [InlineData(Listen + "bind :443 ssl crt DIR/site.pem ca-file DIR/authorities", "Rename those in use")]
    [InlineData(Listen + "acl a req.fhdr(x), length 3", Closed)]
    [InlineData(Listen + @"use_backend l if { path_reg '[\w-.]' }", Closed)]
    [InlineData(Listen + "acl a path_reg (?<=a+)b\nhttp-request deny if a", Closed)]
    [InlineData(Listen + If + "stats aut a:b\n.endif", Closed)]
    [InlineData(Listen + If + "http-request dney\n.endif", Closed)]
    [InlineData("defaults\n" + If + "stats aut a:b\n.endif\n" + Listen, Closed)]
    public void Load_OfAMistake_FailsExceptAtAClustersStart(string text, string warning)
    {
        Assert.Null(Load(text, Start with { SurvivesMistakes = false }).Config);
        Assert.Null(Load(text, Start with { RefusesDamagedPem = true }).Config);

        var started = Load(text, Start);
        Assert.NotNull(started.Config);
        Assert.DoesNotContain(started.Diagnostics, static d => d.Severity == Severity.Alert);
        Assert.Contains(started.Diagnostics, d => d.Advisory && d.Text.Contains(warning));
        Assert.Equal(warning == Closed, started.Config.Proxies.Any(static p => p.Rules?.Connection.Any() == true));

        // The status has only these to go by.
        Assert.NotEmpty(started.Config.Mistakes);
        Assert.Equal(warning == Closed ? ["l"] : [], started.Config.ClosedProxies);
    }

    [Fact]
    public void SessionLifetime_ThatHaproxyTakesAndIsTooLongHere_IsNoMistake() =>
        Assert.NotNull(Load("global\ntune.ssl.lifetime 30d", Start with { SurvivesMistakes = false }).Config);

    [Theory]
    [InlineData(Listen + "http-reqest deny")]
    [InlineData(Listen + "bind :443 ssl crt DIR/missing.pem")]
    [InlineData(Listen + "acl a path_reg (")]
    [InlineData(Listen + ".if defined(PATH)\nhttp-reqest deny\n.endif")]
    [InlineData(Listen + If + "defalts guarded\nhttp-request deny\n.endif")]
    [InlineData(Listen + If + ".els\n.endif")]
    [InlineData("global\n" + If + "ssl-server-verify requird\n.endif")]
    [InlineData("global\nharden.reject-privileged-ports.quic yes")]
    [InlineData("global\nstats socket DIR/s mode x")]
    [InlineData(Listen + "userlist u\n" + If + "user a pasword b\n.endif")]
    [InlineData("backend b\nmode log\n" + If + "default-server sll\n.endif")]
    public void Load_OfAnErrorThatCannotBeContained_FailsAtAClustersStartToo(string text) =>
        Assert.Null(Load(text, Start).Config);

    [Fact]
    public void Load_OfAListOnlyInTheCurrentDirectory_NamesTheCure()
    {
        string list = $"list-{Guid.NewGuid()}";
        string text = $"global\ndefault-path config\n{Listen}http-request deny if {{ path -f opt@{list} }}";
        File.WriteAllText(list, "/a\n");
        try
        {
            var refused = Load(text, new());
            Assert.Null(refused.Config);
            Assert.Contains(refused.Diagnostics, static d => d.Text.Contains("Move it there"));
            Assert.NotNull(Load(text, Start).Config);
        }
        finally
        {
            File.Delete(list);
        }
    }

    [Fact]
    public void Load_OfQuicWithoutItsLibrary_KeepsTheBindForTcp()
    {
        var options = new LoadOptions { QuicProblem = static () => "no library" };
        var loaded = Load("listen l\nmode http\nbind quic4@:2,:2 ssl crt DIR/site.pem", options);
        Assert.Equal([":2"], loaded.Config!.Proxies[0].Binds.Select(static b => b.Text));
        Assert.Contains(loaded.Diagnostics, static d => d.Text.Contains("'bind quic4@:2' is ignored: no library"));
        Assert.Null(Load("listen l\nmode http\nbind quic4@:2 ssl crt DIR/site.pem", options).Config);
    }

    [Fact]
    public void Load_OfOnlyDheWithoutParameters_NamesTheCure() => Assert.Contains(
        Load(Listen + "bind :443 ssl crt DIR/site.pem ciphers DHE-RSA-AES128-GCM-SHA256:!aNULL", new()).Diagnostics,
        static d => d.Severity == Severity.Alert && d.Text.Contains("Add tune.ssl.default-dh-param 2048"));

    [Fact]
    public void Load_OfDheAmongOtherCiphers_OnlyWarns()
    {
        var loaded = Load(
            Listen + "bind :443 ssl crt DIR/site.pem ciphers ECDHE-RSA-AES128-GCM-SHA256:DHE-RSA-AES128-GCM-SHA256",
            new());
        Assert.NotNull(loaded.Config);
        Assert.Contains(loaded.Diagnostics, static d => d.Text.Contains("they are not offered"));
    }

    private LoadResult Load(string text, LoadOptions options)
    {
        File.WriteAllText($"{_folder}/haproxy.cfg", text.Replace("DIR", _folder) + "\n");
        return ConfigurationLoader.Load([$"{_folder}/haproxy.cfg"], options);
    }
}
