using Buoy.Linux;
using Buoy.Splice;

namespace Buoy.Cluster.Host;

/// <summary>Sends the records of protected connections to the members, in the ring's encrypted total order.</summary>
internal sealed class SpliceReplication(
    EventLoop loop, Func<SpliceService?> service, Func<bool> allKnow, Action<byte[]> send) : ISpliceJournal, IDisposable
{
    /// <summary>Release 6d3d760d ignores <see cref="Kept"/>.</summary>
    private const byte Begin = 1, End = 2, Kept = 5;

    private const int MessageBytes = 1200, AtOnce = 16, PaceMs = 2, LaterMs = 250;
    private readonly Queue<byte[]> _waiting = new();
    private readonly Lock _pending = new();
    private readonly List<(byte What, SpliceRecord Record)> _news = [];
    private EventLoop.LoopTimer? _later;
    private int _members;
    private bool _sends, _posted;

    /// <summary>A member's records.</summary>
    public static void Receive(SpliceService service, byte kind, ReadOnlySpan<byte> rest)
    {
        var records = RecordBatch.Read(rest);
        switch (kind)
        {
            case Begin:
                service.Keep(records);
                break;
            case End:
                service.Drop(records);
                break;
            case Kept:
                service.Compare(records);
                break;
        }
    }

    /// <summary>A node that joins needs all records. So does one that was back before it was missed.</summary>
    public void OnView(int members)
    {
        _members = members;
        TellAll();
    }

    /// <inheritdoc/>
    public void Dispose() => _later?.Cancel();

    /// <inheritdoc/>
    public void Begun(in SpliceRecord record) => Note(Begin, record);

    /// <inheritdoc/>
    public void Ended(in SpliceRecord record) => Note(End, record);

    /// <summary>The active node responds with the end of each kept record that it does not have.</summary>
    public void TellAll() => service()?.Tell((here, kept) =>
    {
        foreach (var record in here)
        {
            Note(Begin, record);
        }

        foreach (var record in kept)
        {
            Note(Kept, record);
        }
    });

    /// <summary>What could not be told is made up for when every member understands it.</summary>
    private void TellAllLater() => _later ??= loop.Schedule(LaterMs, () =>
    {
        _later = null;
        if (allKnow())
        {
            TellAll();
        }
        else
        {
            TellAllLater();
        }
    });

    /// <summary>From the splicer's thread.</summary>
    private void Note(byte what, in SpliceRecord record)
    {
        lock (_pending)
        {
            _news.Add((what, record));
            if (_posted)
            {
                return;
            }

            _posted = true;
        }

        loop.Post(Pack);
    }

    private void Pack()
    {
        (byte What, SpliceRecord Record)[] news;
        lock (_pending)
        {
            news = [.. _news];
            _news.Clear();
            _posted = false;
        }

        if (_members < 2)
        {
            return;
        }

        if (!allKnow())
        {
            TellAllLater();
            return;
        }

        // A connection's end never comes before its record, so all records may go first.
        foreach (var kind in news.GroupBy(static n => n.What, static n => n.Record).OrderBy(static k => k.Key))
        {
            foreach (var batch in kind.Chunk(MessageBytes / RecordBatch.MostBytes))
            {
                _waiting.Enqueue([SpliceHost.Mark, kind.Key, .. RecordBatch.Write(batch, whole: kind.Key != End)]);
            }
        }

        Send();
    }

    /// <summary>A node with thousands of them must not hold up what the cluster has to say.</summary>
    private void Send()
    {
        if (_sends)
        {
            return;
        }

        for (int i = 0; i < AtOnce && _waiting.TryDequeue(out byte[]? message); i++)
        {
            send(message);
        }

        if (_waiting.Count > 0)
        {
            _sends = true;
            _ = loop.Schedule(PaceMs, () =>
            {
                _sends = false;
                Send();
            });
        }
    }
}
