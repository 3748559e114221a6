using System.ComponentModel;
using System.Security.Cryptography;
using Buoy.Linux.Processes;

namespace Buoy.Features.Backups;

/// <param name="Digest">The digest of the file as shipped, in hex. It is empty if there is none, as for a link.</param>
/// <param name="IsConfiguration">
/// Whether the package marks it as a configuration file, which the operator may edit.
/// </param>
internal sealed record PackageFile(string Package, string Digest, bool IsConfiguration)
{
    public bool IsUnchanged(string path)
    {
        using var file = File.OpenRead(path);
        var algorithm = Digest.Length == 2 * MD5.HashSizeInBytes ? HashAlgorithmName.MD5 : HashAlgorithmName.SHA256;
        return Convert.ToHexStringLower(CryptographicOperations.HashData(algorithm, file)) == Digest;
    }
}

/// <summary>Asks dpkg and rpm which packages own files. On a machine with neither tool, no file has an owner.</summary>
internal static class PackageDatabase
{
    private const int PathsPerCall = 200;

    /// <summary>Returns the package of each given path that belongs to one.</summary>
    public static Dictionary<string, PackageFile> Find(IEnumerable<string> paths)
    {
        var spellings = (from path in paths from spelling in Spellings(path) select (spelling, path))
            .ToLookup(static s => s.spelling, static s => s.path);
        var owned = from some in spellings.Select(static s => s.Key).Chunk(PathsPerCall)
                    from file in AskDpkg(some).Concat(AskRpm(some))
                    from path in spellings[file.Path]
                    select (path, file.File);
        return owned.DistinctBy(static o => o.path).ToDictionary();
    }

    /// <summary>A package may know its file as /bin/NAME, where /bin is a link to /usr/bin, or the reverse.</summary>
    private static IEnumerable<string> Spellings(string path)
    {
        string real = Path.Join(LinkPath.Resolve(Path.GetDirectoryName(path) ?? "/"), Path.GetFileName(path));
        string shorter = real.StartsWith("/usr/", StringComparison.Ordinal) ? real["/usr".Length..] : real;
        return new[] { path, real, shorter }.Distinct().Where(p => LinkPath.Resolve(p) == LinkPath.Resolve(path));
    }

    private static IEnumerable<(string Path, PackageFile File)> AskDpkg(string[] paths)
    {
        // The lines about diversions are sentences, and those about owners are "PACKAGE, PACKAGE: PATH".
        var owners = from line in Lines(["dpkg-query", "--search", .. paths])
                     let parts = line.Split(": ", 2)
                     let package = parts[0].Split(", ")[0]
                     where parts.Length == 2 && !package.Contains(' ')
                     group parts[1] by package;
        foreach (var owned in owners)
        {
            var shipped = Lines(["dpkg-query", "--control-show", owned.Key, "md5sums"])
                .Select(static line => line.Split("  ", 2)).ToLookup(static w => $"/{w[^1]}", static w => w[0]);
            var conffiles = Lines(["dpkg-query", "--show", "--showformat=${Conffiles}\n", owned.Key])
                .Select(static line => line.Split(' ')).ToLookup(static w => w[0], static w => w[^1]);
            foreach (string path in owned)
            {
                string digest = conffiles[path].Concat(shipped[path]).FirstOrDefault("");
                yield return (path, new(owned.Key.Split(':')[0], digest, conffiles.Contains(path)));
            }
        }
    }

    private static IEnumerable<(string Path, PackageFile File)> AskRpm(string[] paths)
    {
        const string Format = "[%{FILENAMES}\t%{FILEDIGESTS}\t%{FILEFLAGS:fflags}\t%{=NAME}\n]";

        // A query would create the database on a machine that has only the tool.
        bool hasDatabase = Lines(["rpm", "--eval", "%{_dbpath}"]).Any(Directory.Exists);
        return from line in hasDatabase ? Lines(["rpm", "--query", "--queryformat", Format, "--file", .. paths]) : []
               let cells = line.Split('\t')
               where cells.Length == 4
               select (cells[0], new PackageFile(cells[3], cells[1], cells[2].AsSpan().ContainsAny('c', 'g')));
    }

    private static string[] Lines(string[] command)
    {
        try
        {
            return ShortCommand.Run(command).Output
                .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        }
        catch (Win32Exception)
        {
            return [];
        }
    }
}
