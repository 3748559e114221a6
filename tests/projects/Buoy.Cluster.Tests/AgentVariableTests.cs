using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Tests;

/// <summary>
/// What agents of a promotable clone are told: recorded of Pacemaker 2.1.5 on one node, with the same clone. An empty
/// list is a blank.
/// </summary>
public sealed class AgentVariableTests
{
    private const string Clone = """
        <clone id="c"><meta_attributes id="cm"><nvpair id="cm1" name="promotable" value="true"/>
          <nvpair id="cm2" name="notify" value="true"/></meta_attributes>
          <primitive id="e" class="ocf" provider="test" type="Env"><operations>
            <op id="dm" name="monitor" interval="5s" role="Promoted"/></operations></primitive></clone>
        """;

    private const string Always = """
        clone=0 clone_max=1 clone_node_max=1 globally_unique=false master_max=1 master_node_max=1 notify=true
        on_node=node1 on_node_uuid=1 promoted_max=1 promoted_node_max=1 timeout=20000
        """;

    private static readonly (string Operation, string Variables)[] Recorded =
    [
        ("start", """
            active_resource= active_uname= all_uname=node1 available_uname=node1 demote_resource= demote_uname=
            inactive_resource=e:0 master_resource= master_uname= promote_resource= promote_uname= promoted_resource=
            promoted_uname= slave_resource= slave_uname= start_resource=e:0 start_uname=node1 stop_resource= stop_uname=
            unpromoted_resource= unpromoted_uname=
            """),
        ("notify pre promote", """
            active_resource=e:0 active_uname=node1 all_uname=node1 available_uname=node1 demote_resource= demote_uname=
            inactive_resource= key_operation=promote key_type=pre master_resource= master_uname= operation=promote
            promote_resource=e:0 promote_uname=node1 promoted_resource= promoted_uname= slave_resource=e:0
            slave_uname=node1 start_resource= start_uname= stop_resource= stop_uname= type=pre unpromoted_resource=e:0
            unpromoted_uname=node1
            """),
        ("notify post promote", """
            active_resource=e:0 active_uname=node1 all_uname=node1 available_uname=node1 demote_resource= demote_uname=
            inactive_resource= key_operation=promoted key_type=post master_resource= master_uname= operation=promote
            promote_resource=e:0 promote_uname=node1 promoted_resource= promoted_uname= slave_resource=e:0
            slave_uname=node1 start_resource= start_uname= stop_resource= stop_uname= type=post unpromoted_resource=e:0
            unpromoted_uname=node1
            """),
    ];

    [Fact]
    public void PromotableClone_AgentsAreToldWhatPacemakerTellsThem()
    {
        var told = new Dictionary<string, AgentRequest>();
        var c = new SimulatedCluster
        {
            ExpectedVotes = 1, Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply,
        };
        c.Agent = (n, r) =>
        {
            string? type = r.Attributes.GetValueOrDefault("CRM_meta_notify_type");
            told[type is null ? r.Task : $"{r.Task} {type} {r.Attributes["CRM_meta_notify_operation"]}"] = r;
            return r.Task == "monitor" && n.Running.Contains(r.ResourceId) ? 8 : r.Task == "notify" ? 0 : n.Run(r);
        };
        c.Disk[1] = DangerTests.Disk(Clone, 1);
        c.Boot(1);
        c.View(1);
        c.Run(500);
        c.Ask(1, AttributeCommand.Update, null, ("name", "master-e"), ("value", "5"));
        c.Run(500);
        foreach (var (operation, variables) in Recorded)
        {
            var expected = Always.Split((char[])[' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Select(v =>
                v.Split('='))
                .Concat(variables.Split((char[])[' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
                    .Select(v => ("notify_" + v).Split('=')))
                .Select(v => $"{v[0]}='{(v[1].Length > 0 ? v[1] : " ")}'").Order(StringComparer.Ordinal);
            Assert.True(told.TryGetValue(operation, out var r), $"no {operation}\n{string.Join('\n', c.Log)}");
            var given = new Dictionary<string, string>(r!.Attributes) { ["CRM_meta_timeout"] = $"{r.TimeoutMs}" };
            Assert.Equal(expected, given.Where(a => a.Key.StartsWith("CRM_meta_", StringComparison.Ordinal))
                .Select(a => $"{a.Key["CRM_meta_".Length..]}='{a.Value}'")
                .Where(a => !a.StartsWith("op_target_rc", StringComparison.Ordinal)).Order(StringComparer.Ordinal));
        }
    }

    [Fact]
    public void Stop_AfterAChangeOfParameters_GetsThoseOfItsStart()
    {
        static string Mount(string directory) => $"""
            <primitive id="m" class="ocf" provider="test" type="Mount"><instance_attributes id="i">
              <nvpair id="d" name="directory" value="{directory}"/></instance_attributes></primitive>
            """;
        var calls = new List<string>();
        var c = new SimulatedCluster
        {
            ExpectedVotes = 1, Scheduler = static () => new ClusterScheduler(), Editor = CibEditing.Apply,
        };
        c.Agent = (n, r) =>
        {
            calls.Add($"{r.Task} {r.Attributes["directory"]}");
            return n.Run(r);
        };
        c.Disk[1] = DangerTests.Disk(Mount("/old"), 1);
        c.Boot(1);
        c.View(1);
        c.Run(500);
        c.Apply(1, new CibOperation(CibOperationKind.Replace, "resources", Xml: Mount("/new")));
        c.Run(500);
        Assert.Equal(["monitor /old", "start /old", "stop /old", "start /new"], calls);
    }
}
