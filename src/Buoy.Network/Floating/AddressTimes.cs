namespace Buoy.Network.Floating;

/// <summary>The times of a floating IP's failover, in ms. docs/design/address.md gives the reasons.</summary>
public static class AddressTimes
{
    /// <summary>Between a node's heartbeats.</summary>
    public const int HeartbeatMs = 20;

    /// <summary>Without contact for so long, the standby begins to probe.</summary>
    public const int SuspectMs = 100;

    /// <summary>Without contact for so long, the standby may take over.</summary>
    public const int TakeMs = 300;

    /// <summary>The same with a witness. The active node's right ends <see cref="MarginMs"/> earlier.</summary>
    public const int WitnessTakeMs = 700;

    /// <summary>Without contact for so long, the active node counts as dead and not as paused.</summary>
    public const int ResetDelayMs = 1500;

    /// <summary>For clocks that drift, and the grain of the kernel's timers.</summary>
    public const int MarginMs = 30;

    /// <summary>A request is good for so long: two daemons that each wait a second for a CPU are in time.</summary>
    public const int TicketMs = 2500;

    /// <summary>A member that responds to no request for so long is treated as lost.</summary>
    public const int AnswerMs = 10_000;

    /// <summary>When nothing starts and no port opens for so long, the missing ports will not open.</summary>
    public const int PatienceMs = 3000;

    /// <summary>How long the cluster may need to start a floating IP where it is served already.</summary>
    public const int DecideMs = 30_000;

    /// <summary>Neighbours may send new connections to the previous node for so long.</summary>
    public const int LearnMs = 1500;

    /// <summary>Each needless takeover within this time doubles the wait before the next.</summary>
    public const int RememberMs = 600_000;
}
