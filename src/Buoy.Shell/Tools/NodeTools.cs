using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>crm_node(8) and crmadmin(8).</summary>
internal sealed class NodeTools(ShellServices services)
{
    private static readonly OptionText NodeOptions = new(
        """
        Usage: crm_node COMMAND [OPTION …]
        Tells what the ring knows of nodes.

          -n, --name             the name of this node
          -i, --cluster-id       its id
          -l, --list             all nodes that are known: id, name, member or lost
          -p, --partition        names of the present members
          -q, --quorum           1 with quorum, 0 without
          -N, --name-for-id=ID   the name of the node with this id
          -R, --remove=NAME      forget a node that is gone for good
          -f, --force            confirms --remove
          -Q, --quiet            accepted
          -V, --verbose          accepted
          -$, --version          the version
          -h, --help             this text

        Example:
          crm_node -l

        """);

    private static readonly OptionText AdminOptions = new(
        """
        Usage: crmadmin COMMAND [OPTION …]
        Tells the state of the cluster's controllers.

          -D, --dc_lookup           the node that decides
          -S, --status=NODE         the state of a node's controller
          -N, --nodes[=TYPE]        all nodes; of a type: all, cluster, guest, remote
          -P, --pacemakerd          the state of this node's daemon
          -t, --timeout=TIMESPEC    accepted
          -B, --bash-export         with -N: as commands of a shell
          -i, --ipc-name=NAME       accepted
          -q, --quiet               only the answer
              --output-as=FORMAT    text or xml
              --output-to=DEST      a file instead of the output
              --text-fancy          accepted
          -V, --verbose             accepted
          -$, --version             the version
          -h, --help                this text

        Example:
          crmadmin -D

        """);

    public int CrmNode(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_node", NodeOptions, services, args, (input, output, error), c =>
        {
            // If several commands are given (-l -p), the last one wins.
            string? command = c.Options.LastOf("name", "cluster-id", "list", "partition", "quorum", "name-for-id",
                "remove");
            if (command is null)
            {
                c.Out.Error(NodeOptions.Help.TrimEnd('\n'));
                return ExitCode.Usage;
            }

            if (command == "remove")
            {
                return Remove(c, c.Options.Value(command)!);
            }

            MembershipReport m = c.Connection.Membership();
            switch (command)
            {
                case "name":
                    c.Out.Line(m.NodeName);
                    break;
                case "cluster-id":
                    c.Out.Line(m.NodeId.ToString(CultureInfo.InvariantCulture));
                    break;
                case "quorum":
                    c.Out.Line(m.Quorate ? "1" : "0");
                    break;
                case "partition":
                    c.Out.Line(string.Concat(m.Members.Where(x => x.Present).OrderBy(x => x.NodeId)
                        .Select(x => x.Name + " ")));
                    break;
                case "list":
                    foreach (MemberReport x in m.Members.OrderBy(x => x.NodeId))
                    {
                        c.Out.Line($"{x.NodeId} {x.Name} {(x.Present ? "member" : "lost")}");
                    }

                    break;
                default:
                    string id = c.Options.Value(command)!;
                    MemberReport? found = m.Members.FirstOrDefault(x =>
                        x.NodeId.ToString(CultureInfo.InvariantCulture) == id);
                    if (found is null)
                    {
                        c.Out.Error($"crm_node: Node {id} is not known to cluster");
                        return ExitCode.NoSuch;
                    }

                    c.Out.Line(found.Name);
                    break;
            }

            return ExitCode.Ok;
        });

    private static int Remove(ToolCall c, string node)
    {
        if (!c.Options.Has("force"))
        {
            c.Out.Error($"crm_node: --remove makes the cluster forget {node}, so it needs --force.");
            return ExitCode.Usage;
        }

        string id = CibEdits.Node(c.Cib, node).Id!;
        c.Source.Apply(
            [
                new CibOperation(CibOperationKind.Delete, "nodes", Xml: $"<node id=\"{id}\"/>"),
                new CibOperation(CibOperationKind.Delete, "status", Xml: $"<node_state id=\"{id}\"/>"),
            ], null, c.Tool);
        return ExitCode.Ok;
    }

    public int CrmAdmin(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crmadmin", AdminOptions, services, args, (input, output, error), c =>
        {
            string? command = c.Options.LastOf("dc_lookup", "status", "nodes", "pacemakerd");
            if (command is null)
            {
                c.Out.Error("error: Must specify a command option");
                return ExitCode.Usage;
            }

            if (command != "nodes" && !c.Source.IsLive)
            {
                throw new CibException(ExitCode.NotConnected, "a file has no controller");
            }

            return command switch
            {
                "dc_lookup" => Dc(c),
                "status" => State(c, c.Options.Value(command)!),
                "pacemakerd" => Daemon(c),
                _ => Nodes(c),
            };
        });

    private static int Dc(ToolCall c)
    {
        string? dc = c.View.Nodes.FirstOrDefault(n => n.IsDc)?.Name;
        if (c.Options.Has("quiet"))
        {
            c.Out.Line(dc ?? "");
        }
        else
        {
            c.Out.Line($"Designated Controller is: {dc ?? "not yet elected"}");
        }

        c.Out.Add(new XElement("dc", new XAttribute("node_name", dc ?? "")));
        return ExitCode.Ok;
    }

    private static int State(ToolCall c, string node)
    {
        if (c.View.Nodes.FirstOrDefault(x => x.Name == node) is not { Online: true } n)
        {
            c.Out.Error("error: Command failed: No route to host");
            return 113;
        }

        string state = "S_NOT_DC";
        if (n.IsDc)
        {
            state = !c.Source.IsLive || IsIdle(c) ? "S_IDLE" : "S_TRANSITION_ENGINE";
        }

        c.Out.Line(c.Options.Has("quiet") ? state : $"Status of crmd@{node}: {state} (ok)");
        c.Out.Add(new XElement("crmd", new XAttribute("node_name", node), new XAttribute("state", state),
            new XAttribute("result", "ok")));
        return ExitCode.Ok;
    }

    private static bool IsIdle(ToolCall c)
    {
        try
        {
            c.Connection.Call(ControlCommand.WaitIdle, null, ("timeout", "0"));
            return true;
        }
        catch (CibException e) when (e.Status == ControlStatus.Timeout)
        {
            return false;
        }
    }

    private static int Daemon(ToolCall c)
    {
        _ = c.Connection.Membership();
        string at = c.Services.Now().UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        c.Out.Line(c.Options.Has("quiet") ? "running"
            : $"Status of pacemakerd: 'Pacemaker is running' (last updated {at})");
        c.Out.Add(new XElement("pacemakerd", new XAttribute("sys_from", "pacemakerd"),
            new XAttribute("state", "running"),
            new XAttribute("last_updated", at)));
        return ExitCode.Ok;
    }

    private static int Nodes(ToolCall c)
    {
        string type = c.Options.Value("nodes") ?? "all";
        List<NodeView> nodes = [.. c.View.Nodes.Where(n => type == "all" || type.Split(',').Contains(n.Kind))];
        foreach (NodeView n in nodes)
        {
            if (c.Options.Has("bash-export"))
            {
                c.Out.Line($"export {n.Name}={n.Id}");
            }
            else
            {
                c.Out.Line(c.Options.Has("quiet") ? n.Name : $"{n.Kind} node: {n.Name} ({n.Id})");
            }
        }

        c.Out.Add(new XElement("nodes", nodes.Select(n => new XElement("node", new XAttribute("type", n.Kind),
            new XAttribute("name", n.Name), new XAttribute("id", n.Id)))));
        return ExitCode.Ok;
    }
}
