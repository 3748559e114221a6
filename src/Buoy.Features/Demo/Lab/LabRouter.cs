using System.Net;
using Buoy.Features.Setup;

namespace Buoy.Features.Demo.Lab;

/// <summary>
/// Gives each node of a <see cref="LabWorld"/> a network of its own behind a router, with BIRD at both ends. The DNS
/// server's host is the router.
/// </summary>
internal static class LabRouter
{
    private const string Host = "dns-01";
    private const uint NodeAs = 65_001, RouterAs = 65_000;

    /// <summary>
    /// A script that moves a node's port from the common segment to a separate bridge with a link to the router. $1 is
    /// the node's number.
    /// </summary>
    private const string Cable = """
        set -e
        ip -n lan link add "br$1" type bridge mcast_snooping 0
        ip -n lan link add "p-r$1" type veth peer name "net$1" netns dns-01
        for port in "p-r$1" "p-n$1"; do ip -n lan link set "$port" master "br$1" up; done
        ip -n lan link set "br$1" up
        ip addr add "10.9.$1.1/24" dev "net$1"
        ip link set "net$1" up
        echo 1 >/proc/sys/net/ipv4/ip_forward
        """;

    /// <summary>
    /// A script that sets a node's address and starts BIRD. $1 is the node's number, $2 its interface, and standard
    /// input is BIRD's configuration.
    /// </summary>
    private const string Boot = """
        set -e
        PATH=$PATH:/usr/sbin
        ip addr flush dev "$2"
        ip addr add "10.9.$1.2/24" dev "$2"
        ip route replace default via "10.9.$1.1"
        mkdir -p /run/bird
        cat >/run/bird.conf
        bird -c /run/bird.conf
        """;

    /// <summary>The example's segment, with a floating IP that lies in no network of a node.</summary>
    public static LabNetwork Network { get; } = LabNetwork.Seed with { Vip = IPAddress.Parse("10.9.9.9") };

    /// <summary>The example's balancer, with a ring over the router and <c>announce=route</c>.</summary>
    public static LabFiles Files(LabFiles example) => example with
    {
        CorosyncConf = StarterFiles.WithNode(
            StarterFiles.CorosyncConf("demo", LabNetwork.NodeName(1), "10.9.1.2"), LabNetwork.NodeName(2), "10.9.2.2"),
        ClusterCrm = StarterFiles.ClusterCrm($"{Network.Vip}", servesAlone: true, isRouted: true)
            + "rsc_defaults resource-stickiness=100\n",
    };

    /// <summary>Sets up the router and the nodes' networks. It must be called before a cluster daemon starts.</summary>
    public static void Build(LabWorld world)
    {
        string sessions = "";
        for (int n = 1; n <= world.Nodes.Count; n++)
        {
            world.InHost(Host, ["sh", "-c", Cable, "sh", $"{n}"]).Require("the router's interface");
            sessions += $"protocol bgp {{ local as {RouterAs}; neighbor 10.9.{n}.2 as {NodeAs}; passive; hold time 90; "
                + "error wait time 1, 2; ipv4 { import all; export none; }; }\n";
        }

        foreach (string host in LabNetwork.Servers.Append("client"))
        {
            Connect(world, host);
        }

        string file = Path.Combine(world.Scratch, "router.conf");
        File.WriteAllText(file,
            $"router id {Network.Dns}; protocol device {{}} protocol kernel {{ ipv4 {{ export all; }}; }}\n{sessions}");
        _ = world.StartInHost(Host, [BirdFile.Program, "-f", "-c", file, "-s", "/run/router.ctl"]);
        world.AtBoot = node =>
        {
            int n = world.Nodes.ToList().IndexOf(node) + 1;
            world.InNode(node, ["sh", "-c", Boot, "sh", $"{n}", Network.Nic], BirdFile.Text(
                NodeAs, [new(IPAddress.Parse($"10.9.{n}.1"), RouterAs)], [IPAddress.Parse($"10.9.{n}.2")]))
                .Require("BIRD");
        };
        world.Nodes.ToList().ForEach(world.AtBoot);
    }

    /// <summary>Gives a host its default route. The host loses that route whenever its link goes down.</summary>
    public static void Connect(LabWorld world, string host) =>
        world.InHost(host, ["ip", "route", "add", "default", "via", Network.Dns]).Require("a route to the router");

    /// <summary>The router's routes to the floating IP, with their MEDs.</summary>
    public static string Routes(LabWorld world) => string.Join('\n', world.InHost(Host,
            [BirdFile.Program + "c", "-s", "/run/router.ctl", "show", "route", "all"]).Output.Split('\n')
        .Where(static l => l.Split(' ', '\t').Any(static word => word is "unicast" or "via" or "BGP.med:")));
}
