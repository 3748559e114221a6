using System.Collections.Concurrent;
using Buoy.Linux.Processes;

namespace Buoy.Linux.Files;

/// <summary>Runs writes in order on a thread of its own, so that a disk that hangs cannot stop a loop.</summary>
public sealed class DiskQueue : IDisposable
{
    /// <summary>
    /// A healthy disk writes a small file within this time, and waiting this long disturbs no timer of a failover.
    /// </summary>
    public const int ShortMs = 50;

    private const int MaxWaiting = 10_000, EndMs = 2000;
    private readonly BlockingCollection<Action> _jobs = new(MaxWaiting);
    private readonly Thread _thread;
    private Task _last = Task.CompletedTask;

    public DiskQueue(string name)
    {
        _thread = Threads.Start(name, () =>
        {
            foreach (var job in _jobs.GetConsumingEnumerable())
            {
                job();
            }
        }, 256 << 10);
    }

    /// <summary>Queues a write. Returns false if too many are waiting, in which case this one is dropped.</summary>
    /// <param name="failed">Receives the reason of a failure, on the queue's thread.</param>
    /// <param name="waitMs">
    /// How long to wait for the write to finish. There is no wait if an earlier write has not finished yet.
    /// </param>
    public bool Run(Action write, Action<string> failed, int waitMs = 0)
    {
        var ended = new TaskCompletionSource();
        if (_jobs.IsAddingCompleted || !_jobs.TryAdd(Write))
        {
            return false;
        }

        var previous = Interlocked.Exchange(ref _last, ended.Task);
        if (previous.IsCompleted)
        {
            _ = ended.Task.Wait(waitMs);
        }

        return true;

        void Write()
        {
            try
            {
                write();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
            {
                failed(e.Message);
            }

            ended.SetResult();
        }
    }

    /// <summary>Waits for the writes, but not for a disk that hangs.</summary>
    public void Dispose()
    {
        _jobs.CompleteAdding();
        _ = _thread.Join(EndMs);
    }
}
