using System.Xml.Linq;
using System.Xml.XPath;

namespace Buoy.Cib.Joining;

/// <summary>
/// Indexes the objects of a configuration by id. An XPath that begins with an object, as those of
/// <see cref="CibChanges"/> do, is evaluated from that object. Otherwise thousands of changes would each scan thousands
/// of objects.
/// </summary>
internal sealed class ObjectIndex(XElement configuration)
{
    private const string Start = "/cib/configuration/", Id = "[@id='";

    private readonly Dictionary<string, XElement> _objects = configuration.Elements()
        .SelectMany(s => s.Elements().Where(o => o.Attribute("id") is not null))
        .DistinctBy(Key).ToDictionary(Key);

    /// <summary>
    /// Returns whether the index was built for this configuration element, and not for one that has been replaced.
    /// </summary>
    public bool IsOf(XElement? current) => current == configuration;

    /// <summary>
    /// Returns the elements that the path selects, or null if it does not begin with an indexed object that is still in
    /// the configuration.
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
