namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// Takes descriptors back from pipes and idle connections when clients need them. The kernel hands out the lowest free
/// number, so nothing has to be counted: a socket whose number reaches <see cref="Threshold"/> shows that this many are
/// open. Every shard then closes its optional descriptors, and opens no new ones for a second. New connections wait
/// until all shards have done so, which keeps the numbers above the threshold free for health checks and the rest of
/// the control thread.
/// </summary>
internal sealed class DescriptorShortage(Plane plane)
{
    /// <summary>How long a shard keeps no optional descriptor after a shortage was reported to it, in ms.</summary>
    public const int Lasts = 1000;

    private readonly Lock _lock = new();
    private long _beganAt, _reportedAt = -Lasts;

    /// <summary>Messages that the shards have not acted on yet.</summary>
    private int _unanswered;

    /// <summary>The lowest number that shows a shortage.</summary>
    public int Threshold { get; } = plane.State.Config.Global.TrafficDescriptors;

    /// <summary>
    /// Called when a shard got a descriptor number at or above the threshold, or got no descriptor at all.
    /// </summary>
    public void Report(long now)
    {
        if (now - Volatile.Read(ref _reportedAt) < Lasts / 2)
        {
            return;
        }

        lock (_lock)
        {
            if (now - _reportedAt < Lasts / 2)
            {
                return;
            }

            // While the same shortage continues, no shard has anything more to free, so new connections do not wait
            // again.
            Volatile.Write(ref _beganAt, now - _reportedAt < Lasts ? _beganAt : now);
            Interlocked.Add(ref _unanswered, plane.Mailboxes.Length);
            Volatile.Write(ref _reportedAt, now);
        }

        foreach (var mailbox in plane.Mailboxes)
        {
            mailbox.Post(new Command(CommandKind.FreeDescriptors));
        }
    }

    /// <summary>Called when a shard has closed what it could.</summary>
    public void Acknowledge() => Interlocked.Decrement(ref _unanswered);

    /// <summary>Whether shards are about to free descriptors. A shard that hangs is not waited for long.</summary>
    public bool IsFreeing(long now) => Volatile.Read(ref _unanswered) > 0 && now - Volatile.Read(ref _beganAt) < Lasts;
}
