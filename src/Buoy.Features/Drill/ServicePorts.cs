using System.Net;
using Buoy.Cib;
using Buoy.Features.Machine;
using Buoy.Network;
using Buoy.Service.Guessing;

namespace Buoy.Features.Drill;

/// <summary>
/// Finds the TCP ports of a service other than the built-in balancer, from the sockets of this node. The service is a
/// process or a unit that the configuration names, or else a known proxy, web server or DNS server. Other listeners,
/// such as sshd, must get no probes.
/// </summary>
internal static class ServicePorts
{
    public static List<Frontend> Find(IReadOnlyList<CibPrimitive> resources, IPAddress floating)
    {
        var named = Names(resources);
        var processes = Directory.GetDirectories("/proc").Select(Read).OfType<Process>().ToList();
        using var sockets = new SocketTable();
        if (Of(p => named.Contains(p.Name) || p.Units.Any(named.Contains)) is [_, ..] found)
        {
            return found;
        }

        return Of(static p => KnownServices.WithoutData(p.Name) is not null);

        List<Frontend> Of(Predicate<Process> isService) =>
            FrontendsAt(floating, [.. processes.FindAll(isService).Select(p => (p.Name, sockets.ListenersOf(p.Pid)))]);
    }

    /// <summary>
    /// Returns the frontends that the processes have at the floating IP. If one process listens there, another that
    /// binds only other addresses is taken for its server and left out.
    /// </summary>
    public static List<Frontend> FrontendsAt(
        IPAddress floating, List<(string Name, IReadOnlyList<ListeningAt> Listeners)> processes)
    {
        var ofAll = PortsAt(floating, [.. processes.SelectMany(static p => p.Listeners)]);
        return [.. processes.SelectMany(p => PortsAt(floating, p.Listeners).Intersect(ofAll)
                .Select(port => new Frontend(p.Name, new IPEndPoint(floating, port))))
            .DistinctBy(static f => f.At).OrderBy(static f => f.At.Port)];
    }

    /// <summary>Returns true if a check or a unit identifies the service, and none of them names HAProxy.</summary>
    public static bool IsAnotherThanHaproxy(IReadOnlyList<CibPrimitive> resources)
    {
        var names = Names(resources);
        bool isNamed = ExternalService.Units.Length > 0
            || names.Any(static n => KnownServices.WithoutData(n) is not null);
        return isNamed && !names.Any(static name => name.Contains("haproxy", StringComparison.Ordinal));
    }

    /// <summary>
    /// The ports that a process has at the floating IP, or will have. One that binds each address of the node, as BIND
    /// does, binds the floating IP only when it arrives.
    /// </summary>
    private static List<int> PortsAt(IPAddress floating, IReadOnlyList<ListeningAt> listeners)
    {
        List<int> reached = [.. listeners.Where(IsReached).Select(static l => l.EndPoint.Port)];
        var own = listeners.Select(static l => l.EndPoint).Where(at => at.AddressFamily == floating.AddressFamily)
            .ToLookup(static at => IPAddress.IsLoopback(at.Address), static at => at.Port);
        return reached.Count > 0 ? reached : [.. own[true].Intersect(own[false])];

        bool IsReached(ListeningAt l)
        {
            var bound = l.EndPoint.Address;
            if (bound.Equals(floating))
            {
                return true;
            }

            if (floating.AddressFamily == IPAddress.Any.AddressFamily)
            {
                return bound.Equals(IPAddress.Any) || (bound.Equals(IPAddress.IPv6Any) && !l.OnlyIPv6);
            }

            return bound.Equals(IPAddress.IPv6Any);
        }
    }

    private static HashSet<string> Names(IReadOnlyList<CibPrimitive> resources) =>
    [
        .. resources.SelectMany(static r =>
                r.IsCheck ? $"{r.Value("process")} {r.Value("script")}".Split(' ', '/', '"', '\'') : [r.Type])
            .Concat(ExternalService.Units).Select(WithoutServiceSuffix).Except([""]),
    ];

    private static string WithoutServiceSuffix(string unit) =>
        Path.GetExtension(unit) == ".service" ? unit[..^8] : unit;

    private static Process? Read(string directory)
    {
        try
        {
            if (!int.TryParse(Path.GetFileName(directory), out int pid))
            {
                return null;
            }

            return new(pid, File.ReadAllText($"{directory}/comm").Trim(), [.. File.ReadAllText($"{directory}/cgroup")
                .Split('/', '\n').Where(static part => WithoutServiceSuffix(part) != part)
                .Select(WithoutServiceSuffix)]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It has exited.
            return null;
        }
    }

    private sealed record Process(int Pid, string Name, string[] Units);
}
