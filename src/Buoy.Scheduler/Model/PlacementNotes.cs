namespace Buoy.Scheduler.Model;

/// <summary>A reason for or against a node, with its text for people.</summary>
/// <param name="Resource">
/// The resource that the note is about: the explained one, or a group or clone that contains it.
/// </param>
/// <param name="Node">The node, or null if the note applies to every node.</param>
/// <param name="Score">A positive score favours the node, and -INFINITY rules it out.</param>
/// <param name="Remedy">A command that removes the reason, if there is one.</param>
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

    /// <summary>Returns the notes about a node for a primitive, or for a group or clone that contains it.</summary>
    public IEnumerable<PlacementNote> For(Resource leaf, Node node) =>
        _notes.Where(n => (n.Node is null || n.Node == node) && leaf.HasAncestor(n.Resource)).DistinctBy(n => n.Text);
}
