using System.Globalization;
using System.Text;
using System.Xml.Linq;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Output;

/// <summary>
/// Executes a transition on a CIB. Each action finishes at once, and succeeds unless a failure was requested for it
/// (scheduler.md, "Simulation").
/// </summary>
public static class Simulation
{
    /// <summary>The CIB as it is after the transition, and the lines of "Executing Cluster Transition".</summary>
    public static (XElement Cib, IReadOnlyList<string> Lines) Execute(
        XElement cib, Transition transition, DateTimeOffset now)
    {
        var copy = new XElement(cib);
        var text = new StringBuilder();
        ExecuteInPlace(copy, transition, now, [], text);
        return (copy,
            text.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));
    }

    /// <summary>As <see cref="Execute"/>, but changes the given CIB.</summary>
    /// <param name="failures">Results of operations that are to fail when they come.</param>
    /// <param name="brief">Record only what the status afterwards depends on.</param>
    /// <param name="text">Takes the lines of the report.</param>
    internal static void ExecuteInPlace(
        XElement cib, Transition transition, DateTimeOffset now, IReadOnlyList<OperationSpec> failures,
        StringBuilder text, bool brief = false)
    {
        var writer = new StatusWriter(cib, now, brief);
        List<Synapse> order = Order(transition.Synapses);
        HashSet<int> skipped = [], failed = [];
        foreach (Synapse synapse in order)
        {
            GraphAction action = synapse.Action;
            if (failed.Count > 0 && (synapse.Priority == 0 || skipped.Overlaps(synapse.Inputs)
                || (synapse.Priority < Score.Infinity && failed.Overlaps(synapse.Inputs))))
            {
                // After a failure the cluster only finishes what must not stay half done.
                skipped.Add(action.Id);
                continue;
            }

            AppendLine(text.Append("  * "), action).Append('\n');
            if (failures.Count > 0 && FailureOf(failures, action) is { } failure)
            {
                failed.Add(action.Id);
                text.Append(
                    CultureInfo.InvariantCulture, $"Pretending action {action.Id} failed with rc={failure.Rc}\n")
                    .AppendJoin("", Fail(writer, action, failure, transition.StartFailureIsFatal));
            }
            else if (!brief || !ChangesNoStatus(writer, action))
            {
                Apply(writer, action);
            }
        }

        if (order.Count < transition.Synapses.Count)
        {
            text.Append("Transition failed: terminated\nAn invalid transition was produced\n");
        }
    }

    /// <summary>
    /// Returns whether the action is a first probe of a resource that runs nowhere, as most actions of a new cluster
    /// are. Clones are left out, because their status shows which nodes were probed.
    /// </summary>
    private static bool ChangesNoStatus(StatusWriter writer, GraphAction action) =>
        action is { Task: "monitor", IntervalMs: 0, Planned.Resource: { ActiveOn.Count: 0, IsInClone: false } leaf }
        && !writer.HasHistory(writer.NodeState(action.Node!, action.NodeId), leaf.Id);

    /// <summary>
    /// Returns the synapses in the order of execution. That is the order of repeated passes over the list, each of
    /// which fires every synapse whose inputs are done. Synapses in a cycle are left out.
    /// </summary>
    private static List<Synapse> Order(IReadOnlyList<Synapse> synapses)
    {
        int count = synapses.Count;
        int[] places = new int[synapses.Select(s => s.Action.Id + 1).DefaultIfEmpty().Max()];
        Array.Fill(places, -1);
        for (int i = 0; i < count; i++)
        {
            places[synapses[i].Action.Id] = i;
        }

        // The synapses that wait for synapse i are in followers, from begin[i] to begin[i + 1].
        int[] begin = new int[count + 1], waiting = new int[count], pass = new int[count], order = new int[count];
        void Each(Action<int, int> pair)
        {
            for (int i = 0; i < count; i++)
            {
                foreach (int input in synapses[i].Inputs)
                {
                    if (input < places.Length && places[input] is >= 0 and int before)
                    {
                        pair(before, i);
                    }
                }
            }
        }

        Each((before, _) => begin[before + 1]++);
        for (int i = 0; i < count; i++)
        {
            begin[i + 1] += begin[i];
        }

        int[] followers = new int[begin[count]], next = begin[..count];
        Each((before, i) =>
        {
            followers[next[before]++] = i;
            waiting[i]++;
        });
        int done = 0, known = 0;
        for (int i = 0; i < count; i++)
        {
            if (waiting[i] == 0)
            {
                order[known++] = i;
            }
        }

        while (done < known)
        {
            int i = order[done++];
            for (int j = begin[i]; j < begin[i + 1]; j++)
            {
                int then = followers[j];
                pass[then] = Math.Max(pass[then], pass[i] + (i > then ? 1 : 0));
                if (--waiting[then] == 0)
                {
                    order[known++] = then;
                }
            }
        }

        long[] sorted = new long[known];
        for (int i = 0; i < known; i++)
        {
            sorted[i] = ((long)pass[order[i]] << 32) | (uint)order[i];
        }

        Array.Sort(sorted);
        return [.. sorted.Select(s => synapses[(int)(uint)s])];
    }

    private static StringBuilder AppendLine(StringBuilder text, GraphAction a)
    {
        string interval = a.IntervalMs > 0 || a.Task == "cancel"
            ? string.Create(CultureInfo.InvariantCulture, $"={a.IntervalMs}") : "";
        return a.Kind switch
        {
            ActionKind.Pseudo => text.Append($"Pseudo action:   {a.Key}{(a.Node is null ? "" : $" on {a.Node}")}"),
            ActionKind.Cluster when a.Task == "stonith" =>
                text.Append($"Fencing {a.Node} ({a.Attributes.GetValueOrDefault("CRM_meta_stonith_action")})"),
            ActionKind.Cluster => text.Append(
                $"Cluster action:  {a.Task}{(a.DisplayName is null ? "" : $" for {a.DisplayName}")} on {a.Node}"),
            _ => text.Append($"Resource action: {a.DisplayName,-15} {a.Task}{interval} on {a.Node}"),
        };
    }

    private static OperationSpec? FailureOf(IReadOnlyList<OperationSpec> failures, GraphAction action) =>
        failures.FirstOrDefault(f => IsMeant(f, action));

    private static bool IsMeant(OperationSpec failure, GraphAction action)
    {
        if (action is not { Kind: ActionKind.Resource, Resource: { } resource })
        {
            return false;
        }

        bool isSameOperation =
            failure.Task == action.Task && failure.IntervalMs == action.IntervalMs && failure.Node == action.Node;
        return isSameOperation && (failure.Resource == resource.Id || failure.Resource == resource.LongId);
    }

    private static IEnumerable<string> Fail(
        StatusWriter writer, GraphAction action, OperationSpec failure, bool startIsFatal)
    {
        XElement state = writer.NodeState(action.Node!, action.NodeId);
        GraphResource resource = action.Resource!;
        writer.Record(
            writer.History(state, resource),
            new StatusResult(
                action.Task, action.IntervalMs, failure.Rc, action.TargetRc, action.Node!, DigestOf(action), action.Id)
            {
                Failed = true,
            });
        bool fatal = action.Task == "stop" || (action.Task == "start" && startIsFatal);
        return writer.CountFailure(state, resource.LongId ?? resource.Id, action.Task, action.IntervalMs, fatal)
            .Select(l => $"  * {l}\n");
    }

    private static void Apply(StatusWriter writer, GraphAction action)
    {
        if (action.Kind == ActionKind.Cluster && action.Task == "stonith")
        {
            if (action.Attributes.GetValueOrDefault("CRM_meta_stonith_action") != "on")
            {
                writer.TakeDown(writer.NodeState(action.Node!, action.NodeId));
            }
        }
        else if (action.Kind == ActionKind.Resource && action.Task is not ("cancel" or "delete")
            && action.Resource is not null)
        {
            Record(writer, action);
        }
    }

    private static void Record(StatusWriter writer, GraphAction action)
    {
        XElement history = writer.History(writer.NodeState(action.Node!, action.NodeId), action.Resource!);
        string task = action.Task is "reload" or "reload-agent" ? "start" : action.Task;
        var ends = new List<XAttribute>();
        foreach (string end in (string[])(task is "migrate_to" or "migrate_from" ? ["source", "target"] : []))
        {
            if (action.Attributes.TryGetValue("CRM_meta_migrate_" + end, out string? node))
            {
                ends.Add(new XAttribute("migrate_" + end, node));
            }
        }

        writer.Record(
            history,
            new StatusResult(
                task, action.IntervalMs, action.TargetRc, action.TargetRc, action.Node!, DigestOf(action), action.Id)
            {
                More = ends,
            });
    }

    private static string DigestOf(GraphAction action)
    {
        if (action.Planned is { Resource: { } leaf, Node: { } node })
        {
            return leaf.Parameters.Digest(leaf.Operations, action.Task, action.IntervalMs, action.TimeoutMs, node);
        }

        return OperationDigest.All(
            action.Attributes, new Dictionary<string, string>(), action.IntervalMs, action.TimeoutMs)
            .All;
    }
}
