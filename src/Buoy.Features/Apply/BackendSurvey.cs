using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Buoy.Shell.Top;

namespace Buoy.Features.Apply;

/// <summary>Asks the active balancers how many servers of each backend are up.</summary>
internal static class BackendSurvey
{
    public const string Request = "backends";
    private const int LimitMs = 2000;

    extension(BackendCounts backend)
    {
        /// <summary>No server is known to be up, but a first check may still find one.</summary>
        public bool IsUndecided => backend is { Up: 0, Pending: > 0 };
    }

    /// <summary>
    /// Returns the balancer's table of counts. Called in the daemon. It also makes the first health checks run sooner.
    /// </summary>
    public static string Serve(string resource) => BalancerState.Call(
        Path.Combine(ControlPaths.RunDirectory, $"balancer-{resource}.sock"), "check backends", LimitMs) ?? "";

    /// <summary>
    /// Asks the nodes that run a balancer for their counts. A node that does not respond is left out.
    /// </summary>
    public static List<BackendCounts> Ask(ControlConnection daemon, ClusterOverview o, string resource) =>
        [.. ActiveNodes(o, resource).SelectMany(node => Ask(daemon, node, resource))];

    public static IEnumerable<MemberReport> ActiveNodes(ClusterOverview o, string resource)
    {
        var active = ResourceQueries.NodesOf(o.View, resource).ToList();
        return o.Facts.Membership.Members.Where(node => node.Present && active.Contains(node.Name));
    }

    private static IEnumerable<BackendCounts> Ask(ControlConnection daemon, MemberReport node, string resource)
    {
        try
        {
            string table = NodeRequests.Ask(daemon, node, $"{Request} {resource}");
            return from line in table.StartsWith('#') ? table.Split('\n').Skip(1) : []
                   let cells = line.Split(' ')
                   where cells is [_, _, _, _, not ""]
                   select new BackendCounts(
                       node.Name, cells[0], Number(cells[1]), Number(cells[2]), Number(cells[3]), Number(cells[4]));
        }
        catch (CibException)
        {
            return [];
        }

        static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
    }
}
