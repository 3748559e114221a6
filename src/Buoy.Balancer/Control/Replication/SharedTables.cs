using System.Collections.Concurrent;
using Buoy.Balancer.Peers;
using Buoy.Balancer.StickTables;
using Buoy.Linux;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Stick tables that name no <c>peers</c> section. They are shared in the peers protocol, in batches that each stand
/// alone, and the next batch waits until the other nodes have the previous one. An entry that changes often is sent
/// once per batch.
/// </summary>
/// <param name="send">Sends a batch, and calls back when it has arrived.</param>
internal sealed class SharedTables(EventLoop loop, StickTableSet set, Action<byte[], Action> send)
{
    private const int CollectMs = 100, PauseMs = 10, BatchBytes = 64 << 10;

    /// <summary>Beyond so many waiting changes they are dropped, and the whole tables are sent later.</summary>
    private const int MaxWaiting = 200_000;

    private readonly List<(StickTable Table, string Name)> _tables =
        [.. set.All.Where(static t => t.Config.Peers is null).Select(static t => (t, t.Name))];

    private readonly ConcurrentQueue<(StickTable Table, StickEntry Entry)> _changes = new();
    private IEnumerator<(StickTable Table, StickEntry Entry)>? _lesson;
    private int _isPlanned;

    public bool IsEmpty => _tables.Count == 0;

    /// <summary>From now on changes are noted.</summary>
    public void Share()
    {
        foreach (var (table, _) in _tables)
        {
            table.Changed ??= entry =>
            {
                _changes.Enqueue((table, entry));
                Plan(CollectMs);
            };
        }
    }

    /// <summary>Sends all entries, behind the changes.</summary>
    public void Teach()
    {
        _lesson = _tables.SelectMany(static t => t.Table.Walk(static () => EventLoop.Now).Select(e => (t.Table, e)))
            .GetEnumerator();
        Plan(0);
    }

    public void Learn(ReadOnlySpan<byte> batch) => _ = Session().Take(batch, EventLoop.Now);

    /// <summary>Once a second: the other nodes, or this one's daemon, may have stopped taking batches.</summary>
    public void Limit()
    {
        if (_changes.Count > MaxWaiting)
        {
            for (int i = _changes.Count; i > 0 && _changes.TryDequeue(out var change); i--)
            {
                _ = change.Table.TakeChange(change.Entry);
            }

            Teach();
        }
    }

    private PeerSession Session() => new(_tables, static () => true);

    /// <summary>From any thread.</summary>
    private void Plan(int ms)
    {
        if (Volatile.Read(ref _isPlanned) == 0 && Interlocked.Exchange(ref _isPlanned, 1) == 0)
        {
            loop.Post(() => loop.Schedule(ms, Send));
        }
    }

    private void Send()
    {
        var session = Session();
        long now = EventLoop.Now;
        while (session.Out.Count < BatchBytes && _changes.TryDequeue(out var change))
        {
            session.Push(change.Table, change.Table.TakeChange(change.Entry), now);
        }

        while (session.Out.Count < BatchBytes && _lesson is not null)
        {
            if (_lesson.MoveNext())
            {
                session.Push(_lesson.Current.Table, _lesson.Current.Entry, now, timed: true);
            }
            else
            {
                _lesson = null;
            }
        }

        bool isFull = session.Out.Count >= BatchBytes;
        send([.. session.Out], () =>
        {
            _ = Interlocked.Exchange(ref _isPlanned, 0);
            if (_lesson is not null || !_changes.IsEmpty)
            {
                Plan(isFull ? PauseMs : CollectMs);
            }
        });
    }
}
