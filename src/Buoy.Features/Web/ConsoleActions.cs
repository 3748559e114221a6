using Buoy.Cib;
using Buoy.Features.Daily;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;
using Buoy.Shell;
using Buoy.Shell.Top;

namespace Buoy.Features.Web;

/// <summary>
/// The console's buttons. They plan with the code of <c>buoy server</c> and <c>buoy node</c>, so they refuse the same.
/// They do not wait for the result, because the page shows it.
/// </summary>
internal static class ConsoleActions
{
    private static readonly WebReply Unknown =
        new("404 Not Found", "there is no such action, node, resource or server\n");

    public static WebReply Run(string[] words)
    {
        ClusterOverview overview;
        try
        {
            overview = OverviewPanel.Ask();
        }
        catch (CibException e)
        {
            return new("503 Service Unavailable", e.Message + "\n");
        }

        try
        {
            return Dispatch(overview, words);
        }
        catch (CibException e)
        {
            string refusal = $"buoy {words[0]} {words[1]}: {e.Message}";
            Console.WriteLine(refusal);
            return new("409 Conflict", refusal + "\n");
        }
    }

    private static WebReply Dispatch(ClusterOverview o, string[] words) => words switch
    {
        ["server", "ready" or "drain" or "maint", _, _, ..] => SetServers(o, words[1], words[2..]),
        ["node", "standby" or "online", var node] when o.View.Nodes.Any(n => n.Name == node) => SetNode(words[1], node),
        ["resource", "cleanup", var id] when o.Resources.Any(r => r.Id == id) => RunCrm(words),
        _ => Unknown,
    };

    /// <param name="pairs">Pairs of a backend's name and a server's name.</param>
    private static WebReply SetServers(ClusterOverview o, string state, string[] pairs)
    {
        var rows = BalancerState.Ask(o.Facts.Cib).ToLookup(static row => $"{row.Proxy}/{row.Name}");
        string[] names = [.. pairs.Chunk(2).Select(static pair => string.Join('/', pair))];
        if (!names.All(rows.Contains))
        {
            return Unknown;
        }

        List<ListedServer> all =
        [
            .. from same in rows
               let row = same.First()
               select new ListedServer(same.Key, row.Address, row.State, row.Sessions, row.Check)
               {
                   Tracked = row.Tracked,
               },
        ];
        var held = o.Facts.Membership.Sharing?.HeldServers ?? new Dictionary<string, string>();
        var plan = ServerPlan.Of(new(names, state), all, held);
        foreach (string line in plan.Changed)
        {
            string? problem = BalancerState.SetState(o.Facts.Cib, rows[line].First(), state);
            Console.WriteLine($"set server {line} state {state}: {problem ?? "done"}");
            if (problem is not null)
            {
                return new("409 Conflict", problem + "\n");
            }
        }

        return new("200 OK", string.Concat(plan.Warnings.Select(static warning => $"WARNING: {warning}\n")));
    }

    private static WebReply SetNode(string word, string node)
    {
        using var task = new DailyTask();
        task.Submit(word == "standby" ? NodeCommand.PlanStandby(task.ReadWhenIdle(), node, force: false).Draft
            : NodeCommand.PlanOnline(task.ReadOverview(), node));
        Console.WriteLine($"buoy node {word} {node}: done");
        return new("200 OK", "");
    }

    private static WebReply RunCrm(string[] words)
    {
        using var output = new StringWriter();
        int status = Crm.Run(words, TextReader.Null, output, output);
        Console.WriteLine($"crm {string.Join(' ', words)}: exit code {status}");
        return status == 0 ? new("200 OK", "") : new("409 Conflict", output.ToString());
    }
}
