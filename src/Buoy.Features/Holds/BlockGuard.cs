using System.Text.Json;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Replication;

namespace Buoy.Features.Holds;

/// <summary>Finds out whether a block would hit more than an operator can have meant.</summary>
internal static class BlockGuard
{
    /// <summary>No owner has a wider network, so a shorter prefix is a slip even on a site without clients.</summary>
    private const int MinPrefix4 = 8, MinPrefix6 = 16;

    /// <summary>So many fit into one message of the ring.</summary>
    private const int NetworksPerRequest = 700;

    /// <summary>Returns null if there is none.</summary>
    public static string? Objection(DailyTask task, MembershipReport ring, List<ClientNetwork> networks)
    {
        var outermost = ClientNetwork.Outermost(networks);
        List<BlockReach> nodes = [];
        foreach (var node in ring.Members.Where(static member => member.Present))
        {
            var parts = outermost.Chunk(NetworksPerRequest).Select(part => Ask(task, node, part)).ToList();
            if (parts.Contains(null))
            {
                return $"{node.Name} cannot say who its clients are, and may need an upgrade";
            }

            nodes.Add(Sum([.. parts.OfType<BlockReach>()], static all => all.DefaultIfEmpty().Max()));
        }

        return Objection(outermost, Sum(nodes, static all => all.Sum()));
    }

    internal static string? Objection(List<ClientNetwork> networks, BlockReach reach)
    {
        string subject = networks is [var only] ? $"{only}" : "the list";
        if (reach.NodeAddress is { } address)
        {
            return $"{subject} holds {address}, which is an address of a node";
        }

        if (Array.Find([reach.Clients, reach.Announced, reach.Senders], static share => share.IsMost) is { } most)
        {
            return $"{subject} holds {most.Inside} of {most.All} addresses that were served in the last 10 minutes";
        }

        var wide = networks.FindAll(static n => n.Prefix < (n.IsIPv4 ? MinPrefix4 : MinPrefix6));
        return wide.Count == 0 ? null : $"{wide[0]} is a large part of the internet";
    }

    /// <param name="total">The parts of one node's list count the same clients, and nodes count their own.</param>
    private static BlockReach Sum(List<BlockReach> parts, Func<IEnumerable<int>, int> total)
    {
        ClientShare Of(Func<BlockReach, ClientShare> share) =>
            new(parts.Sum(part => share(part).Inside), total(parts.Select(part => share(part).All)));
        return new(parts.Find(static part => part.NodeAddress is not null)?.NodeAddress,
            Of(static part => part.Clients), Of(static part => part.Senders), Of(static part => part.Announced));
    }

    private static BlockReach? Ask(DailyTask task, MemberReport node, ClientNetwork[] networks) =>
        HoldTask.TryAsk(task, node, $"{HoldSurvey.Reach} {string.Join(' ', networks)}") is { } json
            ? JsonSerializer.Deserialize(json, HoldJson.Default.BlockReach) : null;
}
