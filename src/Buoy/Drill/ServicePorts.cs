using System.Net;
using Buoy.Cib;
using Buoy.Migrate;
using Buoy.Network;
using Buoy.Setup;

namespace Buoy.Drill;

/// <summary>
/// Finds the TCP ports of a service other than the built-in balancer, from the sockets of this node. The service is a
/// process or a unit that the configuration names, or else a known proxy, web server or DNS server. Other listeners,
/// such as sshd, must get no probes.
/// </summary>
internal static class ServicePorts
{
    public static List<Frontend> Find(IReadOnlyList<CibPrimitive> resources, IPAddress floating)
    {
        HashSet<string> named = [.. resources.SelectMany(static r => r is { Provider: "buoy", Type: "Check" }
                ? $"{r.Value("process")} {r.Value("script")}".Split(' ', '/', '"', '\'') : [r.Type])
            .Concat(OwnService.Units).Select(Plain).Except([""])];
        var processes = Directory.GetDirectories("/proc").Select(Read).OfType<Process>().ToList();
        using var sockets = new SocketTable();
        return Of(p => named.Contains(p.Name) || p.Units.Any(named.Contains)) is [_, ..] found ? found
            : Of(static p => KnownServices.WithoutData(p.Name) is not null);

        List<Frontend> Of(Predicate<Process> isService) => [.. processes.FindAll(isService)
            .SelectMany(p => sockets.ListenersOf(p.Pid).Where(IsReached)
                .Select(l => new Frontend(p.Name, new IPEndPoint(floating, l.EndPoint.Port))))
            .DistinctBy(static f => f.At).OrderBy(static f => f.At.Port)];

        bool IsReached(ListeningAt l) => l.EndPoint.Address.Equals(floating)
            || (floating.AddressFamily == IPAddress.Any.AddressFamily
            ? l.EndPoint.Address.Equals(IPAddress.Any) || (l.EndPoint.Address.Equals(IPAddress.IPv6Any) && !l.OnlyIPv6)
            : l.EndPoint.Address.Equals(IPAddress.IPv6Any));
    }

    private static string Plain(string unit) => Path.GetExtension(unit) == ".service" ? unit[..^8] : unit;

    private static Process? Read(string directory)
    {
        try
        {
            return !int.TryParse(Path.GetFileName(directory), out int pid) ? null
                : new(pid, File.ReadAllText($"{directory}/comm").Trim(), [.. File.ReadAllText($"{directory}/cgroup")
                    .Split('/', '\n').Where(static part => Plain(part) != part).Select(Plain)]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It has exited.
            return null;
        }
    }

    private sealed record Process(int Pid, string Name, string[] Units);
}
