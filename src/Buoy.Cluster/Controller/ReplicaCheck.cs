using Buoy.Cib.Merging;
using Buoy.Cluster.Controller.Transitions;

namespace Buoy.Cluster.Controller;

/// <summary>Compares this node's CIB with the DC's whenever the cluster is idle, and fetches the DC's if they differ.
/// </summary>
internal sealed class ReplicaCheck(
    ControllerContext context, ViewState state, TransitionPlanner planner, CibPersistence persistence)
{
    private CibTransfer? _resync;

    /// <summary>How many times the replica was found to differ.</summary>
    public long Divergences { get; private set; }

    /// <summary>This node has asked for the DC's CIB. Other messages wait until it is here.</summary>
    public bool IsFetching => _resync is not null;

    /// <summary>Cancels a fetch. The CIB exchange of a new view makes it unnecessary.</summary>
    public void Cancel() => _resync = null;

    /// <summary>Handles the DC's idle message. Returns true if the cluster is idle and the CIBs are equal.</summary>
    public bool OnIdle(uint sender, IdleMessage i)
    {
        if (sender != state.Dc)
        {
            return false;
        }

        if (i.Applied != state.Applied || !state.ForThisView(i.RingSeq, i.RingRep))
        {
            // Other messages came in between. If they needed no scheduling, the DC repeats its idle message.
            planner.RepeatIdle();
            return false;
        }

        if (i.Version != context.Cib.Version || i.Digest != context.Cib.Digest())
        {
            Divergences++;
            context.Log(new LogEvent.ReplicaDiffers(context.Cib.Version, i.Version));
            context.Send(new ResyncMessage());
            return false;
        }

        state.ReportedIdle = true;
        return true;
    }

    /// <summary>
    /// Handles a member's request for the DC's CIB. On that member, later messages wait until the whole CIB has
    /// arrived, as it was at the time of the request.
    /// </summary>
    public void OnResync(uint sender)
    {
        if (sender == context.NodeId)
        {
            _resync = state.IsDc ? null : new CibTransfer(context);
        }
        else if (state.IsDc)
        {
            CibTransfer.Send(context, state.View!, sender);
        }
    }

    /// <summary>
    /// Adds a part of the DC's CIB. Returns true if it was the last one and the CIB has been replaced.
    /// </summary>
    public bool OnCib(uint sender, CibMessage c)
    {
        if (c.For != context.NodeId || sender != state.Dc || _resync?.Add(c) != true
            || _resync.Received is not { } whole)
        {
            return false;
        }

        context.Cib.History = CibHistory.TakeFrom(whole);
        context.Cib.Replace(whole);
        _resync = null;
        persistence.Persist();
        return true;
    }
}
