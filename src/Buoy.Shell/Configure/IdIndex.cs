using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Configure;

/// <summary>Indexes a configuration's elements by id, so that a lookup does not search thousands of objects.</summary>
internal sealed class IdIndex
{
    private readonly Dictionary<string, List<XElement>> _elements = new(StringComparer.Ordinal);

    /// <param name="root">The configuration.</param>
    /// <param name="changes">Whether the index follows the changes of the tree.</param>
    public IdIndex(XElement root, bool changes)
    {
        Root = root;
        Changed(root, Enter);
        if (!changes)
        {
            return;
        }

        root.Changing += (sender, e) =>
        {
            if (e.ObjectChange is XObjectChange.Remove or XObjectChange.Value)
            {
                Changed(sender, Leave);
            }
        };
        root.Changed += (sender, e) =>
        {
            if (e.ObjectChange is XObjectChange.Add or XObjectChange.Value)
            {
                Changed(sender, Enter);
            }
        };
    }

    /// <summary>The configuration.</summary>
    public XElement Root { get; }

    /// <summary>Returns all elements with this id, including references such as resource_ref.</summary>
    public IReadOnlyList<XElement> this[string? id] => id is null ? [] : _elements.GetValueOrDefault(id, []);

    /// <summary>The resource, group, clone, bundle or template of that id, or null.</summary>
    public XElement? Resource(string? id) => this[id].FirstOrDefault(e => e.Name.LocalName is "primitive" or "group"
        or "clone" or "master" or "bundle" or "template");

    private static void Changed(object? sender, Action<string, XElement> what)
    {
        IEnumerable<XElement> elements = sender switch
        {
            XElement e => e.DescendantsAndSelf(),
            XAttribute { Name.LocalName: "id", Parent: { } parent } => [parent],
            _ => [],
        };
        foreach (XElement e in elements)
        {
            if (e.Id is { } id)
            {
                what(id, e);
            }
        }
    }

    private void Enter(string id, XElement e)
    {
        if (!_elements.TryGetValue(id, out List<XElement>? same))
        {
            same = [];
            _elements.Add(id, same);
        }

        same.Add(e);
    }

    private void Leave(string id, XElement e) => _elements.GetValueOrDefault(id)?.Remove(e);
}
