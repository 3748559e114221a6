using System.Globalization;
using Buoy.Cib;
using Buoy.Cluster.Controller.Transitions;

namespace Buoy.Cluster.Controller;

/// <summary>The orderly stop of a node: it asks the DC to move its resources, and exits when the DC says so.</summary>
internal sealed class NodeShutdown(
    ControllerContext context, ViewState state, TransitionPlanner planner, FailoverHistory failovers)
{
    public const string Deadline = "shutdown-escalation";

    private bool _shuttingDown;
    private long? _shutdownRequest;

    public void Begin(long? request)
    {
        if (request is not null)
        {
            _shutdownRequest ??= request;
        }

        if (_shuttingDown)
        {
            return;
        }

        _shuttingDown = true;
        context.Log(new LogEvent.ShutdownBegun());
        if (!state.Established)
        {
            // Nothing was ever started here.
            Leave(LeaveCause.NotEstablished);
            return;
        }

        context.SetDeadline(
            Deadline, context.Now.Ms + context.Duration("shutdown-escalation", context.Options.ShutdownEscalationMs));
        context.Send(new ShutdownMessage(context.NodeId, context.WallSeconds));
    }

    /// <summary>Repeats the shutdown request, which may have been lost in the change of view.</summary>
    public void Resume()
    {
        if (_shuttingDown)
        {
            context.Send(new ShutdownMessage(context.NodeId, context.WallSeconds));
        }
    }

    public void OnMessage(ShutdownMessage s)
    {
        var node = StatusWriter.FindNode(context.Cib.Status, ControllerContext.NodeKey(s.NodeId));
        if (node is null || StatusWriter.Attribute(node, "shutdown") is not null)
        {
            return;
        }

        NodeState.Set(node, "shutdown", s.At.ToString(CultureInfo.InvariantCulture));
        context.Cib.BumpUpdates();
        failovers.OpenTentative($"{context.NameOf(s.NodeId)} asked to stop");
        planner.Abort($"{context.NameOf(s.NodeId)} wants to stop");
        planner.Changed();
    }

    public void OnDeadline()
    {
        context.Log(new LogEvent.ShutdownTimedOut());
        Leave(LeaveCause.Escalation);
    }

    public void Leave(LeaveCause cause)
    {
        context.Log(new LogEvent.Leaving(cause));
        if (_shutdownRequest is { } request)
        {
            context.Respond(request);
            _shutdownRequest = null;
        }

        context.Effects.Add(new LeaveAndExit(0));
    }
}
