using System.Xml.Linq;
using System.Xml.XPath;

namespace Buoy.Cib.Joining;

/// <summary>
/// The objects of a configuration by id. A path that begins with one, as those of <see cref="CibChanges"/> do, is
/// followed from there: thousands of changes would else walk through thousands of objects each.
/// </summary>
internal sealed class ObjectIndex(XElement configuration)
{
    private const string Start = "/cib/configuration/", Id = "[@id='";

    private readonly Dictionary<string, XElement> _objects = configuration.Elements()
        .SelectMany(s => s.Elements().Where(o => o.Attribute("id") is not null))
        .DistinctBy(Key).ToDictionary(Key);

    /// <summary>Whether it is of this configuration, not of one that was replaced.</summary>
    public bool IsOf(XElement? current) => current == configuration;

    /// <summary>
    /// What the path selects; null where it does not begin with an object that is known and still in its place.
    /// </summary>
    public IReadOnlyList<XElement>? Select(string xpath)
    {
        int id = xpath.IndexOf(Id, StringComparison.Ordinal);
        int end = id < 0 ? -1 : xpath.IndexOf("']", id + Id.Length, StringComparison.Ordinal);
        if (end < 0 || xpath.Contains('|') || !xpath.StartsWith(Start, StringComparison.Ordinal)
            || !_objects.TryGetValue(xpath[Start.Length..(end + 2)], out XElement? o)
            || o.Parent?.Parent != configuration)
        {
            return null;
        }

        string rest = xpath[(end + 2)..];
        if (rest.Length == 0)
        {
            return [o];
        }

        return [.. o.XPathSelectElements(rest[0] == '/' ? "." + rest : "self::node()" + rest)];
    }

    private static string Key(XElement o) => $"{o.Parent!.Name}/{o.Name}{Id}{o.Id}']";
}
