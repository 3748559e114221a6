using System.Collections.Concurrent;
using Buoy.Balancer.Peers;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Replicates the stick tables that name no <c>peers</c> section. Changes are sent in self-contained batches, and the
/// next batch waits until the other nodes have the previous one. An entry that changes often is sent once per batch.
/// </summary>
/// <remarks>
/// If only one node is active, it sends whole entries in the peers protocol. While another node is active, a process
/// sends <see cref="TableEdits"/>, which overwrite nothing there. A lesson is a full resync: all entries are sent to a
/// process that is missing some.
/// </remarks>
/// <param name="sums">Active nodes add each other's counts to their own.</param>
/// <param name="confirm">Calls back when the other nodes have what was sent.</param>
internal sealed class SharedTables(
    EventLoop loop, StickTableSet set, bool sums, Action<Frame> send, Action<Action> confirm)
{
    private const int CollectMs = 100, PauseMs = 10, BatchBytes = 64 << 10;

    /// <summary>With more waiting changes than this, they are dropped and the whole tables are sent instead.</summary>
    private const int MaxWaiting = 200_000;

    private const string EntriesEvent = "tables", EditsEvent = "edits", TeachEvent = "teach", TaughtEvent = "taught";

    /// <summary>The stamps of <see cref="EntriesEvent"/>.</summary>
    private const long Changes = 0, ActiveLesson = 1, PassiveLesson = 2;

    /// <summary>The stamp of a <see cref="TeachEvent"/> that passive balancers respond to as well.</summary>
    private const long FromAny = 1;

    private readonly List<(StickTable Table, string Name)> _tables =
        [.. set.All.Where(static t => t.Config.Peers is null).Select(static t => (t, t.Name))];

    private readonly ConcurrentQueue<(StickTable Table, StickEntry Entry)> _changes = new();
    private readonly byte[] _id = Guid.NewGuid().ToByteArray();
    private readonly List<ReadOnlyMemory<byte>> _pupils = [];
    private StickWalk? _lesson;
    private Action? _taught;
    private int _isPlanned;

    public BalancerRoles Roles
    {
        get;
        set
        {
            if (SendsEdits != EditsAreFor(value))
            {
                // The waiting changes were recorded for the previous format (edits or whole entries).
                Flush();
            }

            field = value;
            _tables.ForEach(t => t.Table.Layout.RecordsEdits = SendsEdits);
            if (value.HasFlag(BalancerRoles.Current) && !value.HasFlag(BalancerRoles.HasTeacher))
            {
                EndLearning();
            }
        }
    }

    /// <summary>Whether a reload has dropped these tables, so that they must not be sent to another process.</summary>
    public bool IsOutdated { get; set; }

    /// <summary>Whether this process is new and still waits for the end of its first full resync.</summary>
    public bool IsLearning => _taught is not null;

    private bool IsActive => Roles.HasFlag(BalancerRoles.Active);

    private bool IsOneOfSeveral => Roles.HasFlag(BalancerRoles.Active | BalancerRoles.OtherIsActive);

    private bool SendsEdits => EditsAreFor(Roles);

    /// <summary>Starts to record changes of the tables and to send them.</summary>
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

    /// <summary>
    /// Requests the first full resync. A new process accepts it from any other, because during a failover no node is
    /// active for a moment.
    /// </summary>
    /// <param name="isStandby">
    /// Whether this node is a standby. A passive node's resync would needlessly overwrite the tables of an active
    /// balancer.
    /// </param>
    public void AskFirst(bool isStandby, Action taught)
    {
        _taught = _tables.Count > 0 ? taught : null;
        Ask(fromAny: !isStandby || Roles.HasFlag(BalancerRoles.HasTeacher));
    }

    public void Ask(bool fromAny = false)
    {
        if (_tables.Count > 0)
        {
            send(new Frame(FrameKind.Event, TeachEvent, fromAny ? FromAny : 0, _id));
        }
    }

    public void OnEvent(Frame frame)
    {
        switch (frame.Key)
        {
            case EntriesEvent when frame.Stamp != PassiveLesson || IsLearning:
                _ = Session(MergeOf(frame.Stamp)).Take(frame.Body.Span, EventLoop.Now);
                break;
            case EditsEvent:
                TableEdits.Apply(frame.Body.ToArray(), set, counts: sums || !IsOneOfSeveral,
                    relays: IsActive && !IsOneOfSeveral, EventLoop.Now);
                break;
            case TeachEvent when !IsOutdated && (IsActive || (frame.Stamp == FromAny && !IsLearning)):
                _pupils.Add(frame.Body);
                Teach();
                break;
            case TaughtEvent when frame.Body.Span.SequenceEqual(_id):
                EndLearning();
                break;
        }
    }

    /// <summary>
    /// Called once a second to limit the waiting changes, because the other nodes or this node's daemon may have
    /// stopped taking batches.
    /// </summary>
    public void Limit()
    {
        if (_changes.Count > MaxWaiting)
        {
            for (int i = _changes.Count; i > 0 && _changes.TryDequeue(out var change); i--)
            {
                StickTable.TakeChange(change.Entry, static _ => { });
            }

            Teach();
        }
    }

    /// <summary>Sends a batch at once. Returns true if the batch was full.</summary>
    public bool Flush()
    {
        var entries = Session();
        var lesson = Session();
        using var edits = new TableEdits();
        long now = EventLoop.Now, stamp = Journal.StampOf(DateTimeOffset.UtcNow);
        (StickTable Table, StickEntry Entry) change = default;
        Action<StickEntry> write =
            SendsEdits ? e => edits.Add(change.Table!, e, stamp) : e => entries.Push(change.Table!, e, now);
        while (HasRoom() && _changes.TryDequeue(out change))
        {
            StickTable.TakeChange(change.Entry, write);
        }

        // Batches are paced, so each is filled, however many free slots lie between the entries.
        while (HasRoom() && _lesson is { } walk)
        {
            walk.Continue(now, e => lesson.Push(walk.Table, e, now, timed: true), HasRoom);
            _lesson = walk.IsOver ? null : walk;
        }

        Send(EntriesEvent, Changes, entries.Out.ToArray());
        Send(EditsEvent, 0, edits.ToArray());
        Send(EntriesEvent, IsActive ? ActiveLesson : PassiveLesson, lesson.Out.ToArray());
        if (_lesson is null)
        {
            _pupils.ForEach(pupil => Send(TaughtEvent, 0, pupil));
            _pupils.Clear();
        }

        return !HasRoom();

        bool HasRoom() => entries.Out.Count + edits.Length + lesson.Out.Count < BatchBytes;
    }

    /// <summary>Whether a process with these roles sends edits.</summary>
    private static bool EditsAreFor(BalancerRoles roles) => roles.HasFlag(BalancerRoles.OtherIsActive);

    private PeerMerge MergeOf(long kind)
    {
        if (IsOneOfSeveral)
        {
            if (sums || IsLearning)
            {
                return PeerMerge.Larger;
            }

            return PeerMerge.Tags;
        }

        if (kind == Changes || (kind == ActiveLesson && !IsActive && !IsLearning))
        {
            return PeerMerge.Overwrite;
        }

        return PeerMerge.Larger;
    }

    private void EndLearning()
    {
        var taught = _taught;
        _taught = null;
        taught?.Invoke();
    }

    private void Teach()
    {
        _lesson = new StickWalk(_tables.Select(static t => t.Table));

        // Send the first batch at once, because clients may be waiting for the process that asked.
        if (Flush())
        {
            Plan(PauseMs);
        }
    }

    private PeerSession Session(PeerMerge merge = PeerMerge.Overwrite) =>
        new(_tables, static () => true) { Merge = merge };

    private void Send(string name, long stamp, ReadOnlyMemory<byte> body)
    {
        if (!body.IsEmpty)
        {
            send(new Frame(FrameKind.Event, name, stamp, body));
        }
    }

    /// <summary>Schedules the next batch. It may be called from any thread.</summary>
    private void Plan(int ms)
    {
        if (Volatile.Read(ref _isPlanned) == 0 && Interlocked.Exchange(ref _isPlanned, 1) == 0)
        {
            loop.Post(() => loop.Schedule(ms, SendPlanned));
        }
    }

    private void SendPlanned()
    {
        bool isFull = Flush();
        confirm(() =>
        {
            _ = Interlocked.Exchange(ref _isPlanned, 0);
            if (_lesson is not null || !_changes.IsEmpty)
            {
                Plan(isFull ? PauseMs : CollectMs);
            }
        });
    }
}
