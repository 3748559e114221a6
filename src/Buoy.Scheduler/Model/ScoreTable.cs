namespace Buoy.Scheduler.Model;

/// <summary>Node → score of one resource, kept and walked in node list order. A node may be missing.</summary>
internal sealed class ScoreTable(List<Node> nodes)
{
    // Scores are stored with this offset, so that 0 means that the node is missing. That takes half the memory of int?.
    private const int Offset = 1 << 30;
    private readonly int[] _scores = new int[nodes.Count];

    public int? this[Node node]
    {
        get => _scores[node.Index] is not 0 and int stored ? stored - Offset : null;
        set => _scores[node.Index] = value + Offset ?? 0;
    }

    public IEnumerable<(Node Node, int Score)> Entries
    {
        get
        {
            foreach (Node node in nodes)
            {
                if (this[node] is int score)
                {
                    yield return (node, score);
                }
            }
        }
    }

    public bool Contains(Node node) => this[node] is not null;

    /// <summary>Adds to a node's score; a node not in the table enters with exactly this score.</summary>
    public void Add(Node node, int score) =>
        this[node] = this[node] is int old ? Score.Add(old, score) : score;

    /// <summary>Adds to every node of the table.</summary>
    public void AddAll(int score)
    {
        foreach (Node node in nodes)
        {
            if (this[node] is int old)
            {
                this[node] = Score.Add(old, score);
            }
        }
    }

    /// <summary>The highest score among the available nodes whose place has this value of an attribute.</summary>
    /// <param name="byHost">Whether a bundle's guest node is judged by its host's attributes.</param>
    public int Best(string attribute, string value, bool byHost)
    {
        int best = -Score.Infinity;
        foreach (Node node in nodes)
        {
            if (this[node] is int score && score > best && node.Available
                && string.Equals(
                    (byHost ? node.Place : node).Attribute(attribute), value, StringComparison.OrdinalIgnoreCase))
            {
                best = score;
            }
        }

        return best;
    }

    public bool AnyAvailable()
    {
        foreach (Node node in nodes)
        {
            if (this[node] is >= 0 && node.Available)
            {
                return true;
            }
        }

        return false;
    }

    public ScoreTable Copy()
    {
        var copy = new ScoreTable(nodes);
        _scores.CopyTo(copy._scores, 0);
        return copy;
    }
}
