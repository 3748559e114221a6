using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Buoy.Balancer.Tests.Health;

/// <summary>A private authority in a folder, with certificates for servers and a client.</summary>
internal sealed class TestAuthority
{
    private readonly X509Certificate2 _own;

    public TestAuthority(string folder)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Test authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _own = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(7));
        File = Path.Combine(folder, "ca.pem");
        System.IO.File.WriteAllText(File, _own.ExportCertificatePem() + "\n");
        Client = Path.Combine(folder, "client.pem");
        using var client = Issue("client", []);
        System.IO.File.WriteAllText(Client,
            client.ExportCertificatePem() + "\n" + client.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Path of its certificate.</summary>
    public string File { get; }

    /// <summary>Path of a client's certificate with its key.</summary>
    public string Client { get; }

    /// <summary>A certificate with its key for these names.</summary>
    public X509Certificate2 Issue(string subject, string[] names)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={subject}", key, HashAlgorithmName.SHA256);
        if (names.Length > 0)
        {
            var other = new SubjectAlternativeNameBuilder();
            Array.ForEach(names, other.AddDnsName);
            request.CertificateExtensions.Add(other.Build());
        }

        using var issued = request.Create(_own, DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(6),
            RandomNumberGenerator.GetBytes(8));
        using var whole = issued.CopyWithPrivateKey(key);
        return X509CertificateLoader.LoadPkcs12(whole.Export(X509ContentType.Pkcs12), null);
    }
}

/// <summary>An HTTPS server that remembers what it was asked, and by which name and protocol.</summary>
internal sealed class TlsServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly SslServerAuthenticationOptions _options;
    private readonly string? _answer;
    private readonly List<string> _heard = [];

    /// <param name="answer">null = it closes without one.</param>
    public TlsServer(X509Certificate2 certificate, string? answer, SslProtocols versions = SslProtocols.None,
        bool asksForCertificate = false)
    {
        _answer = answer;
        _options = new SslServerAuthenticationOptions
        {
            ServerCertificate = certificate, EnabledSslProtocols = versions,
            ClientCertificateRequired = asksForCertificate,
            ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11],
            RemoteCertificateValidationCallback = (_, shown, _, _) => !asksForCertificate || shown is not null,
        };
        _listener.Start();
        _ = Serve();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Name, protocol and first line of each request, in order.</summary>
    public IReadOnlyList<string> Heard
    {
        get
        {
            lock (_heard)
            {
                return [.. _heard];
            }
        }
    }

    public void Dispose() => _listener.Stop();

    private async Task Serve()
    {
        while (true)
        {
            try
            {
                _ = Talk(await _listener.AcceptTcpClientAsync());
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private async Task Talk(TcpClient client)
    {
        using (client)
        {
            try
            {
                using var tls = new SslStream(client.GetStream());
                await tls.AuthenticateAsServerAsync(_options);
                var buffer = new byte[4096];
                int n = await tls.ReadAsync(buffer);
                string line = Encoding.Latin1.GetString(buffer, 0, n).Split('\r')[0];
                string shown = tls.RemoteCertificate is null ? "" : " certificate";
                lock (_heard)
                {
                    _heard.Add($"<{tls.TargetHostName}> {tls.NegotiatedApplicationProtocol} {line}{shown}");
                }

                if (_answer is not null)
                {
                    await tls.WriteAsync(Encoding.Latin1.GetBytes(_answer));
                }
            }
            catch (Exception e) when (e is IOException or AuthenticationException or SocketException)
            {
                // What the client makes of it is what the test looks at.
                return;
            }
        }
    }
}
