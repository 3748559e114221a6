namespace Buoy.Scheduler;

/// <summary>Something that speaks for or against a node, with the words for people.</summary>
/// <param name="Resource">The resource it was said of: the one asked about, or what that is part of.</param>
/// <param name="Node">Null: for every node.</param>
/// <param name="Score">Positive = for the node; -INFINITY = the node is impossible.</param>
/// <param name="Remedy">A command that takes it away, where there is one.</param>
internal sealed record PlacementNote(Resource Resource, Node? Node, int Score, string Text, string? Remedy = null);

/// <summary>Why nodes have the scores that they have; kept only in runs that somebody wants explained.</summary>
internal sealed class PlacementNotes
{
    private readonly List<PlacementNote> _notes = [];

    public void Add(Resource resource, Node? node, int score, string text, string? remedy = null)
    {
        if (score != 0)
        {
            _notes.Add(new PlacementNote(resource, node, score, text, remedy));
        }
    }

    /// <summary>What was said of a leaf, or of what it is a part of, and a node.</summary>
    public IEnumerable<PlacementNote> For(Resource leaf, Node node) =>
        _notes.Where(n => (n.Node is null || n.Node == node) && leaf.HasAncestor(n.Resource)).DistinctBy(n => n.Text);
}
