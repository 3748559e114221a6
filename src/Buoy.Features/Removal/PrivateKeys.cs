using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Agents.Balancer;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Tls.Sharing;

namespace Buoy.Features.Removal;

/// <summary>
/// Finds the private keys and ticket keys that a node has of its cluster. A key is known by its digest, so that nodes
/// can compare theirs whatever files they lie in.
/// </summary>
internal static partial class PrivateKeys
{
    private const int DigestBytes = 16, PackNameLength = 64;

    private static readonly EnumerationOptions Everything = new()
    {
        RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint,
    };

    /// <summary>Returns the digests of the keys in a node's store. They outlast any other node.</summary>
    public static HashSet<string> Stored(string stateDirectory) =>
    [
        .. FilesBelow(Path.Combine(stateDirectory, "files"))
            .Append(Path.Combine(stateDirectory, SharedSecrets.FileName)).SelectMany(In),
    ];

    /// <summary>Returns the files that the node's balancers read, and the copies that commits left there.</summary>
    public static IEnumerable<string> BalancerFiles(string stateDirectory)
    {
        var served = ServedTrees.In(stateDirectory);
        List<string> paths =
        [
            .. from resource in served.Stored()
               from index in Directory.GetFiles(served.DirectoryOf(resource), "*" + ServedTrees.IndexEnd)
               from entry in FileTree.Read(index).Entries
               where entry.Value.Kind is TreeKind.File or TreeKind.Live
               select FilePaths.Real(entry.Key),
        ];
        var copies = paths.Select(FilePaths.Parent).Distinct().Where(Directory.Exists)
            .SelectMany(static directory => Directory.GetFiles(directory, ".*.replaced.*"));
        return paths.Union(copies);
    }

    public static string[] FilesBelow(string directory) =>
        Directory.Exists(directory) ? Directory.GetFiles(directory, "*", Everything) : [];

    /// <summary>Returns the digests of a file's keys. A missing file has none.</summary>
    public static List<string> In(string path)
    {
        try
        {
            // Sockets and pipes have no length.
            return new FileInfo(path) is { Exists: true, Length: > 0 } ? [.. Contents(path).SelectMany(Digests)] : [];
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // The daemon prunes its store meanwhile.
            return [];
        }
    }

    private static IEnumerable<byte[]> Contents(string path)
    {
        string name = Path.GetFileName(path);
        if (name == SharedSecrets.FileName)
        {
            return File.ReadAllLines(path).Select(static line => SharedSecret.Read(line)?.Text ?? line)
                .Select(Encoding.UTF8.GetBytes);
        }

        byte[] bytes = File.ReadAllBytes(path);
        if (name.Length != PackNameLength || Path.GetFileName(FilePaths.Parent(path)) != "files")
        {
            return [bytes];
        }

        try
        {
            return FileSet.Read(bytes).Items.Select(static item => item.Content ?? []);
        }
        catch (IOException)
        {
            // A damaged version still shows its keys.
            return [bytes];
        }
    }

    private static IEnumerable<string> Digests(byte[] content)
    {
        if (!FileItem.HoldsKeys(content))
        {
            return [];
        }

        string text = Encoding.Latin1.GetString(content);
        if (text.Contains("PRIVATE KEY", StringComparison.Ordinal))
        {
            return PemKey().Matches(text).Select(static key => Digest(key.Groups[1].Value));
        }

        // A SHA-256 in hex has the length of a ticket key in base64.
        bool isChecksum = text.Split('\n')[0].Trim().All(char.IsAsciiHexDigit);
        return isChecksum ? [] : [Digest(text)];
    }

    private static string Digest(string key)
    {
        string bare = string.Concat(key.Where(static c => !char.IsWhiteSpace(c)));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.Latin1.GetBytes(bare)), 0, DigestBytes);
    }

    [GeneratedRegex("-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----(.*?)-----END", RegexOptions.Singleline)]
    private static partial Regex PemKey();
}
