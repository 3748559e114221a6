using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Commands that another node has just run. Tools written for two HAProxy processes send each command to both nodes:
/// the second must neither add a line again nor fail because the first has done its work.
/// </summary>
internal sealed class DuplicateCommands(Journal journal, ListChanges lists)
{
    private const long KeptMs = 600_000;

    private readonly Dictionary<ulong, Queue<RecentCommand>> _byCommand = [];
    private readonly Queue<RecentCommand> _byAge = [];

    public void Add(Frame entry, Change change, long now)
    {
        while (_byAge.TryPeek(out var oldest) && (oldest.Until < now || _byAge.Count >= Journal.MaxEntries))
        {
            _byAge.Dequeue();
            if (_byCommand.TryGetValue(oldest.Typed, out var same) && ReferenceEquals(same.Peek(), oldest))
            {
                same.Dequeue();
                _ = same.Count == 0 && _byCommand.Remove(oldest.Typed);
            }
        }

        var twin = new RecentCommand(
            change.Typed, entry.Key, entry.Stamp, change.Appends, change.Response, now + KeptMs);
        _byAge.Enqueue(twin);
        _byCommand.TryAdd(twin.Typed, []);
        _byCommand[twin.Typed].Enqueue(twin);
    }

    /// <summary>The same command of another node, each once; null: there is none.</summary>
    public RecentCommand? Take(ulong typed, long now)
    {
        if (!_byCommand.TryGetValue(typed, out var same))
        {
            return null;
        }

        // A line that was added, deleted and added again is there once.
        var twin = same.Dequeue();
        while (twin.Appends && !IsAdded(twin) && same.Count > 0)
        {
            twin = same.Dequeue();
        }

        _ = same.Count == 0 && _byCommand.Remove(typed);
        return twin.Until < now ? null : twin;
    }

    /// <summary>What it has added is still there, so the command is not run again.</summary>
    public bool IsAdded(RecentCommand twin) => twin.Appends
        && (journal[twin.Key] is { } entry ? entry.Stamp == twin.Stamp : IsInSnapshot(twin));

    /// <summary>Nothing has reversed it, so its response is true also where the command fails now.</summary>
    public bool Stands(RecentCommand twin) => journal[twin.Key] is not { } entry || entry.Stamp == twin.Stamp;

    /// <summary>After a move, a repeated command is somebody's who only talks to the active node.</summary>
    public void Clear()
    {
        _byCommand.Clear();
        _byAge.Clear();
    }

    private bool IsInSnapshot(RecentCommand twin) => twin.Key.Split(Journal.Separator) is ["list", _, _, _, ..] parts
        && journal[Journal.KeyOf(parts.AsSpan(0, 3))] is { } above && VersionVector.IsSnapshot(above)
        && journal[Journal.KeyOf(parts.AsSpan(0, 4))] is null && lists.Contains(twin.Key);

    internal sealed record RecentCommand(
        ulong Typed, string Key, long Stamp, bool Appends, string Response, long Until);
}
