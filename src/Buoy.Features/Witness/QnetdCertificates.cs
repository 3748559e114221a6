using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Buoy.Linux.Files;

namespace Buoy.Features.Witness;

/// <summary>
/// The certificates with which a witness serves real corosync-qdevice clients: its own CA, the server certificate, and
/// one certificate for each cluster, whose common name (CN) is the cluster's name. They match those of
/// corosync-qnetd-certutil: RSA 2048, SHA-256, valid for 100 years.
/// </summary>
internal sealed class QnetdCertificates
{
    private const int KeyBits = 2048, Years = 100;
    private const string AuthorityFile = "qnetd-cacert.crt", AuthorityKey = "qnetd-ca.key", ServerFile = "qnetd.pem";
    private readonly X509Certificate2 _authority, _server;

    private QnetdCertificates(X509Certificate2 authority, X509Certificate2 server)
    {
        _authority = authority;
        _server = server;
    }

    /// <summary>
    /// Loads the certificates from a directory. Returns null if it has none; connections then stay unencrypted.
    /// </summary>
    public static QnetdCertificates? Load(string directory)
    {
        if (!File.Exists(Path.Combine(directory, ServerFile)))
        {
            return null;
        }

        return new QnetdCertificates(
            X509CertificateLoader.LoadCertificateFromFile(Path.Combine(directory, AuthorityFile)),
            X509Certificate2.CreateFromPemFile(Path.Combine(directory, ServerFile)));
    }

    /// <summary>
    /// Creates the CA and the server certificate, unless they exist. Returns the path of the CA certificate.
    /// </summary>
    public static string Make(string directory)
    {
        string authorityFile = Path.Combine(directory, AuthorityFile);
        if (File.Exists(authorityFile))
        {
            return authorityFile;
        }

        using var key = RSA.Create(KeyBits);
        var request = Request("CN=QNet CA", key);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign | X509KeyUsageFlags.DigitalSignature, false));
        using var authority = request.CreateSelfSigned(From, From.AddYears(Years));
        using var serverKey = RSA.Create(KeyBits);
        using var server = Sign(Request("CN=Qnetd Server", serverKey), authority);
        WriteSecretFile(Path.Combine(directory, AuthorityKey), key.ExportPkcs8PrivateKeyPem());
        WriteSecretFile(Path.Combine(directory, ServerFile),
            server.ExportCertificatePem() + "\n" + serverKey.ExportPkcs8PrivateKeyPem() + "\n");
        File.WriteAllText(authorityFile, authority.ExportCertificatePem() + "\n");
        return authorityFile;
    }

    /// <summary>
    /// Signs a cluster's certificate request, as written by corosync-qdevice-net-certutil -r. Returns the path of the
    /// new certificate.
    /// </summary>
    public static string SignFor(string directory, string cluster, string requestFile)
    {
        string text = InputFile.ReadText(requestFile);
        var hash = HashAlgorithmName.SHA256;
        var padding = RSASignaturePadding.Pkcs1;
        var asked = text.Contains("-----BEGIN", StringComparison.Ordinal)
            ? CertificateRequest.LoadSigningRequestPem(text, hash, default, padding)
            : CertificateRequest.LoadSigningRequest(File.ReadAllBytes(requestFile), hash, default, padding);
        using var authority = X509Certificate2.CreateFromPem(
            File.ReadAllText(Path.Combine(directory, AuthorityFile)),
            File.ReadAllText(Path.Combine(directory, AuthorityKey)));
        var request = new CertificateRequest(
            new X500DistinguishedName($"CN={cluster}"), asked.PublicKey, hash, padding);
        using var certificate = Sign(request, authority);
        string file = Path.Combine(directory, $"cluster-{cluster}.crt");
        File.WriteAllBytes(file, certificate.RawData);
        return file;
    }

    /// <summary>
    /// Performs the TLS handshake with a client. Returns the stream and the name in the client's certificate.
    /// </summary>
    public async Task<(SslStream Stream, string Name)> Accept(Stream stream)
    {
        var secured = new SslStream(stream);
        await secured.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificate = _server, ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, certificate, _, _) => IsOurs(certificate, _authority),
        });
        return (secured, NameOf(secured.RemoteCertificate));
    }

    /// <summary>Returns true if the peer's certificate was issued by this CA.</summary>
    public static bool IsOurs(X509Certificate? certificate, X509Certificate2 authority)
    {
        if (certificate is null)
        {
            return false;
        }

        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.Add(authority);
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        return chain.Build(new X509Certificate2(certificate));
    }

    /// <summary>The name (CN) in a certificate.</summary>
    public static string NameOf(X509Certificate? certificate)
    {
        if (certificate is null)
        {
            return "";
        }

        return new X509Certificate2(certificate).GetNameInfo(X509NameType.SimpleName, forIssuer: false);
    }

    private static DateTimeOffset From { get; } = DateTimeOffset.UtcNow.AddDays(-1);

    private static CertificateRequest Request(string name, RSA key) =>
        new(name, key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);

    private static X509Certificate2 Sign(CertificateRequest request, X509Certificate2 authority) => request.Create(
        authority, authority.NotBefore, authority.NotAfter, RandomNumberGenerator.GetBytes(8));

    private static void WriteSecretFile(string path, string text)
    {
        File.WriteAllText(path, "");
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        File.WriteAllText(path, text);
    }
}
