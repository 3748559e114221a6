namespace Buoy.Membership.Totem;

/// <summary>The states of one processor, as named in the Totem paper.</summary>
public enum TotemState : byte
{
    /// <summary>A ring is installed: the token goes round, messages are ordered and delivered.</summary>
    Operational,

    /// <summary>Joins are exchanged until all considered nodes propose the same membership.</summary>
    Gather,

    /// <summary>A membership is agreed; the commit token makes its first rotation.</summary>
    Commit,

    /// <summary>
    /// The new ring runs, but only so that members of the same old ring can exchange the messages that they missed.
    /// </summary>
    Recovery,
}

/// <summary>Deadlines of the core. Each is pending at most once.</summary>
public enum TotemTimer
{
    Probe,
    SendJoin,
    TokenLoss,
    TokenRetransmit,
    TokenWarning,
    Hold,
    Merge,
    Join,
    Consensus,
    Silence,
}
