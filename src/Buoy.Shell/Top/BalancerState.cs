using System.Net.Sockets;
using System.Text;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Top;

/// <summary>
/// Queries this node's balancer through the stats socket that its configuration names (runtime API, "show stat").
/// </summary>
public static class BalancerState
{
    private const int LimitMs = 300;

    /// <summary>
    /// Returns the statistics rows of the servers. The list is empty if no balancer runs here or it has no socket.
    /// </summary>
    public static IReadOnlyList<ServerRow> Ask(CibDocument cib) => [.. AskAll(cib).Where(r => r.IsServer)];

    /// <summary>Returns all statistics rows, including frontends and backends.</summary>
    public static IReadOnlyList<ServerRow> AskAll(CibDocument cib) =>
        StatCsv.Rows(Run(cib, "show stat") ?? "");

    /// <summary>
    /// Runs a read-only runtime API command and returns the response, or null if no balancer responds.
    /// </summary>
    public static string? Run(CibDocument cib, string command) =>
        Sockets(cib).Select(socket => Call(socket, command)).FirstOrDefault(static text => text is not null);

    /// <summary>The nodes on which a balancer is started.</summary>
    public static IReadOnlyList<string> Places(IEnumerable<ResourceView> primitives) =>
        [.. primitives.Where(static r => r.Agent.EndsWith(":haproxy", StringComparison.Ordinal))
            .SelectMany(static r => r.On).Select(static o => o.Node.Name)];

    /// <summary>
    /// Returns the statistics rows if the health verdict needs them, which is only when a backend is down or clients
    /// are not counted. Otherwise returns an empty list.
    /// </summary>
    public static IReadOnlyList<ServerRow> ForVerdict(ClusterFacts facts)
    {
        var traffic = facts.Membership.Traffic ?? [];
        bool needsRows = traffic.Any(static report => report.Down.Count > 0) || !new ClientFindings(traffic).AreCounted;
        return needsRows ? AskAll(facts.Cib) : [];
    }

    /// <summary>
    /// Sets a server's state: ready, drain or maint. Returns null on success, or else the error message. It acts only
    /// on the balancer whose rows <see cref="Ask"/> returns, because another one may have a server of the same name.
    /// </summary>
    public static string? SetState(CibDocument cib, ServerRow server, string state)
    {
        string problem = "the balancer does not respond";
        static bool Responds(string socket) => Call(socket, "show info") is not null;
        string[]? shown = Balancers(cib).FirstOrDefault(static sockets => sockets.Any(Responds));
        foreach (string socket in shown ?? [])
        {
            problem = Call(socket, $"set server {server.Proxy}/{server.Name} state {state}")?.Trim() ?? problem;
            if (problem.Length == 0)
            {
                return null;
            }
        }

        return problem;
    }

    private static IEnumerable<string> Sockets(CibDocument cib) => Balancers(cib).SelectMany(static each => each);

    /// <summary>Returns the sockets of each balancer.</summary>
    private static IEnumerable<string[]> Balancers(CibDocument cib)
    {
        foreach (XElement p in (cib.Section("resources")?.Descendants("primitive") ?? [])
            .Where(p => p.TypeAttribute == "haproxy"))
        {
            string file = ResourceQueries.Effective(cib, p, "param", "conffile") ?? Catalog.BuiltInAgents.BalancerFile;

            // The daemon also gives each of its balancers a socket, which only root can use.
            string own = Path.Combine(Control.ControlPaths.RunDirectory, $"balancer-{p.Id}.sock");
            yield return SocketOf(file) is { } socket ? [socket, own] : [own];
        }
    }

    private static string? SocketOf(string file)
    {
        try
        {
            return InputFile.ReadLines(file).Select(l => l.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
                .FirstOrDefault(w => w is ["stats", "socket", ['/', ..], ..])?[2];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Sends a command to a stats socket and returns the response, or null if no balancer responds there.
    /// </summary>
    public static string? Call(string path, string command, int limitMs = LimitMs)
    {
        using var s = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        s.SendTimeout = limitMs;
        s.ReceiveTimeout = limitMs;
        try
        {
            s.Connect(new UnixDomainSocketEndPoint(path));
            s.Send(Encoding.UTF8.GetBytes(command + "\n"));
            var text = new StringBuilder();
            byte[] buffer = new byte[65536];
            for (int n; (n = s.Receive(buffer)) > 0;)
            {
                text.Append(Encoding.UTF8.GetString(buffer, 0, n));
            }

            return text.ToString();
        }
        catch (Exception e) when (e is SocketException or ArgumentOutOfRangeException)
        {
            return null;
        }
    }

    /// <summary>The rows of servers in the CSV of "show stat".</summary>
    public static IReadOnlyList<ServerRow> Rows(string csv) => [.. StatCsv.Rows(csv).Where(r => r.IsServer)];
}
