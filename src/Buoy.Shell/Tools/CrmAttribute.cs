using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>crm_attribute(8), and its shortcuts crm_master(8), crm_standby(8) and crm_failcount(8).</summary>
internal sealed class CrmAttribute(ShellServices services)
{
    private const string Reboot = "status";

    private static readonly OptionText Options = new(
        """
        Usage: crm_attribute [OPTION …]
        Asks for and changes cluster options and attributes of nodes.

        Which:
          -n, --name=NAME              the attribute or option; without it all are told
          -P, --pattern=PATTERN        all that match (with -G; with -v and -D only for -l reboot)
          -p, --promotion[=RESOURCE]   the promotion score of a resource; in an agent its own
          -i, --id=XML_ID              the one with this id
          -s, --set-name=NAME          in the set with this id
          -N, --node=NODE              an attribute of this node instead of a cluster option
          -t, --type=SECTION           crm_config, nodes, status, rsc_defaults, op_defaults
          -l, --lifetime=LIFETIME      of a node's attribute: reboot or forever
          -z, --utilization            what a node has to offer instead of an attribute

        What:
          -G, --query                  tell the value (also without any of these)
          -v, --update=VALUE           set the value
          -D, --delete                 remove it
          -d, --default=VALUE          what to tell where none is set
              --list-options=TYPE      tell the options that can be set; TYPE is cluster
              --all                    accepted: --list-options leaves none out

        More:
          -q, --quiet                  only the value
          -Q, --silent                 the same
          -V, --verbose                say more
              --inhibit-policy-engine  accepted
              --output-as=FORMAT       text or xml
              --output-to=DEST         a file instead of the output
              --text-fancy             accepted
          -$, --version                the version
          -h, --help                   this text

        Examples:
          crm_attribute -n cluster-delay -G -q
          crm_attribute -N node1 -n site -v east
          crm_attribute -N node1 -n load -v 5 -l reboot

        """,
        "attr-name=name attr-value=update attr-id=id get-value=query delete-attr=delete uname=node node-uname=node");

    private static readonly OptionText FailOptions = new(
        """
        Usage: crm_failcount -G|-D -r RESOURCE [OPTION …]
        Tells or forgets the failures of a resource on a node.

          -G, --query             how many failures are counted
          -D, --delete            forget them
          -r, --resource=NAME     the resource
          -n, --operation=NAME    only failures of this operation
          -I, --interval=VALUE    with -n: of this interval
          -N, --node=NODE         the node instead of this one
          -q, --quiet             only the number
          -Q, --silent            the same
          -V, --verbose           say more
          -$, --version           the version
          -?, --help              this text

        Example:
          crm_failcount -G -r vip -N node1

        """,
        "uname=node");

    /// <summary>The attribute that a command refers to: its CIB section, its node and its name.</summary>
    private sealed record Target(string Type, string? Node, string? Name)
    {
        public bool Utilization { get; init; }

        /// <summary>
        /// The value to print if the attribute is not set. crm_standby uses "off", because a node without the attribute
        /// is not in standby.
        /// </summary>
        public string? DefaultValue { get; init; }
    }

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_attribute", Options, services, args, (input, output, error), c => Dispatch(c, null));

    public int Standby(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_standby", Options, services, args, (input, output, error), c => Dispatch(c, "standby"));

    /// <summary>Runs crm_master, which is crm_attribute --promotion for the resource whose agent calls it.</summary>
    public int Master(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_master", Options, services, args, (input, output, error), c =>
        {
            if (services.Variable("OCF_RESOURCE_INSTANCE") is not { } rsc)
            {
                c.Out.Error("error: No resource specified: this program is for resource agents, elsewhere use "
                    + "crm_attribute --promotion=RESOURCE");
                return ExitCode.Error;
            }

            return Dispatch(c, "master-" + rsc);
        });

    private int Dispatch(ToolCall c, string? fixedName)
    {
        GivenOptions o = c.Options;
        if (o.Has("list-options"))
        {
            return OptionList.Run(c, "cluster");
        }

        string? value = o.Value("update");
        string action = ActionOf(o);
        string? name = fixedName ?? o.Value("name");
        if (o.Has("promotion"))
        {
            string? rsc = o.Value("promotion") ?? services.Variable("OCF_RESOURCE_INSTANCE");
            if (rsc is null)
            {
                return c.Misused("--promotion needs a resource: name one, or set OCF_RESOURCE_INSTANCE");
            }

            name = "master-" + rsc;
        }

        if (name is null && !o.Has("pattern") && !o.Has("id") && action != "query")
        {
            return c.Misused($"expected what to {action}: --name or --pattern");
        }

        if (TypeOf(o, fixedName) is not { } type)
        {
            return c.Misused($"'{o.Value("lifetime") ?? o.Value("type")}' is not known: expected -l reboot or forever, "
                + "or -t crm_config, nodes, status, rsc_defaults or op_defaults");
        }

        if (o.Has("pattern") && action != "query" && type != Reboot)
        {
            return c.Misused("--pattern changes only attributes with --lifetime reboot");
        }

        if (o.Value("pattern") is { } pattern && PosixRegex.Problem(pattern) is { } problem)
        {
            // In Pacemaker an invalid pattern matches nothing, hence this exit status.
            c.Out.Error($"{c.Tool}: {problem}");
            return ExitCode.NoSuch;
        }

        string? node = type is "nodes" or Reboot ? o.Value("node") ?? c.ThisNode : null;
        var target = new Target(type, node, name)
        {
            Utilization = o.Has("utilization"),
            DefaultValue = c.Tool == "crm_standby" ? "off" : null,
        };
        if (target.Node is not null)
        {
            CibEdits.Node(c.Cib, target.Node);
        }

        return action switch
        {
            "query" => Query(c, target),
            "update" => Update(c, target, value!),
            _ => Delete(c, target),
        };
    }

    private static string ActionOf(GivenOptions o)
    {
        if (o.Has("delete"))
        {
            return "delete";
        }

        return o.Value("update") is not null ? "update" : "query";
    }

    /// <summary>
    /// Returns the CIB section that the options select, or null if the value of --lifetime or --type is unknown.
    /// </summary>
    private static string? TypeOf(GivenOptions o, string? fixedName)
    {
        string? word = o.Value("lifetime") ?? o.Value("type");
        return word switch
        {
            "reboot" or Reboot => Reboot,
            "forever" or "nodes" => "nodes",
            "crm_config" or "rsc_defaults" or "op_defaults" => word,
            null when o.Has("promotion") => Reboot,
            null when fixedName is not null || o.Has("node") || o.Has("utilization") => "nodes",
            null => "crm_config",
            _ => null,
        };
    }

    /// <summary>Returns the nvpair elements that match the target and the options.</summary>
    private static List<XElement> Pairs(ToolCall c, Target t)
    {
        IEnumerable<XElement> sets;
        if (t.Node is null)
        {
            sets = c.Cib.Section(t.Type)?.Elements() ?? [];
        }
        else
        {
            XElement node = CibEdits.Node(c.Cib, t.Node);
            if (t.Type == "nodes")
            {
                sets = node.Elements(t.Utilization ? "utilization" : "instance_attributes");
            }
            else
            {
                sets = (c.Cib.Section("status")?.Elements("node_state") ?? [])
                    .Where(s => s.Id == node.Id)
                    .Elements("transient_attributes").Elements("instance_attributes");
            }
        }

        string? set = c.Options.Value("set-name"), id = c.Options.Value("id");
        string? pattern = c.Options.Value("pattern");
        return [.. sets.Where(s => set is null || s.Id == set).Elements("nvpair").Where(Matches)];

        bool Matches(XElement pair)
        {
            bool hasId = id is null || pair.Id == id;
            bool hasName = t.Name is null || pair.NameAttribute == t.Name;
            return hasId && hasName
                && (pattern is null || PosixRegex.Match(pattern, [pair.NameAttribute ?? ""]) is [not null]);
        }
    }

    private static int Query(ToolCall c, Target t)
    {
        List<XElement> pairs = Pairs(c, t);
        if (pairs.Count == 0 && t.DefaultValue is not null && t.Type == "nodes")
        {
            // The attribute is not set permanently, but it may be set until the node's next reboot.
            t = t with { Type = Reboot };
            pairs = Pairs(c, t);
        }

        foreach (XElement p in pairs)
        {
            PrintAttribute(p.NameAttribute ?? "", p.ValueAttribute ?? "");
        }

        if (pairs.Count > 0)
        {
            return ExitCode.Ok;
        }

        if ((c.Options.Value("default") ?? t.DefaultValue) is not { } standard)
        {
            c.Out.Error($"crm_attribute: Error performing operation: No such device or address");
            return ExitCode.NoSuch;
        }

        PrintAttribute(t.Name ?? "", standard);
        return ExitCode.Ok;

        void PrintAttribute(string name, string value)
        {
            string id = c.Options.Value("id") is { } i ? $"id={i}" : "";
            c.Out.Line(IsQuiet(c) ? value : $"scope={t.Type} {id} name={name} value={value}");
            c.Out.Add(new XElement("attribute", new XAttribute("name", name), new XAttribute("value", value),
                new XAttribute("scope", t.Type)));
        }
    }

    private static bool IsQuiet(ToolCall c) => c.Options.Has("quiet") || c.Options.Has("silent");

    private static int Update(ToolCall c, Target t, string value)
    {
        if (t.Name is null)
        {
            foreach (XElement p in Pairs(c, t))
            {
                Set(p.NameAttribute ?? "");
            }

            return ExitCode.Ok;
        }

        Set(t.Name);
        return ExitCode.Ok;

        void Set(string name)
        {
            switch (t.Type)
            {
                case Reboot:
                    c.Edits.SetTransient(t.Node!, name, value);
                    break;
                case "nodes":
                    c.Edits.SetNodeAttribute(t.Node!, name, value, t.Utilization);
                    break;
                default:
                    c.Edits.SetProperty(name, value, t.Type, c.Options.Value("set-name"));
                    break;
            }
        }
    }

    private static int Delete(ToolCall c, Target t)
    {
        if (t is { DefaultValue: not null, Type: "nodes" } && !c.Options.Has("lifetime"))
        {
            c.Edits.SetTransient(t.Node!, t.Name!, null);
        }

        foreach (XElement p in Pairs(c, t))
        {
            string name = p.NameAttribute ?? "", id = p.Id ?? "";
            switch (t.Type)
            {
                case Reboot:
                    c.Edits.SetTransient(t.Node!, name, null);
                    break;
                case "nodes":
                    c.Edits.DeleteNodeAttribute(t.Node!, name, t.Utilization);
                    break;
                default:
                    c.Source.Apply([new CibOperation(CibOperationKind.Delete, t.Type, Xml: $"<nvpair id=\"{id}\"/>")],
                        null, c.Tool);
                    break;
            }

            c.Out.Line($"Deleted {t.Type} {(t.Node is null ? "option" : "attribute")}: id={id} name={name}");
        }

        return ExitCode.Ok;
    }

    public int FailCount(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_failcount", FailOptions, services, args, (input, output, error), c =>
        {
            string? command = c.Options.LastOf("query", "delete");
            if (c.Options.Value("resource") is not { } rsc || command is null)
            {
                c.Out.Error(command is null ? "error: must specify a command: -G or -D"
                    : "error: resource name required");
                return ExitCode.Usage;
            }

            string node = c.Options.Value("node") ?? c.ThisNode;
            CibEdits.Node(c.Cib, node);
            string operation = "";
            if (c.Options.Value("operation") is { } op)
            {
                operation = $"#{op}_{CibTime.Milliseconds(c.Options.Value("interval") ?? "0")}";
            }

            if (command == "query")
            {
                string failCount = operation.Length == 0
                    ? StatusPrinter.FailCount(c.Cib, node, rsc).Count
                    : CibEdits.NodeAttribute(c.Cib, node, $"fail-count-{rsc}{operation}", transient: true) ?? "0";
                string count = ResourceQueries.Count(failCount);
                c.Out.Line(IsQuiet(c) ? count : $"scope=status  name=fail-count-{rsc}{operation} value={count}");
                return ExitCode.Ok;
            }

            if (c.Source.IsLive)
            {
                c.Connection.Call(ControlCommand.Cleanup, null, ("resource", rsc), ("node", node));
            }
            else
            {
                ResourceQueries.DeleteFailCounts(c.Edits, c.Cib, node, rsc);
            }

            c.Out.Line($"Cleaned up {rsc} on {node}");
            return ExitCode.Ok;
        });
}
