using System.Collections.Concurrent;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Features.Floor;

/// <summary>
/// The thread on which files are read, hashed, checked and written, one job after the other. The daemon's loop renews
/// leases and must never wait for a disk.
/// </summary>
internal sealed class FileWorker : IDisposable
{
    /// <summary>At the daemon's end: time for the journal to be written, but not for a long check.</summary>
    private const int EndMs = 2000;

    /// <summary>No sound disk needs so long for one file.</summary>
    private const int StallMs = 15_000, StallPollMs = 1000;

    private const long NotWaiting = long.MaxValue;

    [ThreadStatic]
    private static FileWorker? _current;

    private readonly ConcurrentQueue<Action> _jobs = [];

    /// <summary>A BlockingCollection spins before it sleeps, which costs more than most jobs do.</summary>
    private readonly Semaphore _queued = new(0, int.MaxValue);
    private readonly Lock _posting = new();
    private readonly EventLoop _loop;
    private readonly Thread _thread;
    private bool _isDisposed;

    /// <summary>Since when the thread has come no further.</summary>
    private long _progressAt = NotWaiting;

    public FileWorker(EventLoop loop)
    {
        _loop = loop;
        _thread = Threads.Start("buoy-files", () =>
        {
            _current = this;

            // Dispose releases the semaphore without a job.
            while (_queued.WaitOne() && _jobs.TryDequeue(out var job))
            {
                NoteProgress();
                job();
                Volatile.Write(ref _progressAt, NotWaiting);
            }

            _queued.Dispose();
        });
    }

    /// <summary>For people: what is wrong if the thread is stalled.</summary>
    public string StallText { get; init; } = "a disk does not respond";

    /// <summary>The part to which the status puts down an exception of a callback.</summary>
    public string FaultName { get; init; } = Control.FaultReport.Files;

    /// <summary>The thread hangs in a read or a write.</summary>
    public bool IsStalled => EventLoop.Now - Volatile.Read(ref _progressAt) > StallMs;

    /// <summary>A long job calls this for each file.</summary>
    public static void NoteProgress()
    {
        if (_current is { } worker)
        {
            Volatile.Write(ref worker._progressAt, EventLoop.Now);
        }
    }

    /// <summary>A child has its own time limit, so the wait for it says nothing of the disk.</summary>
    public static T WaitForChild<T>(Func<T> wait)
    {
        if (_current is not { } worker)
        {
            return wait();
        }

        Volatile.Write(ref worker._progressAt, NotWaiting);
        try
        {
            return wait();
        }
        finally
        {
            NoteProgress();
        }
    }

    /// <summary>
    /// As <see cref="Run"/>, for a job that somebody waits for. It fails if the thread stalls, and its late result is
    /// dropped.
    /// </summary>
    public void RunOrGiveUp<T>(Func<T> work, Action<T> done, Action<string> failed)
    {
        bool isOver = false;
        EventLoop.LoopTimer? timer = null;
        void End(Action end)
        {
            if (!isOver)
            {
                isOver = true;
                timer?.Cancel();
                end();
            }
        }

        void Watch() => timer = _loop.Schedule(StallPollMs, () => Contain(
            IsStalled ? () => End(() => failed(StallText)) : Watch));
        Watch();
        Run(work, result => End(() => done(result)), error => End(() => failed(error)));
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

    /// <summary>On the loop: an exception concerns only <see cref="FaultName"/>.</summary>
    public void Contain(Action action) => _loop.Contain(FaultName, action);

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
