using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>All lists of patterns of a configuration: files by name, words of ACLs by number.</summary>
internal sealed class PatternStore
{
    private readonly List<PatternReference> _all = [];
    private readonly Dictionary<string, PatternReference> _files = new(StringComparer.Ordinal);
    private IReadOnlyList<PatternReference>? _byId;

    /// <summary>All in the order of their numbers.</summary>
    public IReadOnlyList<PatternReference> References => _byId ??= Number();

    /// <summary>The other files that expressions name: those with the public keys of converters.</summary>
    public HashSet<string> KeyFiles { get; } = [];

    /// <summary>The files that begin with a byte order mark. As in HAProxy, it is part of their first line.</summary>
    public List<string> WithByteOrderMark { get; } = [];

    /// <summary>Where a relative name leads (<c>default-path</c>).</summary>
    public Func<string, string> Locate { get; set; } = static path => path;

    /// <summary>
    /// The list of a file, read at its first use; null and an error in the original's words where that fails.
    /// </summary>
    /// <param name="file">As named in the configuration.</param>
    /// <param name="values">Two columns: key and value.</param>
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
                ? $"The file \"{file}\" is already used as two column file and cannot be used by as one column file."
                : $"The file \"{file}\" is already used as one column file and cannot be used by as two column file.";
            return null;
        }

        if (Read(file, out error) is not { } content)
        {
            return null;
        }

        if (content.AsSpan().StartsWith(Encoding.UTF8.Preamble))
        {
            WithByteOrderMark.Add(file);
        }

        var reference = new PatternReference(file, place) { HasValues = values };
        reference.Load(content);
        _all.Add(reference);
        _files.Add(file, reference);
        return reference;
    }

    /// <summary>
    /// The list for the words of an ACL; null where the number is taken already.
    /// </summary>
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

    /// <summary>The list that <c>#id</c> or a file's name means; null = none.</summary>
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

    /// <summary>The list of a file that something has opened; null = none.</summary>
    public PatternReference? FindFile(string file) => _files.GetValueOrDefault(file);

    private byte[]? Read(string file, out string error)
    {
        // Prefixes of 3.2: a list without a file, one whose file may be missing, and any other.
        int at = file.IndexOf('@');
        string kind = at == 4 ? file[..4] : file.StartsWith("opt@", StringComparison.Ordinal) ? "opt" : "";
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
            byte[] content = ReferencedFiles.ReadAllBytes(path);
            error = "";
            return content;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Numbers those without one in the order of their making, around those that <c>-u</c> gave.</summary>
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
