using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Buoy.Integration.Tests.Bench;

/// <summary>A workload over TLS, made by nghttp2's <c>h2load</c>.</summary>
/// <param name="Size">Bytes of each answer.</param>
/// <param name="Streams">Of each connection of HTTP/2; 0 = HTTP/1.1.</param>
/// <param name="PerSecond">Requests for each second that is asked for; a first guess unless they are fresh.</param>
/// <param name="Fresh">Each request has a connection and a whole handshake of its own.</param>
internal sealed record TlsLoad(int Size, int Streams, int PerSecond, bool Fresh = false)
{
    /// <summary>The server speaks HTTP/2, without TLS; else HTTP/1.1.</summary>
    public bool Http2Server { get; init; }

    /// <summary>With its key, in PEM.</summary>
    public static string Certificate()
    {
        using var key = RSA.Create(2048);
        using var made = new CertificateRequest("CN=bench", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));
        return $"{made.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    /// <summary>The times of the requests that were answered well, µs, sorted.</summary>
    public static double[] Times(string log) =>
    [
        .. File.ReadLines(log).Select(static l => l.Split('\t')).Where(static f => f[1] == "200")
            .Select(static f => double.Parse(f[2], CultureInfo.InvariantCulture)).Order(),
    ];

    public string[] Command(int requests, int connections, string log) =>
    [
        "h2load", $"-n{requests}", $"--log-file={log}", "--groups=X25519", "-N10s",
        Streams > 0 ? $"-m{Streams}" : "--h1",
        .. Fresh ? new[] { $"-c{requests}", "-r4", "--rate-period=10ms" } : [$"-c{connections}"],
        $"https://127.0.0.1:{(Http2Server ? BenchSide.Http2Port : BenchSide.TlsPort)}/{Size}",
    ];
}
