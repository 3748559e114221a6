namespace Buoy.Membership.Quorum;

/// <summary>
/// The client of a quorum device. It is notified of each new ring first. The ring's view then waits until the client
/// has called <see cref="Host.RingEngine.SetDevice"/> for that ring, or <see cref="PatienceMs"/> has passed.
/// </summary>
public interface IQuorumProvider : IDisposable
{
    /// <summary>The longest time that a view waits for the device's vote, in ms.</summary>
    int PatienceMs { get; }

    /// <summary>The device's status for operators, as a short and a detailed text.</summary>
    (string Short, string Long) Description { get; }

    /// <summary>Called when a ring has formed.</summary>
    void OnRing(RingId ring, IReadOnlyList<uint> members);

    /// <summary>Reports whether this node has quorum.</summary>
    void OnQuorum(bool quorate);
}
