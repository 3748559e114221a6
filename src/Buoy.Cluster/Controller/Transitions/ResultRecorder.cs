using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>On every member: writes an operation's result into the status. A failure makes the DC plan again.</summary>
internal sealed class ResultRecorder(
    ControllerContext context, ViewState state, InFlightOperations inFlight, TransitionDispatcher dispatcher,
    TransitionPlanner planner, ShutdownLocks locks, FailoverHistory failovers)
{
    private readonly Dictionary<string, long> _released = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns the time at which the only node that ran the resource reported its stop. Null if there was no such stop,
    /// or the resource has been started since.
    /// </summary>
    public long? ReleasedAt(string resource) => _released.TryGetValue(resource, out long at) ? at : null;

    public void OnResult(ResultMessage r)
    {
        var node = StatusWriter.FindNodeByName(context.Cib.Status, r.Node);
        if (node is null)
        {
            return;
        }

        if (r.IntervalMs > 0 && !inFlight.Contains(r.TransitionKey)
            && !StatusWriter.KnowsTransition(node, r.Resource.Id, r.TransitionKey))
        {
            // The operation was cancelled, or its history was cleaned up, before this result was delivered.
            return;
        }

        bool wasExpected = inFlight.Remove(r.TransitionKey);
        bool failed = StatusWriter.Failed(r);
        bool probe = r.Task == "monitor" && r.IntervalMs == 0;
        NoteRelease(node, r, failed);
        StatusWriter.Record(node, r, "do_update_resource");
        locks.Note(node, r, failed);
        if (failed)
        {
            StatusWriter.CountFailure(node, r,
                !CibBoolean.IsFalse(context.Cib.Option("start-failure-is-fatal")));
        }

        context.Cib.BumpUpdates();
        bool isFailure = (failed && !probe) || (r.Task == "notify" && r.Rc != 0);
        context.Log(new LogEvent.OperationEnded(r, isFailure));
        if (failed && !probe)
        {
            failovers.OpenTentative($"{r.Resource.Id} {r.Task} on {r.Node}: {r.Outcome()}");
        }
        else if (!probe && r.IntervalMs == 0)
        {
            failovers.Step($"{r.Resource.Id} {r.Task} done on {r.Node}");
        }

        bool settled = dispatcher.Settle(r.TransitionKey, failed ? $"{r.Key} on {r.Node} gave {r.Rc}" : null);
        if (failed || !(settled || wasExpected))
        {
            if (failed)
            {
                planner.Abort($"{r.Key} on {r.Node} gave {r.Rc}", external: false);
            }

            planner.Changed();
        }
        else if (state.WasChosenDc)
        {
            context.RequestTurn();
        }
    }

    /// <summary>
    /// Records that the only node that ran a resource has stopped it, so that it runs nowhere until its next start.
    /// That does not hold after a failed monitor, because the address may have been lost to a node outside this view.
    /// </summary>
    private void NoteRelease(XElement node, ResultMessage r, bool failed)
    {
        string id = r.Resource.Id;
        if (r.Task == "stop" && !failed && StatusWriter.IsKnownSinceFailure(node, id)
            && context.Cib.Status.Elements("node_state").Where(n => LrmHistory.RanLast(n, id)).SequenceEqual([node]))
        {
            _released[id] = context.Now.Ms;
        }
        else if (r.Task == "start")
        {
            _released.Remove(id);
        }
    }
}
