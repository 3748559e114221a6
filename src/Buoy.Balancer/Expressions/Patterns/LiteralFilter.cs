using System.Runtime.CompilerServices;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// Finds which of many literals occur in a text, in one pass and ignoring ASCII case (Aho-Corasick). It only rules
/// patterns out: the ones that it names are still matched in the usual way. Immutable.
/// </summary>
internal sealed class LiteralFilter
{
    /// <summary>
    /// Markers in a literal for the start and the end of the text. They are unambiguous because the text is folded to
    /// lower case.
    /// </summary>
    public const byte Start = (byte)'A', End = (byte)'Z';

    /// <summary>
    /// Longer literals are truncated. That is safe, because any part of a required text is required too.
    /// </summary>
    private const int MaxLength = 64;

    /// <summary>In breadth-first order, so that a node's children are neighbours. 0 is the root.</summary>
    private readonly Node[] _nodes;
    private readonly byte[] _labels;
    private readonly int[] _root = new int[256];

    /// <summary>The literals' IDs, sorted by their texts.</summary>
    private readonly int[] _ids;

    private struct Node
    {
        public int FirstChild, Children;

        /// <summary>
        /// Fallback is the node of the longest proper suffix. Output is the node of the longest suffix at which
        /// literals end.
        /// </summary>
        public int Fallback, Output;

        /// <summary>
        /// The range of literals that end here. Until the node is built, it covers all that pass through it.
        /// </summary>
        public int FirstId, EndId;
    }

    /// <param name="literals">The literals, in lower case and not empty. Several may share an ID.</param>
    public LiteralFilter(List<(byte[] Text, int Id)> literals)
    {
        literals.Sort(static (a, b) => a.Text.AsSpan().SequenceCompareTo(b.Text));
        _ids = [.. literals.Select(static l => l.Id)];
        int count = 1;
        for (int i = 0; i < literals.Count; i++)
        {
            count += Text(i).Length - (i == 0 ? 0 : Text(i).CommonPrefixLength(Text(i - 1)));
        }

        _nodes = new Node[count];
        _labels = new byte[count];
        _nodes[0].EndId = literals.Count;
        for (int n = 0, made = 1, depth = 0, levelEnd = 1; n < count; n++)
        {
            if (n == levelEnd)
            {
                depth++;
                levelEnd = made;
            }

            ref var node = ref _nodes[n];
            int at = node.FirstId, end = node.EndId;
            while (at < end && Text(at).Length == depth)
            {
                at++;
            }

            node.EndId = at;
            node.FirstChild = made;
            node.Output = at > node.FirstId ? n : _nodes[node.Fallback].Output;
            for (; at < end; made++, node.Children++)
            {
                byte label = Text(at)[depth];
                _labels[made] = label;
                _nodes[made] = new Node { FirstId = at, Fallback = Step(node.Fallback, label) };
                while (at < end && Text(at)[depth] == label)
                {
                    at++;
                }

                _nodes[made].EndId = at;
                if (n == 0)
                {
                    _root[label] = made;
                }
            }
        }

        ReadOnlySpan<byte> Text(int i) => literals[i].Text.AsSpan(0, Math.Min(MaxLength, literals[i].Text.Length));
    }

    /// <summary>Sets the bit for the ID of each literal that occurs in the text.</summary>
    public void Mark(ReadOnlySpan<byte> text, Span<ulong> found)
    {
        var nodes = _nodes;
        int state = 0;
        for (int i = -1; i <= text.Length; i++)
        {
            byte label;
            if ((uint)i < (uint)text.Length)
            {
                label = AsciiFold.Lower(text[i]);
            }
            else
            {
                label = i < 0 ? Start : End;
            }

            state = Step(state, label);
            for (int n = nodes[state].Output; n != 0; n = nodes[nodes[n].Fallback].Output)
            {
                for (int k = nodes[n].FirstId; k < nodes[n].EndId; k++)
                {
                    found[_ids[k] >> 6] |= 1UL << _ids[k];
                }
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Step(int state, byte label)
    {
        while (state != 0)
        {
            ref readonly var node = ref _nodes[state];
            int child;
            if (node.Children == 1)
            {
                child = _labels[node.FirstChild] == label ? 0 : -1;
            }
            else
            {
                child = _labels.AsSpan(node.FirstChild, node.Children).IndexOf(label);
            }

            if (child >= 0)
            {
                return node.FirstChild + child;
            }

            state = node.Fallback;
        }

        return _root[label];
    }
}
