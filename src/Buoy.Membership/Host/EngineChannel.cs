namespace Buoy.Membership.Host;

/// <summary>
/// The kind under which <see cref="RingEngine"/> packs a message into the total order. Released values never change. A
/// member drops the kinds that it does not know.
/// </summary>
internal enum EngineChannel : byte
{
    /// <summary>What the engine's user sends.</summary>
    Application = 0,

    /// <summary>A member's <see cref="Quorum.SyncRecord"/> on a new ring.</summary>
    Sync = 1,

    ExpectedVotes = 2,

    Reload = 3,

    /// <summary>A member accepts the new key.</summary>
    KeyReady = 4,

    /// <summary>A member's votes or quorum settings have changed.</summary>
    QuorumRecord = 5,

    CancelWaitForAll = 6,

    /// <summary>A member's address for the spare link.</summary>
    SpareAddress = 7,

    /// <summary>A step of <see cref="Host.KeyRenewal"/>. Release 0.10.0 drops it, so a new key waits for it.</summary>
    KeyRenewal = 8,
}
