using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Keeps strangers out of a <see cref="Tunnel"/>. Pure.
/// <code>
/// table inet buoy-vip/tunnel   { input: UDP to the port, with this tunnel's id, from no node: drop }
/// table netdev buoy-vip/tunnel { ingress of the device: drop. What is for the floating IP has left before, by tc }
/// table ip[6] buoy-vip/tunnel  { output: a SYN from the floating IP offers a smaller MSS }
/// </code>
/// </summary>
internal static class TunnelRules
{
    /// <summary>After a resource's name in the names of the tables. No resource's name has a slash.</summary>
    private const string Mark = "/tunnel";

    private const byte FamilyInet = 1, Udp = 17;
    private const uint LocalIn = 1, MetaFamily = 15, MetaTransport = 16, IdAt = 12;
    private const string In = "in";

    public static (byte Family, string Table)[] Tables(string resource) => [(FamilyInet, TableOf(resource))];

    public static NftBatch Lift(uint sequence, string resource) =>
        Without(sequence, resource, FamilyInet, NftBatch.FamilyNetdev, NftBatch.FamilyIPv4, NftBatch.FamilyIPv6);

    public static NftBatch LimitSegments(uint sequence, string resource, IPAddress address, int mss, uint flags)
    {
        const uint localOut = 3, flagsAt = 13;
        const byte tcp = 6, syn = 2;
        byte[] source = address.GetAddressBytes();
        byte family = source.Length == 4 ? NftBatch.FamilyIPv4 : NftBatch.FamilyIPv6;
        var (b, table) = (Without(sequence, resource, family), TableOf(resource));
        b.AddTable(family, table, flags);
        b.AddChain(family, table, "out", localOut, 0);
        b.AddRule(family, table, "out", () =>
        {
            b.LoadMeta(MetaTransport, 0);
            b.Compare(0, [tcp]);
            b.Load(NftBase.Transport, flagsAt, 1, 0);
            b.Mask(0, [syn]);
            b.Compare(0, [syn]);
            b.Match(new(NftBase.Network, source.Length == 4 ? 12u : 8u, source));
            b.LowerMss(mss, 0);
        });
        return b;
    }

    public static NftBatch Lay(
        uint sequence, string resource, string device, uint id, IEnumerable<IPAddress> nodes, uint flags)
    {
        var (b, table) = (Without(sequence, resource, FamilyInet, NftBatch.FamilyNetdev), TableOf(resource));
        b.AddTable(NftBatch.FamilyNetdev, table, flags);
        b.AddIngressChain(table, In, [device], 0);
        b.AddRule(NftBatch.FamilyNetdev, table, In, () => b.End(NftBatch.Verdict.Drop));
        b.AddTable(FamilyInet, table, flags);
        b.AddChain(FamilyInet, table, In, LocalIn, 0);
        foreach (var node in nodes.Cast<IPAddress?>().Append(null))
        {
            b.AddRule(FamilyInet, table, In, () =>
            {
                b.LoadMeta(MetaTransport, 0);
                b.Compare(0, [Udp]);
                b.Load(NftBase.Transport, 2, 2, 0);
                b.ComparePort(0, Tunnel.Port, Tunnel.Port);
                b.Load(NftBase.Transport, IdAt, 3, 0);
                b.Compare(0, [(byte)(id >> 16), (byte)(id >> 8), (byte)id]);
                if (node?.GetAddressBytes() is { } bytes)
                {
                    b.LoadMeta(MetaFamily, 0);
                    b.Compare(0, [bytes.Length == 4 ? NftBatch.FamilyIPv4 : NftBatch.FamilyIPv6]);
                    b.Load(NftBase.Network, bytes.Length == 4 ? 12u : 8u, (uint)bytes.Length, 0);
                    b.Compare(0, bytes);
                }

                b.End(node is null ? NftBatch.Verdict.Drop : NftBatch.Verdict.Accept);
            });
        }

        return b;
    }

    private static NftBatch Without(uint sequence, string resource, params byte[] families)
    {
        var b = new NftBatch(sequence);
        foreach (byte family in families)
        {
            b.AddTable(family, TableOf(resource));
            b.DeleteTable(family, TableOf(resource));
        }

        return b;
    }

    private static string TableOf(string resource) => LeaseRules.Prefix + resource + Mark;
}
