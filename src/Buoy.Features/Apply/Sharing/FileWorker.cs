using System.Collections.Concurrent;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// The thread on which files are read, hashed, checked and written, one job after the other. The daemon's loop renews
/// leases and must never wait for a disk.
/// </summary>
internal sealed class FileWorker : IDisposable
{
    /// <summary>At the daemon's end: time for the journal to be written, but not for a long check.</summary>
    private const int EndMs = 2000;

    private readonly ConcurrentQueue<Action> _jobs = [];

    /// <summary>A BlockingCollection spins before it sleeps, which costs more than most jobs do.</summary>
    private readonly Semaphore _queued = new(0, int.MaxValue);
    private readonly Lock _posting = new();
    private readonly EventLoop _loop;
    private readonly Thread _thread;
    private bool _isDisposed;

    public FileWorker(EventLoop loop)
    {
        _loop = loop;
        _thread = Threads.Start("buoy-files", () =>
        {
            // Dispose releases the semaphore without a job.
            while (_queued.WaitOne() && _jobs.TryDequeue(out var job))
            {
                job();
            }

            _queued.Dispose();
        });
    }

    /// <summary>Both callbacks run on the loop.</summary>
    public void Run<T>(Func<T> work, Action<T> done, Action<string> failed) => Add(() =>
    {
        try
        {
            var result = work();
            Post(() => done(result));
        }
        catch (Exception e)
        {
            // Whatever a file or another node's message holds, it must not end the daemon.
            Post(() => failed(e.Message));
        }
    });

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_posting)
        {
            if (!_isDisposed)
            {
                _isDisposed = true;
                _ = _queued.Release();
            }
        }

        _ = _thread.Join(EndMs);
    }

    /// <summary>On the loop: an exception switches the sharing of files off, and nothing else.</summary>
    public void Contain(Action action) => _loop.Contain(Control.FaultReport.Files, action);

    /// <summary>From a job: runs something on the loop.</summary>
    public void Post(Action action)
    {
        lock (_posting)
        {
            if (!_isDisposed)
            {
                _loop.Post(() => Contain(action));
            }
        }
    }

    private void Add(Action job)
    {
        lock (_posting)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _jobs.Enqueue(job);
            _ = _queued.Release();
        }
    }
}
