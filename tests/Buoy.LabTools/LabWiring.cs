using System.Globalization;

namespace Buoy.Lab;

/// <summary>Changes to a lab's network that the demo does not make.</summary>
internal static class LabWiring
{
    /// <summary>A node's port on the bridge passes nothing, or all again; the node's carrier stays.</summary>
    public static void Block(this LabWorld world, string node, bool on) =>
        world.AtPort(node, "ip netns exec \"$1\" bridge link set dev \"$2\" state \"$3\"", on ? "0" : "3");

    /// <summary>
    /// Blocks a node's port for a while. One process does both steps: on a busy machine the start of a second one
    /// would make the while much longer.
    /// </summary>
    public static void BlockFor(this LabWorld world, string node, int milliseconds) => world.AtPort(
        node,
        """
        ip netns exec "$1" sh -c '
            { echo "link set dev $1 state 0"; sleep "$2"; echo "link set dev $1 state 3"; } | bridge -batch -
        ' sh "$2" "$3"
        """,
        (milliseconds / 1000.0).ToString(CultureInfo.InvariantCulture));

    /// <summary>Nodes cannot see each other; client and servers see all of them.</summary>
    public static void Split(this LabWorld world, bool on)
    {
        foreach (string node in world.Nodes)
        {
            world.AtPort(node, "ip netns exec \"$1\" bridge link set dev \"$2\" isolated \"$3\"", on ? "on" : "off");
        }
    }

    /// <summary>
    /// Gives every host an IPv6 address as well, with the last number of its other one.
    /// </summary>
    public static void AddIPv6(this LabWorld world)
    {
        const string add = """
            set -e
            echo 0 >/proc/sys/net/ipv6/conf/$1/disable_ipv6
            a=$(ip -4 -o addr show dev "$1" | sed -n 's/.*inet [0-9.]*\.\([0-9]*\)\/.*/\1/p')
            ip addr add "$2$a/64" dev "$1" nodad
            """;
        world.AtBoot = node =>
            world.InNode(node, ["sh", "-c", add, "sh", world.Network.Nic, LabNetwork.Prefix6]).Require("IPv6");
        foreach (string node in world.Nodes)
        {
            world.AtBoot(node);
        }

        foreach (string host in (string[])["client", .. LabNetwork.Servers])
        {
            world.InHost(host, ["sh", "-c", add, "sh", "eth0", LabNetwork.Prefix6]).Require("IPv6 address");
        }
    }
}
