using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Agents.Balancer;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Replication;
using Buoy.Tls;

namespace Buoy.Features.Setup;

/// <summary>
/// Checks a site's files before they are written. The balancer does that itself, as before an apply, on a copy that
/// only root can read. Each refusal is a <see cref="FormatException"/> with a message for the user.
/// </summary>
internal static partial class SiteCheck
{
    private const int MaxPemBytes = 1 << 20;

    /// <summary>Returns the certificate's file followed by the key's, as the balancer reads them.</summary>
    public static byte[] ReadPem(string cert, string? key)
    {
        byte[] chain = Read("--cert", cert);
        if (key is null && chain.AsSpan().IndexOf("PRIVATE KEY-----"u8) < 0)
        {
            throw new FormatException($"{cert} has no private key, so --cert needs --key, as in --key privkey.pem");
        }

        if (key is null || Path.GetFullPath(key) == Path.GetFullPath(cert))
        {
            return chain;
        }

        byte[] separator = chain is [.., (byte)'\n'] ? [] : [(byte)'\n'];
        return [.. chain, .. separator, .. Read("--key", key)];
    }

    /// <summary>Returns the certificate that clients would get, or null if the site has none yet.</summary>
    /// <param name="pem">The certificate and its key, or null if the user gave none.</param>
    /// <param name="source">The user's files, which messages name in place of the copy.</param>
    public static OfferedCertificate? Run(WebSite site, byte[]? pem, string source)
    {
        var directory = Directory.CreateTempSubdirectory("buoy-init-");
        try
        {
            string list = Path.Combine(directory.FullName, "certificates.list");
            File.WriteAllText(Path.Combine(directory.FullName, "haproxy.cfg"), site.HaproxyCfg("site.pem"));
            if (pem is not null)
            {
                NodeFiles.Write(Path.Combine(directory.FullName, "site.pem"), pem, NodeFiles.Secret);
            }

            if (AskBalancer(directory.FullName, list) is { } alerts)
            {
                string named = alerts.Replace("site.pem", source);
                throw new FormatException($"the balancer would not start with this site:\n{named}");
            }

            return pem is null ? null : TlsOffer.Read(File.ReadAllBytes(list))[0].Certificates[0];
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    /// <summary>Returns why browsers would refuse the certificate. Being self-signed is no reason here.</summary>
    public static List<string> Flaws(WebSite site, OfferedCertificate certificate)
    {
        var valid = certificate.Names.ToHashSet();
        string listed = string.Join(", ", certificate.Names.DefaultIfEmpty("no host name"));
        return
        [
            .. site.Names.Where(name => !TlsOffer.Covers(valid, name))
                .Select(name => $"the certificate {certificate.File} is for {listed}, and not for {name}"),
            .. CertificateWarnings.OfFirst(certificate, DateTimeOffset.UtcNow.ToUnixTimeSeconds()),
        ];
    }

    private static byte[] Read(string option, string path)
    {
        if (!File.Exists(path))
        {
            throw new FormatException($"{option} is '{path}': no such file, expected one in PEM");
        }

        using var file = InputFile.OpenRead(path);
        byte[] buffer = new byte[MaxPemBytes];
        byte[] content = buffer[..file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false)];
        byte[] text = InputFile.AsUtf8(content);
        bool hasUsableBlock = UsableBlock().IsMatch(Encoding.Latin1.GetString(text));
        if (!hasUsableBlock && ForeignFormats.Describe(path, text) is { } format)
        {
            throw new FormatException($"{option}: {format}");
        }

        if (content.Length == MaxPemBytes || text.AsSpan().IndexOf("-----BEGIN "u8) < 0)
        {
            throw new FormatException($"{option} is '{path}', expected a file in PEM, which has a line -----BEGIN");
        }

        // The balancer gets both files as one, so its line numbers would be wrong for the second.
        if (PemDamage.Find(text, wasRejected: false) is { } damage)
        {
            throw new FormatException($"{option}: {damage.Describe(path)}");
        }

        return text;
    }

    /// <summary>Returns the balancer's alerts, or null if it would start on this machine.</summary>
    private static string? AskBalancer(string directory, string list)
    {
        var start = new ProcessStartInfo(Environment.ProcessPath!, ["balancer", "-c", "-f", "haproxy.cfg"])
        {
            WorkingDirectory = directory, StandardErrorEncoding = Encoding.UTF8,
        };
        start.Environment["BUOY_CHECK_START"] = "1";
        start.Environment[DamagedPemSetting.Variable] = DamagedPemSetting.Refuse;
        start.Environment[TlsOffer.Variable] = list;
        var (status, _, messages) = ShortCommand.Run(start, Timeout.InfiniteTimeSpan, input: null);
        if (status == 0)
        {
            return null;
        }

        // The places are left out, because they lie in a file that the user has never seen.
        var alerts = AlertWithPlace().Matches(messages).Select(static match => match.Groups["text"].Value).Distinct();
        return string.Join('\n', alerts.DefaultIfEmpty(messages.TrimEnd()));
    }

    [GeneratedRegex("^-----BEGIN [A-Z0-9 ]*(CERTIFICATE|PRIVATE KEY)-----", RegexOptions.Multiline)]
    private static partial Regex UsableBlock();

    [GeneratedRegex(@"^\[ALERT\].*?\[haproxy\.cfg:\d+\][ :]*('bind .*? : |for frontend \w+: )?(?<text>.+)",
        RegexOptions.Multiline)]
    private static partial Regex AlertWithPlace();
}
