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
    public const string Parameter = "port_map", Expected = "two different ports, as in 6443:6442";

    /// <summary>Null: the text is not PORT:PORT.</summary>
    public static PortMap? Parse(string? text) => text?.Split(':')
        .Select(static p => ushort.TryParse(p, NumberStyles.None, CultureInfo.InvariantCulture, out ushort n) ? n : 0)
        .ToList() is [> 0 and var from, > 0 and var to] && from != to ? new((ushort)from, (ushort)to) : null;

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
