using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>
/// Reads the certificates that a bind line names with <c>crt</c> and <c>crt-list</c> (configuration manual 5.1).
/// </summary>
internal static class CertificateLines
{
    /// <summary>Loads the certificates of the current line. Throws <see cref="ConfigurationException"/>.</summary>
    public static IReadOnlyList<NamedCertificates> Read(LoadingContext context)
    {
        var found = new List<NamedCertificates>();
        var defaults = new List<NamedCertificates>();
        for (int i = 2; i < context.Words.Count; i++)
        {
            switch (context[i])
            {
                case "crt":
                    found.AddRange(Files(context, context.CertificateName(context[++i])));
                    break;
                case "default-crt":
                    defaults.Add(Find(context, context.CertificateName(context[++i])));
                    break;
                case "crt-list":
                    found.AddRange(List(context, context.FilePath(context[++i])));
                    break;
                case var o when BindTlsParser.TakesValue(o):
                    i++;
                    break;
            }
        }

        if (defaults.Count == 0)
        {
            return found;
        }

        // The certificates of default-crt come first, with all their key types.
        var merged = new NamedCertificates(
            [.. defaults.SelectMany(static d => d.Paths)], defaults.Sum(static d => d.First));
        return [merged, .. found];
    }

    private static NamedCertificates Find(LoadingContext context, string path)
    {
        if (context.Certificates.Find(path, out int first, out string? problem) is not { } all)
        {
            throw new ConfigurationException(problem!.TrimEnd('.') + ".");
        }

        return new NamedCertificates(all, first);
    }

    /// <summary>
    /// Loads a file or a directory. A directory is treated as a crt-list of its files, so that the runtime API can add
    /// to it.
    /// </summary>
    private static IEnumerable<NamedCertificates> Files(LoadingContext context, string path)
    {
        if (!ReferencedFiles.IsDirectory(path))
        {
            return [Find(context, path)];
        }

        string name = ListName(path);
        var directory = new NamedCertificates([], 1) { Place = new SourcePlace(name, 0), IsDirectory = true };
        return [directory, .. Find(context, name).Paths.Select(file => directory with { Paths = [file] })];
    }

    /// <summary>
    /// Returns the name of a crt-list or a directory in the runtime API: its path without a final slash.
    /// </summary>
    public static string ListName(string path) => path.TrimEnd('/') is { Length: > 0 } name ? name : path;

    private static List<NamedCertificates> List(LoadingContext context, string path)
    {
        string text;
        try
        {
            text = ByteText.Of(ReferencedFiles.ReadUtf8(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            string why = e is UnauthorizedAccessException ? "Permission denied" : "No such file or directory";
            throw new ConfigurationException($"'crt-list' : cannot open file '{path}' : {why}");
        }

        List<NamedCertificates> found = [new([], 1) { Place = new SourcePlace(path, 0) }];
        string[] lines = text.Split(["\r\n", "\r", "\n"], StringSplitOptions.None);
        for (int i = 0; i < lines.Length; i++)
        {
            try
            {
                if (i == lines.Length - 1 && lines[i].Length > 0)
                {
                    throw new ConfigurationException($"parsing [{path}:{i + 1}]: the last line has no newline after "
                        + $"column {lines[i].Length}. Add one, unless the file was cut off.");
                }

                if (Line(context, lines[i], new SourcePlace(path, i + 1)) is { } certificates)
                {
                    found.Add(certificates);
                }
            }
            catch (ConfigurationException e)
            {
                throw new ConfigurationException($"'crt-list' : {e.Message}");
            }
        }

        return found;
    }

    /// <summary>
    /// Parses a crt-list line: <c>FILE [option value …] name !other-name</c>. Returns null for an empty line or a
    /// comment.
    /// </summary>
    public static NamedCertificates? Line(LoadingContext context, string line, SourcePlace place)
    {
        string head = $"parsing [{place}]: ";
        string[] words = line.TrimEnd('\r').Replace("[", " [ ", StringComparison.Ordinal)
            .Replace("]", " ] ", StringComparison.Ordinal).Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        if (words.Length == 0 || words[0][0] == '#')
        {
            return null;
        }

        string path = context.CertificateName(words[0]);
        if (ReferencedFiles.IsDirectory(path))
        {
            throw new ConfigurationException($"{head}'{path}' is a folder, and a list names files");
        }

        var options = new List<(string, string)>();
        int open = Array.IndexOf(words, "[");
        int close = Array.IndexOf(words, "]");
        if (words.Count(w => w == "[") > 1)
        {
            throw new ConfigurationException($"{head}too many '['");
        }

        if (close >= 0 && open < 0)
        {
            throw new ConfigurationException($"{head}missing '['");
        }

        if (open >= 0 && close < open)
        {
            // HAProxy would instead read the rest of the line both as options and as names.
            throw new ConfigurationException($"{head}missing ']'");
        }

        var load = new CertificateLoad();
        bool namesFiles = false;
        for (int i = open + 1; open >= 0 && i < close; i++)
        {
            string o = words[i];
            if (o is "ocsp-update" or "key" or "issuer" or "ocsp" or "sctl" or "acme" or "domains")
            {
                i++;
                bool isTaken = load.Take(o, i < close ? words[i] : "");
                namesFiles |= isTaken && o != "ocsp-update";
                continue;
            }

            if (!BindTlsParser.IsListed(o))
            {
                throw new ConfigurationException(head + BindTlsParser.NotListed(o));
            }

            if (BindTlsParser.TakesValue(o) && ++i == close)
            {
                throw new ConfigurationException($"{head}ssl args out of '[]' for {o}");
            }

            string value = BindTlsParser.TakesValue(o) ? words[i] : "";
            _ = BindTlsParser.Apply(context, new BindTls(), o, value);
            options.Add((o, value));
        }

        if (namesFiles && load.Take("crt", words[0]))
        {
            path = load.Load(context, "", context.CertificateBase, null);
        }

        var found = Find(context, path);
        if (load.StatusUpdate is not null)
        {
            foreach (string name in found.Paths)
            {
                OcspUpdateParser.Note(context, name, load.StatusUpdate);
            }
        }

        return found with { Options = options, Filters = words[(Math.Max(0, close) + 1)..], Place = place };
    }
}
