using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;

namespace Buoy.Shell.Levels;

/// <summary>The <c>crm resource</c> level.</summary>
internal sealed class ResourceLevel(Crm crm) : Level(crm)
{
    public override string Name => "resource";

    public override IReadOnlyList<string> Commands { get; } =
    [
        "ban", "cleanup", "clear", "constraints", "demote", "failcount", "locate", "maintenance", "manage", "meta",
            "move", "operations",
        "param", "promote", "refresh", "reload", "restart", "scores", "secret", "start", "status", "stop", "trace",
            "unmanage",
            "untrace", "utilization",
    ];

    public override IReadOnlyDictionary<string, string> Deprecated { get; } = new Dictionary<string, string>
    {
        ["list"] = "status", ["show"] = "status", ["migrate"] = "move", ["unmigrate"] = "clear", ["unmove"] = "clear",
            ["unban"] = "clear",
    };

    private CibEdits Edits(string client) => new(Crm.Source, client);

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "status":
                return Status(a);
            case "start" or "stop":
                if (a.Count == 0)
                {
                    return Usage(command, "rsc [rsc ...]", 0);
                }

                return ForEachResource(a, r => SetTargetRole(r, command == "start" ? "Started" : "Stopped"));
            case "reload":
                return a.Count == 0 ? Usage(command, "rsc [rsc ...]", 0) : ForEachResource(a, Reload);
            case "restart":
                return a.Count == 0 ? Usage(command, "rsc [rsc ...]", 0) : Restart(a);
            case "manage" or "unmanage":
                if (a.Count == 0)
                {
                    return Usage(command, "rsc", 0);
                }

                return ForEachResource(a, r => Attribute(r, "is-managed", command == "manage" ? "true" : "false"));
            case "maintenance":
                if (a.Count == 0)
                {
                    return Usage(command, "rsc [on_off]", 0);
                }

                bool turnOff = a.Count > 1 && CibBoolean.IsFalse(a[1]);
                return ForEachResource([a[0]], r => Attribute(r, "maintenance", turnOff ? "false" : "true"));
            case "promote" or "demote":
                if (a.Count == 0)
                {
                    return Usage(command, "rsc", 0);
                }

                return ForEachResource([a[0]], r => PromoteOrDemote(r, command));
            case "move" or "ban":
                if (a.Count == 0)
                {
                    return Usage(command, "rsc [node] [lifetime] [force]", 0);
                }

                return Move(command, a);
            case "clear":
                return a.Count == 0 ? Usage(command, "rsc [node]", 0) : Clear(a);
            case "cleanup" or "refresh":
                return Cleanup(a);
            case "failcount":
                return FailCount(a);
            case "param" or "meta" or "utilization":
                return Values(command, a);
            case "locate":
                return a.Count == 0 ? Usage(command, "rsc [rsc ...]", 0) : ForEachResource(a, Locate);
            case "operations":
                return Operations(a);
            case "constraints":
                return a.Count == 0 ? Usage(command, "rsc", 0) : ForEachResource([a[0]], Constraints);
            case "trace" or "untrace":
                if (a.Count == 0)
                {
                    return Usage(command, "rsc [op] [interval]", 0);
                }

                return Trace(command, a);
            case "scores":
                if (Crm.Services.Simulate is { } simulate)
                {
                    return simulate(Crm.Source.IsLive ? ["-sUL"] : ["-sU", "-x", Crm.Services.CibFile!], Crm.Input,
                        Crm.Output, Crm.Messages.ErrorOutput) == 0;
                }

                return NotSupported(command);
            default:
                return NotSupported(command);
        }
    }

    /// <summary>Sets or removes <c>trace_ra</c>, which makes a resource agent log each step.</summary>
    /// <remarks>It is set on operations, because a changed parameter of the resource would restart it.</remarks>
    private bool Trace(string command, IReadOnlyList<string> a) => ForEachResource([a[0]], rsc =>
    {
        var resource = new XElement(CibEdits.Resource(Crm.Source.Query(), rsc)!);
        foreach (XElement primitive in resource.DescendantsAndSelf("primitive").ToList())
        {
            OperationTraces.Set(primitive, a.ElementAtOrDefault(1), command == "trace");
        }

        Crm.Source.Apply(
            [new CibOperation(CibOperationKind.Replace, "resources", Xml: CibText.Compact(resource))],
            null, "cibadmin");
        if (command == "trace")
        {
            Crm.Messages.Info($"Trace for {rsc}{(a.Count > 1 ? ":" + a[1] : "")} is written to "
                + "/var/lib/heartbeat/trace_ra/");
        }
        else
        {
            Edits("cibadmin").DeleteAttribute(rsc, "param", "trace_ra");
            Crm.Messages.Info($"Stop tracing {rsc}");
        }

        return true;
    });

    private bool ForEachResource(IEnumerable<string> ids, Func<string, bool> what)
    {
        bool good = true;
        CibDocument cib = Crm.Source.Query();
        foreach (string id in ids.SelectMany(id => Tagged(cib, id).DefaultIfEmpty(id)))
        {
            if (CibEdits.Resource(cib, id) is null)
            {
                good = NoResource(cib, id);
                continue;
            }

            good &= what(id);
        }

        return good;
    }

    private static IEnumerable<string> Tagged(CibDocument cib, string tag) =>
        cib.Root.Descendants("tag").Where(t => t.Id == tag).Elements("obj_ref").Attributes("id")
            .Select(static id => id.Value);

    private bool SetTargetRole(string rsc, string role) => Attribute(rsc, "target-role", role);

    private bool Attribute(string rsc, string name, string value)
    {
        Edits("cibadmin").SetAttribute(rsc, "meta", name, value);
        CibEdits.Overriding(Crm.Source.Query(), rsc, name, MemberRule.Crmsh)
            .ForEach(member => Edits("cibadmin").DeleteAttribute(member, "meta", name));
        return true;
    }

    private bool PromoteOrDemote(string rsc, string command)
    {
        XElement e = CibEdits.Resource(Crm.Source.Query(), rsc)!;
        if (!e.AncestorsAndSelf().Any(IsPromotableClone))
        {
            Crm.Messages.Error($"{rsc} is not a promotable resource");
            return false;
        }

        return SetTargetRole(rsc, command == "promote" ? "Promoted" : "Unpromoted");
    }

    private static bool IsPromotableClone(XElement element)
    {
        if (element.Name != "clone")
        {
            return element.Name == "master";
        }

        XElement? promotable = element.Elements("meta_attributes").Elements("nvpair")
            .FirstOrDefault(p => p.NameAttribute == "promotable");
        return CibBoolean.IsTrue(promotable?.ValueAttribute);
    }

    /// <summary>Reloads the resource without stopping it, and prints each node's result.</summary>
    private bool Reload(string rsc) => Reload([("resource", rsc)]);

    private bool Reload((string, string)[] arguments)
    {
        try
        {
            string output = Crm.Connection.Call(ControlCommand.ReloadResource, null, arguments);
            Crm.Output.Write(Terminal.TerminalSecrets.ForOutput(output));
            return true;
        }
        catch (CibException e)
        {
            foreach (string line in e.Message.Split('\n'))
            {
                Crm.Messages.Error(line);
            }

            return false;
        }
    }

    private bool IsBalancer(string rsc) => CibEdits.Resource(Crm.Source.Query(), rsc) is { } r
        && r.TypeAttribute == "haproxy" && r.AgentProvider == "heartbeat";

    private bool Restart(IReadOnlyList<string> ids)
    {
        foreach (string rsc in ids.Where(IsBalancer))
        {
            Crm.Messages.Info($"a restart ends the connections of {rsc}; 'resource reload {rsc}' loads a changed "
                + "configuration without that");

            // A start loads only what is committed.
            if (Crm.Source.IsLive && !Reload([("resource", rsc), ("commit-only", "1")]))
            {
                return false;
            }
        }

        Crm.Messages.Info($"ordering {string.Join(' ', ids)} to stop");
        if (!ForEachResource(ids, r => SetTargetRole(r, "Stopped")) || !WaitIdle("stop"))
        {
            return false;
        }

        Crm.Messages.Info($"ordering {string.Join(' ', ids)} to start");
        return ForEachResource(ids, r => SetTargetRole(r, "Started")) && (!Crm.Wait || WaitIdle("start"));
    }

    private bool WaitIdle(string what)
    {
        if (!Crm.Source.IsLive)
        {
            return true;
        }

        Crm.Output.Write($"waiting for {what} to finish ");
        try
        {
            Crm.Connection.Call(ControlCommand.WaitIdle, null, ("timeout", "600"));
            Crm.Output.Write(". done\n");
            return true;
        }
        catch (CibException e)
        {
            Crm.Output.Write("\n");
            Crm.ReportError(e);
            return false;
        }
    }

    private bool Move(string command, IReadOnlyList<string> a)
    {
        string rsc = a[0];
        bool force = Crm.Force;
        string? node = null, lifetime = null;
        CibDocument cib = Crm.Source.Query();
        foreach (string word in a.Skip(1))
        {
            if (word is "force" or "--force" or "-f")
            {
                force = true;
            }
            else if (cib.Nodes().Any(n => n.Uname == word))
            {
                node = word;
            }
            else if (CibEdits.After(Crm.Services.Now(), word) is not null)
            {
                lifetime = word;
            }
            else
            {
                Crm.Messages.Error($"resource.{command}: Not our node: {word}");
                return false;
            }
        }

        if (CibEdits.Resource(cib, rsc) is null)
        {
            return NoResource(cib, rsc);
        }

        if (command == "move" && node is null && !force)
        {
            Crm.Messages.Error("resource.move: expected a node, or force to ban the resource from where it runs");
            return false;
        }

        return MoveOrBan(command, rsc, node, lifetime, cib);
    }

    private bool MoveOrBan(string command, string rsc, string? node, string? lifetime, CibDocument cib)
    {
        DateTimeOffset? until = lifetime is null ? null : CibEdits.After(Crm.Services.Now(), lifetime);
        string? from = null;
        if (node is null)
        {
            var on = ResourceQueries.NodesToLeave(Crm.Services.Status(cib, Crm.Services.Now()), rsc);
            if (on.Count > 1)
            {
                Crm.Messages.Error($"{rsc} runs on {on.Count} nodes, so name the node to move it to");
                return false;
            }

            from = on.FirstOrDefault();
            if (from is null)
            {
                Crm.Messages.ErrorOutput.Write($"Error performing operation: No active node for {rsc}: name one\n");
                return false;
            }
        }

        if (until is { } end)
        {
            Crm.Output.Write($"Migration will take effect until: {end.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z\n");
        }

        if (command == "move" && node is not null)
        {
            Shell.Status.ReadinessSection.WarnOfMove(cib, node, Crm.Messages.ErrorOutput.WriteLine);
            Edits("crm_resource").Prefer(rsc, node, until);
        }
        else
        {
            if (command == "ban")
            {
                Crm.Output.Write(ResourceQueries.BanWarning(rsc, node ?? from!));
            }

            Edits("crm_resource").Ban(rsc, node ?? from!, until);
        }

        string kind = command == "move" ? "Move" : "Ban";
        string target = node is null ? "" : $" to {node}";
        Crm.Messages.Info($"{kind} constraint created for {rsc}{target}");
        Crm.Messages.Info($"The constraint stays until you run: crm resource clear {rsc}");
        return true;
    }

    private bool Clear(IReadOnlyList<string> a)
    {
        return ForEachResource([a[0]], r =>
        {
            Edits("crm_resource").Clear(r, a.Count > 1 ? a[1] : null);
            Crm.Messages.Info($"Removed migration constraints for {r}");
            return true;
        });
    }

    private bool Cleanup(IReadOnlyList<string> a)
    {
        List<string> words = [.. a.Where(w => w is not ("force" or "--force"))];
        if (!Crm.Source.IsLive)
        {
            Crm.Output.Write($"Dry run: skipping clean-up of {(words.Count > 0 ? words[0] : "all nodes")} due to "
                + $"CIB_file\n");
            return true;
        }

        if (words.Count > 0)
        {
            CibDocument cib = Crm.Source.Query();
            if (CibEdits.Resource(cib, words[0]) is null)
            {
                return NoResource(cib, words[0]);
            }
        }

        var arguments = new List<(string, string)>();
        if (words.Count > 0)
        {
            arguments.Add(("resource", words[0]));
        }

        if (words.Count > 1)
        {
            arguments.Add(("node", words[1]));
        }

        string output = Crm.Connection.Call(ControlCommand.Cleanup, null, [.. arguments]);
        if (output.Length > 0)
        {
            Crm.Output.Write(output.TrimEnd('\n') + "\n");
        }
        else if (words.Count > 0)
        {
            string nodes = words.Count > 1 ? words[1] : "all nodes";
            Crm.Output.Write($"Cleaned up {words[0]} on {nodes}\n");
        }
        else
        {
            Crm.Output.Write("Cleaned up all resources on all nodes\n");
        }

        return true;
    }

    private bool FailCount(IReadOnlyList<string> a)
    {
        if (a.Count < 3 || a[1] is not ("set" or "show" or "delete") || (a[1] == "set" && a.Count < 4))
        {
            return Usage("failcount", "rsc cmd node [value]", a.Count);
        }

        CibDocument cib = Crm.Source.Query();
        if (cib.Nodes().All(n => n.Uname != a[2]))
        {
            Crm.Messages.Error($"resource.failcount: Node {a[2]} not in this cluster");
            return false;
        }

        return ForEachResource([a[0]], rsc =>
        {
            switch (a[1])
            {
                case "show":
                    Crm.Output.Write($"scope=status  name=fail-count-{rsc} "
                        + $"value={ResourceQueries.Count(StatusPrinter.FailCount(cib, a[2], rsc).Count)}\n");
                    return true;
                case "set":
                    ResourceQueries.SetFailCount(Edits("crm_attribute"), cib, a[2], rsc, a[3]);
                    return true;
                default:
                    ResourceQueries.DeleteFailCounts(Edits("crm_failcount"), cib, a[2], rsc);
                    return true;
            }
        });
    }

    private bool Values(string kind, IReadOnlyList<string> a)
    {
        if (a.Count < 3 || a[1] is not ("set" or "show" or "delete") || (a[1] == "set" && a.Count < 4))
        {
            return Usage(kind, "rsc cmd attr [value]", a.Count);
        }

        return ForEachResource([a[0]], rsc =>
        {
            int status = ResourceQueries.Value(
                Crm.Source, kind, rsc, a[1], a[2], a.ElementAtOrDefault(3), Crm.Output, Crm.Messages.ErrorOutput);
            if (status == 0 && a[1] == "set")
            {
                WarnOfValue(kind, rsc, a[2]);
            }

            return status == 0;
        });
    }

    private void WarnOfValue(string kind, string rsc, string name)
    {
        var resources = new CibResources(Crm.Source.Query().Root);
        List<string> warnings = [];
        if (kind == "param" && resources.Find(rsc) is { } primitive)
        {
            warnings.AddRange(Configure.BuiltInWarnings.OfParameter(primitive, name));
        }

        if (name is "script" or ServiceChecks.MetaAttribute or CheckKinds.Attribute)
        {
            warnings.AddRange(resources.Primitives.Where(p => p.IsWithin(rsc))
                .SelectMany(p => Configure.BuiltInWarnings.OfCheck(resources, p)));
        }

        warnings.ForEach(warning => Crm.Messages.Warning(warning));
    }

    private bool Status(IReadOnlyList<string> a)
    {
        CibDocument cib = Crm.Source.Query();
        IStatusView view = Crm.Services.Status(cib, Crm.Services.Now());
        if (a.Count > 0)
        {
            return ForEachResource(a, Locate);
        }

        Crm.Output.Write("Full List of Resources:\n");
        StatusPrinter.Resources(Crm.Output, view);
        if (view.Resources.Count == 0)
        {
            Crm.Messages.ErrorOutput.Write("crm_resource: Error performing operation: No such object\n");
            return false;
        }

        return true;
    }

    private bool Locate(string rsc)
    {
        ResourceQueries.Locate(Crm.Services.Status(Crm.Source.Query(), Crm.Services.Now()), rsc, Crm.Output);
        return true;
    }

    private bool Operations(IReadOnlyList<string> a)
    {
        string? rsc = a.Count > 0 ? a[0] : null;
        string? node = a.Count > 1 ? a[1] : null;
        ResourceQueries.Operations(Crm.Services.Status(Crm.Source.Query(), Crm.Services.Now()), rsc, node, Crm.Output);
        return true;
    }

    private bool Constraints(string rsc)
    {
        CibDocument cib = Crm.Source.Query();
        ResourceQueries.Constraints(cib, Crm.Services.Status(cib, Crm.Services.Now()), rsc, Crm.Output);
        return true;
    }
}
