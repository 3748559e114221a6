using System.CommandLine.Completions;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Floor;

/// <summary>Finds the floating IP that a command's argument names.</summary>
internal static class KnownAddresses
{
    public static IEnumerable<string> Completions(CompletionContext _) =>
        DailyTask.Offer(static task => All(task.ReadOverview()).Select(static ip => ip.Address));

    /// <param name="name">An address or a resource, or null for the first floating IP.</param>
    public static FloatingIpSummary? Find(ClusterOverview o, string? name) => All(o).FirstOrDefault(ip =>
        name is null || name == ip.Resource
        || (HostText.AddressOf(name) is { } address && address == HostText.AddressOf(ip.Address)));

    public static string Unknown(ClusterOverview o, string name) => $"there is no floating IP '{name}'; the cluster "
        + $"has {string.Join(", ", All(o).Select(static ip => ip.Address).DefaultIfEmpty("none"))}";

    public static void PrintPlace(FloatingIpSummary ip) =>
        Console.WriteLine($"{ip.Address} is on {string.Join(" and ", ip.Nodes.DefaultIfEmpty("no node"))}");

    /// <summary>Returns all floating IPs, including stopped ones.</summary>
    public static IEnumerable<FloatingIpSummary> All(ClusterOverview o) =>
        from ip in o.Model.FloatingIps.Values
        let nodes = o.Resources.Where(r => r.Name == ip.Id).SelectMany(static r => r.On, static (_, at) => at.Node)
        select new FloatingIpSummary(ip.Id, ip.Address ?? "", [.. nodes.Where(n => n.Online).Select(n => n.Name)]);
}
