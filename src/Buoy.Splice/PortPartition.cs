namespace Buoy.Splice;

/// <summary>
/// Each node gives away ports of its own: two nodes that speak to a server from the same address and the same port are
/// one connection to it, and to the rules that pass old connections on.
/// </summary>
public static class PortPartition
{
    /// <summary>The first of all ports that are given away; below are those that services commonly have.</summary>
    public const int First = 10_000;

    /// <summary>The last that Linux gives away as it comes.</summary>
    public const int Last = 60_999;

    /// <summary>The ports of one node.</summary>
    /// <param name="nodes">All that are known, here or not, in any order and more than once.</param>
    /// <param name="node">Whose ports.</param>
    public static (int First, int Last) Of(IEnumerable<uint> nodes, uint node)
    {
        uint[] all = [.. nodes.Append(node).Distinct().Order()];
        int each = (Last - First + 1) / all.Length, first = First + (Array.IndexOf(all, node) * each);
        return (first, first + each - 1);
    }
}
