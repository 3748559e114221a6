using System.Globalization;
using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// The difference of two CIBs as a patch set (crm_diff(8)). Patches are created in format 2: first the deletions, then
/// the changes and additions from the outside in, then the moves. Formats 1 and 2 can be applied.
/// </summary>
public static partial class CibPatch
{
    private static readonly string[] Versions = ["admin_epoch", "epoch", "num_updates"];

    private static readonly string[] Marks = ["cib-last-written", "update-origin", "update-client", "update-user"];

    /// <summary>
    /// Returns the patch that turns <paramref name="before"/> into <paramref name="after"/>, or null if they do not
    /// differ.
    /// </summary>
    /// <param name="versions">
    /// Whether to compare the versions and the attributes that say who made the last change and when.
    /// </param>
    /// <param name="digest">Whether the patch names the digest of its result.</param>
    public static XElement? Make(CibDocument before, CibDocument after, bool versions, bool digest = false) =>
        Make(before.Root, after.Root, versions, digest);

    /// <summary>Returns the patch between any two elements of the same name, or null if they do not differ.</summary>
    public static XElement? Make(XElement before, XElement after, bool versions, bool digest = false)
    {
        List<XElement> deleted = [], changed = [], moved = [];
        Compare(Bare(before), Bare(after), "/" + before.Name, versions, (deleted, changed, moved));
        if (deleted.Count + changed.Count + moved.Count == 0)
        {
            return null;
        }

        var diff = new XElement("diff", new XAttribute("format", "2"));
        if (digest)
        {
            diff.SetAttributeValue("digest", CibText.PacemakerDigest(after, versioned: true));
        }

        if (versions && before.Name == "cib")
        {
            diff.Add(new XElement("version", Version("source", CibDocument.Over(before)),
                Version("target", CibDocument.Over(after))));
        }

        diff.Add(deleted, changed, moved);
        return diff;
    }

    /// <summary>
    /// Applies a patch to a copy of the CIB. Throws <see cref="CibException"/> with 78 if the patch is invalid, and
    /// with 105 if a path selects nothing.
    /// </summary>
    public static CibDocument Apply(CibDocument cib, XElement patch)
    {
        if (patch.Name != "diff")
        {
            throw new CibException(78, $"expected a <diff> element, found <{patch.Name}>");
        }

        CibDocument copy = cib.Clone();
        switch ((string?)patch.Attribute("format") ?? "1")
        {
            case "1":
                ApplyFormat1(copy.Root, patch);
                break;
            case "2":
                foreach (XElement change in patch.Elements("change"))
                {
                    ApplyChange(copy, change);
                }

                break;
            case var format:
                throw new CibException(78, $"the patch has format {format}: expected 1 or 2");
        }

        return copy;
    }

    /// <summary>Returns the operations that replace each section in which two CIBs differ.</summary>
    public static IReadOnlyList<CibOperation> Replacements(CibDocument before, CibDocument after)
    {
        var operations = new List<CibOperation>();
        foreach (string name in CibDocument.Sections.Append("status").Distinct())
        {
            XElement? was = before.Section(name), now = after.Section(name);
            if (now is null && was is not null)
            {
                operations.Add(new CibOperation(CibOperationKind.Delete, XPath: $"/cib/configuration/{name}"));
            }
            else if (now is not null && (was is null || !XNode.DeepEquals(Bare(was), Bare(now))))
            {
                string xml = CibText.Compact(now);
                operations.Add(was is null
                    ? new CibOperation(CibOperationKind.Create, "configuration", Xml: xml)
                    : new CibOperation(CibOperationKind.Replace, name, Xml: xml));
            }
        }

        return operations;
    }

    private static void Compare(
        XElement was, XElement now, string path, bool versions,
        (List<XElement> Deleted, List<XElement> Changed, List<XElement> Moved) to)
    {
        if (Attributes(was, now, path, versions) is { } change)
        {
            to.Changed.Add(change);
        }

        List<XElement> old = [.. was.Elements()], fresh = [.. now.Elements()];
        Dictionary<string, XElement> before = old.DistinctBy(Key).ToDictionary(Key);
        HashSet<string> after = [.. fresh.Select(Key)];
        to.Deleted.AddRange(old.Where(o => !after.Contains(Key(o))).Select(o =>
            new XElement("change", new XAttribute("operation", "delete"), new XAttribute("path", $"{path}/{Key(o)}"))));

        // Children that are in both must end up in the new order. From the first one that is out of order, every child
        // gets a move, so that those created between them also end up in the right position.
        List<string> order = [.. old.Select(Key).Where(after.Contains)];
        bool moving = false;
        for (int place = 0; place < fresh.Count; place++)
        {
            string key = Key(fresh[place]);
            if (before.TryGetValue(key, out XElement? same))
            {
                Compare(same, fresh[place], $"{path}/{key}", versions, to);
                moving |= order[0] != key;
                order.Remove(key);
            }
            else
            {
                to.Changed.Add(new XElement("change", new XAttribute("operation", "create"),
                    new XAttribute("path", path), new XAttribute("position", place), new XElement(fresh[place])));
            }

            if (moving)
            {
                to.Moved.Add(new XElement("change", new XAttribute("operation", "move"),
                    new XAttribute("path", $"{path}/{key}"), new XAttribute("position", place)));
            }
        }
    }

    private static XElement? Attributes(XElement was, XElement now, string path, bool versions)
    {
        var list = new XElement("change-list");
        bool top = path == "/cib";
        foreach (XName name in was.Attributes().Concat(now.Attributes()).Select(a => a.Name).Distinct())
        {
            string? old = (string?)was.Attribute(name), fresh = (string?)now.Attribute(name);
            if (old == fresh)
            {
                continue;
            }

            if (top && !versions
                && (Versions.Contains(name.LocalName) || Marks.Contains(name.LocalName) || fresh is null))
            {
                continue;
            }

            var a = new XElement("change-attr", new XAttribute("name", name.LocalName),
                new XAttribute("operation", fresh is null ? "unset" : "set"));
            a.SetAttributeValue("value", fresh);
            list.Add(a);
        }

        if (!list.HasElements)
        {
            return null;
        }

        return new XElement("change", new XAttribute("operation", "modify"), new XAttribute("path", path), list,
            new XElement("change-result", new XElement(now.Name, now.Attributes())));
    }

    private static void ApplyChange(CibDocument cib, XElement change)
    {
        string path = (string?)change.Attribute("path") ?? "";
        XElement target = cib.Select(path).FirstOrDefault()
            ?? throw new CibException(105, $"the patch names {path}, which is not there");
        switch (change.Operation)
        {
            case "delete":
                target.Remove();
                break;
            case "create":
                Insert(target, new XElement(change.Elements().FirstOrDefault()
                    ?? throw new CibException(78, $"the patch creates nothing at {path}")), Place(change));
                break;
            case "move":
                XElement parent = target.Parent ?? throw new CibException(78, $"{path} cannot be moved");
                target.Remove();
                Insert(parent, target, Place(change));
                break;
            case "modify":
                foreach (XElement a in change.Elements("change-list").Elements("change-attr"))
                {
                    target.SetAttributeValue(a.NameAttribute ?? "",
                        a.Operation == "unset" ? null : a.ValueAttribute);
                }

                break;
            case var operation:
                throw new CibException(78, $"unknown operation '{operation}' in the patch: expected create, delete, "
                    + "modify or move");
        }
    }

    /// <summary>Returns a copy without comments and white space.</summary>
    private static XElement Bare(XElement e)
    {
        var copy = new XElement(e);
        copy.DescendantNodes().Where(n => n is XComment || (n is XText t && string.IsNullOrWhiteSpace(t.Value)))
            .Remove();
        foreach (XElement empty in copy.DescendantsAndSelf().Where(d => !d.Nodes().Any()))
        {
            empty.RemoveNodes();
        }

        return copy;
    }

    private static string Key(XElement e)
    {
        if (e.Id is { } id)
        {
            return $"{e.Name}[@id='{id}']";
        }

        return $"{e.Name}";
    }

    private static int Place(XElement change)
    {
        if (int.TryParse(
            (string?)change.Attribute("position"), NumberStyles.None, CultureInfo.InvariantCulture, out int n))
        {
            return n;
        }

        return int.MaxValue;
    }

    private static void Insert(XElement parent, XElement e, int place)
    {
        if (parent.Elements().Skip(place).FirstOrDefault() is { } next)
        {
            next.AddBeforeSelf(e);
        }
        else
        {
            parent.Add(e);
        }
    }

    private static XElement Version(string name, CibDocument cib) => new(
        name, new XAttribute("admin_epoch", cib.Version.AdminEpoch), new XAttribute("epoch", cib.Version.Epoch),
        new XAttribute("num_updates", cib.Version.NumUpdates));
}
