namespace Buoy.Cluster.Witness;

/// <summary>
/// The position of a response among all that a witness has sent. Newer responses have higher numbers.
/// </summary>
/// <param name="Run">A random number that identifies the witness's process.</param>
public readonly record struct WitnessStamp(ulong Run, ulong Number);

/// <summary>A node's request to the witness.</summary>
/// <param name="Node">The ID of the requesting node.</param>
/// <param name="Number">Increases with each request of this process. The response repeats it.</param>
/// <param name="Seen">
/// The stamp of the newest response that the node has accepted. It proves that the request is not a replay, and
/// acknowledges that response.
/// </param>
/// <param name="TokenMs">The cluster's token timeout, which is how long the witness grants a lease.</param>
/// <param name="Wants">
/// True if the node requests the lease, to continue without the other node. Otherwise it only reports that it is alive.
/// </param>
public readonly record struct WitnessRequest(uint Node, ulong Number, WitnessStamp Seen, int TokenMs, bool Wants)
{
    /// <summary>W6: true if the node's daemon has exited and runs no resources.</summary>
    public bool IsFarewell => TokenMs == 1 && !Wants;
}

/// <summary>The witness's decision on a request.</summary>
public enum WitnessVerdict : byte
{
    /// <summary>The node did not request the lease.</summary>
    Noted,

    /// <summary>The node has the lease for one token timeout, counted from when it sent the request.</summary>
    Granted,

    /// <summary>The other node has the lease.</summary>
    Refused,

    /// <summary>The witness cannot decide yet. The node should repeat its request.</summary>
    NotYet,
}

/// <summary>The witness's response.</summary>
/// <param name="Number">The number of the request.</param>
/// <param name="IsLong">
/// True for a long lease. It needs no renewal, and lasts until a response revokes it and the node has acknowledged that
/// response.
/// </param>
/// <param name="WaitedMs">
/// How long the request waited on its own node before it was sent. The lease counts from the sending. This is not part
/// of the datagram.
/// </param>
public readonly record struct WitnessResponse(
    ulong Number, WitnessStamp Stamp, WitnessVerdict Verdict, bool IsLong, long WaitedMs = 0);
