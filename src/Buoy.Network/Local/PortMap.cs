using System.Globalization;
using System.Net;
using Buoy.Network.Nft;
using Buoy.Network.Rules;

namespace Buoy.Network.Local;

/// <summary>
/// Redirects the clients of a floating IP's port to a listener on another port, because some program has bound the
/// first port on all addresses. This is TPROXY and not NAT: accepted sockets keep the port that the clients used, so
/// they drain and are protected like any other. Without a transparent listener the other program gets the clients.
/// </summary>
public sealed record PortMap(ushort Port, ushort ListenerPort)
{
    public const string Parameter = "port_map", Expected = "pairs of different ports, as in 6443:6442,9345:9344";

    /// <summary>
    /// Parses a list of PORT:PORT. Returns an empty array if the text is not such a list, or has a port twice.
    /// </summary>
    public static PortMap[] Parse(string? text)
    {
        ushort[][] pairs = [.. (text ?? "").Split(',').Select(static p => p.Split(':').Select(Number).ToArray())];
        if (pairs.All(static p => p is [> 0, > 0])
            && pairs.SelectMany(static p => p).Distinct().Count() == 2 * pairs.Length)
        {
            return [.. pairs.Select(static p => new PortMap(p[0], p[1]))];
        }

        return [];

        static ushort Number(string text)
        {
            if (!ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort n))
            {
                return default;
            }

            return n;
        }
    }

    internal void Add(NftTable t, IEnumerable<IPAddress> addresses, RuleFeatures features)
    {
        const int afterDestinationNat = 0, afterLocalRules = 210;
        string set = t.SetOf(addresses);
        t.Hook("ports", NftTable.Prerouting, afterDestinationNat);
        t.Hook("bridged", NftTable.Input, afterLocalRules);
        if (features.HasFlag(RuleFeatures.Tproxy))
        {
            Rule("ports").GiveToListener(t.IsV4, ListenerPort);
        }

        if (features.HasFlag(RuleFeatures.Tproxy | RuleFeatures.Rewrites | RuleFeatures.PacketCopies))
        {
            // Send a bridged SYN again through lo, because br_netfilter runs the TPROXY rule too early, and the kernel
            // forgets the listener.
            LocalRules.DiscardSyn(Rule("bridged").Is(NftField.InKind, "bridge").IsSyn()
                .Set(NftField.Priority, LocalRules.Stays).Duplicate(t.To));
        }

        NftRule Rule(string chain) => t.Rule(chain).Is(NftField.Protocol, NftField.Tcp).Is(NftField.ToPort, Port)
            .In(set, t.To).In(LeaseRules.Guarded, t.To);
    }
}
