namespace Buoy.Network.Floating;

/// <summary>
/// The times that a floating IP's safety or <c>buoy check</c> depends on, in ms. <c>AddressTimesTests</c> asserts the
/// inequalities that are written here.
/// </summary>
public static class AddressTimes
{
    /// <summary>Between a node's heartbeats, unless all nodes rest.</summary>
    public const int HeartbeatMs = 20;

    /// <summary>A node at rest wakes so often. Tick &lt; Late &lt; Suspect.</summary>
    public const int TickMs = (RenewMs + TicksInRenewal - 1) / TicksInRenewal;

    /// <summary>Without contact for so long a node's calm ends, until nothing has happened for CalmAfter.</summary>
    public const int LateMs = TickMs + HeartbeatMs, CalmAfterMs = 5000;

    /// <summary>Without contact for so long, the standby begins to probe. Suspect + Window ≤ Take.</summary>
    public const int SuspectMs = 100;

    /// <summary>Between probes, and after the last. A window is three probes and that wait.</summary>
    public const int ProbeMs = 40, ProbeWaitMs = 80, WindowMs = (2 * ProbeMs) + ProbeWaitMs;

    /// <summary>A window's result holds so long. Activate ≤ Probe: a rival that begins now has a probe left.</summary>
    public const int ActivateMs = 40;

    /// <summary>A release needs no probes for so long. Released &lt; Window, so no rival is through yet.</summary>
    public const int ReleasedMs = 120;

    /// <summary>Without contact for so long, the standby may take over. Take &lt; WitnessTake &lt; Lease.</summary>
    public const int TakeMs = 300;

    /// <summary>The same with a witness. The active node's lease ends <see cref="MarginMs"/> earlier.</summary>
    public const int WitnessTakeMs = 700;

    /// <summary>
    /// Without consent for so long, the active node asks the witness. 2 QueryWitness &lt; WitnessTake.
    /// </summary>
    public const int AskWitnessMs = 150;

    /// <summary>The kernel answers so long after a renewal. 4 Renew ≤ Lease, so two renewals can fail.</summary>
    public const int LeaseMs = 1000, RenewMs = 250;

    /// <summary>The lease of a node without others. Another host's probe ends it.</summary>
    public const int AloneMs = 60_000;

    /// <summary>For clocks that drift, and the grain of the kernel's timers.</summary>
    public const int MarginMs = 30;

    /// <summary>A lease can end half of this after its deadline. Glance &lt; Margin.</summary>
    public const int GlanceMs = 20;

    /// <summary>Without contact for so long, a node counts as dead and not as paused. Lease &lt; ResetDelay.</summary>
    public const int ResetDelayMs = 1500;

    /// <summary>A request is good for so long. 2 Lease &lt; Ticket &lt; Answer: two starved daemons are in time.
    /// </summary>
    public const int TicketMs = 2500;

    /// <summary>A member that responds to no request for so long is treated as lost.</summary>
    public const int ResponseMs = 10_000;

    /// <summary>When nothing starts and no port opens for so long, the missing ports will not open.</summary>
    public const int PortWaitMs = 3000;

    /// <summary>How long the cluster may need to start a floating IP where it is served already.</summary>
    public const int DecideMs = 30_000;

    /// <summary>Neighbours may send new connections to the previous node for so long.</summary>
    public const int LearnMs = 1500;

    /// <summary>After a drain its node sends packets so long, and the others accept them. Closing &lt; LastPackets.
    /// </summary>
    public const int ClosingMs = 1000, LastPacketsMs = 3000;

    /// <summary>Each needless takeover within this time doubles the wait before the next.</summary>
    public const int RememberMs = 600_000;

    private const int TicksInRenewal = 4;

    /// <summary>Each renewal falls on a tick, and so does all other work that the daemon repeats.</summary>
    public static int UntilTick(long now) =>
        (int)Math.Min(TickMs - (now % RenewMs % TickMs), RenewMs - (now % RenewMs));
}
