using Buoy.Cluster.Controller.Transitions;

namespace Buoy.Cluster.Controller;

/// <summary>The DC reports its quorum, and every member writes it into the CIB at the same place.</summary>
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
    /// What was sent as two rings merged arrives on the new one, and says nothing of it. Members of the first release
    /// take it all the same, so everybody does while one is here.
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
