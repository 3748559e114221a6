using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Buoy.Features.Setup;

namespace Buoy.Features.Migrate;

/// <summary>kube-vip's BGP settings as a configuration of BIRD.</summary>
/// <param name="find">Returns the setting with a name, or null if it is missing or empty.</param>
internal sealed partial class KubeVipBgp(Func<string, KubeVipSetting?> find, Func<string, bool> isOn)
{
    /// <summary>
    /// The settings that need no report. The router id is the node's address, and BIRD sends keepalives at a third of
    /// the hold time.
    /// </summary>
    public static readonly string[] Covered =
    [
        "bgp_enable", "bgp_as", "bgp_peers", "bgp_peeraddress", "bgp_peeras", "bgp_peerpass", "bgp_multihop",
        "bgp_hold_time", "bgp_keepalive_interval", "bgp_routerid", "bgp_routerinterface",
    ];

    private const uint DefaultAs = 65_000, DefaultHoldSeconds = 30;

    /// <exception cref="FormatException">A setting is wrong, or an address has no neighbour of its family.</exception>
    public string BirdConf(IReadOnlyList<IPAddress> addresses, IReadOnlyList<IPAddress> nodes)
    {
        List<BgpNeighbour> neighbours = [];
        if (find("bgp_peers") is { } list)
        {
            var peers = list.Value!.Split(',', StringSplitOptions.TrimEntries).Except([""]);
            neighbours.AddRange(peers.Select(t => Listed(list, t)));
        }

        if (find("bgp_peeraddress") is { } one)
        {
            var password = find("bgp_peerpass");
            neighbours.Add(new(Address(one, one.Value!), Number("bgp_peeras", DefaultAs, uint.MaxValue),
                Password(password, password?.Value), isOn("bgp_multihop")));
        }

        if (addresses.FirstOrDefault(a => neighbours.TrueForAll(n => n.Address.AddressFamily != a.AddressFamily))
            is { } alone)
        {
            throw new FormatException($"{alone} has no BGP neighbour of its family: expected one in bgp_peers");
        }

        return BirdFile.Text(Number("bgp_as", DefaultAs, uint.MaxValue),
            [.. neighbours.DistinctBy(static n => n.Address)], nodes,
            (int)Math.Max(3, Number("bgp_hold_time", DefaultHoldSeconds, ushort.MaxValue)));
    }

    /// <summary>The value is left out of messages: it may hold a password.</summary>
    private static FormatException Wrong(KubeVipSetting s, string expected) =>
        new($"line {s.Line}: {s.Name}: expected {expected}");

    private static BgpNeighbour Listed(KubeVipSetting s, string text)
    {
        if (Peer().Match(text) is not { Success: true } m)
        {
            throw Wrong(s, "ADDRESS:AS:PASSWORD:MULTIHOP:PORT::BFD for each neighbour, with commas between them");
        }

        return new(Address(s, m.Groups["address"].Value), m.Groups["as"].Length == 0 ? DefaultAs
                : Number(s, m.Groups["as"].Value, uint.MaxValue), Password(s, m.Groups["password"].Value),
                m.Groups["multihop"].Value == "true")
            {
                Port = m.Groups["port"].Length == 0 ? 179 : Number(s, m.Groups["port"].Value, ushort.MaxValue),
                Bfd = ParseBfd(s, m.Groups["bfd"].Value),
            };
    }

    private static BfdTimes? ParseBfd(KubeVipSetting s, string text)
    {
        if (text.Split(';') is not ["true", var receive, var send, var multiplier])
        {
            return null;
        }

        return new(Number(s, receive, 60_000), Number(s, send, 60_000), Number(s, multiplier, 255));
    }

    private static IPAddress Address(KubeVipSetting s, string text)
    {
        if (IPAddress.TryParse(text, out var address) && (text.Contains(':') || $"{address}" == text))
        {
            return address;
        }

        throw Wrong(s, "the IP address of a neighbour");
    }

    private static string? Password(KubeVipSetting? s, string? text)
    {
        if (string.IsNullOrEmpty(text))
        {
            return null;
        }

        if (text.Any(static c => c is '"' or '\\' || char.IsControl(c)))
        {
            throw Wrong(s!, "a password without quotes, backslashes and line ends, which BIRD cannot read");
        }

        return text;
    }

    private static uint Number(KubeVipSetting s, string text, uint max)
    {
        if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint n) && n > 0 && n <= max)
        {
            return n;
        }

        throw Wrong(s, $"a number from 1 to {max}");
    }

    private uint Number(string name, uint byDefault, uint max) =>
        find(name) is { } s ? Number(s, s.Value!, max) : byDefault;

    [GeneratedRegex(@"^(\[(?<address>[^\]]+)\]|(?<address>[^:\[]+))(:(?<as>\d*)(:(?<password>[^:]*)"
        + @"(:(?<multihop>true|false|)(:(?<port>\d*)(:(:(?<bfd>(true|false)(;\d+){3}|false|))?)?)?)?)?)?$")]
    private static partial Regex Peer();
}
