using System.Globalization;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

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
}
