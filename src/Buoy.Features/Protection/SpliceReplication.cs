using Buoy.Linux;
using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>Sends the records of protected connections to the members, in the ring's encrypted total order.</summary>
internal sealed class SpliceReplication(EventLoop loop, Func<SpliceService?> service, Action<byte[]> send)
    : ISpliceJournal, IDisposable
{
    private const int RecordsAtOnce = 128;

    /// <summary>
    /// The maximum number of messages in the ring's queue, because the cluster's own messages wait behind them.
    /// </summary>
    private const int MaxUnderWay = 4;

    /// <summary>The pause between two slices of a resync, so that the receiver's splicer can keep up.</summary>
    private const int PaceMs = 2;
    private readonly Queue<byte[]> _waiting = new();
    private EventLoop.LoopTimer? _pace;
    private int _members, _underWay;
    private bool _hasMore;

    // These two belong to the splicer's thread.
    private readonly RecordBatcher _batcher = new();
    private IEnumerator<(RecordKind, SpliceRecord)[]>? _resync;

    /// <summary>Applies the records that a member has sent.</summary>
    public static void Receive(SpliceService service, byte kind, ReadOnlySpan<byte> rest)
    {
        var records = RecordBatch.Read(rest);
        switch ((RecordKind)kind)
        {
            case RecordKind.Begin:
                service.Keep(records);
                break;
            case RecordKind.End:
                service.Drop(records);
                break;
            case RecordKind.Kept:
                service.Compare(records);
                break;
        }
    }

    /// <summary>
    /// Resends all records. A node that joins needs them, and so does one that restarted before its absence was
    /// noticed.
    /// </summary>
    public void OnView(int members)
    {
        _members = members;
        _underWay = 0;
        loop.Post(Send);
        SendAll();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _pace?.Cancel();
        _members = 0;
        _hasMore = false;
    }

    /// <inheritdoc/>
    public void Begun(in SpliceRecord record) => Note(RecordKind.Begin, record, isUrgent: false);

    /// <inheritdoc/>
    public void Ended(in SpliceRecord record) => Note(RecordKind.End, record, isUrgent: false);

    /// <inheritdoc/>
    public void Announce(in SpliceRecord record, bool holds) =>
        Note(holds ? RecordKind.Begin : RecordKind.End, record, isUrgent: true);

    /// <inheritdoc/>
    public long Flush(long now, bool all)
    {
        if (now >= _batcher.Due || (all && _batcher.Count > 0))
        {
            Post(_batcher.Take(now), hasMore: false);
        }

        return _batcher.Due;
    }

    /// <summary>Called when one of this node's messages has left the ring's queue.</summary>
    public void OnSent()
    {
        _underWay = Math.Max(0, _underWay - 1);
        if (_waiting.Count > 0 || _hasMore)
        {
            loop.Post(Send);
        }
    }

    /// <summary>
    /// Sends all records, both this node's own and those it keeps for others. For each kept record that the active node
    /// does not have, that node responds with an End record.
    /// </summary>
    public void SendAll() => service()?.ReportRecords((here, kept) =>
    {
        _resync = here.Select(static r => (RecordKind.Begin, r)).Concat(kept.Select(static r => (RecordKind.Kept, r)))
            .Chunk(RecordsAtOnce).GetEnumerator();
        Resync();
    });

    private void Note(RecordKind kind, in SpliceRecord record, bool isUrgent)
    {
        long now = DataSyscalls.MonotonicMs();
        _batcher.Add(kind, record, isUrgent, now);
        if (_batcher.Count >= RecordsAtOnce)
        {
            _ = Flush(now, all: true);
        }
    }

    /// <summary>
    /// Sends the next slice of a resync. It is built only when the previous one has left, so new records never wait
    /// behind a resync.
    /// </summary>
    private void Resync()
    {
        _ = Flush(DataSyscalls.MonotonicMs(), all: true);
        if (_resync?.MoveNext() != true)
        {
            _resync = null;
        }

        if (_resync is not null)
        {
            Post(_resync.Current, hasMore: true);
        }
    }

    /// <summary>Packs on the splicer's thread, and leaves only the sending to the loop.</summary>
    private void Post((RecordKind Kind, SpliceRecord Record)[] news, bool hasMore)
    {
        List<byte[]> messages = [];
        foreach (var kind in news.GroupBy(static n => n.Kind, static n => n.Record))
        {
            messages.Add(
                [SpliceHost.KindByte, (byte)kind.Key,
                    .. RecordBatch.Write([.. kind], whole: kind.Key != RecordKind.End)]);
        }

        loop.Post(() =>
        {
            if (_members > 1)
            {
                messages.ForEach(_waiting.Enqueue);
                _hasMore |= hasMore;
                Send();
            }
        });
    }

    private void Send()
    {
        while (_underWay < MaxUnderWay && _waiting.TryDequeue(out byte[]? message))
        {
            _underWay++;
            send(message);
        }

        if (_hasMore && _underWay < MaxUnderWay)
        {
            _hasMore = false;
            _pace?.Cancel();
            _pace = loop.Schedule(PaceMs, () => service()?.Post(Resync));
        }
    }
}
