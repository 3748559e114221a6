using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Network.Announcing;

namespace Buoy.Features.Setup;

/// <summary>A router with which the nodes have BGP sessions.</summary>
internal sealed record BgpNeighbour(IPAddress Address, uint As, string? Password = null, bool IsMultihop = false)
{
    /// <summary>The interface, for a link-local address.</summary>
    public string? Interface { get; init; }

    public uint Port { get; init; } = 179;

    /// <summary>The BFD timers, or null without BFD.</summary>
    public BfdTimes? Bfd { get; init; }

    /// <summary>Parses <c>ADDRESS</c> or <c>ADDRESS%INTERFACE</c>.</summary>
    public static BgpNeighbour Parse(string text, uint number) =>
        new(IPAddress.Parse(text.Split('%')[0]), number) { Interface = text.Split('%').ElementAtOrDefault(1) };
}

internal sealed record BfdTimes(uint ReceiveMs, uint SendMs, uint Multiplier);

/// <summary>BIRD's configuration for <c>announce=route</c>: it announces kernel table 198, and accepts no route.
/// </summary>
internal static partial class BirdFile
{
    public const string Path = "/etc/bird/bird.conf", Program = "/usr/sbin/bird";
    public const string Missing = "BIRD is not installed: apt install bird2";

    private const string MarkerComment = "# Written by Buoy";

    /// <summary>Where Debian's packages keep the original of their bird.conf.</summary>
    private static readonly string[] Packaged = ["/usr/share/bird2/bird.conf", "/usr/share/bird3/bird.conf"];

    /// <param name="nodes">The addresses of the nodes that get this file.</param>
    public static string Text(
        uint own, IReadOnlyList<BgpNeighbour> neighbours, IReadOnlyList<IPAddress> nodes, int holdSeconds = 90) => $$"""
        {{MarkerComment}}. Buoy puts each floating IP with announce=route into kernel table {{RouteAnnouncer.Table}}.
        # After a change: birdc configure
        log syslog all;
        {{RouterId(nodes)}}

        protocol device {}

        # The new active node has the lower metric. As the MED it makes the router prefer that node to a dead one.
        filter floating { bgp_med = krt_metric; accept; }

        """ + string.Concat(neighbours.Select(static n => Channel(n.Address)).Distinct().Select(static channel => $$"""

        protocol kernel floating_{{channel}} {
          kernel table {{RouteAnnouncer.Table}};
          learn;
          {{channel}} { import all; export none; };
        }

        """)) + string.Concat(neighbours.Select((n, i) => $$"""

        protocol bgp router{{i + 1}} {
          # Port 179 stays free for another speaker, such as Calico's.
          local port 1179 as {{own}};
          {{string.Join("\n  ", Lines(n, own))}}
          hold time {{holdSeconds}};
          connect delay time 1;
          connect retry time 5;
          error wait time 1, 10;
          {{Channel(n.Address)}} { import none; export filter floating; next hop self; };
        }

        """)) + (neighbours.Any(static n => n.Bfd is not null) ? "\nprotocol bfd {}\n" : "");

    private static IEnumerable<string> Lines(BgpNeighbour n, uint own) => ((string?[])
    [
        $"neighbor {n.Address}{(n.Port == 179 ? "" : $" port {n.Port}")} as {n.As};",
        n.Interface is null ? null : $"interface \"{n.Interface}\";",

        // An iBGP neighbour may be a route reflector, which need not be directly connected.
        n.Interface is null && (n.IsMultihop || (n.As == own && n.Bfd is null)) ? "multihop;" : "direct;",
        n.Password is null ? null : $"password \"{n.Password}\";",
        n.Bfd is { } bfd ? BfdLine(bfd) : null,
    ]).OfType<string>();

    private static string BfdLine(BfdTimes b) =>
        $"bfd {{ min rx interval {b.ReceiveMs} ms; min tx interval {b.SendMs} ms; multiplier {b.Multiplier}; }};";

    /// <summary>
    /// Returns this machine's bird.conf with the router id of the given node. Returns null if the file is missing or
    /// Buoy did not write it.
    /// </summary>
    public static string? For(IPAddress node)
    {
        if (!File.Exists(Path))
        {
            return null;
        }

        string text = File.ReadAllText(Path);
        if (text.StartsWith(MarkerComment, StringComparison.Ordinal))
        {
            return RouterIdLine().Replace(text, RouterId([node]));
        }

        return null;
    }

    /// <summary>
    /// Writes the file and starts BIRD, unless somebody has already configured it. Returns false if systemctl fails.
    /// </summary>
    public static bool Install(string word, string text)
    {
        string? present = File.Exists(Path) ? File.ReadAllText(Path) : null;
        bool isFresh = present is null || Packaged.Where(File.Exists).Select(File.ReadAllText).Contains(present);
        if (!isFresh && present != text)
        {
            Console.WriteLine($"{Path} exists and is left as it is. It needs lines like these:\n{text}");
            return true;
        }

        NodeFiles.Write(Path, System.Text.Encoding.UTF8.GetBytes(text), NodeFiles.Private, group: "bird");
        Console.WriteLine($"wrote {Path}");
        if (!File.Exists(Program) || !MachineSetup.HasSystemd)
        {
            Console.WriteLine(File.Exists(Program) ? "systemd does not run here; start BIRD with: bird" : Missing);
            return true;
        }

        return MachineSetup.Do(word, "enabled bird.service", ["systemctl", "enable", "bird.service"])
            && MachineSetup.Do(word, "started bird.service", ["systemctl", "restart", "bird.service"]);
    }

    /// <summary>
    /// Returns the router id line. Without it BIRD may choose the floating IP, and finds no id on a machine without
    /// IPv4.
    /// </summary>
    private static string RouterId(IReadOnlyList<IPAddress> nodes)
    {
        if (nodes is [var node])
        {
            return $"router id {new IPAddress(node.GetAddressBytes()[^4..])};";
        }

        if (nodes.All(static n => n.AddressFamily == AddressFamily.InterNetwork) && nodes.Count > 0)
        {
            return $"router id from {string.Join(", ", nodes.Select(static n => $"{n}/32"))};";
        }

        return "# On a machine without IPv4, set a number of its own here: router id 0.0.0.1;";
    }

    private static string Channel(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork ? "ipv4" : "ipv6";

    [GeneratedRegex("^router id [0-9.]+;", RegexOptions.Multiline)]
    private static partial Regex RouterIdLine();
}
