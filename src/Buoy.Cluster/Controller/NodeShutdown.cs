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
        context.Log(LogTopic.Shutdown, "stopping: resources are stopped or moved first");
        if (!state.Established)
        {
            // Nothing was ever started here.
            Leave("not yet part of a cluster that schedules");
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
        context.Log(LogTopic.Problem, "graceful shutdown timed out; exiting with resources still active");
        Leave("shutdown escalation");
    }

    public void Leave(string why)
    {
        context.Log(LogTopic.Shutdown, $"leaving the cluster: {why}");
        if (_shutdownRequest is { } request)
        {
            context.Respond(request);
            _shutdownRequest = null;
        }

        context.Effects.Add(new LeaveAndExit(0));
    }
}
