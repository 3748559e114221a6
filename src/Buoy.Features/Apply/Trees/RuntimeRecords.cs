using System.Security.Cryptography;
using System.Text;
using Buoy.Features.Apply.Commits;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Apply.Trees;

/// <summary>
/// Finds the edits that a job has also made through the runtime API. Clients get those already, so they are committed
/// without a load, and outlast a cold start. What cannot be matched stays an edit. For the worker's thread.
/// </summary>
/// <param name="ask">Sends a command to this node's balancer. It returns null if that does not respond.</param>
internal sealed class RuntimeRecords(TreeBuilder builder, Func<string, string?> ask)
{
    private const string List = "list", Certificate = "cert", Fingerprint = "SHA1 FingerPrint: ";

    /// <summary>Returns the kinds and names of the lists and certificates that runtime commands have changed.</summary>
    public static List<(string Kind, string Name)> Touched(Journal journal) => [.. LastCommands(journal).Keys];

    /// <inheritdoc cref="Control.ApplyRequest.CommandTimes"/>
    public static Dictionary<string, long> CommandTimes(Journal journal, List<ChangedFile> files)
    {
        var commands = from command in LastCommands(journal)
                       from file in files
                       where IsNamed(file.Path, command.Key.Name)
                       group command.Value by file.Path;
        return commands.ToDictionary(static file => file.Key, static file => file.Max());
    }

    public List<ChangedFile> Matching(List<ChangedFile> edits, List<(string Kind, string Name)> touched)
    {
        var matched = from edit in edits
                      where edit is { IsConfiguration: false, Digest: not "" }
                      from target in touched
                      where IsNamed(edit.Path, target.Name) && IsInEffect(edit.Path, target.Kind, target.Name)
                      select (edit.Path, target.Kind);

        var found = matched.ToList();
        return edits.FindAll(edit => found.Exists(match => edit.Path == match.Path
            || (match.Kind == Certificate && IsBeside(edit.Path, match.Path))));
    }

    /// <summary>A certificate's key and OCSP response lie beside it.</summary>
    public static bool IsBeside(string path, string certificate) =>
        path.StartsWith(certificate + '.', StringComparison.Ordinal);

    private static Dictionary<(string Kind, string Name), long> LastCommands(Journal journal)
    {
        Dictionary<(string, string), long> stamps = [];
        foreach (var entry in journal.Below(Journal.KeyOf(List)).Concat(journal.Below(Journal.KeyOf(Certificate))))
        {
            string[] key = entry.Key.Split(Journal.Separator, 3);
            stamps[(key[0], key[1])] = Math.Max(entry.Stamp, stamps.GetValueOrDefault((key[0], key[1])));
        }

        return stamps;
    }

    private static bool IsNamed(string path, string name) =>
        path == name || path.EndsWith('/' + name, StringComparison.Ordinal);

    private static HashSet<string> EntriesOf(IEnumerable<string> lines) =>
    [
        .. lines.Select(static line => line.Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries))
            .Where(static words => words is [[not '#', ..], ..]).Select(static words => string.Join(' ', words)),
    ];

    private bool IsInEffect(string path, string kind, string name)
    {
        string text = Encoding.UTF8.GetString(InputFile.ReadBytes(path));
        if (kind == Certificate)
        {
            return FingerprintOf(text) is { } fingerprint
                && ask($"show ssl cert {name}")?.Contains(Fingerprint + fingerprint, StringComparison.Ordinal) == true;
        }

        if (builder.Served?.Files[path] is not { Kind: TreeKind.File } entry || Dump(name) is not { } running)
        {
            return false;
        }

        var before = EntriesOf(Encoding.UTF8.GetString(builder.Trees.ContentOf(entry)).Split('\n'));
        var now = EntriesOf(text.Split('\n'));
        return !before.SetEquals(now) && running.IsSupersetOf(now.Except(before))
            && !running.Overlaps(before.Except(now));
    }

    /// <summary>Each line of the response begins with the entry's id. An empty list gives an empty response.</summary>
    private HashSet<string>? Dump(string name)
    {
        foreach (string command in (string[])["show map", "show acl"])
        {
            var lines = ask($"{command} {name}")?.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            if (lines?.All(static line => line.StartsWith("0x", StringComparison.Ordinal)) == true)
            {
                return EntriesOf(lines.Select(static line => line.Split(' ', 2)[^1]));
            }
        }

        return null;
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage("Security", "CA5350", Justification = "The runtime API's format")]
    private static string? FingerprintOf(ReadOnlySpan<char> pem)
    {
        for (; PemEncoding.TryFind(pem, out var block); pem = pem[block.Location.End..])
        {
            if (pem[block.Label] is "CERTIFICATE")
            {
                return Convert.ToHexString(SHA1.HashData(Convert.FromBase64String(pem[block.Base64Data].ToString())));
            }
        }

        return null;
    }
}
