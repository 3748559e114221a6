using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools.Resources;

/// <summary>The commands that change resources.</summary>
internal sealed partial class CrmResource
{
    private static int Set(ToolCall c, XElement element, string name)
    {
        if (c.Options.Value("parameter-value") is not { } value)
        {
            return c.Misused("expected a value: -v VALUE");
        }

        string rsc = Owner(c, element, name);
        IEnumerable<string> all = c.Options.Has("recursive") ? PlacedWith(c.Cib, rsc) : [rsc];
        if (c.Options.Has("meta") && !c.Options.Has("force"))
        {
            all = [.. element.DescendantsAndSelf().Attributes("id").Select(static id => id.Value)
                .Intersect(CibEdits.Overriding(c.Cib, rsc, name, MemberRule.CrmResource)), .. all];
        }

        foreach (string id in all.Distinct())
        {
            (string pair, string? set) = c.Edits.SetAttribute(
                id, Kind(c), name, value, (c.Options.Value("set-name"), c.Options.Value("nvpair")));
            c.Out.Line($"Set '{id}' option: id={pair}{(set is null ? "" : $" set={set}")} name={name} value={value}");
        }

        return ExitCode.Ok;
    }

    /// <summary>
    /// Returns the id of the resource to update. Without --force, a meta attribute of a resource in a clone or bundle
    /// is set on that clone or bundle.
    /// </summary>
    private static string Owner(ToolCall c, XElement element, string name)
    {
        string id = element.Id!;
        XElement? whole = element.Ancestors().Take(1)
            .FirstOrDefault(e => e.Name.LocalName is "clone" or "master" or "bundle");
        if (whole is null || !c.Options.Has("meta") || c.Options.Has("force"))
        {
            return id;
        }

        string parent = whole.Id!;
        c.Out.Line($"Performing update of '{name}' on '{parent}', the parent of '{id}'");
        return parent;
    }

    private static List<string> PlacedWith(CibDocument cib, string rsc)
    {
        List<string> all = [rsc];
        for (int i = 0; i < all.Count; i++)
        {
            all = [.. all.Union((cib.Section("constraints")?.Elements("rsc_colocation") ?? [])
                .Where(x => x.WithResourceRef == all[i]
                    && x.Score is not (null or "0" or ['-', ..]))
                .Attributes("rsc").Select(static a => a.Value))];
        }

        return all;
    }

    private static int Delete(ToolCall c, XElement element, string name)
    {
        // Set may have written to members or to the parent clone or bundle, so delete the attribute there too.
        string named = element.Id!;
        string? whole = element.Ancestors().Take(1)
            .FirstOrDefault(static e => e.Name.LocalName is "clone" or "master" or "bundle")?.Id;
        string? Value(string id) => CibEdits.Attribute(c.Cib, id, "meta", name)?.ValueAttribute;
        string[] above = whole is not null && (Value(named) ?? Value(whole)) == Value(whole) ? [whole] : [];
        IEnumerable<string> targets = [named];
        if (c.Options.Has("meta") && !c.Options.Has("force"))
        {
            targets = CibEdits.Overriding(c.Cib, named, name, MemberRule.CrmResource).Append(named).Concat(above);
        }

        foreach (string rsc in targets)
        {
            if (c.Edits.DeleteAttribute(rsc, Kind(c), name) is { } id)
            {
                c.Out.Line($"Deleted '{rsc}' option: id={id} name={name}");
            }
        }

        return ExitCode.Ok;
    }

    private int Move(ToolCall c, string rsc, string? node)
    {
        if (node is null)
        {
            return Ban(c, rsc, null);
        }

        if (Until(c, out DateTimeOffset? until) is { } status)
        {
            return status;
        }

        IReadOnlyList<(string Node, bool Promoted)> places = ResourceQueries.Places(c.View, rsc);
        List<string> active = [.. places.Where(p => !Promoted(c) || p.Promoted).Select(p => p.Node)];
        if (!c.Options.Has("force") && active.Count == 1 && active[0] == node)
        {
            c.Out.Error("crm_resource: Error performing operation: Requested item already exists");
            return ExitCode.Exists;
        }

        Shell.Status.ReadinessSection.WarnOfMove(c.Cib, node, c.Out.Error);
        c.Edits.Prefer(rsc, node, until, Promoted(c));
        if (c.Options.Has("force") && active is [var from] && from != node)
        {
            BanFromNode(c, rsc, from, until);
        }

        return ExitCode.Ok;
    }

    private int Ban(ToolCall c, string rsc, string? node)
    {
        if (node is null)
        {
            List<string> on = ResourceQueries.NodesToLeave(c.View, rsc);
            if (on.Count != 1)
            {
                c.Out.Error($"crm_resource: {rsc} runs on {on.Count} nodes, so name one with --node");
                return ExitCode.Usage;
            }

            node = on[0];
        }

        if (Until(c, out DateTimeOffset? until) is { } status)
        {
            return status;
        }

        BanFromNode(c, rsc, node, until);
        return ExitCode.Ok;
    }

    private static void BanFromNode(ToolCall c, string rsc, string node, DateTimeOffset? until)
    {
        if (!c.Options.Has("quiet"))
        {
            c.Out.Text.Write(ResourceQueries.BanWarning(rsc, node, Promoted(c)));
        }

        c.Edits.Ban(rsc, node, until, Promoted(c));
    }

    private static bool Promoted(ToolCall c) => c.Options.Has("promoted") || c.Options.Has("master");

    /// <summary>
    /// Computes when --lifetime expires. Returns an exit status if the duration is invalid, and otherwise null.
    /// </summary>
    private int? Until(ToolCall c, out DateTimeOffset? until)
    {
        until = null;
        if (c.Options.Value("lifetime") is not { } text)
        {
            return null;
        }

        until = CibEdits.After(services.Now(), text);
        if (until is not { } end)
        {
            c.Out.Error($"crm_resource: expected a duration of ISO 8601, such as PT30M or P1D, found '{text}'");
            return ExitCode.Usage;
        }

        if (!c.Options.Has("quiet"))
        {
            c.Out.Line("Migration will take effect until: "
                + end.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture));
        }

        return null;
    }

    private static int Clear(ToolCall c, string? rsc, string? node)
    {
        DateTimeOffset? expired = c.Options.Has("expired") ? c.Services.Now() : null;
        foreach (string id in c.Edits.Clear(rsc, node, c.Options.Has("force"), expired))
        {
            if (!c.Options.Has("quiet"))
            {
                c.Out.Line($"Removing constraint: {id}");
            }
        }

        return ExitCode.Ok;
    }

    private static int DeleteResource(ToolCall c, string rsc)
    {
        if (c.Options.Value("resource-type") is not { } type)
        {
            c.Out.Error("crm_resource: expected the kind of resource, such as -t primitive");
            c.Out.Error("Error performing operation: No such object");
            return ExitCode.NoSuch;
        }

        c.Source.Apply([new CibOperation(CibOperationKind.Delete, "resources",
            Xml: CibText.Compact(new XElement(type, new XAttribute("id", rsc))))], null, Name);
        return ExitCode.Ok;
    }

    private static int Cleanup(ToolCall c, string command, string? rsc, string? node)
    {
        if (!c.Source.IsLive)
        {
            c.Out.Line($"Dry run: skipping clean-up of {rsc ?? node ?? "all nodes"} due to CIB_file");
            return ExitCode.Ok;
        }

        var arguments = new List<(string, string)>();
        Add("resource", rsc is null || c.Options.Has("force") ? rsc : ResourceQueries.Outermost(c.Cib, rsc));
        Add("node", node);
        Add("operation", c.Options.Value("operation"));
        Add("interval", c.Options.Value("interval"));
        Add("failures", command == "cleanup" ? "yes" : null);
        string text = c.Connection.Call(ControlCommand.Cleanup, null, [.. arguments]);
        c.Out.Line(text.Length > 0 ? text.TrimEnd('\n')
            : $"Cleaned up {rsc ?? "all resources"} on {node ?? "all nodes"}");
        return ExitCode.Ok;

        void Add(string name, string? value)
        {
            if (value is not null)
            {
                arguments.Add((name, value));
            }
        }
    }

    private static int Restart(ToolCall c, string rsc, string? node)
    {
        if (!ResourceQueries.Places(c.View, rsc).Any(p => node is null || p.Node == node))
        {
            c.Out.Error(
                $"{rsc} is not running {(node is null ? "anywhere" : $"on {node}")} and so cannot be restarted");
            c.Out.Error("crm_resource: Error performing operation: No such object");
            return ExitCode.NoSuch;
        }

        string limit = Seconds(c) ?? "3600";
        Action undo;
        if (node is not null && CibEdits.Resource(c.Cib, rsc)?.AncestorsAndSelf()
            .Any(static e => e.Name.LocalName is "clone" or "master") == true)
        {
            c.Edits.Ban(rsc, node, null);
            undo = () => c.Edits.Unban(rsc, node);
        }
        else
        {
            undo = static () => { };
            foreach (string id in CibEdits.Overriding(c.Cib, rsc, "target-role", MemberRule.All).Append(rsc))
            {
                string? before = CibEdits.Attribute(c.Cib, id, "meta", "target-role")?.ValueAttribute;
                c.Edits.SetAttribute(id, "meta", "target-role", "Stopped");
                if (before is null)
                {
                    undo += () => c.Edits.DeleteAttribute(id, "meta", "target-role");
                }
                else
                {
                    undo += () => c.Edits.SetAttribute(id, "meta", "target-role", before);
                }
            }
        }

        try
        {
            Wait();
        }
        finally
        {
            // A stop that takes too long must not leave the resource disabled.
            undo();
        }

        Wait();
        return ExitCode.Ok;

        void Wait()
        {
            if (c.Source.IsLive)
            {
                c.Connection.Call(ControlCommand.WaitIdle, null, ("timeout", limit));
            }
        }
    }
}
