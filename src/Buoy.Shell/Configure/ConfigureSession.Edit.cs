using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service;
using Buoy.Shell.Agents;
using Buoy.Shell.Language;

namespace Buoy.Shell.Configure;

/// <summary>Commands that change objects which exist.</summary>
public sealed partial class ConfigureSession
{
    private readonly HashSet<string> _deletedByForce = [];

    /// <summary>delete [--force] ID …</summary>
    public bool Delete(IEnumerable<string> arguments)
    {
        bool force = Force;
        bool good = true;
        HashSet<string> running = Running(onlyManaged: true);
        var known = Objects(_cib).Select(IdOf).ToHashSet();
        foreach (string id in arguments)
        {
            if (id is "--force" or "-f")
            {
                force = true;
                continue;
            }

            XElement? e = Find(id);
            if (e is null)
            {
                // It may have been deleted along with an earlier argument.
                if (!known.Contains(id))
                {
                    _messages.Error($"object {id} does not exist");
                    good = false;
                }

                continue;
            }

            if (!force && e.Name != "group" && e.DescendantsAndSelf("primitive").Any(p => running.Contains(IdOf(p))))
            {
                _messages.Error($"{id} is running: stop it before you delete it");
                good = false;
                continue;
            }

            DeleteObject(e);
            if (force)
            {
                _deletedByForce.UnionWith(running.Where(r => known.Contains(r) && Find(r) is null));
            }
        }

        return good;
    }

    private void DeleteObject(XElement e)
    {
        string id = IdOf(e);
        XElement? parent = e.Parent;
        if (e.Name.LocalName is "group" or "clone" or "master" or "bundle")
        {
            if (Members(e).FirstOrDefault() is { } first)
            {
                Renamed(id, IdOf(first));
            }

            foreach (XElement child in Members(e).ToList())
            {
                child.Remove();
                SectionOf("resources").Add(child);
            }
        }

        e.Remove();
        if (SectionName(e.Name.LocalName) == "resources")
        {
            RemoveHanging(id);
        }

        // A group, clone or bundle that has lost its last member is deleted too.
        if (parent is not null && parent.Name.LocalName is "group" or "clone" or "master" or "bundle"
            && !parent!.Elements().Any(c => c.Name.LocalName is "primitive" or "group"))
        {
            DeleteObject(parent);
        }
    }

    private static string SectionName(string element)
    {
        if (element is "primitive" or "template" or "group" or "clone" or "master" or "bundle")
        {
            return "resources";
        }

        return "";
    }

    /// <summary>
    /// Removes all references to a resource, and deletes the objects that become meaningless without them.
    /// </summary>
    private void RemoveHanging(string id)
    {
        foreach (XElement p in (_cib.Section("resources")?.Descendants("primitive") ?? [])
            .Where(p => p.TemplateRef == id).ToList())
        {
            Hanging(p);
        }

        foreach (XElement c in SectionOf("constraints").Elements().ToList())
        {
            bool named = c.Attributes().Any(a => a.Name.LocalName is "rsc" or "with-rsc" or "first" or "then"
                && a.Value == id);
            List<XElement> refs = [.. c.Descendants("resource_ref").Where(r => r.Id == id)];
            foreach (XElement r in refs)
            {
                XElement set = r.Parent!;
                r.Remove();
                if (!set.HasElements)
                {
                    set.Remove();
                }
            }

            int left = c.Descendants("resource_ref").Count();
            if (named || (refs.Count > 0 && left < (c.Name.LocalName is "rsc_colocation" or "rsc_order" ? 2 : 1)))
            {
                Hanging(c);
            }
            else if (refs.Count > 0)
            {
                Simplify(c);
                _messages.Info($"constraint {KeywordOf(c)}:{IdOf(c)} updated");
            }
        }

        foreach (XElement tag in (_cib.Section("tags")?.Elements("tag") ?? []).ToList())
        {
            tag.Elements("obj_ref").Where(r => r.Id == id).Remove();
            if (!tag.HasElements)
            {
                Hanging(tag);
            }
        }
    }

    private void Hanging(XElement e)
    {
        _messages.Info($"hanging {KeywordOf(e)}:{IdOf(e)} deleted");
        DeleteObject(e);
    }

    /// <summary>
    /// Rewrites a constraint whose sets have only two resources left as a plain constraint between the two.
    /// </summary>
    private static void Simplify(XElement constraint)
    {
        List<XElement> refs = [.. constraint.Descendants("resource_ref")];
        (string first, string firstRole, string then, string thenRole, string role) = constraint.Name == "rsc_order"
            ? ("first", "first-action", "then", "then-action", "action")
            : ("rsc", "rsc-role", "with-rsc", "with-rsc-role", "role");
        if (refs.Count != 2 || constraint.Name.LocalName is not ("rsc_order" or "rsc_colocation"))
        {
            return;
        }

        // Within a single set, a colocation has the opposite direction and non-sequential members have none, so these
        // keep their set.
        if (refs[0].Parent == refs[1].Parent && (constraint.Name == "rsc_colocation"
            || CibBoolean.IsFalse((string?)refs[0].Parent!.Attribute("sequential") ?? "true")))
        {
            return;
        }

        constraint.SetAttributeValue(first, refs[0].Id);
        constraint.SetAttributeValue(firstRole, (string?)refs[0].Parent!.Attribute(role));
        constraint.SetAttributeValue(then, refs[1].Id);
        constraint.SetAttributeValue(thenRole, (string?)refs[1].Parent!.Attribute(role));
        constraint.Elements("resource_set").Remove();
    }

    /// <summary>Primitives that are active somewhere.</summary>
    internal HashSet<string> Running(bool onlyManaged = false) => [.. StatusNow().Resources
        .SelectMany(r => r.Primitives()).Where(p => p.On.Count > 0 && (p.Managed || !onlyManaged)).Select(p => p.Id)];

    /// <summary>rename OLD NEW</summary>
    public bool Rename(string old, string name)
    {
        XElement? e = Find(old);
        if (e is null)
        {
            _messages.Error($"object {old} does not exist");
            return false;
        }

        if (e.Name == "node")
        {
            _messages.Error("cannot rename nodes");
            return false;
        }

        if (Find(name) is not null)
        {
            _messages.Error($"{name}: id is already in use");
            return false;
        }

        HashSet<string> running = Running();
        if (e.DescendantsAndSelf("primitive").Any(p => running.Contains(p.Id ?? "")))
        {
            _messages.Error($"cannot rename a running resource ({old})");
            return false;
        }

        if (!CibDocument.IsId(name))
        {
            _messages.Error($"{name}: invalid object id");
            return false;
        }

        e.SetAttributeValue("id", name);
        if (e.Parent?.Parent?.Name == "configuration" && Objects(_base).Any(o => IdOf(o) == old))
        {
            // The cluster sees a renamed object as a new one, so it moves to the end of its section.
            XElement section = e.Parent;
            e.Remove();
            section.Add(e);
        }

        Renamed(old, name);
        foreach (XElement r in (_cib.Section("tags")?.Descendants("obj_ref") ?? []).Where(r =>
            r.Id == old))
        {
            r.SetAttributeValue("id", name);
        }

        foreach (XElement p in (_cib.Section("resources")?.Descendants("primitive") ?? []).Where(p =>
            p.TemplateRef == old))
        {
            p.SetAttributeValue("template", name);
        }

        return true;
    }

    /// <summary>
    /// Updates the constraints and <c>service-of</c> attributes that refer to a resource by its old id.
    /// </summary>
    private void Renamed(string old, string name)
    {
        foreach (XAttribute mark in SectionOf("resources").Descendants("meta_attributes").Elements("nvpair")
            .Where(static p => p.NameAttribute == ServiceChecks.MetaAttribute).Attributes("value"))
        {
            if (ServiceChecks.NamesIn(mark.Value).Contains(old))
            {
                mark.Value = string.Join(',', ServiceChecks.NamesIn(mark.Value).Select(id => id == old ? name : id));
            }
        }

        foreach (XElement c in SectionOf("constraints").Elements())
        {
            bool changed = false;
            foreach (XAttribute a in c.Attributes().Where(a =>
                a.Name.LocalName is "rsc" or "with-rsc" or "first" or "then" && a.Value == old))
            {
                a.Value = name;
                changed = true;
            }

            foreach (XElement r in c.Descendants("resource_ref").Where(r => r.Id == old))
            {
                r.SetAttributeValue("id", name);
                changed = true;
            }

            if (changed)
            {
                _messages.Info($"modified {KeywordOf(c)}:{c.Id} from {old} to {name}");
            }
        }
    }

    /// <summary>modgroup GROUP add ID [before|after MEMBER] | remove ID</summary>
    public bool ModGroup(IReadOnlyList<string> a)
    {
        if (a.Count < 3)
        {
            _messages.Error("configure.modgroup: expected GROUP add|remove RESOURCE [after|before RESOURCE]");
            return false;
        }

        XElement? group = Resource(a[0]);
        if (group?.Name != "group")
        {
            _messages.Error(group is null ? $"configure.modgroup: group {a[0]} does not exist"
                : $"configure.modgroup: element {a[0]} is not a group");
            return false;
        }

        XElement? member = group.Elements("primitive").FirstOrDefault(p => p.Id == a[2]);
        if (a[1] == "remove")
        {
            if (member is null)
            {
                _messages.Error($"configure.modgroup: {a[2]} is not member of {a[0]}");
                return false;
            }

            if (group.Elements("primitive").Count() == 1)
            {
                _messages.Error($"configure.modgroup: {a[2]} is the last member of {a[0]}; delete the group");
                return false;
            }

            member.Remove();
            SectionOf("resources").Add(member);
            return true;
        }

        if (a[1] != "add")
        {
            _messages.Error($"configure.modgroup: expected add or remove, found '{a[1]}'");
            return false;
        }

        XElement? primitive = Resource(a[2]);
        if (member is not null || primitive is null)
        {
            // For a missing resource, crmsh only prints an error and still succeeds. The group stays unchanged.
            _messages.Error(member is null ? $"{a[0]} refers to missing object {a[2]}"
                : $"configure.modgroup: {a[2]} is in {a[0]} already");
            return member is null;
        }

        if (primitive.Name != "primitive" || primitive.Parent?.Name != "resources")
        {
            _messages.Error(primitive.Parent?.Name == "resources"
                ? $"{a[0]}: expected a primitive as a member, but {a[2]} is a {KeywordOf(primitive)}"
                : $"{a[0]}: {a[2]} belongs to the {KeywordOf(primitive.Parent!)} {IdOf(primitive.Parent!)} already");
            return false;
        }

        XElement? beside = null;
        if (a.Count > 3)
        {
            if (a.Count == 4)
            {
                _messages.Error("configure.modgroup: expected after RESOURCE or before RESOURCE");
                return false;
            }

            if (a.Count != 5 || a[3] is not ("before" or "after"))
            {
                _messages.Error($"configure.modgroup: Expected after|before (found {a[3]})");
                return false;
            }

            beside = group.Elements("primitive").FirstOrDefault(p => p.Id == a[4]);
            if (beside is null)
            {
                _messages.Error($"configure.modgroup: {a[4]} is not member of {a[0]}");
                return false;
            }
        }

        primitive.Remove();
        if (beside is null)
        {
            group.Add(primitive);
        }
        else if (a[3] == "before")
        {
            beside.AddBeforeSelf(primitive);
        }
        else
        {
            beside.AddAfterSelf(primitive);
        }

        return true;
    }

    /// <summary>monitor RSC[:ROLE] INTERVAL[:TIMEOUT]</summary>
    public bool Monitor(IReadOnlyList<string> words)
    {
        var reader = new WordReader(words, "monitor");
        try
        {
            reader.AtLeast(2);
            string[] rsc = reader.Take().Split(':');
            string[] times = reader.Current!.Split(':');
            if (rsc.Length > 1 && rsc[1] is not ("Started" or "Master" or "Slave" or "Promoted"
                or "Unpromoted" or "Stopped"))
            {
                throw reader.Error($"Invalid role '{rsc[1]}' for resource '{rsc[0]}'");
            }

            reader.Take();
            reader.End();
            XElement? e = Resource(rsc[0]);
            if (e is null)
            {
                _messages.Error($"object {rsc[0]} does not exist");
                return false;
            }

            if (e.Name != "primitive")
            {
                _messages.Error($"{rsc[0]} is not a primitive");
                return false;
            }

            XElement operations = Child(e, "operations");
            if (operations.Elements("op").Any(o => o.NameAttribute == "monitor"
                && o.Interval == times[0]
                && (rsc.Length == 1 || o.Role == rsc[1])))
            {
                _messages.Error($"{rsc[0]} already has a monitor op with interval {times[0]}");
                return false;
            }

            var op = new XElement("op", new XAttribute("name", "monitor"));
            op.SetAttributeValue("role", rsc.Length > 1 ? rsc[1] : null);
            op.SetAttributeValue("interval", times[0]);
            op.SetAttributeValue("timeout", times.Length > 1 ? times[1] : null);
            op.SetAttributeValue("id", new IdMaker(Context().IsUsed).Make($"{rsc[0]}-monitor-{times[0]}"));
            operations.Add(op);
            return true;
        }
        catch (CrmSyntaxException x)
        {
            _messages.Error(x.Message);
            return false;
        }
    }

    /// <summary>
    /// default-timeouts ID …: sets the timeouts of start, stop and monitor from the agents' meta-data.
    /// </summary>
    public bool DefaultTimeouts(IEnumerable<string> ids)
    {
        bool good = true;
        foreach (string id in ids)
        {
            XElement? e = Resource(id);
            if (e is null)
            {
                _messages.Error($"object {id} does not exist");
                good = false;
                continue;
            }

            if (e.Name.LocalName is not ("primitive" or "template"))
            {
                _messages.Warning($"element {id} is not a primitive");
                good = false;
                continue;
            }

            string agent = e.AgentClass + ":" + (e.Attribute("provider") is { } p ? p.Value + ":"
                : "") + e.TypeAttribute;
            AgentDescription? d = AgentDescription.Parse(_services.Agents.MetaData(agent));
            if (d is null)
            {
                _messages.Error($"{agent}: no such resource agent");
                good = false;
                continue;
            }

            XElement operations = Child(e, "operations");
            foreach (XElement op in operations.Elements("op").Where(o =>
                o.NameAttribute is "start" or "stop" or "monitor"))
            {
                op.SetAttributeValue("timeout", d.Actions.FirstOrDefault(a =>
                    a.Name == op.NameAttribute)?.Timeout ?? (string?)op.Attribute("timeout"));
            }

            foreach (string name in (string[])["start", "stop"])
            {
                if (operations.Elements("op").All(o => o.NameAttribute != name)
                    && d.Actions.FirstOrDefault(a => a.Name == name)?.Timeout is { } timeout)
                {
                    operations.Add(new XElement("op", new XAttribute("name", name), new XAttribute("timeout", timeout),
                        new XAttribute("interval", "0"), new XAttribute("id", $"{id}-{name}-0")));
                }
            }
        }

        return good;
    }

    /// <summary>set ID.[OP.][INTERVAL.]NAME VALUE</summary>
    public bool Set(string path, string value)
    {
        string[] parts = path.Split('.');
        if (parts.Length < 2)
        {
            _messages.Error($"configure.set: expected ID.NAME or ID.OPERATION[.INTERVAL].NAME, found '{path}'");
            return false;
        }

        XElement? e = Find(parts[0]);
        if (e is null)
        {
            _messages.Error($"configure.set: Object {parts[0]} not found");
            return false;
        }

        if (parts.Length == 2)
        {
            XElement? pair = e.Elements().Where(s =>
                s.Name.LocalName is "instance_attributes" or "meta_attributes" or "utilization")
                .Elements("nvpair").Concat(e.Elements("nvpair")).FirstOrDefault(p =>
                    p.NameAttribute == parts[1]);
            if (pair is null)
            {
                _messages.Error($"configure.set: Attribute not found: {path}");
                return false;
            }

            pair.SetAttributeValue("value", value);
            return true;
        }

        List<XElement> ops = [.. e.Elements("operations").Elements("op").Where(o =>
            o.NameAttribute == parts[1]
            && (parts.Length < 4 || o.Interval == parts[2]))];
        if (ops.Count > 1)
        {
            _messages.Error($"configure.set: {parts[0]} has several {parts[1]} operations; name the interval");
            return false;
        }

        XElement? op = ops.FirstOrDefault();
        if (op?.Attribute(parts[^1]) is null)
        {
            _messages.Error(op is null ? $"configure.set: Operation \"{parts[1]}\" not found for resource {parts[0]}"
                : $"configure.set: Attribute not found: {path}");
            return false;
        }

        op.SetAttributeValue(parts[^1], value);
        return true;
    }

    /// <summary>
    /// Returns false, after printing an error, if the changes would delete a running primitive without force.
    /// </summary>
    private bool KeepsRunning()
    {
        static IEnumerable<string> Primitives(CibDocument cib) =>
            (cib.Section("resources")?.Descendants("primitive") ?? []).Select(IdOf);
        List<string> gone = [.. Primitives(_base).Except(Primitives(_cib)).Except(_deletedByForce)];
        if (gone.Count != 0)
        {
            gone = [.. gone.Intersect(Running(onlyManaged: true))];
        }

        gone.ForEach(id => _messages.Error($"{id} is running: stop it before you delete it"));
        return gone.Count == 0;
    }

    /// <summary>erase [nodes]: removes everything except the nodes or, with "nodes", only the nodes.</summary>
    public bool Erase(bool nodes)
    {
        foreach (XElement section in _cib.Section("configuration")!.Elements())
        {
            if ((section.Name == "nodes") == nodes)
            {
                section.RemoveNodes();
            }
        }

        return true;
    }

    /// <summary>xml TEXT: adds an object that is given as XML.</summary>
    public bool Xml(string text, bool update = false)
    {
        XElement e;
        try
        {
            e = CibXml.Parse(text);
        }
        catch (System.Xml.XmlException x)
        {
            _messages.Error($"Cannot parse XML data: {text}");
            _messages.Error($"xml: {x.Message}");
            return false;
        }

        try
        {
            _named.Add(KeyOf(e));
            string section = e.Name == "cluster_property_set" ? "crm_config" : SectionName(e);
            if (update && e.Name != "cluster_property_set" && Find(IdOf(e)) is { } old)
            {
                old.ReplaceWith(e);
                return true;
            }

            if (section == "crm_config")
            {
                return Merge(SectionOf(section), e);
            }

            return Put(e, KeywordOf(e), update: false);
        }
        catch (CibException)
        {
            _messages.Error($"xml: <{e.Name}> is no object of the configuration");
            return false;
        }
    }

    private static XElement Child(XElement e, string name)
    {
        if (e.Element(name) is { } c)
        {
            return c;
        }

        var made = new XElement(name);
        e.Add(made);
        return made;
    }
}
