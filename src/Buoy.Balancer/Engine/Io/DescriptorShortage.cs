namespace Buoy.Balancer.Engine;

/// <summary>
/// Takes descriptors back from pipes and idle connections when clients need them. The kernel hands out the lowest free
/// number, so nothing is counted: a socket whose number reaches <see cref="Threshold"/> shows that so many are open.
/// Every shard then closes what is optional, and opens none of it for a second. New connections wait until all have
/// done so, which keeps the numbers above the mark for health checks and the rest of the control thread.
/// </summary>
internal sealed class DescriptorShortage(Plane plane)
{
    /// <summary>For so long a shard keeps nothing optional after it was told, ms.</summary>
    public const int Lasts = 1000;

    private readonly Lock _lock = new();
    private long _beganAt, _reportedAt = -Lasts;

    /// <summary>Messages that the shards have not acted on yet.</summary>
    private int _unanswered;

    /// <summary>The lowest number that shows a shortage.</summary>
    public int Threshold { get; } = plane.State.Config.Global.TrafficDescriptors;

    /// <summary>A shard got a number from the mark on, or none at all.</summary>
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

            // While one shortage goes on, nobody has anything to give back, so nobody waits for that.
            Volatile.Write(ref _beganAt, now - _reportedAt < Lasts ? _beganAt : now);
            Interlocked.Add(ref _unanswered, plane.Mailboxes.Length);
            Volatile.Write(ref _reportedAt, now);
        }

        foreach (var mailbox in plane.Mailboxes)
        {
            mailbox.Post(new Command(CommandKind.FreeDescriptors));
        }
    }

    /// <summary>A shard has closed what it could.</summary>
    public void Acknowledge() => Interlocked.Decrement(ref _unanswered);

    /// <summary>Descriptors are about to come free. A shard that hangs is not awaited for long.</summary>
    public bool IsFreeing(long now) => Volatile.Read(ref _unanswered) > 0 && now - Volatile.Read(ref _beganAt) < Lasts;
}
