using Buoy.Features.Migrate;
using Buoy.Membership.Configuration;

namespace Buoy.Integration.Tests;

/// <summary>What <c>buoy migrate</c> makes of kube-vip's manifest.</summary>
public sealed class KubeVipTests
{
    private const string Pod = """
        apiVersion: v1
        kind: Pod
        spec:
          containers:
          - args:
            - manager
            env:
            - name: port
              value: "6443"
            - name: vip_nodename
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            - {name: vip_interface, value: eth0}
            - {name: vip_cidr, value: "32"}
            - {name: cp_enable, value: "true"}
            - {name: svc_enable, value: "true"}
            - {name: bgp_enable, value: "false"}
            - {name: vip_leaseduration, value: "5"}
            - {name: address, value: 192.0.2.20}
            name: kube-vip
        """;

    private static readonly string[] Nodes = ["cp1=192.0.2.11", "cp2=192.0.2.12", "cp3=192.0.2.13"];

    [Fact]
    public void Pod_BecomesAnAddressBeforeItsApiServers()
    {
        var plan = Plan(Pod, Nodes);
        Assert.Contains("IPaddr2 params ip=192.0.2.20 cidr_netmask=32 nic=eth0 port_map=6443:6442 op", plan.ClusterCrm);
        Assert.Contains("  bind 192.0.2.20:6442 transparent\n", plan.HaproxyCfg);
        Assert.EndsWith("  server cp3 192.0.2.13:6443\n", plan.HaproxyCfg);
        var ring = CorosyncConfig.Parse(plan.CorosyncConf, "corosync.conf");
        Assert.Equal(Nodes, ring.Nodes.Select(static n => $"{n.Name}={n.Addresses[0]}"));
        Assert.False(ring.Quorum.TwoNode);
        Assert.Equal([(16, "svc_enable"), (18, "vip_leaseduration")],
            plan.Left.Select(static l => (l.Line, l.Text.Split(':')[0])));
        Assert.StartsWith("The API servers keep port 6443", plan.Advice);
    }

    [Fact]
    public void DaemonSet_AsJsonInAList_IsRead()
    {
        var plan = Plan("""
            {"apiVersion": "v1", "items": [{"kind": "ServiceAccount"}, {"spec": {"template": {"spec": {"containers": [
              {"image": "kube-vip/kube-vip:v1", "args": ["manager", "--bgp"], "env": [
                {"name": "cp_enable", "value": "true"}, {"name": "address", "value": "192.0.2.20,2001:db8::20"},
                {"name": "vip_subnet", "value": "24,64"},
                {"name": "lb_enable", "value": "true"}, {"name": "lb_port", "value": "443"}]}]}}}}]}
            """);
        Assert.Contains("ip=2001:db8::20 cidr_netmask=64 preferred_lft=0 op", plan.ClusterCrm);
        Assert.Contains("  bind 192.0.2.20:443\n  bind [2001:db8::20]:443\n", plan.HaproxyCfg);
        Assert.Equal([0, 2], plan.Left.Select(static l => l.Line));
        Assert.DoesNotContain("port_map", plan.ClusterCrm);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Files_OfTheProgram_StartTheAddressAndTheBalancer()
    {
        using var c = LabCluster.Bare();
        var net = c.World.Network;
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, ["tee", "/run/pod.yaml"],
                Pod.Replace("192.0.2.20", $"{net.Vip}").Replace("eth0", net.Nic)).Require("manifest");
            Assert.Equal(2, c.World.Buoy(node, null, "migrate", "/run/pod.yaml", "--into", "/run/new", "--node",
                $"{c.First}={net.Node(1)}", "--node", $"{c.Second}={net.Node(2)}").Status);
            c.World.InNode(node, ["sh", "-ec", "cd /run/new; cp *.conf /etc/corosync; cp *.cfg /etc/haproxy"])
                .Require("files");
        }

        c.StartDaemons();
        c.Configure(c.World.InNode(c.First, ["cat", "/run/new/cluster.crm"]).Output + "commit\n");
        c.WaitFor(() => c.Status(c.First).Split("Started").Length == 3, "both resources run");
    }

    [Theory]
    [InlineData("192.0.2.20", "api.example", "line 19: address is 'api.example', expected a fixed IP address")]
    [InlineData("value: 192.0.2.20", "valueFrom: {}", "line 19: address is not in the file")]
    [InlineData("6443", "70000", "line 8: port is '70000', expected a port")]
    [InlineData("\"32\"", "33", "line 14: vip_cidr is '33', expected a length from 1 to 32")]
    [InlineData("cp_enable", "other", "expected cp_enable=true")]
    [InlineData("name: kube-vip", "name: web", "found 0 containers")]
    [InlineData("eth0}", "eth0", "expected YAML")]
    [InlineData("kind: Pod", "spec: twice", "expected YAML")]
    public void Manifest_ThatIsWrong_IsRefused(string right, string wrong, string message) => Assert.Contains(
        message, Assert.Throws<FormatException>(() => Plan(Pod.Replace(right, wrong))).Message);

    [Fact]
    public void Bgp_BecomesARouteAndBirdsConfiguration()
    {
        var plan = Plan(WithPeers("10.0.0.1:65001:se cret:true,[2001:db8::1]:65002::false"), Nodes);
        Assert.Contains(" announce=route ", plan.ClusterCrm);
        Assert.DoesNotContain(plan.Left, static l => l.Text.Contains("bgp", StringComparison.Ordinal));
        Assert.Contains("router id from 192.0.2.11/32, 192.0.2.12/32, 192.0.2.13/32;", plan.BirdConf);
        Assert.Contains("1179 as 64512;\n  neighbor 10.0.0.1 as 65001;\n  multihop;\n  password \"se cret\";",
            plan.BirdConf);
        Assert.Contains("neighbor 2001:db8::1 as 65002;\n  direct;\n  hold time 30;", plan.BirdConf);
    }

    [Theory]
    [InlineData("10.0.0.1:65000::false,", "neighbor 10.0.0.1 as 65000;\n  direct;")]
    [InlineData("10.0.0.1:65000::false:180", "neighbor 10.0.0.1 port 180 as 65000;")]
    [InlineData("10.0.0.1:1::false:179::true;100;200;3", "rx interval 100 ms; min tx interval 200 ms; multiplier 3;")]
    [InlineData("10.255.0.1:64512::false", "as 64512;\n  multihop;")]
    public void Bgp_KeepsPortBfdAndRouteReflectors(string peers, string lines) =>
        Assert.Contains(lines, Plan(WithPeers(peers), Nodes).BirdConf);

    [Theory]
    [InlineData("10.0.0.1:many", "line 18: bgp_peers: expected ADDRESS:AS:PASSWORD:MULTIHOP")]
    [InlineData("router:1", "line 18: bgp_peers: expected the IP address")]
    [InlineData("10.0.0.1:1:a\"; }:false", "expected a password without quotes")]
    [InlineData("[2001:db8::1]:1", "192.0.2.20 has no BGP neighbour of its family")]
    public void Bgp_ThatIsWrong_IsRefused(string peers, string message) =>
        Assert.Contains(message, Assert.Throws<FormatException>(() => Plan(WithPeers(peers), Nodes)).Message);

    private static string WithPeers(string peers) => Pod.Replace("bgp_enable, value: \"false\"}",
        $"bgp_enable, value: \"true\"}}\n    - {{name: bgp_peers, value: '{peers}'}}\n"
        + "    - {name: bgp_as, value: 64512}");

    private static IMigrationPlan Plan(string text, params string[] nodes) => MigrateCommand.Plan([("a", text)], nodes);
}
