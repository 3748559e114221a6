using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Agents;
using Buoy.Shell.Status;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools.Resources;

/// <summary>The commands that query or run this machine's resource agents directly, bypassing the cluster.</summary>
internal sealed partial class CrmResource
{
    private int Agents(ToolCall c, string command)
    {
        InstalledAgents agents = services.Agents;
        switch (command)
        {
            case "list-standards":
                c.Out.List("standards", null, agents.Standards);
                return ExitCode.Ok;
            case "list-ocf-providers":
                Providers(c, agents.Providers, "standard", "ocf");
                return ExitCode.Ok;
            case "list-ocf-alternatives":
                string type = c.Options.Value(command)!;
                List<string> found = [.. agents.Providers.Where(p => agents.List("ocf", p).Contains(type))];
                if (found.Count == 0)
                {
                    c.Out.Error($"crm_resource: No OCF providers found for {type}");
                    c.Out.Error("Error performing operation: No such object");
                    return ExitCode.NoSuch;
                }

                Providers(c, found, "for", type);
                return ExitCode.Ok;
            case "list-agents":
                return ListAgents(c, c.Options.Value(command)!.Split(':', 2));
            default:
                return Metadata(c, c.Options.Value(command)!);
        }
    }

    private static void Providers(ToolCall c, IReadOnlyList<string> names, string attribute, string value)
    {
        foreach (string name in names)
        {
            c.Out.Line(name);
        }

        c.Out.Add(new XElement("providers", new XAttribute(attribute, value),
            names.Select(n => new XElement("provider", n))));
    }

    private int ListAgents(ToolCall c, string[] asked)
    {
        // The devices of cluster-glue come first.
        List<string> names = [.. services.Agents.List(asked[0], asked.Length > 1 ? asked[1] : null)
            .OrderBy(n => asked[0] == "stonith" && n.StartsWith("fence_", StringComparison.Ordinal))];
        if (names.Count == 0)
        {
            c.Out.Error($"crm_resource: No agents found for standard '{asked[0]}'"
                + (asked.Length > 1 ? $" and provider '{asked[1]}'" : ""));
            c.Out.Error("Error performing operation: Error occurred");
            return ExitCode.Error;
        }

        foreach (string name in names)
        {
            c.Out.Line(name);
        }

        c.Out.Add(new XElement("agents", new XAttribute("standard", asked[0]),
            asked.Length > 1 ? new XAttribute("provider", asked[1]) : null,
                names.Select(n => new XElement("agent", n))));
        return ExitCode.Ok;
    }

    private int Metadata(ToolCall c, string spec)
    {
        if (spec.Split(':').Length < 2)
        {
            c.Out.Error($"crm_resource: '{spec}' is not a valid agent specification");
            c.Out.Error("Error performing operation: No such object");
            return ExitCode.NoSuch;
        }

        if (services.Agents.MetaData(spec) is not { } xml)
        {
            c.Out.Error($"crm_resource: Metadata query for {spec} failed: No such device or address");
            c.Out.Error("Error performing operation: No such object");
            return ExitCode.NoSuch;
        }

        c.Out.Line(xml.TrimEnd('\n'));
        c.Out.Add(new XElement("metadata", new XCData(xml)));
        return ExitCode.Ok;
    }

    private int ValidateAgent(ToolCall c)
    {
        string cls = c.Options.Value("class") ?? "", type = c.Options.Value("agent") ?? "";
        string? provider = c.Options.Value("provider");
        string name = cls == "ocf" ? $"{cls}:{provider}:{type}" : $"{cls}:{type}";
        if (!services.Agents.List(cls, provider ?? "").Contains(type))
        {
            return c.Misused($"{name} is not a known resource");
        }

        var parameters = c.Options.All.Where(o => o is { Name: "option", Value: not null })
            .Select(o => o.Value!.Split('=', 2)).ToDictionary(p => p[0], p => p.Length > 1 ? p[1] : "");
        return Act(c, name, null, "validate-all", parameters);
    }

    private int Force(ToolCall c, XElement element, string command)
    {
        if (element.Name != "primitive")
        {
            return c.Misused($"{element.Id} is not a single resource: name a member");
        }

        string rsc = element.Id!;
        bool clone = element.Ancestors().Any(e => e.Name.LocalName is "clone" or "master" or "bundle");
        if (clone && command is "force-start" or "force-promote" or "force-demote" && !c.Options.Has("force"))
        {
            return c.Misused($"It is not safe to {command["force-".Length..]} {rsc} this way: the cluster claims it is "
                + "part of a clone. Add --force to do it all the same.");
        }

        XElement whole = Expanded(c.Cib, element);
        string agent = string.Join(':', new[] { "class", "provider", "type" }.Select(a => (string?)whole.Attribute(a))
            .OfType<string>());
        var parameters = new Dictionary<string, string>();
        foreach (var pair in ParameterSets(c.Cib, element).Pairs())
        {
            parameters.TryAdd(pair.Name, pair.Value ?? "");
        }

        string action = command switch
        {
            "validate" => "validate-all", "force-check" => "monitor", _ => command["force-".Length..],
        };
        if (c.Options.Value(command) is { } level)
        {
            parameters["OCF_CHECK_LEVEL"] = level;
        }

        return Act(c, agent, rsc, action, parameters);
    }

    private int Act(ToolCall c, string agent, string? rsc, string action, Dictionary<string, string> parameters)
    {
        AgentRunResult a = services.Agents.Run(agent, action, rsc, parameters, TimeSpan.FromSeconds(
            double.TryParse(Seconds(c), out double s) ? s : 20));
        string[] parts = agent.Split(':');
        string word = action switch
        {
            "validate-all" => "validate",
            "monitor" => "force-check",
            _ => "force-" + action,
        };
        string reason = a.Reason is null ? "" : $": {a.Reason}";
        c.Out.Line($"Operation {word}{(rsc is null ? "" : $" for {rsc}")} ({agent}) returned {a.Status} "
            + $"({StatusPrinter.ReturnCode(a.Status)}{reason})");
        if (a.Status != 0 && a.Errors.Length > 0)
        {
            c.Out.Line(a.Errors);
        }

        XAttribute? rscAttribute = rsc is null ? null : new XAttribute("rsc", rsc);
        XAttribute? providerAttribute = parts.Length > 2 ? new XAttribute("provider", parts[1]) : null;
        c.Out.Add(new XElement("resource-agent-action", new XAttribute("action", word),
            new XAttribute("class", parts[0]), new XAttribute("type", parts[^1]),
            rscAttribute, providerAttribute, new XElement("overrides"),
            new XElement("agent-status", new XAttribute("code", a.Status),
                new XAttribute("message", StatusPrinter.ReturnCode(a.Status)), new XAttribute("execution_code", 0),
                new XAttribute("execution_message", "complete"))));
        if (a.Status != 0)
        {
            c.Out.Error($"crm_resource: Error performing operation: {ExitCode.Text(a.Status)}");
        }

        return a.Status;
    }
}
