using Buoy.Control;
using Buoy.Membership;

namespace Buoy.Cluster.Parts;

/// <summary>
/// What a feature does inside the cluster daemon. A part implements only the members that it needs, and all of them
/// are called on the daemon's loop. One that is <see cref="IDisposable"/> is disposed when the daemon exits.
/// </summary>
public interface IDaemonPart
{
    /// <summary>The first byte of the ring messages that this part gets, or null if it gets none.</summary>
    RingMessageKind? Kind => null;

    /// <summary>
    /// The name under which the status shows an exception from <see cref="OnView"/>, <see cref="Listen"/> or
    /// <see cref="Report(MembershipReport)"/>. Null means that such an exception is not contained.
    /// </summary>
    string? FaultName => null;

    /// <summary>
    /// The same for <see cref="OnMessage"/>. Null ends the daemon, for a part whose half handled message could make
    /// this node a second owner.
    /// </summary>
    string? MessageFaultName => "message";

    /// <summary>The membership has changed. The controller learns that next.</summary>
    void OnView(ClusterView view)
    {
    }

    /// <summary>Quorum was gained or lost without a change of the membership.</summary>
    void OnQuorum(bool quorate)
    {
    }

    /// <summary>A member, perhaps this node, has sent a message. It has <see cref="Kind"/> and more bytes.</summary>
    void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
    }

    /// <summary>The controller has handled an event.</summary>
    void OnTurn()
    {
    }

    /// <summary>The configuration in the CIB has changed.</summary>
    void OnConfiguration()
    {
    }

    /// <summary>The run directory was removed and made again, so the part's files and sockets there are gone.</summary>
    void Listen()
    {
    }

    /// <summary>
    /// Returns true if the part takes a tool's request, and calls <see cref="DaemonContext.Respond"/> now or later.
    /// Otherwise the next part gets it, and at last the controller.
    /// </summary>
    bool Serve(long id, ControlRequest request) => false;

    /// <summary>
    /// Whether this node has yet to install the files of that balancer. A floating IP does not return here meanwhile.
    /// </summary>
    bool LacksFiles(string balancer) => false;

    /// <summary>Adds to the controller's response to a request that no part has taken.</summary>
    ControlResponse Amend(long id, ControlResponse response) => response;

    /// <summary>Adds what this part knows to the report that the status is made from.</summary>
    MembershipReport Report(MembershipReport report) => report;

    /// <summary>Adds what lies outside that report to the snapshot. An exception fails only this request.</summary>
    FactsReport Report(FactsReport facts) => facts;
}
