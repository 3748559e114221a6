using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Logging;

/// <summary>
/// Holds one thread's unsent lines and decides when to send them. A quiet thread sends each line at once, which keeps
/// the order among threads. A busy thread batches them, because waking the receiver costs more than formatting a line.
/// </summary>
internal sealed class LogBatches(LogTarget[] targets)
{
    /// <summary>
    /// A thread is busy if it logs more than BusyLines lines in the current or the previous window of WindowMs.
    /// </summary>
    private const int BusyLines = 50, WindowMs = 200;

    /// <summary>How long a batch is held. If no traffic wakes the thread, it can take up to twice as long.</summary>
    private const int HoldMs = 20;

    /// <summary>
    /// The lines of a full batch. A receiver's default socket buffer holds several batches of this size.
    /// </summary>
    private const int BatchLines = 32;

    /// <summary>The maximum number of bytes that are queued for a target whose socket is full.</summary>
    private const int Capacity = 256 << 10;

    private readonly Batch?[] _batches = new Batch?[targets.Length];
    private readonly List<Batch> _pending = [];
    private long _window;
    private int _lines, _linesBefore;

    private sealed class Batch(LogTarget target)
    {
        public readonly LogTarget Target = target;
        public readonly LineQueue Lines = new();
        public bool IsPending, IsRefused;

        /// <summary>When the batch's first line was added, or when the target last accepted a line.</summary>
        public long Since;
    }

    public bool IsEmpty => _pending.Count == 0;

    public void Add(LogTarget target, ReadOnlySpan<byte> line, long now)
    {
        var batch = _batches[target.Index] ??= new(target);
        var lines = batch.Lines;
        if (lines.Count == 0)
        {
            batch.Since = now;
        }

        lines.Add(line);
        if (!CountAndAskBusy(now) || lines.Count >= BatchLines || lines.Size >= target.BatchSize)
        {
            Send(batch, now);
        }

        while (lines.Size > Capacity)
        {
            target.Drop(lines, 1);
        }

        if (lines.Count > 0 && !batch.IsPending)
        {
            batch.IsPending = true;
            _pending.Add(batch);
        }
    }

    /// <inheritdoc cref="ILogSink.Flush"/>
    public int Flush(long now)
    {
        int wait = HoldMs;
        for (int i = _pending.Count - 1; i >= 0; i--)
        {
            var batch = _pending[i];
            if (batch.Lines.Count > 0 && (batch.IsRefused || now - batch.Since >= HoldMs))
            {
                Send(batch, now);
            }

            if (batch.IsRefused)
            {
                wait = 1;
            }

            if (batch.Lines.Count == 0)
            {
                batch.IsPending = false;
                _pending.RemoveAt(i);
            }
        }

        return IsEmpty ? -1 : wait;
    }

    /// <summary>
    /// Sends all lines, and drops those that a target has not accepted by <paramref name="until"/>. Returns false if
    /// lines were dropped.
    /// </summary>
    public bool Drain(long until)
    {
        bool isWhole = true;
        foreach (var batch in _pending)
        {
            Send(batch, MonotonicMs());
            while (batch.IsRefused && MonotonicMs() < until)
            {
                Thread.Sleep(1);
                Send(batch, MonotonicMs());
            }

            isWhole &= !batch.IsRefused;
            batch.Target.Drop(batch.Lines, batch.Lines.Count);
            batch.IsRefused = false;
            batch.IsPending = false;
        }

        _pending.Clear();
        return isWhole;
    }

    private static void Send(Batch batch, long now)
    {
        int before = batch.Lines.Count;
        batch.Target.Send(batch.Lines, now);
        if (batch.Lines.Count < before)
        {
            batch.Since = now;
        }

        if (now - batch.Since > LogTarget.DropAfterMs)
        {
            batch.Target.Drop(batch.Lines, batch.Lines.Count);
        }

        batch.IsRefused = batch.Lines.Count > 0;
    }

    private bool CountAndAskBusy(long now)
    {
        long window = now / WindowMs;
        if (window != _window)
        {
            _linesBefore = window == _window + 1 ? _lines : 0;
            _lines = 0;
            _window = window;
        }

        return Math.Max(++_lines, _linesBefore) > BusyLines;
    }
}
