using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>All pattern lists of a configuration: files by name, and the inline patterns of ACLs by number.</summary>
internal sealed class PatternStore
{
    private readonly List<PatternReference> _all = [];
    private readonly Dictionary<string, PatternReference> _files = new(StringComparer.Ordinal);
    private IReadOnlyList<PatternReference>? _byId;

    /// <summary>All lists, in the order of their numbers.</summary>
    public IReadOnlyList<PatternReference> References => _byId ??= Number();

    /// <summary>The other files that expressions name: those with the public keys of converters.</summary>
    public HashSet<string> KeyFiles { get; } = [];

    /// <summary>Resolves a relative file name (<c>default-path</c>).</summary>
    public Func<string, string> Locate { get; set; } = static path => path;

    /// <summary>
    /// Returns the list of a file, which is read at its first use. Returns null and an error if
    /// that fails.
    /// </summary>
    /// <param name="file">As named in the configuration.</param>
    /// <param name="values">Whether the file has two columns, key and value.</param>
    /// <param name="place">Where it is used.</param>
    /// <param name="error">What is wrong.</param>
    public PatternReference? Open(string file, bool values, SourcePlace place, out string error)
    {
        error = "";
        if (_files.TryGetValue(file, out var known))
        {
            if (known.HasValues == values)
            {
                return known;
            }

            error = known.HasValues
                ? $"the file '{file}' is a map on an earlier line, so it cannot also be a list without values"
                : $"the file '{file}' is a list without values on an earlier line, so it cannot also be a map";
            return null;
        }

        if (Read(file, out error) is not { } content)
        {
            return null;
        }

        if (NotText(file, content) is { } problem)
        {
            error = problem;
            return null;
        }

        var reference = new PatternReference(file, place) { HasValues = values };
        reference.Load(content);
        _all.Add(reference);
        _files.Add(file, reference);
        return reference;
    }

    /// <summary>Creates the list for an ACL's inline patterns. Returns null if the number is already taken.</summary>
    public PatternReference? Inline(int? id, SourcePlace place)
    {
        if (id is { } taken && _all.Exists(r => r.Id == taken))
        {
            return null;
        }

        var reference = new PatternReference("", place) { Id = id ?? -1 };
        _all.Add(reference);
        return reference;
    }

    /// <summary>Returns the list for <c>#id</c> or a file name, or null.</summary>
    public PatternReference? Find(string name)
    {
        if (!name.StartsWith('#'))
        {
            return _files.GetValueOrDefault(name);
        }

        if (!int.TryParse(name.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out int id))
        {
            return null;
        }

        return References.FirstOrDefault(r => r.Id == id);
    }

    /// <summary>Returns the list of a file that has already been opened, or null.</summary>
    public PatternReference? FindFile(string file) => _files.GetValueOrDefault(file);

    /// <summary>An entry with such bytes matches nothing, so a list that denies would let clients in.</summary>
    private static string? NotText(string file, ReadOnlySpan<byte> content)
    {
        int zero = content.IndexOf((byte)0);
        int at = zero >= 0 ? zero : content.IndexOf(Encoding.UTF8.Preamble);
        if (at < 0)
        {
            return null;
        }

        string found = zero >= 0 ? "a NUL byte, as in UTF-16" : "a byte order mark, as where two files were joined";
        return $"line {content[..at].Count((byte)'\n') + 1} of the file '{file}' has {found}. Save all of it as UTF-8";
    }

    private byte[]? Read(string file, out string error)
    {
        // HAProxy 3.2 has three prefixes: virt@ for a list without a file, opt@ for a file that may be missing, and
        // file@.
        int at = file.IndexOf('@');
        string kind = "";
        if (at == 4)
        {
            kind = file[..4];
        }
        else if (file.StartsWith("opt@", StringComparison.Ordinal))
        {
            kind = "opt";
        }

        error = $"failed to open pattern file <{file}>";
        string path = Language.ByteText.ToSystem(kind is "virt" or "file" or "opt" ? file[(at + 1)..] : file);
        if (kind != "virt")
        {
            path = Locate(path);
        }

        if (kind == "virt" || (kind == "opt" && !ReferencedFiles.Exists(path)))
        {
            error = "";
            return [];
        }

        if (ReferencedFiles.IsDirectory(path))
        {
            error = $"error encountered while reading  <{file}> : Is a directory";
            return null;
        }

        try
        {
            ReferencedFiles.Name(Language.ByteText.ToSystem(file), path);
            byte[] content = ReferencedFiles.ReadUtf8(path);
            error = "";
            return content;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>
    /// Numbers the lists that have no number, in order of creation, skipping the numbers that <c>-u</c> assigned.
    /// </summary>
    private List<PatternReference> Number()
    {
        var taken = _all.Where(r => r.Id >= 0).Select(r => r.Id).ToHashSet();
        int next = 0;
        foreach (var r in _all.Where(r => r.Id < 0))
        {
            while (!taken.Add(next))
            {
                next++;
            }

            r.Id = next;
        }

        return [.. _all.OrderBy(r => r.Id)];
    }
}
