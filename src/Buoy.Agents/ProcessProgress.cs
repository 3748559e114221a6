using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>A snapshot of the kernel's scheduling figures for a process that has missed its heartbeats.</summary>
/// <param name="Traced">Whether a debugger or tracer is attached to it.</param>
internal sealed record ProcessProgress(IReadOnlyList<ThreadTimes> Threads, bool Traced)
{
    /// <summary>A process counts as starved if it spends more than a fifth of the time waiting for a CPU.</summary>
    private const int StarvedPart = 5;

    public static ProcessProgress Of(int pid) => new(ProcessTimes.Threads(pid), ProcessTimes.IsTraced(pid));

    /// <summary>
    /// Whether the machine held the process up since <paramref name="then"/>, <paramref name="elapsedMs"/> ago. A new
    /// process would fare no better.
    /// </summary>
    public bool WasHeldUp(ProcessProgress then, long elapsedMs)
    {
        long waitedNs = 0;
        foreach (var thread in Threads)
        {
            var before = then.Threads.FirstOrDefault(t => t.Id == thread.Id);
            waitedNs += thread.WaitedNs - before.WaitedNs;

            // The kernel counts a wait only when it is over, and never counts the time in which a virtual CPU is
            // stalled.
            bool neverRan = thread is { State: 'R', RanNs: > 0 } && thread.RanNs == before.RanNs;

            // The thread may wait for a page from a slow disk, or for a lock. A frozen cgroup of version 1 shows the
            // same state, and does not count.
            bool inKernel = thread.State == 'D' && !IsFrozen(thread);
            if (neverRan || inKernel)
            {
                return true;
            }
        }

        return Traced || waitedNs / 1_000_000 * StarvedPart > elapsedMs;
    }

    /// <summary>For the log: "shard 0 D in folio_wait_bit_common, shard 1 S in ep_poll".</summary>
    public override string ToString() => string.Join(
        ", ", Threads.Select(static t => $"{t.Name} {t.State}{(t.Channel.Length > 0 ? " in " : "")}{t.Channel}"));

    private static bool IsFrozen(ThreadTimes thread) =>
        thread.Channel.Contains("refrigerator", StringComparison.Ordinal);
}
