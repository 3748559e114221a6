using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools.Resources;

/// <summary>crm_resource(8).</summary>
internal sealed partial class CrmResource(ShellServices services)
{
    private const string Name = "crm_resource";

    private static readonly OptionText Options = new(
        """
        Usage: crm_resource [OPTION …]
        Asks about resources and changes them.

        Answers:
          -L, --list                        all resources and their state (also without any option)
          -l, --list-raw                    ids of all instances
          -O, --list-operations             recorded operations of what is active (narrowed by -r, -N)
          -o, --list-all-operations         all recorded operations (narrowed by -r, -N)
              --list-options=TYPE           meta attributes (primitive), or what all fence devices take (fencing)
              --all                         accepted: --list-options leaves none out
              --list-standards              the kinds of agents
              --list-ocf-providers          who provides OCF agents
              --list-agents=STD[:PROV]      agents of a kind
              --list-ocf-alternatives=AGENT providers of an OCF agent
              --show-metadata=SPEC          an agent's meta-data (CLASS:PROVIDER:AGENT)
          -q, --query-xml                   a resource as XML, with what its template adds
          -w, --query-xml-raw               a resource as XML, as it is written
          -g, --get-parameter=NAME          a parameter's value (with -m, -z: meta, utilization)
          -W, --locate                      where a resource runs
          -a, --constraints                 constraints of a resource
          -A, --stack                       the same, and of what is placed with it
          -Y, --why                         why resources do not run (narrowed by -r, -N)

        Changes:
              --validate[=LEVEL]            let the agent check a configuration (-r, or --class --provider --agent
                                            --option)
          -C, --cleanup                     forget failures (narrowed by -r, -N, -n, -I)
          -R, --refresh                     forget the history and look again (narrowed by -r, -N)
          -p, --set-parameter=NAME          set a parameter to -v (with -m, -z: meta, utilization)
          -d, --delete-parameter=NAME       remove a parameter
          -M, --move                        prefer the node -N; without it keep off the present one
          -B, --ban                         keep off the node -N, or the present one
          -U, --clear                       remove what --move and --ban made
          -e, --expired                     with --clear: only what is past its lifetime
          -u, --lifetime=TIMESPEC           with --move, --ban: for how long (ISO 8601, such as PT5M)
              --promoted                    with --move, --ban, --clear: only the promoted role
              --master                      older word for --promoted
          -D, --delete                      remove a resource; needs -t
          -F, --fail                        tell the cluster that a resource failed
              --restart                     stop a resource and start it again
              --wait                        return when the cluster has nothing left to do
              --digests                     hashes of the parameters on a node; NAME=VALUE overrides one
              --force-demote                run the agent's demote here, past the cluster
              --force-stop                  run the agent's stop here, past the cluster
              --force-start                 run the agent's start here, past the cluster
              --force-promote               run the agent's promote here, past the cluster
              --force-check[=LEVEL]         run the agent's monitor here, past the cluster

        More:
          -r, --resource=ID                 the resource
          -N, --node=NAME                   the node
              --recursive                   also what is placed with it (with -p, -a)
          -t, --resource-type=ELEMENT       with --delete: primitive, group, clone …
          -v, --parameter-value=VALUE       the value for -p
          -m, --meta                        meta attributes instead of parameters
          -z, --utilization                 utilization instead of parameters
          -n, --operation=OPERATION         with --cleanup: only this operation's failures
          -I, --interval=N                  with -n: of this interval
              --class=CLASS                 with --validate: the agent's kind
              --provider=PROVIDER           with --validate: its provider
              --agent=AGENT                 with --validate: its name
              --option=NAME=VALUE           with --validate: a parameter; may be repeated
          -s, --set-name=ID                 id of the set of attributes to change
          -i, --nvpair=ID                   id of the pair to change
          -T, --timeout=N                   give up after this time
          -f, --force                       do it in spite of doubts
          -Q, --quiet                       say less
          -V, --verbose                     say more
              --output-as=FORMAT            text or xml
              --output-to=DEST              a file instead of the output
              --text-fancy                  accepted
          -$, --version                     the version
          -h, --help                        this text

        Examples:
          crm_resource -r vip --locate
          crm_resource -r vip --move -N node2 -u PT10M
          crm_resource -r vip --meta -p target-role -v Stopped

        """,
        "host-uname=node migrate=move unmove=clear un-move=clear un-migrate=clear un-ban=clear reprobe=refresh");

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run(Name, Options, services, args, (input, output, error), Dispatch);

    private int Dispatch(ToolCall c)
    {
        string command = c.Options.LastOf("list", "list-raw", "list-operations", "list-all-operations", "list-options",
            "list-standards", "list-ocf-providers", "list-agents", "list-ocf-alternatives", "show-metadata",
            "query-xml", "query-xml-raw", "get-parameter", "locate", "constraints", "stack", "why", "validate",
            "cleanup", "refresh", "set-parameter", "delete-parameter", "move", "ban", "clear", "delete", "fail",
            "restart", "wait", "digests", "force-demote", "force-stop", "force-start", "force-promote", "force-check")
            ?? "list";
        switch (command)
        {
            case "list-standards" or "list-ocf-providers" or "list-agents" or "list-ocf-alternatives"
                or "show-metadata":
                return Agents(c, command);
            case "list-options":
                return OptionList.Run(c, "fencing", "primitive");
            case "validate" when c.Options.Value("resource") is null:
                return ValidateAgent(c);
            case "wait":
                long limitMs = CibTime.Milliseconds(c.Options.Value("timeout")) ?? 3_600_000;
                ClusterWait.UntilSettled(c.Connection, limitMs / 1000).ForEach(text => c.Out.Error($"WARNING: {text}"));
                return ExitCode.Ok;
            case "list":
                return List(c);
            case "list-raw":
                return ListRaw(c);
            case "list-operations" or "list-all-operations":
                return Operations(c);
        }

        string? rsc = c.Options.Value("resource"), node = c.Options.Value("node");
        if (rsc is null && command is not ("why" or "cleanup" or "refresh")
            && !(command == "clear" && c.Options.Has("expired")))
        {
            return c.Misused("Must supply a resource id with -r");
        }

        XElement? element = null;
        if (rsc is not null)
        {
            element = CibEdits.Resource(c.Cib, rsc)
                ?? throw new CibException(ExitCode.NoSuch, $"Resource '{rsc}' not found");
        }

        if (node is not null && c.Cib.Nodes().All(n => n.Uname != node && n.Id != node))
        {
            throw new CibException(ExitCode.NoSuch, $"Node '{node}' not found");
        }

        return command switch
        {
            "why" => Why(c, rsc, node),
            "cleanup" or "refresh" => Cleanup(c, command, rsc, node),
            "locate" => Locate(c, rsc!),
            "query-xml" or "query-xml-raw" => QueryXml(c, element!, command == "query-xml"),
            "constraints" or "stack" => Constraints(c, rsc!, command == "stack" || c.Options.Has("recursive")),
            "get-parameter" => Get(c, element!, c.Options.Value(command)!),
            "set-parameter" => Set(c, element!, c.Options.Value(command)!),
            "delete-parameter" => Delete(c, element!, c.Options.Value(command)!),
            "move" => Move(c, rsc!, node),
            "ban" => Ban(c, rsc!, node),
            "clear" => Clear(c, rsc, node),
            "delete" => DeleteResource(c, rsc!),
            "restart" => Restart(c, rsc!, node),
            "digests" => Digests(c, element!, node),
            "fail" => Fail(c),
            _ => Force(c, element!, command),
        };
    }

    private static string? Seconds(ToolCall c)
    {
        if (CibTime.Milliseconds(c.Options.Value("timeout")) is not { } ms)
        {
            return null;
        }

        return (ms / 1000).ToString(System.Globalization.CultureInfo.InvariantCulture);
    }

    private static int Fail(ToolCall c)
    {
        if (!c.Source.IsLive)
        {
            c.Out.Error("crm_resource: Error connecting to the controller: Connection refused");
            c.Out.Error("Error performing operation: Not connected");
            return ExitCode.NotConnected;
        }

        c.Out.Error("crm_resource: --fail is not supported: stop the resource itself, its next check will see it");
        return ExitCode.Unimplemented;
    }
}
