namespace Buoy.Cluster.Controller;

/// <summary>
/// How long a majority lets this node speak for its addresses. A view says who had quorum when it was given, and no
/// time is promised for the next one: a node that cannot agree with the others keeps its old view for seconds, while
/// they go on without it. So the right ends by itself unless enough members keep showing that they are on this ring.
/// </summary>
/// <param name="backedAt">When they did last; <see cref="long.MaxValue"/>: nobody is needed.</param>
internal sealed class MajorityLease(Func<long> backedAt)
{
    /// <summary>The guard's lease: a shorter right would silence a daemon that is late sooner than that does.</summary>
    private const int MinMs = 1000;

    /// <summary>The ring's token: so long a member may be silent, and the ring still waits for it.</summary>
    public int TokenMs { get; set; }

    /// <summary>Resources stop where quorum is lost.</summary>
    public bool Applies { get; set; }

    /// <summary>Its end; <see cref="long.MaxValue"/>: there is none.</summary>
    public long Until
    {
        get
        {
            if (Applies && backedAt() is var at and < long.MaxValue)
            {
                return at + LastsMs(TokenMs);
            }

            return long.MaxValue;
        }
    }

    /// <summary>
    /// How long a node that this one has left may still have its right from this one. Nobody waits for a node that is
    /// silent: mostly it is dead, and else it loses its own ring in the same time.
    /// </summary>
    /// <param name="partedAt">See <see cref="Membership.IClusterEngine.PartedAt"/>.</param>
    public static long LeftMs(long partedAt, int tokenMs, long now) =>
        Math.Max(0, partedAt + LastsMs(tokenMs) + Membership.Witness.WitnessClient.MarginMs - now);

    private static int LastsMs(int tokenMs) => Math.Max(MinMs, tokenMs);
}
