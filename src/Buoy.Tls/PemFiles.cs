using Buoy.Linux.Files;

namespace Buoy.Tls;

/// <summary>Files of certificates and revocation lists.</summary>
public static class PemFiles
{
    /// <summary>The file name that stands for the system's trusted CAs.</summary>
    public const string SystemAuthorities = "@system-ca";

    private static readonly string[] Extensions = [".pem", ".crt", ".cer", ".crl"];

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
        IEnumerable<string> files = system ? Directory.GetFiles(directory) : InUse(directory);

        // A system directory has each certificate several times, through symbolic links.
        return files.Order(StringComparer.Ordinal)
            .DistinctBy(f => (Path.Exists(f) ? File.ResolveLinkTarget(f, true)?.FullName : null) ?? f);
    }

    /// <summary>
    /// Whether the path is a directory with files, none of whose names has an extension that HAProxy reads. The loader
    /// reports that as a mistake. The files are used all the same, for a start that survives it.
    /// </summary>
    public static bool LacksExtensions(string path) => ReferencedFiles.IsDirectory(path)
        && VisibleFiles(path) is [_, ..] files
        && !files.Exists(static f => Extensions.Any(Path.GetFileName(f).Contains));

    /// <summary>
    /// Returns the files of a CA directory that are in use. As in HAProxy, a file is retired by giving it another
    /// extension.
    /// </summary>
    private static List<string> InUse(string directory)
    {
        var files = VisibleFiles(directory);
        return LacksExtensions(directory) ? files : files.FindAll(f => Extensions.Contains(Path.GetExtension(f)));
    }

    private static List<string> VisibleFiles(string directory) =>
        [.. ReferencedFiles.GetFiles(directory).Where(static f => !Path.GetFileName(f).StartsWith('.'))];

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
            byte[] text = system ? InputFile.ReadBytes(file) : ReferencedFiles.ReadUtf8(file);
            if (text.AsSpan().IndexOf("-----BEGIN "u8) >= 0)
            {
                texts.Add((file, text));
                return null;
            }

            return system ? null : ForeignFormats.Describe(file, text);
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
