using System.Net;
using System.Text.RegularExpressions;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Features.Check;

/// <summary>A TCP port that a NAT rule of this node forwards to another host, such as a container.</summary>
internal sealed record PublishedPort(string Port, IPAddress To);

/// <summary>
/// Finds the ports that the node's firewall forwards. Their connections have no socket on the node, so they cannot be
/// drained.
/// </summary>
internal static partial class PublishedPorts
{
    /// <summary>
    /// The commands that list firewall rules. All are run, because each lists only the rules that it can read.
    /// </summary>
    private static readonly string[][] Listings =
    [
        ["/usr/sbin/nft", "--numeric-protocol", "--terse", "list", "ruleset"],
        ["/usr/sbin/iptables-save"], ["/usr/sbin/ip6tables-save"],
    ];

    private const int TimeoutMs = 5000;

    public static List<PublishedPort> OfThisNode(CheckedFiles f) => In(
        string.Join('\n', Listings.Where(static command => File.Exists(command[0]))
            .Select(static command => ShortCommand.Run(command, timeoutMs: TimeoutMs).Output)),
        [.. (f.Resources?.Primitives ?? []).SelectMany(static p => p.Addresses).Select(Parse).OfType<IPAddress>()],
        [.. UdpInterfaces.List().Select(static i => Parse($"{i.Address}")).OfType<IPAddress>()]);

    /// <param name="rules">The rules, as nft or iptables-save prints them.</param>
    /// <param name="own">This node's addresses. A rule that forwards to one of them only changes the port.</param>
    public static List<PublishedPort> In(string rules, IPAddress[] floating, IPAddress[] own) =>
    [
        .. (from rule in rules.Split('\n')
            let to = Parse(Target().Match(rule).Groups["to"].Value)
            where to is not null && IsOtherHost(to, floating, own)
            let port = TcpPort().Match(rule)
            let only = Parse(Destination().Match(rule).Groups["at"].Value)
            where port.Success && (only is null ? floating.Any(ip => ip.AddressFamily == to.AddressFamily)
                : floating.Contains(only))
            select new PublishedPort(port.Groups["port"].Value, to)).Distinct(),
    ];

    private static bool IsOtherHost(IPAddress address, IPAddress[] floating, IPAddress[] own) =>
        !IPAddress.IsLoopback(address) && !own.Contains(address) && !floating.Contains(address);

    private static IPAddress? Parse(string text) => IPAddress.TryParse(text, out var address) ? address : null;

    [GeneratedRegex(@"(\bdnat (ip6? )?to|--to-destination) (\[(?<to>[\da-f:]+)\]|(?<to>\d+(\.\d+){3}|[\da-f:]+))")]
    private static partial Regex Target();

    [GeneratedRegex(@"(\btcp dport|-p tcp .*--dports?) (\{ (?<port>[^}]+) \}|(?<port>[\w,:-]+))")]
    private static partial Regex TcpPort();

    [GeneratedRegex(@"(\bip6? daddr|(?<!!) -d) (?<at>[\da-f.:]+)(/32|/128)? ")]
    private static partial Regex Destination();
}
