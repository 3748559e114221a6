using System.CommandLine;
using static Buoy.Daily.DailyTask;

namespace Buoy.Daily;

/// <summary><c>buoy server</c>: the runtime API's <c>set server state</c>, from any node and for all of them.</summary>
internal static class ServerCommand
{
    public static Command Create()
    {
        var json = Json();
        var list = Describe("list", "Lists the servers, with their connections from all nodes.", "server list");
        list.Add(json);
        list.SetAction(p => Run("server list", task => Print(Ask(task, []),
            p.GetValue(json) ? DailyJson.Default.ListListedServer : null,
            ["SERVER", "ADDRESS", "STATE", "CONNECTIONS", "CHECK"], static s => s.Cells())));
        return new("server", $"Takes servers out of the built-in balancer, and brings them back. {ExitCodes}")
        {
            list,
            Setter("drain", "Sends a server no new clients. Those that stick to it stay.", " --wait"),
            Setter("maint", "Sends a server nothing new, not even health checks.", ""),
            Setter("ready", "Brings a server back, and waits until it is up.", ""),
        };
    }

    private static Command Setter(string state, string text, string example)
    {
        var names = new Argument<string[]>("server")
        {
            Description = "BACKEND/SERVER, or SERVER for that name in all backends", Arity = ArgumentArity.OneOrMore,
            HelpName = "server",
        };
        names.CompletionSources.Add(static _ => Offer(static task => Ask(task, []).Select(static s => s.Name)));
        var wait = new Option<bool>("--wait") { Description = "return when it has no connections" };
        var force = Force("also if its backend has no other server up");
        var timeout = new Option<ushort>("--timeout")
        {
            Description = "time limit of the wait", HelpName = "SECONDS",
            DefaultValueFactory = _ => (ushort)(state == "ready" ? 60 : 600),
        };
        var command = Describe(state, text, $"server {state} web/web1{example}");
        command.Add(names);
        command.Add(timeout);
        if (state != "ready")
        {
            command.Add(wait);
            command.Add(force);
        }

        command.SetAction(p => Run($"server {state}", task =>
            Set(task, p.GetValue(names)!, state, p.GetValue(wait), p.GetValue(force), p.GetValue(timeout))));
        return command;
    }

    private static bool IsUp(ListedServer server) => server.State is ['U', 'P', ..] or "no check";

    private static string BackendOf(ListedServer server) => server.Name.Split('/')[0];

    private static void Set(DailyTask task, string[] names, string state, bool waits, bool force, int seconds)
    {
        static bool IsNamed(ListedServer s, string name) => s.Name == name || s.Name.Split('/')[1] == name;
        var all = Ask(task, []);
        if (Array.Find(names, name => !all.Exists(s => IsNamed(s, name))) is { } unknown)
        {
            throw Refusal(Unknown("server", unknown, all.ConvertAll(static s => s.Name)));
        }

        var up = all.Where(IsUp).ToLookup(s => Array.Exists(names, name => IsNamed(s, name)), BackendOf);
        if (state != "ready" && !force && up[true].Except(up[false]).FirstOrDefault() is { } empty)
        {
            throw Refusal($"the backend {empty} would have no server for new clients. If you want that: --force");
        }

        // Each node gets it, because a server on loopback, or one without shared state, is each node's own.
        task.HasBegun = true;
        foreach (var node in task.Daemon.Membership().Members.Where(static m => m.Present))
        {
            _ = NodeRequests.Ask(task.Daemon, node, $"{NodeRequests.SetState} {string.Join(',', names)} {state}");
        }

        List<ListedServer> servers = [];
        Await(() => (servers = Ask(task, names)).Select(Pending).OfType<string>().FirstOrDefault(), seconds);
        servers.ForEach(static s => Console.WriteLine($"{s.Name}: {s.State}, {s.Connections} connections"));
        task.Finish(settles: false);

        string? Pending(ListedServer s)
        {
            if (state == "ready")
            {
                // A server leaves maintenance as "UP 1/3", before its first check.
                return s.State is "UP" or "no check" ? null : $"{s.Name} to be up; it is {s.State}";
            }

            if (waits && IsUp(s))
            {
                throw Refusal($"{s.Name} gets clients again, after a reload or another command");
            }

            return waits && s.Connections > 0 ? $"{s.Connections} connections of {s.Name} to end" : null;
        }
    }

    /// <summary>With the state that an active node sees.</summary>
    private static List<ListedServer> Ask(DailyTask task, string[] names)
    {
        var ring = task.Daemon.Membership();
        if (ring.Sharing is null)
        {
            throw Refusal("the cluster runs no built-in balancer; use your own service's commands");
        }

        string request = $"{NodeRequests.Servers} {string.Join(',', names)}";
        var lists = ring.Members.Where(static m => m.Present)
            .Select(m => (m.Name, IsActive: ring.Traffic?.Any(t => t.Node == m.Name && t.Ports is not null) == true,
                Text: NodeRequests.Ask(task.Daemon, m, request))).ToList();
        if (names.Length > 0 && lists.Find(static l => l is { IsActive: true, Text: "" }).Name is { } silent)
        {
            throw Refusal($"the balancer on {silent} does not report {names[0]}");
        }

        return
        [
            .. from list in lists.OrderByDescending(static l => l.IsActive)
               from server in list.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(ListedServer.Read)
               group server by server.Name into same
               select same.First() with { Connections = same.Sum(static s => s.Connections) },
        ];
    }
}
