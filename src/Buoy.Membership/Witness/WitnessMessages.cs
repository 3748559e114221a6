namespace Buoy.Membership.Witness;

/// <summary>The place of an answer among all that a witness ever gave: newer ones have higher numbers.</summary>
/// <param name="Run">The witness's process.</param>
public readonly record struct WitnessStamp(ulong Run, ulong Number);

/// <summary>What a node says to the witness.</summary>
/// <param name="Node">Who asks.</param>
/// <param name="Number">Grows with each question of this process; the answer repeats it.</param>
/// <param name="Seen">
/// The newest answer that it has taken: proof that the question is no recording, and a promise to heed that answer.
/// </param>
/// <param name="TokenMs">How long a right lasts in its cluster.</param>
/// <param name="Wants">It asks for the right to go on without the other node; else it only says that it is
/// there.</param>
public readonly record struct WitnessRequest(uint Node, ulong Number, WitnessStamp Seen, int TokenMs, bool Wants)
{
    /// <summary>W6: its daemon has ended, and runs nothing. A witness up to 0.3.0 only notes it.</summary>
    public bool IsFarewell => TokenMs == 1 && !Wants;
}

/// <summary>What the witness says to that.</summary>
public enum WitnessVerdict : byte
{
    /// <summary>Nothing was asked for.</summary>
    Noted,

    /// <summary>The right is the node's for a token, counted from when it sent the question.</summary>
    Granted,

    /// <summary>The other node has the right.</summary>
    Refused,

    /// <summary>It cannot be said yet who has it: ask again.</summary>
    NotYet,
}

/// <summary>The witness's answer.</summary>
/// <param name="Number">The question's.</param>
/// <param name="IsLong">
/// The right lasts until an answer says otherwise and the node has confirmed that one: it needs no witness meanwhile.
/// </param>
/// <param name="WaitedMs">
/// The question waited on its own node for so long before it left: the right counts from then. In no datagram.
/// </param>
public readonly record struct WitnessResponse(
    ulong Number, WitnessStamp Stamp, WitnessVerdict Verdict, bool IsLong, long WaitedMs = 0);
