namespace Buoy.Network.Fitness;

/// <summary>
/// One cable can carry both the ring and the way to the servers. Without it no planned move is possible, and the other
/// node's probes for the floating IP are all that arrives. A node without any server has no client to lose, so it lets
/// its lease end for a moment. The other node takes over if it can. Pure.
/// </summary>
public sealed class SplitRingYield
{
    /// <summary>A lease, and the other node's next two tries. If that did not help, the pause before the next time.
    /// </summary>
    private const int SilentMs = 4000, PauseMs = 60_000;

    private long? _since;

    /// <summary>
    /// This node has lost quorum and serves on, so the node that probes may have a majority, and with it etcd. It gets
    /// one chance: two minorities must not take turns.
    /// </summary>
    public bool MayBeOutvoted { get; set; }

    /// <summary>This node has lost all servers or quorum, and one outside its view probes for its floating IP.
    /// </summary>
    public void Begin(long now) =>
        (_since, MayBeOutvoted) = (now - _since < PauseMs && !MayBeOutvoted ? _since : now, false);

    /// <summary>Why no lease is renewed; null: nothing is against it.</summary>
    public string? Reason(long now) =>
        now - _since < SilentMs
            ? "this node has lost the ring, and its servers or quorum; another node may have them" : null;
}
