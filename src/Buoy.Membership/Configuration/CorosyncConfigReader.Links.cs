using System.Globalization;
using Buoy.Linux.Sockets;
using Buoy.Membership.Links;

namespace Buoy.Membership.Configuration;

/// <content>Links: interface {} sections, the node list's addresses, link_mode and what belongs to them.</content>
internal sealed partial class CorosyncConfigReader
{
    private const int MaxLinks = 8;
    private const int Port = 5405;

    private Dictionary<int, InterfaceSettings> ReadInterfaces(ConfigSection totem)
    {
        var found = new Dictionary<int, InterfaceSettings>();
        foreach (var s in totem.Sections.Where(s => s.Name == "interface"))
        {
            WarnOfUnknown(
                s, ["ringnumber", "linknumber", "bindnetaddr", "mcastaddr", "mcastport", "ttl", "broadcast", "member",
                "knet_link_priority", "knet_ping_interval", "knet_ping_timeout", "knet_ping_precision",
                "knet_pong_count", "knet_transport"], []);
            if (s.Find("knet_transport") is { } over && OneOf(over, "udp", "sctp") == "sctp")
            {
                throw Error(over.Line, "knet_transport: sctp", "udp: the ring does not run over SCTP");
            }

            string named = s.Find("linknumber") is null ? "ringnumber" : "linknumber";
            int number = Number(s, named, 0, 0, 255);
            if (number >= MaxLinks)
            {
                Warn(s.Find(named)!.Line, $"interface {number} has no effect: there are links 0 to {MaxLinks - 1}");
                continue;
            }

            bool hasPingTimeout = s.Find("knet_ping_timeout") is not null;
            bool hasPingInterval = s.Find("knet_ping_interval") is not null;
            if (hasPingTimeout != hasPingInterval)
            {
                Warn((s.Find("knet_ping_timeout") ?? s.Find("knet_ping_interval"))!.Line,
                    "knet_ping_timeout and knet_ping_interval are a pair: one follows from token, the other does not");
            }

            // If a link number is given twice, the later section's keys win, as with every key.
            var before = found.GetValueOrDefault(number)
                ?? new InterfaceSettings { McastPort = Port + number, PingInterval = 0, PingTimeout = 0 };
            found[number] = new InterfaceSettings
            {
                LinkNumber = number,
                BindNetAddr = s.Find("bindnetaddr")?.Value ?? before.BindNetAddr,
                McastAddr = Address(s, "mcastaddr") ?? before.McastAddr,
                Broadcast = s.Find("broadcast") is { } broadcast ? broadcast.Value == "yes" : before.Broadcast,
                McastPort = NumberOrDefault(s, "mcastport", before.McastPort, 1, 65535),
                Ttl = Number(s, "ttl", before.Ttl, 0, 255),
                Priority = Number(s, "knet_link_priority", before.Priority, 0, 255),
                PingInterval = Number(s, "knet_ping_interval", before.PingInterval, 0),
                PingTimeout = Number(s, "knet_ping_timeout", before.PingTimeout, 0),
                PingPrecision = NumberOrDefault(s, "knet_ping_precision", before.PingPrecision, 1),
                PongCount = NumberOrDefault(s, "knet_pong_count", before.PongCount, 1),
                Line = s.Line,
            };
        }

        return found;
    }

    /// <summary>Reads the links. udp and udpu have one link, and knet has one for each address of a node.</summary>
    private List<InterfaceSettings> ReadLinks(
        ConfigSection totem, Dictionary<int, InterfaceSettings> given, TransportKind transport,
        IReadOnlyList<NodeSettings> nodes, int token)
    {
        int count = Math.Max(1, nodes.Count == 0 ? 1 : nodes.Max(n => n.Addresses.Count));
        if (transport is not TransportKind.Knet)
        {
            if (nodes.FirstOrDefault(n => n.Addresses.Count > 1) is { } several)
            {
                throw Error(several.Line, $"this transport has one link, and the node has {count}",
                    "ring0_addr alone, or transport: knet");
            }

            foreach (var further in given.Values.Where(i => i.LinkNumber != 0))
            {
                Warn(further.Line, $"interface {further.LinkNumber} has no effect here: only knet uses several links");
            }
        }

        CheckMulticastOptions(given, transport, nodes);
        if (nodes.FirstOrDefault(n => !Linked(n).SequenceEqual(Linked(nodes[0]))) is { } odd)
        {
            throw Error(odd.Line, $"links {string.Join(' ', Linked(odd))}, where node '{nodes[0].Label}' has "
                + $"{string.Join(' ', Linked(nodes[0]))}: not all nodes have the same number of links",
                "an address per link");
        }

        for (int link = 0; link < count; link++)
        {
            foreach (var node in nodes)
            {
                if (UdpAddress.Parse(node.Addresses[link]) is { } a
                    && UdpAddress.Parse(nodes[0].Addresses[link]) is { } b
                    && a.IsV6 != b.IsV6)
                {
                    throw Error(node.Line,
                        $"link {link} mixes IPv4 and IPv6: {a} and {b}",
                        "one family per link");
                }
            }
        }

        return [.. Enumerable.Range(0, count).Select(link =>
        {
            var s = given.GetValueOrDefault(link)
                ?? new InterfaceSettings { LinkNumber = link, McastPort = Port + link };
            int timeout = s.PingTimeout > 0 && given.ContainsKey(link) ? s.PingTimeout : token / s.PongCount;
            int interval = s.PingInterval > 0 && given.ContainsKey(link) ? s.PingInterval : token / (s.PongCount * 2);
            return s with
            {
                PingTimeout = Math.Max(1, timeout), PingInterval = Math.Max(1, interval),
                IsAbsent = nodes.Count > 0 && nodes[0].Addresses[link].Length == 0,
            };
        })];
    }

    /// <summary>
    /// Returns the numbers of the links on which a node has an address. There may be gaps where a link was removed.
    /// </summary>
    private static IEnumerable<int> Linked(NodeSettings node) =>
        Enumerable.Range(0, node.Addresses.Count).Where(link => node.Addresses[link].Length > 0);

    /// <summary>
    /// Checks the interface options that are valid only with multicast, and that mcastaddr is a multicast address.
    /// </summary>
    private void CheckMulticastOptions(
        Dictionary<int, InterfaceSettings> given, TransportKind transport, IReadOnlyList<NodeSettings> nodes)
    {
        foreach (var s in given.Values)
        {
            if (transport is not TransportKind.Multicast && s.Ttl != 1)
            {
                throw Error(s.Line, $"ttl: {s.Ttl} of interface {s.LinkNumber} without multicast",
                    "transport: udp with it");
            }

            if (transport is TransportKind.Multicast && s.McastAddr is { } group
                && !UdpAddress.Parse(group)!.Value.IsMulticast)
            {
                throw Error(s.Line, $"mcastaddr: {group}", "a multicast address");
            }

            if (s.Broadcast && transport is TransportKind.Multicast && s.McastAddr is not null)
            {
                Warn(s.Line, "mcastaddr has no effect beside broadcast: yes");
            }

            if (s.BindNetAddr is { } bind && nodes.Count > 0)
            {
                Warn(s.Line, $"bindnetaddr: {bind} is used only where the node list has no address of this node");
            }
        }
    }

    private LinkMode ReadLinkMode(ConfigSection totem)
    {
        if (totem.Find("link_mode") is not { } entry)
        {
            return LinkMode.Passive;
        }

        return OneOf(entry, "passive", "active", "rr") switch
        {
            "active" => LinkMode.Active,
            "rr" => LinkMode.RoundRobin,
            _ => LinkMode.Passive,
        };
    }

    private IpVersion ReadIpVersion(ConfigSection totem, TransportKind transport)
    {
        if (totem.Find("ip_version") is { } entry)
        {
            return OneOf(entry, "ipv4", "ipv6", "ipv4-6", "ipv6-4") switch
            {
                "ipv4" => IpVersion.V4,
                "ipv6" => IpVersion.V6,
                "ipv4-6" => IpVersion.V4Then6,
                _ => IpVersion.V6Then4,
            };
        }

        if (transport is TransportKind.Multicast)
        {
            return IpVersion.V4;
        }

        return IpVersion.V6Then4;
    }

    private ulong ReadVersion(ConfigSection totem)
    {
        if (totem.Find("config_version") is not { } entry)
        {
            return 0;
        }

        if (ulong.TryParse(entry.Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out ulong version))
        {
            return version;
        }

        throw Error(entry.Line, $"config_version: {entry.Value}", "a number of 0 or more");
    }

    /// <summary>Reads totem.key, the secret given inline. keyfile takes precedence over it.</summary>
    private string? ReadKey(ConfigSection totem)
    {
        if (totem.Find("key") is not { } entry)
        {
            return null;
        }

        if (totem.Find("keyfile") is not null)
        {
            Warn(entry.Line, "key has no effect beside keyfile");
            return null;
        }

        Warn(entry.Line, "every user who can read this file can read the key; use keyfile instead");
        return entry.Value;
    }
}
