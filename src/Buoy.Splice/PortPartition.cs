namespace Buoy.Splice;

/// <summary>
/// Gives each node its own range of source ports. If two nodes connected to a server from the same address and port,
/// that would be one connection to the server, and to the rules that forward draining connections.
/// </summary>
public static class PortPartition
{
    /// <summary>The lowest source port. The ports below it are commonly used by services.</summary>
    public const int First = 10_000;

    /// <summary>The highest source port, which is the end of Linux's default ephemeral range.</summary>
    public const int Last = 60_999;

    /// <summary>Returns the port range of one node.</summary>
    /// <param name="nodes">
    /// The ids of all known nodes, online or not. The order does not matter, and duplicates are allowed.
    /// </param>
    /// <param name="node">The id of the node whose range is wanted.</param>
    public static (int First, int Last) Of(IEnumerable<uint> nodes, uint node)
    {
        uint[] all = [.. nodes.Append(node).Distinct().Order()];
        int each = (Last - First + 1) / all.Length, first = First + (Array.IndexOf(all, node) * each);
        return (first, first + each - 1);
    }
}
