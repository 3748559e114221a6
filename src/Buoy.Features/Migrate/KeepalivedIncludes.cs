using Buoy.Linux.Files;

namespace Buoy.Features.Migrate;

/// <summary>
/// Replaces each include with the statements of its files. An include that cannot be followed is reported.
/// </summary>
/// <param name="home">
/// The directory of keepalived.conf. It is used in place of /etc/keepalived, because the files may be a copy.
/// </param>
/// <param name="isLocal">
/// Whether the file is this machine's, so that absolute paths outside that directory can be read too.
/// </param>
internal sealed class KeepalivedIncludes(string home, bool isLocal)
{
    private const string Usual = "/etc/keepalived/";
    private const int MaxDepth = 8;

    private static readonly string[] Keywords = ["include", "includer", "includem", "includew", "includeb", "includea"];

    /// <param name="first">The path of the first file on the command line.</param>
    public static void Expand(KeepalivedStatement file, string path, string first)
    {
        static string Home(string name) => Path.GetDirectoryName(Path.GetFullPath(name))!;
        if (path == first || Home(path) != Home(first))
        {
            new KeepalivedIncludes(Home(path), path == first).Expand(file, Home(path), 0);
            return;
        }

        file.All().Where(static s => Keywords.Contains(s.Name)).ToList().ForEach(static s =>
            s.Refuse("it would read the first machine's files; copy each machine's into a directory of their own"));
    }

    private void Expand(KeepalivedStatement parent, string directory, int depth)
    {
        List<KeepalivedStatement> before = [.. parent.Inner];
        parent.Inner.Clear();
        foreach (var s in before)
        {
            Expand(s, directory, depth);
            if (Keywords.Contains(s.Name) && Paths(s, directory) is { } paths)
            {
                parent.Inner.AddRange(paths.SelectMany(path => Read(path, depth + 1)));
            }
            else
            {
                parent.Inner.Add(s);
            }
        }
    }

    private string[]? Paths(KeepalivedStatement include, string directory)
    {
        bool isUsual = include.Value.StartsWith(Usual, StringComparison.Ordinal);
        string path = isUsual ? Path.Join(home, include.Value[Usual.Length..]) : Path.Combine(directory, include.Value);
        string directoryPath = Path.GetDirectoryName(path) ?? "/";
        string pattern = Path.GetFileName(path);
        if (include.Inner.Count > 0 || path.Contains('[') || (!isLocal && !isUsual && Path.IsPathRooted(include.Value)))
        {
            include.Refuse("put the included text into this file");
            return null;
        }

        string[] found = [];
        if (Directory.Exists(directoryPath) && pattern.Length > 0)
        {
            // The default options leave out hidden files, as glob(3) does.
            var options = new EnumerationOptions { IgnoreInaccessible = false };
            found = [.. Directory.GetFiles(directoryPath, pattern, options).Order(StringComparer.Ordinal)];
        }

        if (found.Length == 0 && !(Directory.Exists(directoryPath) && directoryPath != home && pattern.Contains('*')))
        {
            include.Refuse($"no file matches {path}");
            return null;
        }

        return found;
    }

    private List<KeepalivedStatement> Read(string path, int depth)
    {
        KeepalivedStatement file;
        try
        {
            if (depth > MaxDepth)
            {
                throw new FormatException($"it includes itself, or more than {MaxDepth} files include each other");
            }

            file = KeepalivedFile.Parse(InputFile.ReadText(path));
        }
        catch (FormatException e)
        {
            throw new FormatException($"{path}: {e.Message}");
        }

        file.All().ToList().ForEach(s => s.IncludedFile = path);
        Expand(file, Path.GetDirectoryName(path)!, depth);
        return file.Inner;
    }
}
