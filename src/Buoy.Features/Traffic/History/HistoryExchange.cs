using Buoy.Cluster.Parts;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Features.Traffic.History;

/// <summary>
/// Brings each node's records to all nodes. A new record is sent at once. After a change of the membership, each node
/// offers the sums of its groups, and fetches those in which another node has more, the newest first.
/// </summary>
internal sealed class HistoryExchange : IDisposable
{
    /// <summary>A failover goes first. The pause leaves most of the ring to others while a new node catches up.
    /// </summary>
    private const int OfferDelayMs = 3000, PauseMs = 10, MaxReplyBytes = 64 << 10;

    /// <summary>A node of the last release does not respond.</summary>
    private const int FlushWaitMs = 500;

    private const string Records = "records", Offer = "offer", Ask = "ask", Reply = "reply", Flush = "flush",
        Flushed = "flushed";

    /// <summary>Its end keeps it apart from the scopes of resources.</summary>
    private static readonly string Scope = Journal.KeyOf("traffic 1");

    private readonly EventLoop _loop;
    private readonly ReplicaHub _hub;
    private readonly HistoryWorker _worker;
    private readonly Dictionary<RecordGroup, uint> _wanted = [];

    /// <summary>Neither the request to flush nor its reply has a content.</summary>
    private readonly NodeCalls<ValueTuple, ValueTuple> _flushes;
    private EventLoop.LoopTimer? _offer;
    private (RecordGroup Group, uint Node)? _asked;
    private bool _hasLearnt, _asksForOffers;
    private long _lastFlush;

    public HistoryExchange(EventLoop loop, ReplicaHub hub, HistoryWorker worker)
    {
        _loop = loop;
        _hub = hub;
        _worker = worker;
        _flushes = new(loop, (id, _) => RequestFlush(id));
        hub.Received += (node, frame) =>
        {
            if (frame.Scope == Scope && node != hub.Self)
            {
                loop.Contain(HistoryWorker.FaultName, () => OnReceived(node, frame));
            }
        };
        hub.Changed += Restart;
        worker.Lacks += Restart;
    }

    /// <summary>Stores and sends this node's counts so far, and then calls back.</summary>
    public required Action<Action> FlushOwn { get; init; }

    /// <summary>A cluster without a built-in balancer needs no store.</summary>
    public required Func<bool> IsWanted { get; init; }

    public void Publish(PeriodRecord record) => Send(Records, 0, record.Write);

    /// <summary>Calls back when the counts of all nodes up to this moment are on their way to the store.</summary>
    public void FlushAll(Action done)
    {
        long id = ((long)_hub.Self << 32) + ++_lastFlush;
        _flushes.Ask(id, default, [.. _hub.Peers, _hub.Self], FlushWaitMs, _ => done());
    }

    public void Dispose() => _offer?.Cancel();

    private static List<T> ReadAll<T>(BinaryReader r, Func<BinaryReader, T> read)
    {
        List<T> all = [];
        while (r.BaseStream.Position < r.BaseStream.Length)
        {
            all.Add(read(r));
        }

        return all;
    }

    /// <summary>Returns the first records of a group, and the start of the next one or 0.</summary>
    private static (List<PeriodRecord> Records, long Next) Page(IEnumerable<PeriodRecord> records)
    {
        List<PeriodRecord> page = [];
        long bytes = 0;
        foreach (var record in records)
        {
            if (bytes > MaxReplyBytes)
            {
                return (page, record.Start);
            }

            page.Add(record);
            bytes += record.Totals.Length + (record.Servers?.Length ?? 0);
        }

        return (page, 0);
    }

    /// <summary>What is in transit is lost at each new view, even if its members stay.</summary>
    private void Restart()
    {
        _wanted.Clear();
        _asked = null;
        _asksForOffers = true;
        ScheduleOffer();
    }

    private void ScheduleOffer()
    {
        _offer?.Cancel();
        if (_hub.Peers.Count > 0)
        {
            _offer = _loop.Schedule(OfferDelayMs, () => _loop.Contain(HistoryWorker.FaultName, SendOffer));
        }
    }

    /// <summary>With the stamp 1, the others respond with their own offers if they have more.</summary>
    private void SendOffer()
    {
        if (!IsWanted())
        {
            return;
        }

        long stamp = _asksForOffers ? 1 : 0;
        _asksForOffers = false;
        WithGroups(groups => Send(Offer, stamp, w =>
        {
            foreach (var (group, versions) in groups)
            {
                group.Write(w);
                w.Write(versions);
            }
        }));
    }

    private void WithGroups(Action<Dictionary<RecordGroup, long>> done) => _worker.Run(store =>
    {
        store.RollUp(DateTimeOffset.UtcNow.ToUnixTimeSeconds());
        return store.Groups();
    }, done, static _ => { });

    private void OnReceived(uint node, Frame frame)
    {
        using var r = new BinaryReader(new MemoryStream(frame.Body.ToArray()));
        switch (frame.Key)
        {
            case Records:
                var sent = ReadAll(r, PeriodRecord.Read);
                _worker.Run(store => store.Put(sent), static _ => { }, static _ => { });
                break;
            case Offer:
                var offered = ReadAll(r, static r => (RecordGroup.Read(r), r.ReadInt64())).ToDictionary();
                WithGroups(own => OnOffer(node, offered, own, asksForOffers: frame.Stamp == 1));
                break;
            case Ask when frame.Stamp == _hub.Self:
                OnAsk(node, RecordGroup.Read(r), r.ReadInt64());
                break;
            case Reply when frame.Stamp == _hub.Self:
                OnReply(node, RecordGroup.Read(r), r.ReadInt64(), ReadAll(r, PeriodRecord.Read));
                break;
            case Flush:
                FlushOwn(() => Send(Flushed, frame.Stamp));
                break;
            case Flushed:
                _flushes.OnReply(node, frame.Stamp, default);
                break;
        }
    }

    private void OnOffer(
        uint node, Dictionary<RecordGroup, long> offered, Dictionary<RecordGroup, long> own, bool asksForOffers)
    {
        foreach (var (group, _) in offered.Where(offer => offer.Value > own.GetValueOrDefault(offer.Key)))
        {
            _wanted[group] = node;
        }

        if (asksForOffers && own.Any(group => group.Value > offered.GetValueOrDefault(group.Key)))
        {
            ScheduleOffer();
        }

        AskNext();
    }

    private void AskNext()
    {
        if (_asked is not null)
        {
            return;
        }

        if (_wanted.Count > 0)
        {
            var (group, node) = _wanted.MaxBy(static wanted => wanted.Key.End);
            _wanted.Remove(group);
            AskFor(group, node, group.Start);
        }
        else if (_hasLearnt)
        {
            // Each side may have had records that the other lacks. This one has all now.
            _hasLearnt = false;
            ScheduleOffer();
        }
    }

    private void AskFor(RecordGroup group, uint node, long from)
    {
        _asked = (group, node);
        Send(Ask, node, w =>
        {
            group.Write(w);
            w.Write(from);
        });
    }

    private void OnAsk(uint node, RecordGroup group, long from)
    {
        void Respond((List<PeriodRecord> Records, long Next) page) => Send(Reply, node, w =>
        {
            group.Write(w);
            w.Write(page.Next);
            page.Records.ForEach(record => record.Write(w));
        });
        _worker.Run(store => Page(store.Read(group, from)), Respond, _ => Respond(([], 0)));
    }

    private void OnReply(uint node, RecordGroup group, long next, List<PeriodRecord> records)
    {
        void GoOn()
        {
            if (_asked != (group, node))
            {
                return;
            }

            _asked = null;
            if (next > 0)
            {
                AskFor(group, node, next);
            }

            AskNext();
        }

        _worker.Run(store => store.Put(records), isNew =>
        {
            _hasLearnt |= isNew;
            _loop.Schedule(PauseMs, GoOn);
        }, _ =>
        {
            _wanted.Clear();
            _asked = null;
        });
    }

    private void RequestFlush(long id)
    {
        Send(Flush, id);
        FlushOwn(() => _flushes.OnReply(_hub.Self, id, default));
    }

    private void Send(string key, long stamp, Action<BinaryWriter>? write = null)
    {
        if (_hub.Peers.Count == 0)
        {
            return;
        }

        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        write?.Invoke(w);
        _hub.Publish(new Frame(FrameKind.Event, key, stamp, bytes.ToArray()) { Scope = Scope });
    }
}
