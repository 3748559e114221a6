using System.Globalization;
using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Local;

/// <summary>
/// Gives the clients of a floating IP's port to a listener on another port, because some program has the first one on
/// all addresses. This is TPROXY and no NAT: accepted sockets keep the clients' port, so they drain and are protected
/// like any other. Without a transparent listener the other program gets the clients.
/// </summary>
public sealed record PortMap(ushort Port, ushort ListenerPort)
{
    public const string Parameter = "port_map", Expected = "pairs of different ports, as in 6443:6442,9345:9344";

    /// <summary>Empty: the text is no list of PORT:PORT, or has a port twice.</summary>
    public static PortMap[] Parse(string? text)
    {
        ushort[][] pairs = [.. (text ?? "").Split(',').Select(static p => p.Split(':').Select(Number).ToArray())];
        return pairs.All(static p => p is [> 0, > 0])
            && pairs.SelectMany(static p => p).Distinct().Count() == 2 * pairs.Length
            ? [.. pairs.Select(static p => new PortMap(p[0], p[1]))] : [];

        static ushort Number(string text) =>
            ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort n) ? n : default;
    }

    /// <summary>Into the table of the <see cref="LeaseRules"/>.</summary>
    internal NftBatch Lay(uint sequence, string resource, IPAddress address, bool rewrites)
    {
        const uint prerouting = 0, input = 1;
        const byte tcp = 6, afterDestinationNat = 0, afterLocalRules = 210;
        var b = new NftBatch(sequence);
        byte[] key = address.GetAddressBytes();
        byte family = key.Length == 4 ? NftBatch.FamilyIPv4 : NftBatch.FamilyIPv6;
        Rule("ports", prerouting, afterDestinationNat, () => b.GiveToListener(family, key, ListenerPort));
        if (rewrites)
        {
            // br_netfilter runs that rule too early, and the kernel forgets the listener. So the SYN comes again by lo.
            Rule("bridged", input, afterLocalRules, () =>
            {
                b.Match(NftMatch.InterfaceKind("bridge"));
                LocalRules.IsSyn(b);
                b.SetPriority(LocalRules.Stays);
                b.Duplicate(key);
                LocalRules.DiscardSyn(b);
            });
        }

        return b;

        void Rule(string chain, uint hook, int priority, Action action)
        {
            b.AddChain(family, LeaseRules.Prefix + resource, chain, hook, priority);
            b.AddRule(family, LeaseRules.Prefix + resource, chain, () =>
            {
                b.Match(new(NftBase.Network, key.Length == 4 ? 16u : 24u, key));
                b.Match(NftMatch.Protocol(tcp));
                b.Match(new(NftBase.Transport, 2, [(byte)(Port >> 8), (byte)Port]));
                action();
            });
        }
    }
}
