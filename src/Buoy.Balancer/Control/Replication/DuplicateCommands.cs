using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Remembers the commands that another node has just run. Tools written for two HAProxy processes send each command to
/// both nodes. The second copy must neither add a line again nor fail because the first has already done the work.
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
                if (same.Count == 0)
                {
                    _byCommand.Remove(oldest.Typed);
                }
            }
        }

        var twin = new RecentCommand(
            change.Typed, entry.Key, entry.Stamp, change.Appends, change.Response, now + KeptMs);
        _byAge.Enqueue(twin);
        _byCommand.TryAdd(twin.Typed, []);
        _byCommand[twin.Typed].Enqueue(twin);
    }

    /// <summary>Removes and returns another node's run of the same command. Returns null if there is none.</summary>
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

        if (same.Count == 0)
        {
            _byCommand.Remove(typed);
        }

        return twin.Until < now ? null : twin;
    }

    /// <summary>
    /// Whether the line that the command added is still there, so that the command must not run again.
    /// </summary>
    public bool IsAdded(RecentCommand twin) => twin.Appends
        && (journal[twin.Key] is { } entry ? entry.Stamp == twin.Stamp : IsInSnapshot(twin));

    /// <summary>
    /// Whether nothing has reversed the command. Its response is then still true, even if running it again fails.
    /// </summary>
    public bool Stands(RecentCommand twin) => journal[twin.Key] is not { } entry || entry.Stamp == twin.Stamp;

    /// <summary>
    /// Called when the active node changes. A repeated command then comes from a user who talks only to the active
    /// node.
    /// </summary>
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
