using Buoy.Cluster.Witness;

namespace Buoy.Cluster.Controller;

/// <summary>
/// The lease under which a majority lets this node answer ARP for its floating IPs. A view shows only who had quorum
/// when it was installed, and the next one can take any time: a node that cannot agree with the others keeps its old
/// view for seconds while they go on without it. So the lease expires unless enough members keep showing that they are
/// on this ring.
/// </summary>
/// <param name="backedAt">
/// Returns the time at which enough members last showed that they are on this ring, or <see cref="long.MaxValue"/> if
/// no other member is needed.
/// </param>
internal sealed class MajorityLease(Func<long> backedAt)
{
    /// <summary>
    /// The length of the guard's lease. A shorter majority lease would mute a late daemon sooner than the guard does.
    /// </summary>
    private const int MinMs = 1000;

    /// <summary>The token timeout, which is how long the ring waits for a member that does not respond.</summary>
    public int TokenMs { get; set; }

    /// <summary>The lease applies, because resources stop when quorum is lost.</summary>
    public bool Applies { get; set; }

    /// <summary>When the lease expires, or <see cref="long.MaxValue"/> if it does not.</summary>
    public long Until
    {
        get
        {
            if (!Applies)
            {
                return long.MaxValue;
            }

            long at = backedAt();
            return at < long.MaxValue ? at + LastsMs(TokenMs) : long.MaxValue;
        }
    }

    /// <summary>
    /// Returns for how many more ms a node that this one has parted from may hold a lease that this one backed. There
    /// is no wait for a node that has stopped responding: it is usually dead, and otherwise loses its own ring in the
    /// same time.
    /// </summary>
    /// <param name="partedAt">See <see cref="Membership.IClusterEngine.PartedAt"/>.</param>
    public static long LeftMs(long partedAt, int tokenMs, long now) =>
        Math.Max(0, partedAt + LastsMs(tokenMs) + WitnessClient.MarginMs - now);

    private static int LastsMs(int tokenMs) => Math.Max(MinMs, tokenMs);
}
