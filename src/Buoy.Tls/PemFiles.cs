using Buoy.Linux;

namespace Buoy.Tls;

/// <summary>Files of certificates and revocation lists.</summary>
public static class PemFiles
{
    /// <summary>Stands for what this machine trusts.</summary>
    public const string SystemAuthorities = "@system-ca";

    /// <summary>
    /// The texts of a file, or of all files of a folder, that have something in PEM; empty with the reason.
    /// </summary>
    public static List<byte[]> Read(string path, out string problem) =>
        ReadNamed(path, out problem).ConvertAll(static file => file.Text);

    /// <summary>The same, each with its file's name.</summary>
    internal static List<(string Name, byte[] Text)> ReadNamed(string path, out string problem)
    {
        List<(string, byte[])> texts = [];
        problem = "no certificate or crl found";
        bool system = path == SystemAuthorities;
        foreach (string place in system ? Places : [path])
        {
            bool directory = ReferencedFiles.IsDirectory(place);

            // A folder of the system names its certificates several times, by links.
            var files = directory
                ? (system ? Directory.GetFiles(place) : InUse(place)).Order(StringComparer.Ordinal)
                    .DistinctBy(f => (Path.Exists(f) ? File.ResolveLinkTarget(f, true)?.FullName : null) ?? f)
                : (IEnumerable<string>)[place];
            foreach (string file in files)
            {
                string? wrong = Read(file, texts, system);
                problem = directory || system ? problem : wrong ?? problem;
            }
        }

        return texts;
    }

    /// <summary>
    /// As in HAProxy, a file is retired by giving it another ending. Releases also started with a directory in which
    /// no name has the usual endings at all.
    /// </summary>
    private static IEnumerable<string> InUse(string directory)
    {
        string[] endings = [".pem", ".crt", ".cer", ".crl"];
        var files = ReferencedFiles.GetFiles(directory).Where(static f => !Path.GetFileName(f).StartsWith('.'))
            .ToList();
        if (files.Exists(f => endings.Any(Path.GetFileName(f).Contains)))
        {
            return files.Where(f => endings.Contains(Path.GetExtension(f)));
        }

        return files;
    }

    /// <summary>Where OpenSSL looks if nothing else is said, as Linux distributions build it.</summary>
    private static string[] Places =>
    [
        Environment.GetEnvironmentVariable("SSL_CERT_FILE") ?? "/etc/ssl/cert.pem",
        Environment.GetEnvironmentVariable("SSL_CERT_DIR") ?? "/etc/ssl/certs",
    ];

    /// <summary>What is wrong with the file; null = nothing.</summary>
    private static string? Read(string file, List<(string, byte[])> texts, bool system)
    {
        try
        {
            byte[] text = system ? File.ReadAllBytes(file) : ReferencedFiles.ReadAllBytes(file);
            if (text.AsSpan().IndexOf("-----BEGIN "u8) >= 0)
            {
                texts.Add((file, text));
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (e is UnauthorizedAccessException)
            {
                return "Permission denied";
            }

            if (e is FileNotFoundException or DirectoryNotFoundException)
            {
                return "No such file or directory";
            }

            return e.Message;
        }
    }
}
