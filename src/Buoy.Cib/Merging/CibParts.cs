using System.Xml.Linq;
using Buoy.Cib.Joining;

namespace Buoy.Cib.Merging;

/// <summary>One element of a configuration, without its children.</summary>
/// <param name="Owner">The key of the resource, constraint or other object that it belongs to.</param>
/// <param name="Content">A hash of its name, attributes, comments and parent.</param>
internal sealed record CibPart(XElement Element, ulong Parent, ulong Owner, ulong Content, List<ulong> Children);

/// <summary>
/// A configuration as elements with keys that are the same on every node. A resource keeps its key when it moves into a
/// group. The keys are stored, so their computation is part of the format.
/// </summary>
internal sealed class CibParts
{
    public const ulong RootKey = 0;
    private readonly Dictionary<ulong, CibPart> _parts = [];

    /// <param name="cib">The CIB, which is copied without its status.</param>
    public CibParts(XElement cib)
    {
        Cib = new XElement("cib", cib.Attribute("validate-with"), cib.Element("configuration"));
        Add(Cib, RootKey, RootKey, RootKey, depth: 0);
    }

    public XElement Cib { get; }

    public IEnumerable<ulong> Keys => _parts.Keys;

    public ulong Digest { get; private set; }

    public CibPart? this[ulong key] => _parts.GetValueOrDefault(key);

    /// <summary>
    /// Converts an element's key to the key for the order of its children, and back. That order is tracked separately
    /// from the element.
    /// </summary>
    public static ulong OrderKey(ulong key) => ~key;

    /// <summary>FNV-1a over the seed's bytes and the text's UTF-16 units.</summary>
    public static ulong Hash(ulong seed, string text)
    {
        const ulong prime = 0x100000001b3;
        ulong hash = 0xcbf29ce484222325;
        for (int shift = 0; shift < 64; shift += 8)
        {
            hash = (hash ^ ((seed >> shift) & 0xff)) * prime;
        }

        foreach (char c in text)
        {
            hash = (hash ^ c) * prime;
        }

        return hash;
    }

    /// <summary>The keys of elements and orders that are not the same in both.</summary>
    public IEnumerable<ulong> Differences(CibParts other) =>
        Keys.Union(other.Keys).Concat(Keys.Select(OrderKey)).Where(key => Differs(other, key));

    public bool Differs(CibParts other, ulong key) => this[key]?.Content != other[key]?.Content
        || (this[OrderKey(key)]?.Children is { Count: > 1 } a && other[OrderKey(key)]?.Children is { } b
            && !a.SequenceEqual(b) && !a.Intersect(b).SequenceEqual(b.Intersect(a)));

    private void Add(XElement e, ulong key, ulong parent, ulong owner, int depth)
    {
        // The top four levels own themselves: cib, configuration, the sections and their objects.
        if (depth <= 3 || CibThreeWayMerge.IsResource(e))
        {
            owner = key;
        }

        // The attributes' hashes are summed, because tools write attributes in different orders.
        ulong content = e.Attributes().Aggregate(Hash(parent, e.Name.LocalName),
            static (sum, a) => sum + Hash(Hash(Hash(0, a.Name.LocalName), a.Value), ""));
        content = e.Nodes().OfType<XComment>().Aggregate(content, static (sum, c) => Hash(sum, c.Value));
        Digest = Hash(Digest ^ content, "");
        var part = _parts[key] = new CibPart(e, parent, owner, content, []);
        foreach (var child in e.Elements())
        {
            // An nvpair is keyed by its name, because tools choose different ids for the same option.
            string id = (string?)(child.Name == "nvpair" ? child.Attribute("name") : child.Attribute("id"))
                ?? child.IdRef ?? "";
            ulong childKey = CibThreeWayMerge.IsResource(child)
                ? Hash(RootKey, id) : Hash(Hash(key, child.Name.LocalName), id);
            while (_parts.ContainsKey(childKey))
            {
                childKey = Hash(childKey, "");
            }

            part.Children.Add(childKey);
            Add(child, childKey, key, owner, depth + 1);
        }
    }
}
