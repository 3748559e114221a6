using System.CommandLine;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Features.Traffic;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Daily;

/// <summary><c>buoy server</c>: the runtime API's <c>set server state</c>, from any node and for all of them.</summary>
internal static class ServerCommand
{
    /// <param name="edits">The commands that change haproxy.cfg.</param>
    public static Command Create(params Command[] edits)
    {
        var json = Json();
        var list = Describe("list", "Lists the servers, with their connections from all nodes. Share, failures and "
            + "time are those of the last five minutes, and 95 % of the clients waited no longer.", "server list");
        list.Add(json);
        list.SetAction(p => Run("server list", task => Print(WithTraffic(task, new ServerControl(task).List()),
            p.GetValue(json) ? DailyJson.Default.ListListedServer : null,
            ["SERVER", "ADDRESS", "STATE", "CONNECTIONS", "CHECK", "WEIGHT", "SHARE", "FAILED", "TIME"],
            static s => s.Cells())));
        var root = new Command("server", "Takes servers out of the built-in balancer and brings them back, or changes "
            + $"their lines in haproxy.cfg. {ExitCodes}")
        {
            list,
            Setter("drain", "Sends a server no new clients. Those that stick to it stay.", " --wait"),
            Setter("maint", "Sends a server nothing new, not even health checks.", ""),
            Setter("ready", "Brings a server back once it has passed checks that began after this command.", ""),
        };
        Array.ForEach(edits, root.Add);
        return root;
    }

    public static IEnumerable<string> OfferServers() =>
        Offer(static task => new ServerControl(task).List().Select(static s => s.Name));

    public static IEnumerable<string> OfferBackends() =>
        Offer(static task => new ServerControl(task).List().Select(static s => s.Backend).Distinct());

    private static Command Setter(string state, string text, string example)
    {
        var names = new Argument<string[]>("server")
        {
            Description = "BACKEND/SERVER, or SERVER for that name in all backends", Arity = ArgumentArity.OneOrMore,
            HelpName = "server",
        };
        names.CompletionSources.Add(static _ => OfferServers());
        var wait = new Option<bool>("--wait") { Description = "return when it has no connections" };
        var force =
            Force(state == "ready" ? "at once, without new checks" : "also if its backend has no other server up");
        var only = new Option<bool>("--only") { Description = "leave out other lines with the same address and port" };
        var timeout = new Option<ushort>("--timeout")
        {
            Description = "time limit of the wait", HelpName = "SECONDS",
            DefaultValueFactory = _ => (ushort)(state == "ready" ? 60 : 600),
        };
        var command = Describe(state, text, $"server {state} web/web1{example}");
        command.Add(names);
        command.Add(timeout);
        command.Add(only);
        if (state != "ready")
        {
            command.Add(wait);
        }

        command.Add(force);
        command.SetAction(p => Run($"server {state}", task => Set(task, new(
            p.GetValue(names)!, state, p.GetValue(only), p.GetValue(wait), p.GetValue(force), p.GetValue(timeout)))));
        return command;
    }

    /// <summary>A store that fails must not keep a deployment from its list.</summary>
    private static List<ListedServer> WithTraffic(DailyTask task, List<ListedServer> servers)
    {
        var now = DateTimeOffset.Now;
        try
        {
            var traffic = TrafficClient.Ask(task.Daemon, new(now.AddMinutes(-5), now) { WithServers = true });
            return ListedServer.WithTraffic(servers, traffic);
        }
        catch (CibException e)
        {
            ServerControl.Warn($"shares, failures and times are not known: {e.Message}");
            return servers;
        }
    }

    private static void Set(DailyTask task, ServerStateRequest order)
    {
        var servers = new ServerControl(task);
        var all = servers.List();
        var held = servers.Held();
        var plan = ServerPlan.Of(order, all, held);
        var lines = servers.Set(order, plan);
        lines.ForEach(static s => Console.WriteLine($"{s.Name}: {s.State}, {s.Connections} connections"));
        if (order.IsReady)
        {
            foreach (string other in held.Keys.Except(plan.Changed))
            {
                Console.WriteLine($"{other} is still taken out");
            }
        }

        // The status still counts the clients of the last seconds as served.
        var emptied = ServerPlan.EmptiedBackends(lines.Select(static s => s.Name), all);
        if (order is { IsForced: true, IsReady: false } && emptied.Count > 0)
        {
            Console.WriteLine($"WARNING: no server is left for new clients of {string.Join(", ", emptied)}");
            return;
        }

        task.Finish(settles: false);
    }
}
