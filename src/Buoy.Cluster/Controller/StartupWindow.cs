using Buoy.Cluster.Controller.Transitions;
using Buoy.Cluster.Migrations;

namespace Buoy.Cluster.Controller;

/// <summary>
/// A node that has just started waits for the other known nodes before anything is scheduled, up to dc-deadtime.
/// </summary>
internal sealed class StartupWindow(
    ControllerContext context, ViewState state, OwnConfiguration own, CibPersistence persistence,
    TransitionPlanner planner, NodeRenaming renaming)
{
    public const string Deadline = "startup";

    /// <summary>
    /// Called when the members of a view have agreed on a CIB. Returns true if it changed the configuration.
    /// </summary>
    public bool OnAgreed(StateMessage dcState)
    {
        state.Established = state.Established || AllKnownHere(dcState);
        if (state.Established)
        {
            context.Deadlines.Remove(Deadline);
            return WriteBootstrapOptions(dcState.At);
        }

        long window = context.Duration("dc-deadtime", context.Options.StartupWindowMs);
        context.SetDeadline(Deadline, Math.Max(context.Now.Ms, state.StartedAt!.Value + window));
        return false;
    }

    public void OnDeadline()
    {
        if (state.Established)
        {
            return;
        }

        if (state.IsDc)
        {
            context.Send(new EstablishMessage(context.WallSeconds));
        }

        // The check is repeated until the message is delivered, in case this node becomes the DC meanwhile.
        context.SetDeadline(Deadline, context.Now.Ms + 1000);
    }

    public void OnEstablish(long at)
    {
        if (state.Established)
        {
            return;
        }

        state.Established = true;
        context.Deadlines.Remove(Deadline);
        context.Log(new LogEvent.StartupWindowOver([.. context.Names.Values]));
        if (WriteBootstrapOptions(at))
        {
            persistence.Persist();
        }

        SendOwnChanges();
        planner.Changed();
    }

    public void SendOwnChanges()
    {
        if (state.Established)
        {
            renaming.Send();
            own.SendStandby();
        }
    }

    /// <summary>
    /// Returns whether all nodes in the CIB and in the DC's corosync.conf are present, and there are as many members as
    /// expected votes.
    /// </summary>
    private bool AllKnownHere(StateMessage dcState)
    {
        return state.KnownNodeIds().Concat(dcState.Configured).All(context.Names.ContainsKey)
            && context.Names.Count >= dcState.ExpectedVotes;
    }

    private bool WriteBootstrapOptions(long at)
    {
        bool changed = own.Ensure();
        if (changed)
        {
            context.Cib.BumpEpoch(at, context.NameOf(state.Dc), CibReplica.OwnClient, "root");
        }

        return changed;
    }
}
