using System.Diagnostics;
using Buoy.Balancer.Health;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Shell.Cluster;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Daily;

/// <summary>Reads and sets the states of servers on all nodes. Throws <see cref="CibException"/>.</summary>
/// <param name="patience">For how long a request is repeated while a node fails or the floating IP moves.</param>
internal sealed class ServerControl(DailyTask task, TimeSpan patience = default)
{
    private const int RetryMs = 500;

    /// <summary>The state of each line that is taken out.</summary>
    public IReadOnlyDictionary<string, string> Held() =>
        Ask(static daemon => daemon.Membership().Sharing?.HeldServers ?? new Dictionary<string, string>());

    /// <inheritdoc cref="SharingReport.HeldStamps"/>
    public IReadOnlyDictionary<string, long> HeldStamps() =>
        Ask(static daemon => daemon.Membership().Sharing?.HeldStamps ?? new Dictionary<string, long>());

    /// <summary>
    /// Lists the servers with the state that an active node sees, and with the connections of all nodes added up.
    /// </summary>
    public List<ListedServer> List(params string[] names) => Ask(daemon => List(daemon, names));

    /// <summary>Sets the state, and waits as the order asks. Returns the lines that lead to the servers.</summary>
    /// <param name="guard">It is called after any wait for checks, and prevents the change by throwing.</param>
    public List<ListedServer> Set(ServerStateRequest order, ServerPlan plan, Action? guard = null)
    {
        var (lines, changed, warnings) = plan;
        warnings.ForEach(Warn);
        task.HasBegun = true;
        if (order is { IsReady: true, IsForced: false })
        {
            AwaitFreshChecks(order, plan);
        }

        guard?.Invoke();
        string[] slots = [.. lines.Where(static s => s.IsDnsSlot).Select(static s => s.Name)];
        string[] lasting = order.IsReady ? changed : [.. changed.Except(slots)];
        _ = Ask(daemon => SetEverywhere(daemon, changed, lasting, order.State));
        foreach (string slot in changed.Except(lasting))
        {
            Warn($"DNS decides which server {slot} is, so the next reload or apply ends this state");
        }

        string[] watched = [.. lines.Select(static s => s.Name)];
        if (watched.Length > 0)
        {
            AwaitState(order, () =>
            {
                lines = List(watched);
                return Pending(order, lines);
            });
        }

        return lines;
    }

    public List<ListedServer> Set(ServerStateRequest order) => Set(order, ServerPlan.Of(order, List(), Held()));

    public static void Warn(string text) => Console.Error.WriteLine($"WARNING: {text}");

    /// <param name="lasting">
    /// The lines whose state is stored. One that DNS fills is not among them, because a reload may refill it.
    /// </param>
    private static bool SetEverywhere(ControlConnection daemon, string[] lines, string[] lasting, string state)
    {
        var ring = daemon.Membership();
        if (ring.Sharing?.HeldServers is not null && lasting.Length > 0)
        {
            daemon.Call(ControlCommand.HoldServers, string.Join('\n', lasting), ("state", state));
        }

        // An empty list of names would mean all servers.
        if (lines.Length == 0)
        {
            return false;
        }

        // The request goes to every node, because the state of a server on loopback, or of one whose state is not
        // shared, is local to each node.
        foreach (var node in ring.Members.Where(static m => m.Present))
        {
            _ = NodeRequests.Ask(daemon, node, $"{NodeRequests.SetState} {string.Join(',', lines)} {state}");
        }

        return true;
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
                + "connection. If yours connect again by themselves, stop the server now"
                + (order.State == "drain" ? ". buoy server maint sends the clients that stick to it elsewhere" : ""));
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
        return busy is null ? null : $"{busy.Connections} connections of {busy.Name} to end";
    }

    private static bool IsActive(MembershipReport ring, MemberReport node) =>
        ring.Traffic?.Any(t => t.Node == node.Name && t.Ports is not null) == true;

    private static string AskNode(ControlConnection daemon, MemberReport node, string request)
    {
        try
        {
            return NodeRequests.Ask(daemon, node, request);
        }
        catch (CibException e) when (e.Status == ControlStatus.NoPermission)
        {
            throw Refusal("run this as root, because it uses the balancers' sockets on all nodes");
        }
    }

    private static List<ListedServer> List(ControlConnection daemon, string[] names)
    {
        var ring = daemon.Membership();
        if (ring.Sharing is null)
        {
            throw Refusal("the cluster runs no built-in balancer; use your own service's commands");
        }

        string request = $"{NodeRequests.Servers} {string.Join(',', names)}";
        var lists = ring.Members.Where(static m => m.Present)
            .Select(m => (m.Name, IsActive: IsActive(ring, m), Text: AskNode(daemon, m, request))).ToList();
        if (names.Length > 0 && lists.Find(static l => l is { IsActive: true, Text: "" }).Name is { } silent)
        {
            throw Refusal($"the balancer on {silent} does not report {names[0]}");
        }

        return
        [
            .. from list in lists.OrderByDescending(static l => l.IsActive)
               from line in list.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
               let server = ListedServer.Read(line) with { Node = list.Name }
               group server by server.Name into same
               select same.First() with
               {
                   Connections = same.Sum(static s => s.Connections),
                   Arrivals = same.Sum(static s => s.Counts.Requests),
               },
        ];
    }

    /// <summary>Asks the active nodes, because theirs is the way that clients take. Without one, it asks all.</summary>
    private static List<FreshResult> FreshResults(ControlConnection daemon, List<ListedServer> lines, Stopwatch clock)
    {
        var ring = daemon.Membership();
        var present = ring.Members.Where(static m => m.Present).ToList();
        var active = present.FindAll(node => IsActive(ring, node));
        string names = string.Join(',', lines.Select(static s => s.Name));
        return
        [
            .. from node in active.Count > 0 ? active : present
               let request = $"{NodeRequests.CheckServers} {names} {clock.ElapsedMilliseconds}"
               from line in AskNode(daemon, node, request).Split('\n', StringSplitOptions.RemoveEmptyEntries)
               select FreshResult.Read(line),
        ];
    }

    /// <summary>The server's state may date from before its restart, so it stays out until new checks pass.</summary>
    private void AwaitFreshChecks(ServerStateRequest order, ServerPlan plan)
    {
        var lines = plan.Lines.FindAll(line => plan.Changed.Contains(line.Name));
        if (lines.Count == 0)
        {
            return;
        }

        var clock = Stopwatch.StartNew();
        try
        {
            Await(() => ServerLines.AwaitedCheck(order, lines, Ask(d => FreshResults(d, lines, clock))), order.Seconds);
        }
        catch (CibException e) when (e.Status == ControlStatus.Timeout)
        {
            throw new CibException(e.Status, $"{e.Message}\nIts state is unchanged, so if it was taken out, it stays "
                + "out. buoy server ready --force brings it back without these checks");
        }
    }

    private T Ask<T>(Func<ControlConnection, T> request)
    {
        var clock = Stopwatch.StartNew();
        for (bool isFirst = true; ; isFirst = false)
        {
            // The task's own connection may have ended with a restart of the daemon.
            using var own = patience > TimeSpan.Zero ? new DailyTask() : null;
            try
            {
                return request((own ?? task).Daemon);
            }
            catch (CibException e) when (task.HasBegun && clock.Elapsed < patience)
            {
                if (isFirst)
                {
                    Console.WriteLine($"waiting for the cluster: {e.Message}");
                }

                Thread.Sleep(RetryMs);
            }
        }
    }
}

/// <summary>One balancer's reply to <c>check server</c>.</summary>
internal sealed record FreshResult(string Name, FreshVerdict Verdict, string Status)
{
    /// <summary>Any other reply, as that of a balancer that lacks the server, proves nothing.</summary>
    public static FreshResult Read(string line)
    {
        string[] cells = line.Split('\t', 2);
        string[] reply = cells[^1].Split(' ', 2);
        return Enum.TryParse(reply[0], out FreshVerdict verdict)
            ? new(cells[0], verdict, reply[^1])
            : new(cells[0], FreshVerdict.Pending, cells[^1]);
    }
}
