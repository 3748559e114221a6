using Buoy.Cluster.Controller.Transitions;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Sends and handles the reports of quorum. The DC multicasts its quorum state, and every member writes it into the CIB
/// at the same point in the message order.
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
    /// Writes the reported quorum state into the CIB. A report that names another ring is ignored, because it was sent
    /// while two rings merged and does not describe the new ring.
    /// </summary>
    public void OnMessage(QuorumMessage q)
    {
        if ((q.RingSeq, q.RingRep) != (state.View!.RingId.Seq, state.View.RingId.Rep)
            && !context.Options.Broken.HasFlag(BrokenRules.BelievesOldQuorum))
        {
            return;
        }

        if (nodeStates.SetQuorum(q.Quorate))
        {
            context.Cib.BumpUpdates();
            context.Log(new LogEvent.QuorumChanged(q.Quorate));
            planner.Changed();
        }
    }
}
