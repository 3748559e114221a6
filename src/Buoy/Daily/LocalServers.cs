using System.Globalization;
using Buoy.Control;
using Buoy.Network;
using Buoy.Service.Verdicts;
using Buoy.Shell.Top;

namespace Buoy.Daily;

/// <param name="Connections">Those that carry a request or a TCP stream.</param>
internal sealed record ListedServer(string Name, string Address, string State, int Connections, string Check)
{
    /// <inheritdoc cref="ServerRow.Tracked"/>
    internal string Tracked { get; init; } = "";

    internal string Backend => Name.Split('/')[0];

    public static ListedServer Read(string line)
    {
        string[] cells = line.Split('\t');
        return new(cells[0], cells[1], cells[2], int.Parse(cells[3], CultureInfo.InvariantCulture), cells[4])
        {
            Tracked = cells.ElementAtOrDefault(5) ?? "",
        };
    }

    public string[] Cells() => [Name, Address, State, $"{Connections}", Check];
}

/// <summary>The servers of this node's built-in balancers. It runs in the daemon, for <c>buoy server</c>.</summary>
internal static class LocalServers
{
    private const int LimitMs = 5000;

    /// <summary>One line for each.</summary>
    /// <param name="names">Each is BACKEND/SERVER or SERVER. None: all.</param>
    public static string List(string[] names) => string.Concat(
        from socket in Sockets()
        let older = OlderConnections(socket)
        from row in Rows(socket, names)
        let connections = row.Sessions + older.GetValueOrDefault(row.Address)
        let server = new ListedServer($"{row.Proxy}/{row.Name}", row.Address, row.State, connections, row.Check)
        select string.Join('\t', server.Cells()) + $"\t{row.Tracked}\n");

    /// <summary>Throws <see cref="IOException"/>, or returns no text.</summary>
    public static string SetState(string[] names, string state)
    {
        var commands = from socket in Sockets()
                       where state is "ready" or "drain" or "maint"
                       from row in Rows(socket, names)
                       select (socket, $"set server {row.Proxy}/{row.Name} state {state}");
        foreach (var (socket, command) in commands)
        {
            if (BalancerState.Call(socket, command, LimitMs)?.Trim() is not "" and var problem)
            {
                throw new IOException($"{command}: {problem ?? "the balancer does not respond"}");
            }
        }

        return "";
    }

    private static string[] Sockets() => Directory.GetFiles(ControlPaths.RunFolder, "balancer-*.sock");

    private static IEnumerable<ServerRow> Rows(string socket, string[] names) =>
        BalancerState.Rows(BalancerState.Call(socket, "show stat", LimitMs) ?? "")
            .Where(row => names is [] || names.Contains(row.Name) || names.Contains($"{row.Proxy}/{row.Name}"));

    /// <summary>By address. The processes from before a reload keep connections that no statistics show.</summary>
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
