using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Output;
using Buoy.Service;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools.Resources;

/// <summary>The commands that query resources.</summary>
internal sealed partial class CrmResource
{
    private static int List(ToolCall c)
    {
        if (c.View.Resources.Count == 0)
        {
            c.Out.Line("Full List of Resources:\n  * No resources");
            c.Out.Error("crm_resource: Error performing operation: No such object");
            return ExitCode.NoSuch;
        }

        c.Out.Line("Full List of Resources:");
        StatusPrinter.Resources(c.Out.Text, c.View);
        c.Out.Add(StatusXml.Resources(c.View));
        return ExitCode.Ok;
    }

    private static int ListRaw(ToolCall c)
    {
        List<string> ids = [.. c.View.Status.InstanceIds];
        c.Out.List("resource names", "resource", ids);
        if (ids.Count > 0)
        {
            return ExitCode.Ok;
        }

        c.Out.Line("NO resources configured\n");
        c.Out.Error("crm_resource: Error performing operation: No such object");
        return ExitCode.NoSuch;
    }

    private static int Operations(ToolCall c)
    {
        string? rsc = c.Options.Value("resource"), node = c.Options.Value("node");
        ResourceQueries.Operations(c.View, rsc, node, c.Out.Text);
        c.Out.Add(new XElement("operations", ResourceQueries.Operations(c.View, rsc, node).Select(o =>
            new XElement("operation", new XAttribute("op", o.Operation.Key), new XAttribute("node", o.Operation.Node),
                new XAttribute("call", o.Operation.CallId), new XAttribute("rc", o.Operation.Rc),
                new XAttribute("status", StatusPrinter.OpStatus(o.Operation.OpStatus)),
                new XAttribute("rsc", o.Operation.Resource),
                new XAttribute("agent", o.Resource.Agent.StartsWith("ocf:", StringComparison.Ordinal)
                    ? o.Resource.Agent
                    : o.Resource.Agent.Replace(":", "::", StringComparison.Ordinal)),
                new XAttribute("last-rc-change", CibDocument.CTime(o.Operation.LastChange)),
                new XAttribute("exec-time", o.Operation.ExecTime)))));
        return ExitCode.Ok;
    }

    private static int Locate(ToolCall c, string rsc)
    {
        var nodes = new XElement("nodes", new XAttribute("resource", rsc));
        foreach ((string node, bool promoted) in ResourceQueries.Places(c.View, rsc))
        {
            string role = promoted ? " Promoted" : "";
            c.Out.Line(c.Options.Has("quiet") ? node : $"resource {rsc} is running on: {node}{role}");
            nodes.Add(new XElement("node", promoted ? new XAttribute("state", "promoted") : null, node));
        }

        c.Out.Add(nodes);
        if (!nodes.HasElements && !c.Out.IsXml)
        {
            c.Out.Error($"resource {rsc} is NOT running");
        }

        return ExitCode.Ok;
    }

    private static int QueryXml(ToolCall c, XElement element, bool expanded)
    {
        string id = element.Id!;
        XElement shown = expanded ? Expanded(c.Cib, element) : element;
        bool single = element.Name == "primitive";
        var selection = new ResourceSelection(Inactive: single, Only: new HashSet<string> { id });
        foreach (string line in StatusText.Resources(c.View.Status, selection))
        {
            // Leave out the headings of the resource and of the group or clone around it.
            if (!line.EndsWith(':'))
            {
                c.Out.Line(line.TrimStart()[2..]);
            }
        }

        c.Out.Text.Write("Resource XML:\n" + CibText.Format(shown));
        c.Out.Add(new XElement("resource_config",
            ResourceQueries.All(c.View.Resources).Where(r => r.Id == id).Take(1).Select(StatusXml.Resource),
            new XElement("xml", new XCData(CibText.Format(shown)))));
        return ExitCode.Ok;
    }

    /// <summary>Returns a copy of a resource in which each primitive is merged with its template.</summary>
    private static XElement Expanded(CibDocument cib, XElement element)
    {
        var copy = new XElement(element);
        foreach (XElement p in copy.DescendantsAndSelf("primitive").Where(p => p.Attribute("template") is not null))
        {
            XElement? template = cib.Section("resources")?.Elements("template").FirstOrDefault(t =>
                t.Id == p.TemplateRef);
            p.SetAttributeValue("template", null);
            foreach (XAttribute a in template?.Attributes().Where(a => a.Name != "id") ?? [])
            {
                p.SetAttributeValue(a.Name, a.Value);
            }

            var own = p.Elements().Select(e => e.Id).ToHashSet();
            XElement? operations = p.Element("operations");
            foreach (XElement e in template?.Elements() ?? [])
            {
                if (e.Name == "operations" && operations is not null)
                {
                    operations.Add(e.Elements("op").Where(o => operations.Elements("op").All(x =>
                        x.NameAttribute != o.NameAttribute
                        || x.Interval != o.Interval)));
                }
                else
                {
                    p.Add(new XElement(e));
                }
            }
        }

        return copy;
    }

    /// <summary>The template's sets come first, so that the resource's own win a tie.</summary>
    private static IEnumerable<XElement> ParameterSets(CibDocument cib, XElement resource) =>
        (cib.Section("resources")?.Elements("template") ?? []).Where(template => template.Id == resource.TemplateRef)
        .Append(resource).Elements("instance_attributes");

    private static int Constraints(ToolCall c, string rsc, bool recursive)
    {
        string of = c.Options.Has("force") ? rsc : ResourceQueries.Outermost(c.Cib, rsc);
        var report = new ConstraintReport(c.Cib, c.View, recursive);
        foreach (string line in report.Text(of))
        {
            c.Out.Line(line);
        }

        c.Out.Add(new XElement("constraints", report.Elements(of)));
        return ExitCode.Ok;
    }

    private static int Why(ToolCall c, string? rsc, string? node)
    {
        IEnumerable<ResourceView> asked = c.View.Resources;
        if (rsc is not null)
        {
            asked = ResourceQueries.All(c.View.Resources).Where(r => r.Id == rsc).Take(1);
        }
        else if (node is not null)
        {
            asked = c.View.Resources.SelectMany(r => r.Primitives()).Where(p => p.On.Any(o => o.Node.Name == node));
        }

        var list = new List<XElement>();
        foreach (ResourceView r in asked)
        {
            bool runs = r.Primitives().Any(p => p.On.Any(o => node is null || o.Node.Name == node));
            string name = rsc is null && node is not null ? c.View.Status.InstanceName(r.Id, node) : r.Id;
            string onHost = node is null ? "" : $" on host {node}";
            c.Out.Line($"Resource {name} is {(runs ? "" : "not ")}running{onHost}");
            var check = new XElement("check", new XAttribute("id", r.Id));
            if (!runs && r.TargetRole?.ToLowerInvariant() == "stopped")
            {
                c.Out.Line(PacemakerTexts.WhyStopped(r.Id));
                check.SetAttributeValue("remain_stopped", "true");
            }

            if (!r.Managed)
            {
                c.Out.Line(PacemakerTexts.WhyUnmanaged(r.Id));
                check.SetAttributeValue("unmanaged", "true");
            }

            var running = new XAttribute("running", runs ? "true" : "false");
            if (rsc is null)
            {
                list.Add(new XElement("resource", new XAttribute("id", r.Id), running, check));
            }
            else
            {
                c.Out.Add(new XElement("reason", node is null ? running : null, check));
            }
        }

        if (rsc is null)
        {
            c.Out.Add(new XElement("reason", new XElement("resources", list)));
        }

        return ExitCode.Ok;
    }

    private static int Get(ToolCall c, XElement element, string name)
    {
        string rsc = element.Id!;
        string? value = ResourceQueries.Effective(c.Cib, element, Kind(c), name);
        if (value is null)
        {
            if (Kind(c) == "param" && ResourceQueries.Places(c.View, rsc).Count > 1)
            {
                c.Out.Error($"{rsc} runs on several nodes, so this value of {name} ignores rules for a node");
            }

            c.Out.Error($"Attribute '{name}' not found for '{rsc}'");
            return ExitCode.Ok;
        }

        c.Out.Line(value);
        c.Out.Add(new XElement("list", new XAttribute("name", "attributes"), new XAttribute("count", 1),
            new XElement("item", new XAttribute("name", name), value)));
        return ExitCode.Ok;
    }

    private static string Kind(ToolCall c)
    {
        if (c.Options.Has("meta"))
        {
            return "meta";
        }

        if (c.Options.Has("utilization"))
        {
            return "utilization";
        }

        return "param";
    }

    private static int Digests(ToolCall c, XElement element, string? node)
    {
        if (node is null)
        {
            return c.Misused("Must supply a node name with -N");
        }

        var parameters = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var stored in ParameterSets(c.Cib, element).Pairs())
        {
            parameters.TryAdd(stored.Name, stored.Value ?? "");
        }

        foreach (string[] pair in c.Options.Rest.Select(r => r.Split('=', 2)).Where(p => p.Length == 2))
        {
            parameters[pair[0]] = pair[1];
        }

        var e = new XElement("parameters", parameters.Select(p => new XAttribute(p.Key, p.Value)));
        string hash = CibText.PacemakerDigest(e, versioned: false);
        c.Out.Line($"{hash} (all parameters)\n{hash} (non-private parameters)");
        c.Out.Add(new XElement("digests", new XAttribute("resource", element.Id!),
            new XAttribute("node", node), new XAttribute("task", "start"), new XAttribute("interval", "0ms"),
            new[] { "all", "nonprivate" }.Select(t => new XElement(
                "digest", new XAttribute("type", t), new XAttribute("hash", hash), new XElement(e)))));
        return ExitCode.Ok;
    }
}
