namespace Buoy.Network.Floating;

/// <summary>
/// The times that a floating IP's safety or <c>buoy check</c> depends on, in ms. <c>AddressTimesTests</c> asserts the
/// inequalities that are written here.
/// </summary>
public static class AddressTimes
{
    /// <summary>The interval between a node's heartbeats, unless all nodes are idle and send one per tick.</summary>
    public const int HeartbeatMs = 20;

    /// <summary>The interval at which an idle node wakes up. Tick &lt; Late &lt; Suspect.</summary>
    public const int TickMs = (RenewMs + TicksInRenewal - 1) / TicksInRenewal;

    /// <summary>
    /// After LateMs without contact a node leaves its idle mode, until nothing has happened for CalmAfterMs.
    /// </summary>
    public const int LateMs = TickMs + HeartbeatMs, CalmAfterMs = 5000;

    /// <summary>After this time without contact, the standby begins to probe. Suspect + Window ≤ Take.</summary>
    public const int SuspectMs = 100;

    /// <summary>
    /// The interval between probes, and the wait after the last one. A probe window is three probes and that wait.
    /// </summary>
    public const int ProbeMs = 40, ProbeWaitMs = 80, WindowMs = (2 * ProbeMs) + ProbeWaitMs;

    /// <summary>
    /// How long the result of a probe window is valid. Activate ≤ Probe, so a rival that begins to probe now still has
    /// a probe left to send.
    /// </summary>
    public const int ActivateMs = 40;

    /// <summary>
    /// For this time after the previous owner released the address, it can be taken without probes. Released &lt;
    /// Window, so no rival has finished probing yet.
    /// </summary>
    public const int ReleasedMs = 120;

    /// <summary>After this time without contact, the standby may take over. Take &lt; WitnessTake &lt; Lease.</summary>
    public const int TakeMs = 300;

    /// <summary>
    /// Replaces <see cref="TakeMs"/> if there is a witness. The active node's lease ends <see cref="MarginMs"/>
    /// earlier.
    /// </summary>
    public const int WitnessTakeMs = 700;

    /// <summary>
    /// After this time without consent in the other node's heartbeats, the active node asks the witness. 2 AskWitness
    /// &lt; WitnessTake.
    /// </summary>
    public const int AskWitnessMs = 150;

    /// <summary>
    /// How long the kernel answers ARP after a renewal, and the interval between renewals. 4 Renew ≤ Lease, so two
    /// renewals can fail.
    /// </summary>
    public const int LeaseMs = 1000, RenewMs = 250;

    /// <summary>The length of the lease if there are no other nodes. Another host's probe ends the lease.</summary>
    public const int AloneMs = 60_000;

    /// <summary>A safety margin for clock drift and for the granularity of the kernel's timers.</summary>
    public const int MarginMs = 30;

    /// <summary>
    /// The lifetime of the ticket (see <see cref="Guard.PlaceTicket"/>) for renewing a lease that has a fixed deadline.
    /// The lease can end half of this time after its deadline. Glance &lt; Margin.
    /// </summary>
    public const int GlanceMs = 20;

    /// <summary>
    /// After this time without contact, a node counts as dead and not as paused. Lease &lt; ResetDelay.
    /// </summary>
    public const int ResetDelayMs = 1500;

    /// <summary>
    /// How long a request for the address is valid. 2 Lease &lt; Ticket &lt; Response, so even two daemons that are
    /// starved of CPU are in time.
    /// </summary>
    public const int TicketMs = 2500;

    /// <summary>A member that responds to no request for this time is treated as lost.</summary>
    public const int ResponseMs = 10_000;

    /// <summary>
    /// If no resource starts and no port opens for this time, the missing ports are not expected to open.
    /// </summary>
    public const int PortWaitMs = 3000;

    /// <summary>How long the cluster may need to start a floating IP where it is served already.</summary>
    public const int DecideMs = 30_000;

    /// <summary>How long after a move neighbours may still send new connections to the previous owner.</summary>
    public const int LearnMs = 1500;

    /// <summary>
    /// How long a node still sends packets after its drain, and how long the others accept them. Closing &lt;
    /// LastPackets.
    /// </summary>
    public const int ClosingMs = 1000, LastPacketsMs = 3000;

    /// <summary>Each needless takeover within this time doubles the wait before the next.</summary>
    public const int RememberMs = 600_000;

    private const int TicksInRenewal = 4;

    /// <summary>
    /// Returns the time until the next tick. Each renewal falls on a tick, and so does all other periodic work of the
    /// daemon.
    /// </summary>
    public static int UntilTick(long now) =>
        (int)Math.Min(TickMs - (now % RenewMs % TickMs), RenewMs - (now % RenewMs));
}
