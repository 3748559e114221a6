using System.Xml.Linq;
using Buoy.Scheduler.Output;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// What a cluster does after a transition and a simulation does not: cancelled operations, cleaned-up histories and
/// fail counts are gone, pending operations have ended, nodes that were to shut down are down, and a guest that was
/// reset remembers no failure.
/// </summary>
internal static class FinishedWork
{
    /// <summary>Rounds after which a cluster in which everything succeeds must have come to rest.</summary>
    public const int RoundLimit = 10;

    /// <summary>Monitors may run again and again, events are nothing by themselves.</summary>
    public static bool ChangesSomething(Synapse s) => s.Action.Kind != ActionKind.Pseudo
        && s.Action.Task is "start" or "stop" or "promote" or "demote" or "migrate_to" or "migrate_from" or "stonith"
            or "do_shutdown";

    /// <summary>Whether each transition ends, and soon one has nothing to change.</summary>
    public static bool ComesToRest(XElement cib)
    {
        for (int round = 0; round < RoundLimit; round++)
        {
            Transition transition = Scheduler.Compute(cib, WideCib.Now, PosixRegex.Match);
            if (!transition.Synapses.Any(ChangesSomething))
            {
                return true;
            }

            (cib, IReadOnlyList<string> lines) = Simulation.Execute(cib, transition, WideCib.Now);
            if (lines.Any(l => l.Contains("terminated")))
            {
                return false;
            }

            Apply(cib, transition);
        }

        return false;
    }

    public static void Apply(XElement cib, Transition transition)
    {
        cib.Descendants("lrm_rsc_op").Where(o => (string?)o.Attribute("op-status") == "-1").Remove();

        // A node keeps one last result of a resource; made-up histories number theirs.
        cib.Descendants("lrm_resource").Where(r => r.Elements().Any(o => Id(o).EndsWith("_last_0")))
            .Elements().Where(o => Id(o).Split("_last_") is [_, [>= '1' and <= '9', ..]]).Remove();
        foreach (GraphAction action in transition.Synapses.Select(s => s.Action))
        {
            XElement? state = cib.Descendants("node_state")
                .FirstOrDefault(s => (string?)s.Attribute("uname") == action.Node);
            if (state is null)
            {
                continue;
            }

            switch (action.Task)
            {
                case "cancel":
                    state.Descendants("lrm_rsc_op").Where(o => (string?)o.Attribute("operation_key") == action.Key)
                        .Remove();
                    break;
                case "delete":
                    state.Descendants("lrm_resource").Where(r => Names(r, action)).Remove();
                    break;
                case "clear_failcount":
                    Forgive(state, action);
                    break;
                case "stonith" when action.Kind == ActionKind.Pseudo:
                    state.Descendants("lrm_rsc_op").Where(o => Id(o).EndsWith("_last_failure_0")).Remove();
                    state.Elements("transient_attributes").Remove();
                    break;
                case "do_shutdown":
                    state.SetAttributeValue("in_ccm", "false");
                    state.SetAttributeValue("crmd", "offline");
                    state.SetAttributeValue("join", "down");
                    state.SetAttributeValue("expected", "down");
                    state.RemoveNodes();
                    break;
            }
        }
    }

    private static void Forgive(XElement state, GraphAction action)
    {
        foreach (string? name in (string?[])[action.Resource?.Id, action.Resource?.LongId])
        {
            state.Descendants("nvpair").Where(p => name is not null
                && ((string?)p.Attribute("name"))?.Split('#')[0] is { } attribute
                && (attribute == "fail-count-" + name || attribute == "last-failure-" + name)).Remove();
        }

        state.Descendants("lrm_resource").Where(r => Names(r, action)).Elements("lrm_rsc_op")
            .Where(o => ((string?)o.Attribute("id"))?.EndsWith("_last_failure_0", StringComparison.Ordinal) == true)
            .Remove();
    }

    private static string Id(XElement e) => (string?)e.Attribute("id") ?? "";

    private static bool Names(XElement history, GraphAction action) =>
        (string?)history.Attribute("id") is { } id && (id == action.Resource?.Id || id == action.Resource?.LongId);
}
