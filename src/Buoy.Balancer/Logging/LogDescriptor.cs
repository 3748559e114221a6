using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Logging;

/// <summary>
/// A log target that is stdout, stderr or <c>fd@N</c>. A write to a file or a shared pipe can block even if poll(2)
/// reported it writable, so a separate thread writes for the shards.
/// </summary>
internal sealed class LogDescriptor(int fd) : IDisposable
{
    /// <summary>The maximum number of bytes that are queued for the writer thread.</summary>
    private const int Capacity = 8 << 20;

    /// <summary>
    /// PIPE_BUF. A write of up to this size is never mixed with the lines of another process, as during a reload.
    /// </summary>
    private const int AtomicWrite = 4096;
    private readonly object _gate = new();
    private LineQueue _waiting = new();
    private Thread? _thread;
    private bool _closing;
    private long _dropped;

    public long Dropped => Volatile.Read(ref _dropped);

    public void Start() => _thread = Threads.Start("buoy-log", Work);

    public void Write(LineQueue lines)
    {
        lock (_gate)
        {
            if (_waiting.Size > Capacity)
            {
                Interlocked.Add(ref _dropped, lines.Count);
                return;
            }

            for (int i = 0; i < lines.Count; i++)
            {
                _waiting.Add(lines[i]);
            }

            Monitor.Pulse(_gate);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _closing = true;
            Monitor.Pulse(_gate);
        }

        _thread?.Join(LogTarget.StopMs);
    }

    private void Work()
    {
        int max = Datagrams.KeepsBoundaries(fd) ? 0 : AtomicWrite;
        var lines = new LineQueue();
        while (Take(ref lines))
        {
            while (lines.Count > 0)
            {
                int count = 1;
                var bounds = lines.Bounds;
                while (count < lines.Count && bounds[count + 1] - bounds[0] <= max)
                {
                    count++;
                }

                if (!WriteAll(lines.Buffer[bounds[0]..bounds[count]]))
                {
                    count = lines.Count;
                    Interlocked.Add(ref _dropped, count);
                }

                lines.RemoveFirst(count);
            }
        }
    }

    /// <summary>
    /// Waits for lines, and swaps the given empty queue for the one that holds them. Returns false when the target is
    /// closing and no lines are left.
    /// </summary>
    private bool Take(ref LineQueue lines)
    {
        lock (_gate)
        {
            while (_waiting.Count == 0 && !_closing)
            {
                Monitor.Wait(_gate);
            }

            (lines, _waiting) = (_waiting, lines);
            return lines.Count > 0;
        }
    }

    private bool WriteAll(ReadOnlySpan<byte> bytes)
    {
        for (int waited = 0; !bytes.IsEmpty;)
        {
            int written = ControlSocket.WriteIfReady(fd, bytes);
            if (written > 0)
            {
                bytes = bytes[written..];
            }
            else if (written == -ControlSocket.EAgain && waited++ < LogTarget.DropAfterMs)
            {
                Thread.Sleep(1);
            }
            else
            {
                return false;
            }
        }

        return true;
    }
}
