using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Model;

internal enum NodeKind
{
    Cluster,
    Remote,
    Guest,
}

/// <summary>A node as configuration and status describe it.</summary>
internal sealed class Node(string id, string name, NodeKind kind)
{
    public string Id { get; } = id;
    public string Name { get; } = name;

    /// <summary>
    /// A configured remote node becomes a guest node once a resource turns out to be its virtual machine or container.
    /// </summary>
    public NodeKind Kind { get; set; } = kind;

    /// <summary>
    /// A guest in a bundle: only the bundle's own instances may run there, other resources do not see it.
    /// </summary>
    public bool InBundle { get; set; }

    /// <summary>
    /// Whether the node is in the configuration's list of nodes. Only a bundle's guest node may be missing there.
    /// </summary>
    public bool IsListed { get; init; }

    /// <summary>
    /// Whether only the status section knows the node, because its connection is no longer configured.
    /// </summary>
    public bool OnlyInStatus { get; set; }

    /// <summary>
    /// Whether the node was a guest node, and neither the configuration nor a history knows its virtual machine.
    /// </summary>
    public bool IsMachineUnknown { get; set; }

    /// <summary>Place in the node list (by name, digit runs as numbers); set once all nodes are known.</summary>
    public int Index { get; set; }

    /// <summary>Score that every resource starts with here.</summary>
    public int BaseScore { get; init; }
    public bool IsDc { get; set; }
    public bool HasState { get; set; }
    public bool Online { get; set; }
    public bool Pending { get; set; }
    public bool Unclean { get; set; }
    public bool Standby { get; set; }
    public bool StandbyOnFail { get; set; }
    public bool Maintenance { get; set; }

    /// <summary>For remote and guest nodes: the maintenance state of which the node was last notified.</summary>
    public bool WasInMaintenance { get; set; }
    public bool ShuttingDown { get; set; }

    /// <summary>Why the node must be fenced, or null if this run has found no reason.</summary>
    public string? FenceReason { get; set; }

    /// <summary>The fencing takes priority-fencing-delay.</summary>
    public bool FenceWithPriorityDelay { get; set; }

    /// <summary>Configured attributes overwritten by transient ones, and those that rules see.</summary>
    public Dictionary<string, string> Attributes { get; } = new(StringComparer.Ordinal);

    /// <summary>The transient attributes alone, which include the fail counts.</summary>
    public Dictionary<string, string> Transient { get; } = new(StringComparer.Ordinal);

    /// <summary>The fail counts in <see cref="Transient"/>, by resource. The index is built on first use.</summary>
    public FailureIndex? Failures { get; set; }
    public Dictionary<string, int> Capacity { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of primitives that this run has assigned to the node.</summary>
    public int AssignedCount { get; set; }

    /// <summary>The node's position in the order in which histories were read.</summary>
    public int ReadAs { get; set; }

    /// <summary>The primitives that are active here according to the history.</summary>
    public List<Resource> Active { get; } = [];

    /// <summary>For remote and guest nodes: the connection resource, or null if none is configured.</summary>
    public Resource? Connection { get; set; }

    /// <summary>For guest nodes: the resource of the virtual machine or container.</summary>
    public Resource? Container => Kind == NodeKind.Guest ? Connection?.Container : null;

    /// <summary>
    /// Remote and guest nodes: the connection, or the machine below it, failed; the node must be reset before use.
    /// </summary>
    public bool NeedsReset { get; set; }

    /// <summary>Remote nodes: it was fenced since its connection was last up.</summary>
    public bool WasFenced { get; set; }
    public bool IsRemote => Kind != NodeKind.Cluster;

    /// <summary>
    /// The node that counts for colocations. For a bundle's guest node that is the host of its container.
    /// </summary>
    public Node Place
    {
        get
        {
            if (InBundle && (Container?.Assigned ?? Container?.CurrentNode) is { } host)
            {
                return host;
            }

            return this;
        }
    }

    public bool Available => Online
        && this is { ShuttingDown: false, Unclean: false, Standby: false, Pending: false, Maintenance: false };

    public string Attribute(string name) => Attributes.GetValueOrDefault(name, "");

    public override string ToString() => Name;
}

/// <summary>
/// Names in list order: letter case does not count, digit runs compare as numbers (n2 before n10), and of equal ones
/// the shorter comes first (n1 before n01).
/// </summary>
internal sealed class NodeNameComparer : IComparer<string>
{
    public static readonly NodeNameComparer Instance = new();

    public int Compare(string? a, string? b)
    {
        a ??= "";
        b ??= "";
        int i = 0, j = 0;
        while (i < a.Length && j < b.Length)
        {
            if (char.IsAsciiDigit(a[i]) && char.IsAsciiDigit(b[j]))
            {
                int startA = i, startB = j;
                ReadOnlySpan<char> x = Digits(a, ref i), y = Digits(b, ref j);
                int c = x.Length != y.Length ? x.Length.CompareTo(y.Length) : x.CompareTo(y, StringComparison.Ordinal);
                if (c == 0)
                {
                    c = (i - startA).CompareTo(j - startB);
                }

                if (c != 0)
                {
                    return c;
                }

                continue;
            }

            int d = char.ToLowerInvariant(a[i++]).CompareTo(char.ToLowerInvariant(b[j++]));
            if (d != 0)
            {
                return d;
            }
        }

        return (a.Length - i).CompareTo(b.Length - j);
    }

    private static ReadOnlySpan<char> Digits(string s, ref int i)
    {
        int from = i;
        while (i < s.Length && char.IsAsciiDigit(s[i]))
        {
            i++;
        }

        ReadOnlySpan<char> digits = s.AsSpan(from, i - from).TrimStart('0');
        return digits;
    }
}
