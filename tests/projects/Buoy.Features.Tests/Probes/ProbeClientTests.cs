using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Buoy.Control;
using Buoy.Features.Probes;

namespace Buoy.Features.Tests;

public sealed class ProbeClientTests : IDisposable
{
    private const string Site = "site.test", Ok = "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nfine";

    private readonly string _directory = Directory.CreateTempSubdirectory("probe").FullName;
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly X509Certificate2 _root = Issue("root", null), _intermediate;
    private readonly List<string> _request = [];
    private string? _clientName;

    public ProbeClientTests()
    {
        _intermediate = Issue("intermediate", _root);
        _listener.Start();
    }

    private int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    private Probe Plain => new($"http://{Site}:{Port}/health?full", "127.0.0.1", 30);

    private Probe Secure => new($"https://{Site}:{Port}/", "127.0.0.1", 30) { Ca = Save(_root) };

    [Fact]
    public async Task Request_IsThatOfAClient()
    {
        Assert.Equal(200, (await Ask(Plain, null)).Status);
        Assert.Equal(
            ["GET /health?full HTTP/1.1", $"Host: {Site}:{Port}", "User-Agent: buoy-probe", "Accept: */*"], _request);
    }

    [Theory]
    [InlineData("HTTP/1.1 302 Found\r\nlocation: /\r\n\r\n", 302, true, "status 302")]
    [InlineData("HTTP/1.1 302 Found\r\nlocation: /\r\n\r\n", 200, false, "status 302")]
    [InlineData("HTTP/1.1 302 Found\r\nlocation: /health?full\r\n\r\n", 302, false, "status 302, which redirects")]
    [InlineData("HTTP/1.1 400 Bad\r\n\r\n", null, false, "status 400")]
    [InlineData("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nfine", 200, false, "no complete body")]
    [InlineData("", 200, false, "no response")]
    [InlineData("SSH-2.0-\e[2J\r\n\r\n", 200, false, "no response")]
    public async Task Response_IsJudged(string response, int? status, bool passes, string got)
    {
        var result = await Ask(Plain with { Status = status }, null, response);
        Assert.StartsWith(got, result.Got);
        Assert.Equal(passes, result.Passed);
        Assert.DoesNotContain('\e', result.Got);
    }

    [Theory]
    [InlineData("größe", true)]
    [InlineData("Größe", false)]
    public async Task Text_IsFoundAcrossChunks(string text, bool passes)
    {
        string chunks = $"4002\r\n{new string('x', 0x4000)}gr\r\n5\r\nöße\r\n0\r\n\r\n";
        string response = $"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n{chunks}";
        Assert.Equal(passes, (await Ask(Plain with { Text = text }, null, response)).Passed);
    }

    [Fact]
    public async Task SilentServer_FailsOnlyAProbeThatExpectsAResponse()
    {
        Assert.EndsWith("within 1 s", (await ProbeClient.Send(Plain with { Timeout = 1 }, 3, static _ => { })).Got);
        Assert.True((await ProbeClient.Send(Plain with { Url = $"tcp://{Site}:{Port}" }, 1, static _ => { })).Passed);
    }

    [Theory]
    [InlineData(Site, 1, true, "status 200")]
    [InlineData("other.test", 1, true, "a certificate for another name (other.test)")]
    [InlineData(Site, -1, true, "a certificate that is not valid now")]
    [InlineData(Site, 1, false, "a certificate whose issuer is neither trusted nor in its chain")]
    public async Task Certificate_IsVerified(string name, int days, bool hasChain, string got)
    {
        var server = Chain(Issue(name, _intermediate, days), hasChain);
        Assert.StartsWith(got, (await Ask(Secure, server)).Got);
        Assert.True((await Ask(Secure with { Ca = null, IsInsecure = true }, server)).Passed);
        var ofAnyIssuer = await Ask(Secure with { Ca = null, TrustsAnyIssuer = true }, server);
        Assert.StartsWith(hasChain ? got : "status 200", ofAnyIssuer.Got);
    }

    [Fact]
    public async Task Certificate_ThatOnlyDotNetAccepts_Fails()
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        Assert.Contains("another name", (await Ask(Secure, Chain(Issue(Site, _intermediate, 1, names.Build())))).Got);
        var usage = new X509KeyUsageExtension(X509KeyUsageFlags.CrlSign, critical: true);
        Assert.False((await Ask(Secure, Chain(Issue(Site, _intermediate, 1, usage)))).Passed);
    }

    [Fact]
    public async Task Ca_MayBeAnyCertificateOfTheChain_ButNoOtherWithItsName()
    {
        var leaf = Issue(Site, _intermediate);
        foreach (var trusted in new[] { leaf, _intermediate, _root })
        {
            Assert.Equal("status 200", (await Ask(Secure with { Ca = Save(trusted) }, Chain(leaf))).Got);
        }

        foreach (string? other in new[] { null, Save(Issue("root", null)), Save(Issue("intermediate", _root)) })
        {
            Assert.True((await Ask(Secure with { Ca = other }, Chain(leaf))).IsCertificateFault);
            Assert.True((await Ask(Secure with { Ca = other }, Chain(leaf, hasChain: false))).IsCertificateFault);
        }
    }

    [Fact]
    public async Task ClientCertificate_IsPresented_AndItsLossIsNoOutage()
    {
        var probe = Secure with { Cert = Save(Issue("client.test", _root)) };
        Assert.True((await Ask(probe, Chain(Issue(Site, _intermediate)))).Passed);
        Assert.Equal("CN=client.test", _clientName);
        File.Delete(probe.Cert);
        Assert.True((await ProbeClient.Send(probe, 1, static _ => { })).IsOwnFault);
    }

    [Theory]
    [InlineData(-1, "", true)]
    [InlineData(-1, "HTTP/1.1 401 Unauthorized\r\n\r\n", true)]
    [InlineData(-1, "HTTP/1.1 503 Unavailable\r\n\r\n", false)]
    [InlineData(-1, Ok, false)]
    [InlineData(1, "", false)]
    public async Task ClientCertificate_ThatHasExpired_ExplainsOnlyARefusal(int days, string response, bool isOwnFault)
    {
        var probe = Secure with { Cert = Save(Issue("client.test", _root, days)) };
        var result = await Ask(probe, Chain(Issue(Site, _intermediate)), response);
        Assert.Equal(isOwnFault, result.IsOwnFault);
        Assert.Equal(isOwnFault, result.Got.Contains($"{probe.Cert} has a certificate that is not valid now"));
    }

    [Fact]
    public async Task ClientCertificate_ThatHasExpired_HidesNoClosedPort()
    {
        var probe = Secure with { Cert = Save(Issue("client.test", _root, -1)) };
        _listener.Stop();
        Assert.False((await ProbeClient.Send(probe, 1, static _ => { })).IsOwnFault);
    }

    [Fact]
    public async Task Ca_ThatIsADirectoryOrHuge_IsNotRead()
    {
        string huge = Path.Combine(_directory, "huge");
        File.WriteAllBytes(huge, new byte[5 << 20]);
        Assert.Contains("more than 4 MiB", (await ProbeClient.Send(Secure with { Ca = huge }, 1, static _ => { })).Got);
        Assert.Contains(
            "no regular file", (await ProbeClient.Send(Secure with { Ca = _directory }, 1, static _ => { })).Got);
    }

    public void Dispose()
    {
        _listener.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private static X509Certificate2 Issue(
        string name, X509Certificate2? issuer, int days = 1, X509Extension? only = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(only
            ?? (name.Contains('.') ? names.Build() : X509BasicConstraintsExtension.CreateForCertificateAuthority()));
        var signer = X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? key);
        return request.Create(issuer?.SubjectName ?? request.SubjectName, signer, DateTimeOffset.Now.AddDays(-2),
            DateTimeOffset.Now.AddDays(days), Encoding.ASCII.GetBytes(name)).CopyWithPrivateKey(key);
    }

    private SslStreamCertificateContext Chain(X509Certificate2 leaf, bool hasChain = true) =>
        SslStreamCertificateContext.Create(leaf, hasChain ? [_intermediate] : [], offline: true);

    private string Save(X509Certificate2 certificate)
    {
        string path = Path.Combine(_directory, certificate.Thumbprint);
        File.WriteAllLines(
            path, [certificate.ExportCertificatePem(), certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()]);
        return path;
    }

    private async Task<ProbeResult> Ask(Probe probe, SslStreamCertificateContext? certificate, string response = Ok)
    {
        var result = ProbeClient.Send(probe, 1, static _ => { });
        try
        {
            await using var plain = new NetworkStream(await _listener.AcceptSocketAsync(), ownsSocket: true);
            await using Stream stream = certificate is null ? plain : new SslStream(plain);
            if (stream is SslStream tls)
            {
                await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
                {
                    ServerCertificateContext = certificate, ClientCertificateRequired = probe.Cert is not null,
                    RemoteCertificateValidationCallback = static (_, _, _, _) => true,
                });
                _clientName = tls.RemoteCertificate?.Subject;
            }

            using var reader = new StreamReader(stream);
            while (await reader.ReadLineAsync() is { Length: > 0 } line)
            {
                _request.Add(line);
            }

            await stream.WriteAsync(Encoding.UTF8.GetBytes(response));
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            // The probe has refused the certificate, and its result says so.
        }

        return await result;
    }
}
