namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// A radix tree over bytes, for <c>beg</c>, and with everything read backwards for <c>end</c>. There is one writer at a
/// time. Readers take no lock, because every change writes one reference to a complete node. If case is ignored, the
/// keys are in lower case.
/// </summary>
internal sealed class PrefixTree(bool fold, bool backwards)
{
    private readonly Node _root = new([], 0, 0);

    private sealed class Node(byte[] key, int start, int length)
    {
        /// <summary>Bytes between the parent and this node: a part of some key below it.</summary>
        public ReadOnlySpan<byte> Label => key.AsSpan(start, length);

        public byte First => key[start];

        /// <summary>Entries whose key ends here.</summary>
        public EntryChain Entries;

        /// <summary>Creates a node whose label is a part of this node's label.</summary>
        public Node Part(int from, int to) => new(key, start + from, to - from);

        /// <summary>The children, sorted by the first byte of their labels.</summary>
        public volatile Node[] Children = [];
    }

    /// <summary>The entry with the longest key that the text begins (or ends) with. Allocates nothing.</summary>
    public PatternEntry? FindLongest(ReadOnlySpan<byte> text) => Find(text, first: false);

    /// <summary>The oldest entry whose key the text begins (or ends) with. Allocates nothing.</summary>
    public PatternEntry? FindFirst(ReadOnlySpan<byte> text) => Find(text, first: true);

    public void Add(PatternEntry entry)
    {
        byte[] key = Key(entry);
        var node = _root;
        int at = 0;
        while (true)
        {
            if (at == key.Length)
            {
                node.Entries.Add(entry);
                return;
            }

            int index = Index(node.Children, key[at], out bool found);
            if (!found)
            {
                var leaf = new Node(key, at, key.Length - at);
                leaf.Entries.Add(entry);
                node.Children = [.. node.Children[..index], leaf, .. node.Children[index..]];
                return;
            }

            var child = node.Children[index];
            int common = child.Label.CommonPrefixLength(key.AsSpan(at));
            if (common < child.Label.Length)
            {
                var lower = child.Part(common, child.Label.Length);
                lower.Entries = child.Entries;
                lower.Children = child.Children;
                var upper = child.Part(0, common);
                upper.Children = [lower];
                Node[] children = [.. node.Children];
                children[index] = upper;
                node.Children = children;
                child = upper;
            }

            at += common;
            node = child;
        }
    }

    /// <summary>Takes an entry out; its node stays.</summary>
    public void Remove(PatternEntry entry)
    {
        byte[] key = Key(entry);
        var node = _root;
        for (int at = 0; at < key.Length; at += node.Label.Length)
        {
            int index = Index(node.Children, key[at], out bool found);
            if (!found)
            {
                return;
            }

            node = node.Children[index];
        }

        node.Entries.Remove(entry);
    }

    private PatternEntry? Find(ReadOnlySpan<byte> text, bool first)
    {
        PatternEntry? best = null;
        var node = _root;
        int at = 0;
        while (true)
        {
            if (node.Entries.First is { } entry && (best is null || !first || entry.Element.Order < best.Element.Order))
            {
                best = entry;
            }

            if (at == text.Length)
            {
                return best;
            }

            var children = node.Children;
            int index = Index(children, At(text, at), out bool found);
            if (!found)
            {
                return best;
            }

            node = children[index];
            var label = node.Label;
            if (label.Length > text.Length - at)
            {
                return best;
            }

            for (int i = 1; i < label.Length; i++)
            {
                if (At(text, at + i) != label[i])
                {
                    return best;
                }
            }

            at += label.Length;
        }
    }

    private byte At(ReadOnlySpan<byte> text, int index)
    {
        byte b = backwards ? text[text.Length - 1 - index] : text[index];
        return fold ? AsciiFold.Lower(b) : b;
    }

    private byte[] Key(PatternEntry entry)
    {
        if (!backwards)
        {
            return entry.Text;
        }

        byte[] key = [.. entry.Text];
        Array.Reverse(key);
        return key;
    }

    private static int Index(Node[] children, byte first, out bool found)
    {
        int low = 0;
        int high = children.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            byte b = children[middle].First;
            if (b == first)
            {
                found = true;
                return middle;
            }

            if (b < first)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        found = false;
        return low;
    }
}
