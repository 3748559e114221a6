using Buoy.Cib.Persistence;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Cluster.Storage;

/// <summary>
/// Writes CIBs on a thread of its own, so that the event loop never waits for the disk. CIBs that arrive during a write
/// are coalesced: only the newest is written, and its result also counts for the earlier ones. A failed write is
/// retried until it succeeds.
/// </summary>
internal sealed class CibWriter : IDisposable
{
    /// <summary>
    /// The interval between retries, which are needed because a full disk does not report when it has space again.
    /// </summary>
    private static readonly TimeSpan TryAgain = TimeSpan.FromSeconds(5);

    /// <summary>A write that takes so long counts as hanging.</summary>
    private const int HangMs = 10_000;

    private readonly CibStore _store;
    private readonly EventLoop _loop;
    private readonly Action<long, string?> _written;
    private readonly Thread _thread;
    private readonly Lock _lock = new();
    private readonly AutoResetEvent _wake = new(false);
    private readonly Action _recovered;
    private readonly TimeSpan _tryAgain;
    private (long Sequence, string Xml)? _next;
    private bool _stopping;
    private long _writesSince = long.MaxValue;
    private volatile bool _hasFailed;

    /// <param name="written">
    /// Called on the loop with the sequence number, and with the error if the write failed.
    /// </param>
    /// <param name="recovered">Called on the loop when the retry of a failed write has succeeded.</param>
    /// <param name="tryAgain">The interval between retries of a failed write.</param>
    public CibWriter(CibStore store, EventLoop loop, Action<long, string?> written, Action recovered,
        TimeSpan? tryAgain = null)
    {
        _recovered = recovered;
        _tryAgain = tryAgain ?? TryAgain;
        _store = store;
        _loop = loop;
        _written = written;
        _thread = Threads.Start("cib-writer", Work, 256 << 10);
    }

    /// <summary>Describes the disk's problem as the last write shows it, or is null if there is none.</summary>
    public string? Problem
    {
        get
        {
            if (EventLoop.Now - Volatile.Read(ref _writesSince) > HangMs)
            {
                return "a write of the CIB to its disk hangs";
            }

            if (_hasFailed)
            {
                return "the CIB cannot be written to its disk";
            }

            return null;
        }
    }

    public void Write(long sequence, string xml)
    {
        lock (_lock)
        {
            _next = (sequence, xml);
        }

        _wake.Set();
    }

    /// <summary>Stops the thread after the pending CIB is on disk. It gives up waiting if the write hangs.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _stopping = true;
        }

        _wake.Set();
        if (_thread.Join(HangMs))
        {
            _wake.Dispose();
        }
    }

    private void Work()
    {
        string? refused = null;
        while (true)
        {
            (long Sequence, string Xml)? next;
            bool stopping;
            lock (_lock)
            {
                next = _next;
                _next = null;
                stopping = _stopping;
            }

            if (next is { } work)
            {
                string? error = Write(work.Xml);
                refused = error is null ? null : work.Xml;
                _loop.Post(() => _written(work.Sequence, error));
            }
            else if (refused is not null && (stopping || !_wake.WaitOne(_tryAgain)))
            {
                if (Write(refused) is null)
                {
                    refused = null;
                    _loop.Post(_recovered);
                }
                else if (stopping)
                {
                    return;
                }
            }
            else if (stopping)
            {
                return;
            }
            else if (refused is null)
            {
                _wake.WaitOne();
            }
        }
    }

    /// <summary>Writes the CIB. Returns the error message, or null on success.</summary>
    private string? Write(string xml)
    {
        try
        {
            Volatile.Write(ref _writesSince, EventLoop.Now);
            _store.Write(xml);
            _hasFailed = false;
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            _hasFailed = true;
            return e.Message;
        }
        finally
        {
            Volatile.Write(ref _writesSince, long.MaxValue);
        }
    }
}
