namespace Buoy.Scheduler;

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

    /// <summary>A configured remote node becomes a guest once a resource turns out to hold it.</summary>
    public NodeKind Kind { get; set; } = kind;

    /// <summary>
    /// A guest in a bundle: only the bundle's own instances may run there, other resources do not see it.
    /// </summary>
    public bool InBundle { get; set; }

    /// <summary>The configuration's list of nodes has it: only a bundle's guest may be missing there.</summary>
    public bool IsListed { get; init; }

    /// <summary>Its connection is no longer configured.</summary>
    public bool OnlyInStatus { get; set; }

    /// <summary>It was a guest, and neither the configuration nor a history knows its machine.</summary>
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

    /// <summary>Remote and guest nodes: what the node was last told about maintenance.</summary>
    public bool WasInMaintenance { get; set; }
    public bool ShuttingDown { get; set; }

    /// <summary>Whether this run has seen that the node must be fenced, and why.</summary>
    public string? FenceReason { get; set; }

    /// <summary>The fencing takes priority-fencing-delay.</summary>
    public bool FenceWithPriorityDelay { get; set; }

    /// <summary>Configured attributes overwritten by transient ones, and those that rules see.</summary>
    public Dictionary<string, string> Attributes { get; } = new(StringComparer.Ordinal);

    /// <summary>Transient attributes alone (fail counts stand there).</summary>
    public Dictionary<string, string> Transient { get; } = new(StringComparer.Ordinal);

    /// <summary>Fail counts in <see cref="Transient"/>, by resource; made when somebody asks.</summary>
    public FailureIndex? Failures { get; set; }
    public Dictionary<string, int> Capacity { get; } = new(StringComparer.Ordinal);

    /// <summary>Leafs this run has assigned here.</summary>
    public int AssignedCount { get; set; }

    /// <summary>Its number in the order in which histories were read.</summary>
    public int ReadAs { get; set; }

    /// <summary>Leafs that are active here by history.</summary>
    public List<Resource> Active { get; } = [];

    /// <summary>Remote and guest nodes: the resource that keeps the connection; null = none is configured.</summary>
    public Resource? Connection { get; set; }

    /// <summary>Guest nodes: the resource that is the machine.</summary>
    public Resource? Container => Kind == NodeKind.Guest ? Connection?.Container : null;

    /// <summary>
    /// Remote and guest nodes: the connection, or the machine below it, failed; the node must be reset before use.
    /// </summary>
    public bool NeedsReset { get; set; }

    /// <summary>Remote nodes: it was fenced since its connection was last up.</summary>
    public bool WasFenced { get; set; }
    public bool IsRemote => Kind != NodeKind.Cluster;

    /// <summary>Where it stands for colocations: a bundle's guest is where its container is.</summary>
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

    public bool Available =>
        Online && !ShuttingDown && !Unclean && !Standby && !Pending && !Maintenance;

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
