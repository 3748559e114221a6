using System.Text;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Output;

/// <summary>
/// The plan for Graphviz: what will be done, what cannot be done, and what waits for what (scheduler.md, "Graph
/// formats").
/// </summary>
internal static class DotGraph
{
    /// <param name="cluster">A cluster whose transition graph has been built.</param>
    /// <param name="all">Whether to include optional actions.</param>
    public static string Write(Cluster cluster, bool all)
    {
        var text = new StringBuilder(" digraph \"g\" {\n");
        PlannedAction[] newestFirst = [.. Enumerable.Reverse(cluster.Actions)];
        var drawn = new HashSet<PlannedAction>();
        foreach (PlannedAction action in newestFirst)
        {
            string? color = ColorOf(action, all);
            if (color is null)
            {
                continue;
            }

            drawn.Add(action);
            string style = action.InGraph ? "bold" : "dashed";
            text.Append($"\"{Name(action)}\" [ style={style} color=\"{color}\" "
                + $"fontcolor=\"{(action.Pseudo ? "orange" : "black")}\"]\n");
        }

        foreach (PlannedAction action in newestFirst.Where(drawn.Contains))
        {
            foreach (PlannedAction first in action.Inputs.Where(r => r.Kinds != OrderKinds.None).Select(r => r.First)
                .Distinct())
            {
                bool input = action.InGraph && action.GraphInputs.Contains(first.Id);
                if (input || drawn.Contains(first))
                {
                    text.Append($"\"{Name(first)}\" -> \"{Name(action)}\" [ style = {(input ? "bold" : "dashed")}]\n");
                }
            }
        }

        return text.Append("}\n").ToString();
    }

    /// <summary>Returns an action's colour, or null if it is not drawn.</summary>
    private static string? ColorOf(PlannedAction action, bool all)
    {
        if (action.InGraph)
        {
            return "green";
        }

        bool unmanaged = action.Resource is { Managed: false };
        if (action.Optional)
        {
            if (all)
            {
                return "blue";
            }

            return null;
        }

        if (!unmanaged)
        {
            return "red";
        }

        if (all)
        {
            return "purple";
        }

        return null;
    }

    private static string Name(PlannedAction a)
    {
        string key = a.Resource?.HistoryId is { } history ? history + a.Key[a.Resource.Id.Length..] : a.Key;
        string node = a.Node is null ? "" : " " + a.Node.Name;
        return a switch
        {
            { IsFencing: true } => $"stonith '{a.Meta.GetValueOrDefault("stonith_action")}'{node}",
            { Task: "cancel" } => $"Cancel {key}{node}",
            { Resource: null, Node: not null } => a.Task + node,
            _ => key + node,
        };
    }
}
