using Buoy.Cluster.Controller.Transitions;

namespace Buoy.Cluster.Controller;

/// <summary>
/// The DC multicasts its quorum state, and every member writes it into the CIB at the same point in the message order.
/// </summary>
internal sealed class QuorumReport(
    ControllerContext context, ViewState state, NodeStates nodeStates, TransitionPlanner planner)
{
    public void OnQuorum(bool quorate)
    {
        state.SetQuorate(quorate);
        if (state.IsDc)
        {
            Send();
        }
    }

    public void Send() => context.Send(new QuorumMessage(state.Quorate, state.View!.RingId.Seq, state.View.RingId.Rep));

    /// <summary>
    /// Ignores a report from another ring: one that was sent while two rings merged arrives on the new ring, but does
    /// not describe it. Members of the first release accept it anyway, so all do while one of them is present.
    /// </summary>
    public void OnMessage(QuorumMessage q)
    {
        if (state.AllKnow && (q.RingSeq, q.RingRep) != (state.View!.RingId.Seq, state.View.RingId.Rep)
            && !context.Options.Broken.HasFlag(BrokenRules.BelievesOldQuorum))
        {
            return;
        }

        if (nodeStates.SetQuorum(q.Quorate))
        {
            context.Cib.BumpUpdates();
            context.Log(LogTopic.Membership, q.Quorate ? "quorum acquired" : "quorum lost");
            planner.Changed();
        }
    }
}
