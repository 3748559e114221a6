using System.Text;
using System.Xml.Linq;

namespace Buoy.Cib.Joining;

/// <summary>
/// One writer's changes, object by object, as operations that can be applied to a newer CIB than the one the writer
/// read. Each operation names the state that it expects, so it fails if somebody else has changed the same object
/// meanwhile.
/// </summary>
/// <param name="Operations">To be applied together; empty where there is no difference.</param>
/// <param name="NeedsVersion">
/// The order of objects changed, which operations on single objects cannot express. The operations then replace whole
/// sections, and are valid only for the version that was read.
/// </param>
public sealed record CibChanges(IReadOnlyList<CibOperation> Operations, bool NeedsVersion)
{
    /// <summary>The changes that lead from one configuration to another.</summary>
    public static CibChanges Between(CibDocument before, CibDocument after)
    {
        var operations = new List<CibOperation>();
        bool whole = false;
        foreach (string name in CibDocument.Sections)
        {
            XElement was = before.Section(name) ?? new XElement(name), gets = after.Section(name) ?? new XElement(name);
            if (CibText.Compact(was) == CibText.Compact(gets))
            {
                continue;
            }

            string path = $"/cib/configuration/{name}";
            bool options = name is "crm_config" or "rsc_defaults" or "op_defaults";
            if (!Children(was, gets, path, options, operations))
            {
                operations.Add(new CibOperation(CibOperationKind.Replace, name, Xml: CibText.Compact(gets)));
                whole = true;
            }
            else if (after.Section(name) is null)
            {
                operations.Add(new CibOperation(CibOperationKind.Delete, XPath: $"{path}[not(*)]"));
            }
        }

        return new CibChanges(operations, whole);
    }

    /// <summary>
    /// Adds operations for the children that differ. Returns false, and adds nothing, if operations on single objects
    /// cannot express the change.
    /// </summary>
    /// <param name="parts">
    /// Compares changed children one level deeper, so that different options of a set become separate changes.
    /// </param>
    private static bool Children(XElement was, XElement gets, string path, bool parts, List<CibOperation> operations)
    {
        var before = new Dictionary<string, XElement>();
        if (!was.Elements().All(e => e.Attribute("id") is not null && before.TryAdd(Path(e), e)))
        {
            return false;
        }

        List<CibOperation> replaced = [];
        List<XElement> created = [];
        HashSet<string> kept = [];
        foreach (XElement e in gets.Elements())
        {
            string key = Path(e);
            if (e.Attribute("id") is null || !kept.Add(key))
            {
                return false;
            }

            if (!before.TryGetValue(key, out XElement? old))
            {
                created.Add(e);
            }
            else if (created.Count > 0)
            {
                // Operations append new elements, so they cannot put one before an existing element.
                return false;
            }
            else if (CibText.Compact(old) != CibText.Compact(e)
                && !(parts && SameAttributes(old, e) && Children(old, e, $"{path}/{key}", false, replaced)))
            {
                replaced.Add(new CibOperation(CibOperationKind.Replace, XPath: $"{path}/{key}[{State(old)}]",
                    Xml: CibText.Compact(e)));
            }
        }

        if (!before.Keys.Where(kept.Contains).SequenceEqual(gets.Elements().Select(Path).Where(before.ContainsKey)))
        {
            return false;
        }

        foreach ((string key, XElement old) in before.Where(b => !kept.Contains(b.Key)))
        {
            // Deleting a missing element is not an error, so an empty modification first checks that the element is
            // unchanged.
            operations.Add(new CibOperation(CibOperationKind.Modify, XPath: $"{path}/{key}[{State(old)}]",
                Xml: $"<{old.Name}/>"));
            operations.Add(new CibOperation(CibOperationKind.Delete, XPath: $"{path}/{key}"));
        }

        operations.AddRange(replaced);
        if (created.Count == 0)
        {
            return true;
        }

        if (gets.Parent?.Name == "configuration")
        {
            operations.Add(new CibOperation(
                CibOperationKind.Create, gets.Name.LocalName, Xml: CibText.Compact(new XElement(gets.Name, created))));
        }
        else
        {
            operations.AddRange(
                created.Select(c => new CibOperation(CibOperationKind.Create, XPath: path, Xml: CibText.Compact(c))));
        }

        return true;
    }

    private static bool SameAttributes(XElement a, XElement b) =>
        CibText.Compact(new XElement(a.Name, a.Attributes())) == CibText.Compact(new XElement(b.Name, b.Attributes()));

    private static string Path(XElement e) => $"{e.Name}[@id={Literal(e.Id ?? "")}]";

    /// <summary>An XPath condition that holds for an element with just these attributes and children.</summary>
    private static string State(XElement e)
    {
        var b = new StringBuilder();
        State(b, e);
        return b.ToString();
    }

    private static void State(StringBuilder b, XElement e)
    {
        List<XAttribute> attributes = [.. e.Attributes().Where(a => !a.IsNamespaceDeclaration)];
        List<XElement> children = [.. e.Elements()];
        b.Append($"count(@*)={attributes.Count} and count(*)={children.Count}");
        foreach (XAttribute a in attributes)
        {
            b.Append($" and @{a.Name.LocalName}={Literal(a.Value)}");
        }

        for (int i = 0; i < children.Count; i++)
        {
            b.Append($" and *[{i + 1}][self::{children[i].Name.LocalName} and ");
            State(b, children[i]);
            b.Append(']');
        }
    }

    /// <summary>
    /// Quotes a text for XPath. XPath has no escapes, so a text with both kinds of quotes needs concat().
    /// </summary>
    private static string Literal(string text)
    {
        if (!text.Contains('\''))
        {
            return $"'{text}'";
        }

        if (!text.Contains('"'))
        {
            return $"\"{text}\"";
        }

        return $"concat('{text.Replace("'", "',\"'\",'", StringComparison.Ordinal)}')";
    }
}
