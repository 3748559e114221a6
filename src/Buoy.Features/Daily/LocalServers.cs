using System.Globalization;
using Buoy.Control;
using Buoy.Network;
using Buoy.Service.Verdicts;
using Buoy.Shell.Top;

namespace Buoy.Features.Daily;

/// <summary>What a server's clients have got, by the counters of one balancer.</summary>
/// <param name="Failed">Responses with 5xx, and requests that the server has not responded to.</param>
/// <param name="Refused">Responses with 4xx.</param>
internal readonly record struct ServerCounts(long Requests, long Failed, long Refused)
{
    public static ServerCounts operator +(ServerCounts a, ServerCounts b) =>
        new(a.Requests + b.Requests, a.Failed + b.Failed, a.Refused + b.Refused);

    public static ServerCounts operator -(ServerCounts a, ServerCounts b) =>
        new(a.Requests - b.Requests, a.Failed - b.Failed, a.Refused - b.Refused);
}

/// <param name="Connections">The number of connections that carry a request or a TCP stream.</param>
internal sealed record ListedServer(string Name, string Address, string State, int Connections, string Check)
{
    /// <summary>Null from a node of the last release.</summary>
    public int? Weight { get; init; }

    /// <summary>Its part of its backend's requests in the last five minutes. Null if there were none.</summary>
    public double? Share { get; init; }

    /// <summary>In those minutes, as <see cref="Failed"/> and <see cref="P95Ms"/>. TCP connections count too.</summary>
    public long Requests { get; init; }

    public long Failed { get; init; }

    public long? P95Ms { get; init; }

    /// <inheritdoc cref="ServerRow.Tracked"/>
    internal string Tracked { get; init; } = "";

    /// <summary>Whether it is one of several server lines that are filled with the addresses of one DNS name.</summary>
    internal bool IsDnsSlot { get; init; }

    internal bool IsBackup { get; init; }

    /// <summary>The node whose balancer has reported it.</summary>
    internal string Node { get; init; } = "";

    internal ServerCounts Counts { get; init; }

    /// <summary>The requests that the balancers of all nodes have sent it.</summary>
    internal long Arrivals { get; init; }

    /// <summary>Whether it is in maintenance or drains.</summary>
    internal bool IsOut => State.Split(' ')[0] is "MAINT" or "DRAIN";

    internal bool TakesClients => ServerPlan.IsUp(this) && Weight != 0;

    internal string Backend => Name.Split('/')[0];

    public static ListedServer Read(string line)
    {
        string[] cells = line.Split('\t');
        return new(cells[0], cells[1], cells[2], int.Parse(cells[3], CultureInfo.InvariantCulture), cells[4])
        {
            Tracked = cells.ElementAtOrDefault(5) ?? "", IsDnsSlot = cells.ElementAtOrDefault(6) == bool.TrueString,
            Weight = int.TryParse(cells.ElementAtOrDefault(7), out int weight) ? weight : null,
            IsBackup = cells.ElementAtOrDefault(8) == bool.TrueString, Counts = new(Count(9), Count(10), Count(11)),
        };

        long Count(int cell) => long.TryParse(cells.ElementAtOrDefault(cell), out long count) ? count : 0;
    }

    public string[] Cells() =>
    [
        Name, Address, State, $"{Connections}", Check == "" ? "-" : Check, $"{Weight}",
        Share is { } share ? $"{100 * share:0}%" : "-", $"{Failed}/{Requests}", P95Ms is { } ms ? $"{ms}ms" : "-",
    ];

    /// <summary>Adds what the clients of each server have got.</summary>
    public static List<ListedServer> WithTraffic(List<ListedServer> servers, TrafficAnswer traffic)
    {
        var counted = traffic.Servers.ToDictionary(static server => server.Name);
        var backends = traffic.Servers.ToLookup(static server => server.Name.Split('/')[0], server => server.Total)
            .ToDictionary(static backend => backend.Key, static backend => backend.Sum());
        return servers.ConvertAll(server =>
        {
            var own = counted.GetValueOrDefault(server.Name);
            return server with
            {
                Share = backends.TryGetValue(server.Backend, out long all) ? (double)(own?.Total ?? 0) / all : null,
                Requests = own?.Total ?? 0,
                Failed = own?.Failed ?? 0,
                P95Ms = own?.P95Ms,
            };
        });
    }
}

/// <summary>The servers of this node's built-in balancers. It runs in the daemon, for <c>buoy server</c>.</summary>
internal static class LocalServers
{
    private const int LimitMs = 5000;

    /// <summary>Returns one line for each server.</summary>
    /// <param name="names">The servers, each as BACKEND/SERVER or SERVER. An empty array means all.</param>
    public static string List(string[] names) => string.Concat(
        from socket in Sockets()
        let older = OlderConnections(socket)
        let slots = DnsSlots(socket)
        from row in Rows(socket, names)
        let connections = row.Sessions + older.GetValueOrDefault(row.Address)
        let name = $"{row.Proxy}/{row.Name}"
        select $"{name}\t{row.Address}\t{row.State}\t{connections}\t{row.Check}\t{row.Tracked}\t"
            + $"{slots.Contains(name)}\t{row.Weight}\t{row.IsBackup}\t{row.Requests}\t"
            + $"{(row.Http5xx ?? 0) + row.ServerErrors}\t{row.Http4xx}\n");

    /// <summary>Returns a <see cref="FreshResult"/> for each server.</summary>
    /// <param name="ms">Only checks that began within this time count.</param>
    public static string Check(string[] names, uint ms) => string.Concat(
        from socket in Sockets()
        from row in Rows(socket, names)
        let name = $"{row.Proxy}/{row.Name}"
        let reply = BalancerState.Call(socket, $"check server {name} {ms}", LimitMs) ?? "the balancer does not respond"
        select $"{name}\t{reply.Split('\n')[0]}\n");

    /// <summary>
    /// Sets the servers' state and returns an empty string. Throws <see cref="IOException"/> if a balancer refuses or
    /// does not respond.
    /// </summary>
    public static string SetState(string[] names, string state)
    {
        var commands = from socket in Sockets()
                       where state is "ready" or "drain" or "maint"
                       from row in Rows(socket, names)
                       select (socket, $"set server {row.Proxy}/{row.Name} state {state}");
        foreach (var (socket, command) in commands)
        {
            string? problem = BalancerState.Call(socket, command, LimitMs)?.Trim();
            if (problem != "")
            {
                throw new IOException($"{command}: {problem ?? "the balancer does not respond"}");
            }
        }

        return "";
    }

    private static string[] Sockets() => Directory.GetFiles(ControlPaths.RunDirectory, "balancer-*.sock");

    private static IEnumerable<ServerRow> Rows(string socket, string[] names) =>
        BalancerState.Rows(BalancerState.Call(socket, "show stat", LimitMs) ?? "")
            .Where(row => names is [] || names.Contains(row.Name) || names.Contains($"{row.Proxy}/{row.Name}"));

    private static HashSet<string> DnsSlots(string socket)
    {
        const int Backend = 1, Server = 3, Address = 4, HostName = 17, Port = 18, SrvRecord = 19;
        string state = BalancerState.Call(socket, "show servers state", LimitMs) ?? "";
        var slots = from line in state.Split('\n')
                    let cells = line.Split(' ')
                    where cells.Length > SrvRecord && cells[0] != "#"
                    group cells by (cells[Backend], Host: cells[HostName], cells[Port]) into same
                    let isOneServer = same.Count() == 1 || same.Select(static c => c[Address]).Distinct().ToList()
                        is [not ("-" or "0.0.0.0")]
                    from cells in same
                    where cells[SrvRecord] != "-" || (same.Key.Host != "-" && !isOneServer)
                    select $"{cells[Backend]}/{cells[Server]}";
        return [.. slots];
    }

    /// <summary>
    /// Counts, by server address, the connections of the processes from before a reload. No statistics show these.
    /// </summary>
    private static Dictionary<string, int> OlderConnections(string socket)
    {
        string list = Path.ChangeExtension(socket, "workers");
        if (!File.Exists(list) || File.ReadAllLines(list) is not [_, _, ..] pids)
        {
            return [];
        }

        using var table = new SocketTable();
        return table.PeersOf(pids.Skip(1).Select(static pid => int.Parse(pid, CultureInfo.InvariantCulture)))
            .CountBy(static peer => $"{peer}").ToDictionary();
    }
}
