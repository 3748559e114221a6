using Buoy.Linux;

namespace Buoy.Tls;

/// <summary>Files of certificates and revocation lists.</summary>
public static class PemFiles
{
    /// <summary>The file name that stands for the system's trusted CAs.</summary>
    public const string SystemAuthorities = "@system-ca";

    /// <summary>
    /// Returns the content of a file, or of all files in a directory, that contain a PEM block. If the list is empty,
    /// <paramref name="problem"/> has the reason.
    /// </summary>
    public static List<byte[]> Read(string path, out string problem) =>
        ReadNamed(path, out problem).ConvertAll(static file => file.Text);

    /// <summary>
    /// Works like <see cref="Read(string, out string)"/>, but returns each text with its file's name.
    /// </summary>
    internal static List<(string Name, byte[] Text)> ReadNamed(string path, out string problem)
    {
        List<(string, byte[])> texts = [];
        problem = "no certificate or crl found";
        bool system = path == SystemAuthorities;
        string[] places = system ? Places : [path];
        foreach (string place in places)
        {
            bool directory = ReferencedFiles.IsDirectory(place);
            IEnumerable<string> files = directory ? FilesIn(place, system) : [place];
            foreach (string file in files)
            {
                string? wrong = Read(file, texts, system);
                if (wrong is not null && !directory && !system)
                {
                    problem = wrong;
                }
            }
        }

        return texts;
    }

    private static IEnumerable<string> FilesIn(string directory, bool system)
    {
        var files = system ? Directory.GetFiles(directory) : InUse(directory);

        // A system directory has each certificate several times, through symbolic links.
        return files.Order(StringComparer.Ordinal)
            .DistinctBy(f => (Path.Exists(f) ? File.ResolveLinkTarget(f, true)?.FullName : null) ?? f);
    }

    /// <summary>
    /// Returns the files of a CA directory that are in use. As in HAProxy, a file is retired by giving it another
    /// extension. If no name has a usual extension at all, every file is used, because earlier releases started with
    /// such a directory.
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

    /// <summary>OpenSSL's default CA file and directory, as Linux distributions build it.</summary>
    private static string[] Places =>
    [
        Environment.GetEnvironmentVariable("SSL_CERT_FILE") ?? "/etc/ssl/cert.pem",
        Environment.GetEnvironmentVariable("SSL_CERT_DIR") ?? "/etc/ssl/certs",
    ];

    /// <summary>
    /// Adds the file to <paramref name="texts"/> if it contains a PEM block. Returns the error message if it cannot be
    /// read, and otherwise null.
    /// </summary>
    private static string? Read(string file, List<(string, byte[])> texts, bool system)
    {
        try
        {
            byte[] text = system ? InputFile.ReadBytes(file) : ReferencedFiles.ReadAllBytes(file);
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
