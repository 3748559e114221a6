using System.Buffers.Binary;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// A binary radix tree of networks, for longest-prefix matching. A path has as many nodes as there are networks that
/// contain the address. There is one writer at a time, and readers take no lock, as in <see cref="PrefixTree"/>.
/// </summary>
internal sealed class NetworkTree
{
    private Node? _root;

    private sealed class Node(UInt128 prefix, int bits)
    {
        public readonly UInt128 Prefix = prefix;
        public readonly int Bits = bits;
        public EntryChain Entries;
        public Node? Zero;
        public Node? One;
    }

    /// <summary>Returns the address aligned to the upper bits. An IPv4 address fills the first 32.</summary>
    public static UInt128 Bits(ReadOnlySpan<byte> address)
    {
        if (address.Length == 4)
        {
            return (UInt128)BinaryPrimitives.ReadUInt32BigEndian(address) << 96;
        }

        return BinaryPrimitives.ReadUInt128BigEndian(address);
    }

    /// <summary>The entry of the smallest network that has the address. Allocates nothing.</summary>
    public PatternEntry? Find(UInt128 address)
    {
        PatternEntry? best = null;
        var n = Volatile.Read(ref _root);
        while (n is not null && Matches(n, address))
        {
            best = n.Entries.First ?? best;
            if (n.Bits >= 128)
            {
                break;
            }

            n = Volatile.Read(ref Bit(address, n.Bits) ? ref n.One : ref n.Zero);
        }

        return best;
    }

    public void Add(PatternEntry entry)
    {
        int bits = entry.Bits;
        var prefix = Cut(Bits(entry.Text), bits);
        ref var slot = ref _root;
        while (slot is { } node)
        {
            int common = Math.Min(Math.Min(bits, node.Bits), (int)UInt128.LeadingZeroCount(node.Prefix ^ prefix));
            if (common == node.Bits && bits == node.Bits)
            {
                node.Entries.Add(entry);
                return;
            }

            if (common == node.Bits)
            {
                slot = ref Bit(prefix, common) ? ref node.One : ref node.Zero;
                continue;
            }

            var above = new Node(Cut(prefix, common), common);
            (Bit(node.Prefix, common) ? ref above.One : ref above.Zero) = node;
            if (common == bits)
            {
                above.Entries.Add(entry);
            }
            else
            {
                (Bit(prefix, common) ? ref above.One : ref above.Zero) = Leaf(prefix, bits, entry);
            }

            Volatile.Write(ref slot, above);
            return;
        }

        Volatile.Write(ref slot, Leaf(prefix, bits, entry));
    }

    private static Node Leaf(UInt128 prefix, int bits, PatternEntry entry)
    {
        var leaf = new Node(prefix, bits);
        leaf.Entries.Add(entry);
        return leaf;
    }

    /// <summary>Takes an entry out; its node stays.</summary>
    public void Remove(PatternEntry entry)
    {
        var prefix = Cut(Bits(entry.Text), entry.Bits);
        var node = _root;
        while (node is not null && node.Bits < entry.Bits)
        {
            node = Bit(prefix, node.Bits) ? node.One : node.Zero;
        }

        node?.Entries.Remove(entry);
    }

    private static bool Matches(Node n, UInt128 address) => Cut(address ^ n.Prefix, n.Bits) == UInt128.Zero;

    private static bool Bit(UInt128 value, int index) => ((value >> (127 - index)) & UInt128.One) != UInt128.Zero;

    private static UInt128 Cut(UInt128 value, int bits)
    {
        if (bits == 0)
        {
            return UInt128.Zero;
        }

        return value & (UInt128.MaxValue << (128 - bits));
    }
}
