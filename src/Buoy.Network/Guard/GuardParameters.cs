using Buoy.Network.Floating;

namespace Buoy.Network.Guard;

/// <summary>
/// The timing of an <see cref="AddressGuard"/>, in ms. The defaults are measured ones; design/address.md has the
/// reasons.
/// </summary>
public sealed record GuardParameters
{
    /// <summary>
    /// The number of probes in a window. With 30 % packet loss, three probes miss an owner once in forty times, and
    /// five once in four hundred.
    /// </summary>
    public int Probes { get; init; } = 3;

    /// <summary>The interval between probes.</summary>
    public int ProbeIntervalMs { get; init; } = AddressTimes.ProbeMs;

    /// <summary>
    /// The address is free if nothing answers for this time after the last probe. A live kernel answers within 1 ms.
    /// </summary>
    public int ProbeWaitMs { get; init; } = AddressTimes.ProbeWaitMs;

    /// <summary>How long the kernel answers for the address without a renewal.</summary>
    public int LeaseMs { get; init; } = AddressTimes.LeaseMs;

    /// <summary>The interval at which the lease is renewed.</summary>
    public int RenewMs { get; init; } = AddressTimes.RenewMs;

    /// <summary>
    /// The interval at which the owner probes the segment during the first minute that a node is missing.
    /// </summary>
    public int OwnerProbeMs { get; init; } = 250;

    /// <summary>How long a node that yields stops probing. That is longer than the other node's probe window.</summary>
    public int BackOffMs { get; init; } = 200;

    /// <summary>
    /// How long the result of a probe window is valid. A rival that begins meanwhile still has a probe to send. A busy
    /// machine is often 30 ms late, and an expired result costs a whole window.
    /// </summary>
    public int ActivateWithinMs { get; init; } = AddressTimes.ActivateMs;

    /// <summary>
    /// How long no probes are needed after the owner itself reported that it released the address. That is less than
    /// the window of a node that began to probe at that moment.
    /// </summary>
    public int ReleasedWithinMs { get; init; } = AddressTimes.ReleasedMs;

    /// <summary>The pause between probe windows while the owner's kernel answers but its daemon does not.</summary>
    public int FrozenRetryMs { get; init; } = 80;

    /// <summary>
    /// The number of lease times after which a kernel that still answers is not expected to stop by itself.
    /// </summary>
    public int FrozenLeases { get; init; } = 2;

    /// <summary>The number of unicast probes to the MAC address that was named in an answer.</summary>
    public int UnicastTries { get; init; } = 3;

    /// <summary>
    /// If a MAC address is named in answers but does not answer itself for this many windows, the answers are taken to
    /// come from a cache. One window would do on a segment without packet loss.
    /// </summary>
    public int CacheWindows { get; init; } = 3;

    /// <summary>The number of queries to the owner's daemon, and the wait for each.</summary>
    public int Queries { get; init; } = 3;

    /// <inheritdoc cref="Queries"/>
    public int QueryMs { get; init; } = 100;

    /// <summary>
    /// The address is defended against a host that is not a member at most once in this time (RFC 5227 section 2.4,
    /// DEFEND_INTERVAL).
    /// </summary>
    public int DefendEveryMs { get; init; } = 10_000;

    /// <summary>The length of a probe window: from the first probe to the result.</summary>
    public int WindowMs => ((Probes - 1) * ProbeIntervalMs) + ProbeWaitMs;
}
