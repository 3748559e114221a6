using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Splice;

/// <summary>
/// Reports when every packet that was being processed in the kernel at a given moment has been finished. The wait
/// blocks a thread for milliseconds, so it has its own thread. All requests that arrive during one wait share the next
/// one.
/// </summary>
internal sealed class PacketBarrier : IDisposable
{
    private readonly Action _passed;

    /// <summary>
    /// This is not a SemaphoreSlim, because that spins before each wait for longer than a handover takes.
    /// </summary>
    private readonly Semaphore _asked = new(0, int.MaxValue);
    private readonly Lock _gate = new();
    private readonly Task _thread;
    private long _begun, _ended;
    private bool _wanted, _stop;

    /// <param name="passed">Called on the barrier's thread after each completed wait.</param>
    public PacketBarrier(Action passed)
    {
        _passed = passed;
        _thread = Threads.StartWhenPossible("packet barrier", Run, 256 << 10);
    }

    /// <summary>Requests a wait, and returns a ticket for <see cref="IsOver"/>.</summary>
    public long Ask()
    {
        lock (_gate)
        {
            if (!_wanted)
            {
                _wanted = true;
                _ = _asked.Release();
            }

            // A wait that has already begun may have missed the caller's packets, so the ticket is for the next one.
            return _begun + 1;
        }
    }

    /// <summary>Returns whether the kernel has finished all packets from before the ticket was issued.</summary>
    public bool IsOver(long ticket) => Volatile.Read(ref _ended) >= ticket;

    /// <inheritdoc/>
    public void Dispose()
    {
        _stop = true;
        _ = _asked.Release();
        _thread.Wait();
        _asked.Dispose();
    }

    private void Run()
    {
        while (true)
        {
            _ = _asked.WaitOne();
            if (_stop)
            {
                return;
            }

            long mine;
            lock (_gate)
            {
                _wanted = false;
                mine = ++_begun;
            }

            Bpf.WaitForPacketsUnderWay();
            Volatile.Write(ref _ended, mine);
            _passed();
        }
    }
}
