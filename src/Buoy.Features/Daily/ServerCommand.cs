using System.CommandLine;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Relay;
using Buoy.Features.Traffic;
using static Buoy.Features.Daily.DailyTask;

namespace Buoy.Features.Daily;

/// <summary><c>buoy server</c>: the runtime API's <c>set server state</c>, from any node and for all of them.</summary>
internal static class ServerCommand
{
    public static Command Create()
    {
        var json = Json();
        var list = Describe("list", "Lists the servers, with their connections from all nodes. Share, failures and "
            + "time are those of the last five minutes, and 95 % of the clients waited no longer.", "server list");
        list.Add(json);
        list.SetAction(p => Run("server list", task => Print(WithTraffic(task, ListServers(task, [])),
            p.GetValue(json) ? DailyJson.Default.ListListedServer : null,
            ["SERVER", "ADDRESS", "STATE", "CONNECTIONS", "CHECK", "WEIGHT", "SHARE", "FAILED", "TIME"],
            static s => s.Cells())));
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
        names.CompletionSources.Add(static _ => Offer(static task => ListServers(task, []).Select(static s => s.Name)));
        var wait = new Option<bool>("--wait") { Description = "return when it has no connections" };
        var force = Force("also if its backend has no other server up");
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
            command.Add(force);
        }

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
            Warn($"shares, failures and times are not known: {e.Message}");
            return servers;
        }
    }

    private static void Set(DailyTask task, ServerStateRequest order)
    {
        var all = ListServers(task, []);
        var held = task.Daemon.Membership().Sharing?.HeldServers ?? new Dictionary<string, string>();
        var (lines, changed, warnings) = ServerPlan.Of(order, all, held);
        warnings.ForEach(Warn);
        task.HasBegun = true;
        PersistState(task, order, changed, [.. lines.Where(static s => s.IsDnsSlot).Select(static s => s.Name)]);
        SetEverywhere(task, changed, order.State);
        string[] watched = [.. lines.Select(static s => s.Name)];
        if (watched.Length > 0)
        {
            AwaitState(order, () =>
            {
                lines = ListServers(task, watched);
                return Pending(order, lines);
            });
        }

        lines.ForEach(static s => Console.WriteLine($"{s.Name}: {s.State}, {s.Connections} connections"));
        if (order.IsReady)
        {
            foreach (string other in held.Keys.Except(changed))
            {
                Console.WriteLine($"{other} is still taken out");
            }
        }

        // The status still counts the clients of the last seconds as served.
        if (order.IsForced && ServerPlan.EmptiedBackends(watched, all) is [_, ..] emptied)
        {
            Console.WriteLine($"WARNING: no server is left for new clients of {string.Join(", ", emptied)}");
            return;
        }

        task.Finish(settles: false);
    }

    private static void Warn(string text) => Console.Error.WriteLine($"WARNING: {text}");

    /// <param name="slots">
    /// The lines that DNS fills. After a reload they may get other servers, so their state must not survive it.
    /// </param>
    private static void PersistState(DailyTask task, ServerStateRequest order, string[] lines, string[] slots)
    {
        var ring = task.Daemon.Membership();
        string[] lasting = order.IsReady ? lines : [.. lines.Except(slots)];
        if (ring.Sharing?.HeldServers is not null && lasting.Length > 0)
        {
            task.Daemon.Call(ControlCommand.HoldServers, string.Join('\n', lasting), ("state", order.State));
        }

        foreach (string slot in lines.Except(lasting))
        {
            Warn($"DNS decides which server {slot} is, so the next reload or apply ends this state");
        }
    }

    private static void SetEverywhere(DailyTask task, string[] lines, string state)
    {
        // The request goes to every node, because the state of a server on loopback, or of one whose state is not
        // shared, is local to each node.
        foreach (var node in task.Daemon.Membership().Members.Where(static m => m.Present))
        {
            _ = NodeRequests.Ask(task.Daemon, node, $"{NodeRequests.SetState} {string.Join(',', lines)} {state}");
        }
    }

    private static void AwaitState(ServerStateRequest order, Func<string?> pending)
    {
        try
        {
            Await(pending, order.Seconds);
        }
        catch (CibException e) when (order.Waits && e.Status == ControlStatus.Timeout)
        {
            throw new CibException(e.Status, $"{e.Message}\nSome clients, such as a kubelet, never close their "
                + "connection. If yours connect again by themselves, stop the server now");
        }
    }

    private static string? Pending(ServerStateRequest order, List<ListedServer> lines)
    {
        if (order.IsReady)
        {
            var late = lines.Find(s => order.Has(s.Name) && !ServerLines.IsBack(s, lines));
            return late is null ? null : $"{late.Name} to be up; it is {late.State}";
        }

        if (order.Waits && lines.Find(ServerPlan.IsUp) is { } up)
        {
            throw Refusal($"{up.Name} gets clients again, after a reload or another command");
        }

        var busy = lines.Find(s => order.Waits && s.Connections > 0);
        if (busy is null)
        {
            return null;
        }

        return $"{busy.Connections} connections of {busy.Name} to end";
    }

    private static string ListOf(DailyTask task, MemberReport node, string request)
    {
        try
        {
            return NodeRequests.Ask(task.Daemon, node, request);
        }
        catch (CibException e) when (e.Status == ControlStatus.NoPermission)
        {
            throw Refusal("run this as root, because it uses the balancers' sockets on all nodes");
        }
    }

    /// <summary>
    /// Lists the servers with the state that an active node sees, and with the connections of all nodes added up.
    /// </summary>
    private static List<ListedServer> ListServers(DailyTask task, string[] names)
    {
        var ring = task.Daemon.Membership();
        if (ring.Sharing is null)
        {
            throw Refusal("the cluster runs no built-in balancer; use your own service's commands");
        }

        string request = $"{NodeRequests.Servers} {string.Join(',', names)}";
        var lists = ring.Members.Where(static m => m.Present)
            .Select(m => (m.Name, IsActive: ring.Traffic?.Any(t => t.Node == m.Name && t.Ports is not null) == true,
                Text: ListOf(task, m, request))).ToList();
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
