using System.Collections;

namespace Buoy.Scheduler.Model;

/// <summary>
/// The scores in the order in which they were computed. A large cluster has very many and few are read, so their text
/// is made on demand.
/// </summary>
internal sealed class ScoreLog : IReadOnlyList<ScoreLine>
{
    private readonly List<(string Function, Resource Resource, ScoreTable? Table, Node? Node, int Score)> _entries = [];

    public int Count => Lines.Count;

    private List<ScoreLine> Lines => field ??= [.. _entries.SelectMany(
        e => e.Table?.Entries.Select(s => (s.Node.Name, s.Score)) ?? [(e.Node?.Name ?? "", e.Score)],
        (e, s) => new ScoreLine(e.Function, e.Resource.Id, s.Name, Score.Format(s.Score)))];

    public ScoreLine this[int index] => Lines[index];

    public void Add(string function, Resource resource, Node? node, int score) =>
        _entries.Add((function, resource, null, node, score));

    /// <summary>Records a copy of the resource's whole score table.</summary>
    public void Add(string function, Resource resource) =>
        _entries.Add((function, resource, resource.Scores.Copy(), null, 0));

    public IEnumerator<ScoreLine> GetEnumerator() => Lines.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
