using System.Globalization;
using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Reads sets of name-value pairs in the scheduler's order. An element may have several sets of one kind, and the first
/// one in the file need not be the one that counts (scheduler.md, "Options").
/// </summary>
public static class CibSets
{
    extension(XElement element)
    {
        /// <summary>The element that its <c>id-ref</c> names, or else the element itself.</summary>
        public XElement Resolved
        {
            get
            {
                if (element.IdRef is not { } id)
                {
                    return element;
                }

                var root = element.AncestorsAndSelf().Last();
                return root.Descendants(element.Name).FirstOrDefault(other => other.Id == id) ?? element;
            }
        }
    }

    extension(IEnumerable<XElement> sets)
    {
        /// <summary>
        /// Returns the sets as they are written: the bootstrap options first, then by falling score, and with equal
        /// scores the later one in the file.
        /// </summary>
        public IEnumerable<XElement> ByPrecedence() => sets.Reverse()
            .OrderByDescending(static set => set.Resolved.Id == ClusterProperties.Bootstrap)
            .ThenByDescending(static set => Rank(set.Resolved.Score));

        /// <summary>
        /// Returns all pairs, with references followed. The first of a name counts if its rule holds.
        /// </summary>
        public IEnumerable<(string Name, string? Value, XElement Set)> Pairs() =>
            from written in sets.ByPrecedence()
            let set = written.Resolved
            from pair in set.Elements("nvpair")
            select (pair.NameAttribute ?? pair.Resolved.NameAttribute ?? "", pair.Resolved.ValueAttribute, set);

        /// <summary>Returns the value that counts if all rules hold, or null if no set has one.</summary>
        public string? ValueOf(string name) =>
            sets.Pairs().FirstOrDefault(pair => pair.Name == name && pair.Value is not null).Value;

        /// <summary>
        /// Returns the nvpair to edit, or null. One that other elements share by reference is left out.
        /// </summary>
        public XElement? OwnPair(string name) =>
            sets.ByPrecedence().Elements("nvpair").FirstOrDefault(pair => pair.NameAttribute == name);
    }

    private static long Rank(string? score) => score switch
    {
        "INFINITY" or "+INFINITY" => long.MaxValue,
        "-INFINITY" => long.MinValue,
        _ => long.TryParse(score, CultureInfo.InvariantCulture, out long n) ? n : 0,
    };
}
