using System.Globalization;
using System.Xml.Linq;

namespace Buoy.Cib.Merging;

/// <summary>
/// A configuration, the change that last wrote or deleted each of its elements, and the changes that it has seen. With
/// that, any two copies can be merged without a common ancestor. Immutable. See cib.md, "Merging".
/// </summary>
public sealed class CibHistory
{
    public const string ElementName = "change_history";
    private const int Format = 1, MaxSuperseded = 4096, MaxDeleted = 20_000;
    private readonly HashSet<ulong> _seen;

    /// <param name="superseded">
    /// The ids of superseded changes, oldest first. It may include changes that are still in force.
    /// </param>
    internal CibHistory(ulong origin, CibParts parts, Dictionary<ulong, CibChange> writers,
        IEnumerable<ulong> superseded, IReadOnlyList<LostChange> conflicts)
    {
        foreach (var (key, _) in writers.Where(w => (parts[w.Key] ?? parts[CibParts.OrderKey(w.Key)]) is null)
            .OrderByDescending(static w => (w.Value.At, w.Key)).Skip(MaxDeleted).ToList())
        {
            writers.Remove(key);
        }

        Origin = origin;
        Parts = parts;
        Writers = writers;
        Conflicts = conflicts;
        _seen = [.. Current];
        Superseded = [.. superseded.Except(_seen).TakeLast(MaxSuperseded)];
        _seen.UnionWith(Superseded);
    }

    /// <summary>Equal for copies that descend from one configuration. Only those are merged.</summary>
    public ulong Origin { get; }

    public IReadOnlyList<LostChange> Conflicts { get; }

    /// <summary>Equal for copies that have nothing to merge.</summary>
    public ulong Digest => _seen.Concat(Conflicts.Select(static c => ~c.Key))
        .Aggregate(Origin ^ Parts.Digest, static (sum, id) => sum + id);

    /// <summary>The time of the latest change, in seconds since 1970.</summary>
    public long LastChangeAt => Writers.Values.Select(static w => w.At).DefaultIfEmpty().Max();

    internal CibParts Parts { get; }

    internal IReadOnlyDictionary<ulong, CibChange> Writers { get; }

    /// <summary>Changes that were overwritten, and conflicts that were dismissed.</summary>
    internal IReadOnlyList<ulong> Superseded { get; }

    /// <summary>Changes and conflicts that are in force.</summary>
    internal IEnumerable<ulong> Current =>
        Writers.Values.Select(static c => c.Id).Concat(Conflicts.Select(static c => c.Key)).Distinct().Order();

    /// <summary>
    /// Removes the stored history from a CIB's status section, and returns that history. If none is stored, returns a
    /// new history that starts from this CIB.
    /// </summary>
    public static CibHistory TakeFrom(XElement cib)
    {
        var parts = new CibParts(cib);
        var stored = cib.Element("status")?.Element(ElementName);
        stored?.Remove();
        if ((string?)stored?.Attribute("format") != $"{Format}")
        {
            // All new clusters begin with the same empty CIB. Their first change tells them apart.
            return new(CibDocument.Over(cib).Version.Epoch == 0 ? 0 : parts.Digest, parts, [], [], []);
        }

        Dictionary<ulong, CibChange> writers = [];
        foreach (var element in stored!.Elements("change"))
        {
            var change = ReadChange(element);
            Numbers(element, "wrote").ForEach(key => writers[key] = change);
        }

        return new(Numbers(stored, "origin").FirstOrDefault(), parts, writers, Numbers(stored, "superseded"),
            [.. stored.Elements("conflict").Select(static c =>
                new LostChange(ReadChange(c), Text(c, "subject"), Text(c, "lost")))]);
    }

    public XElement ToXml() => new(ElementName, new XAttribute("format", Format), Numbers("origin", [Origin]),
        Numbers("superseded", Superseded),
        Writers.GroupBy(static w => w.Value, static w => w.Key).OrderBy(static g => (g.Key.At, g.Key.Id))
            .Select(static g => WriteChange("change", g.Key, Numbers("wrote", g.Order()))),
        Conflicts.Select(static c =>
            WriteChange("conflict", c.Change, new XAttribute("subject", c.Subject), new XAttribute("lost", c.Xml))));

    /// <summary>Puts this configuration into a CIB.</summary>
    public void CopyTo(XElement cib)
    {
        cib.Element("configuration")!.ReplaceWith(Parts.Cib.Element("configuration"));
        cib.SetAttributeValue("validate-with", (string?)Parts.Cib.Attribute("validate-with"));
    }

    /// <summary>The history after a change that has led to this CIB.</summary>
    /// <param name="repeated">Ids of elements that count as written even if they are unchanged.</param>
    public CibHistory After(CibChange change, XElement cib, IReadOnlySet<string>? repeated = null)
    {
        var parts = new CibParts(cib);
        var keys = Parts.Differences(parts)
            .Concat(parts.Keys.Where(key => repeated?.Contains(Text(parts[key]!.Element, "id")) == true)).ToList();
        change = change with
        {
            Id = CibParts.Hash(Digest,
                $"{change.At} {change.Node} {parts.Digest} {keys.Aggregate(0UL, static (sum, key) => sum + key)}"),
        };
        var writers = new Dictionary<ulong, CibChange>(Writers);
        keys.ForEach(key => writers[key] = change);
        return new(Origin == 0 ? change.Id : Origin, parts, writers, Superseded.Concat(Current), Conflicts);
    }

    /// <summary>Returns the history after a local edit that need not be merged into other copies.</summary>
    public CibHistory With(XElement cib) => new(Origin, new CibParts(cib), new(Writers), Superseded, Conflicts);

    public CibHistory Dismiss(IReadOnlyCollection<string> ids) => new(Origin, Parts, new(Writers),
        Superseded.Concat(Current), [.. Conflicts.Where(c => !ids.Contains(c.Id))]);

    internal bool HasSeen(ulong id) => _seen.Contains(id);

    private static string Text(XElement e, string name) => (string?)e.Attribute(name) ?? "";

    private static XAttribute Numbers(string name, IEnumerable<ulong> numbers) =>
        new(name, string.Join(' ', numbers.Select(static n => $"{n:x}")));

    private static List<ulong> Numbers(XElement e, string name) =>
        [.. Text(e, name).Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(static n => ulong.Parse(n, NumberStyles.HexNumber, CultureInfo.InvariantCulture))];

    private static XElement WriteChange(string name, CibChange c, params XAttribute[] more) => new(name,
        Numbers("hash", [c.Id]), new XAttribute("rank", (int)c.Rank), new XAttribute("at", c.At),
        new XAttribute("node", c.Node), new XAttribute("user", c.User), more);

    private static CibChange ReadChange(XElement e) =>
        new((ChangeRank)(int)e.Attribute("rank")!, (long)e.Attribute("at")!, Text(e, "node"), Text(e, "user"))
        {
            Id = Numbers(e, "hash")[0],
        };
}
