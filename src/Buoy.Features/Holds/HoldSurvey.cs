using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Agents;
using Buoy.Balancer.Trials;
using Buoy.Features.Floor;
using Buoy.Linux.Processes;
using Buoy.Metrics.Traffic;
using Buoy.Replication;
using Buoy.Shell.Top;

namespace Buoy.Features.Holds;

/// <summary>So many of some recent addresses lie in the networks.</summary>
internal sealed record ClientShare(int Inside, int All)
{
    public bool IsMost => 2 * Inside > All;
}

/// <summary>What a block would hit on one node. The clients' addresses stay there.</summary>
/// <param name="NodeAddress">An address of a node, or a floating IP, in the networks. Null if there is none.</param>
/// <param name="Clients">The IPv4 clients that were served, by the address that rules have given them.</param>
/// <param name="Senders">The sources of connections, which may be the proxies of a CDN.</param>
/// <param name="Announced">The same, with the client of a PROXY header in place of its sender.</param>
internal sealed record BlockReach(string? NodeAddress, ClientShare Clients, ClientShare Senders, ClientShare Announced);

[JsonSerializable(typeof(BlockReach))]
internal sealed partial class HoldJson : JsonSerializerContext;

/// <summary>Answers the commands' questions about this node, which come through the relay.</summary>
/// <param name="recent">Returns what this node's clients have got in the last minutes.</param>
/// <param name="awaitSave">Ends when the holds are stored, with the reason if they cannot be.</param>
internal sealed class HoldSurvey(
    BalancerContext balancers, string runDirectory, Func<IEnumerable<ClientResult>> recent,
    Func<IEnumerable<IPAddress>> nodeAddresses, Func<Task<string?>> awaitSave)
{
    /// <summary>Networks follow the first, and a site's name follows the second.</summary>
    public const string Reach = "block-reach", Backends = "site-backends", Obeys = "obeys-holds";

    /// <summary>The response has the hosts of the sampled HTTP requests.</summary>
    public const string Hosts = "recent-hosts";

    /// <summary>The response says why the holds are not on that node's disk, and is empty if they are.</summary>
    public const string Stored = "holds-stored";

    private const int SampleMs = 2000, RecentSeconds = 600;

    /// <summary>Returns null if the request is not for this part. Called on the daemon's loop.</summary>
    public Task<string>? Serve(string request)
    {
        switch (request.Split(' '))
        {
            case [Obeys]:
                bool obeys = balancers.Processes.Values.All(static p => p.HoldsObeyed == p.HoldsSent);
                return Task.FromResult($"{NodeRequests.Done}{obeys}");
            case [Stored]:
                return DescribeSave();
            case [Backends, var site]:
                return Task.FromResult(NodeRequests.Done + string.Join(' ', BackendsOf(site, [.. recent()])));
            case [Hosts]:
                return Threads.Run("pause", () => NodeRequests.Done + string.Join(' ', Sample(seconds: int.MaxValue)
                    .Select(static request => request.Host.Split(':')[0]).Where(HoldInput.IsSite).Distinct()));
            case [Reach, .. var networks]:
                ClientResult[] results = [.. recent()];
                IPAddress[] nodes = [.. nodeAddresses(), IPAddress.Loopback, IPAddress.IPv6Loopback];
                return Threads.Run("block", () =>
                {
                    var reach = ReachOf(new(networks.Select(ClientNetwork.Parse)), nodes, results, Sample());
                    return NodeRequests.Done + JsonSerializer.Serialize(reach, HoldJson.Default.BlockReach);
                });
            default:
                return null;
        }
    }

    /// <summary>
    /// A name that the configuration does not have is counted under its frontend. A backend that has served another
    /// name as well does not belong to the site.
    /// </summary>
    internal static IEnumerable<string> BackendsOf(string site, IReadOnlyList<ClientResult> results)
    {
        var ends = results.Select(static result => result.What).Where(static end => end.Backend != "").ToList();
        if (!ends.Exists(end => end.Site == site))
        {
            var unnamed = ends.Where(static end => end.IsOfFrontend).Select(static end => end.Backend).Distinct();
            return unnamed.ToList() is [var only] && ends.TrueForAll(static end => end.IsOfFrontend) ? [only] : [];
        }

        return ends.Where(end => end.Site == site).Select(static end => end.Backend)
            .Except(ends.Where(end => end.Site != site && !end.IsOfFrontend).Select(static end => end.Backend));
    }

    /// <summary>It counts addresses and not requests, since a flood makes most requests.</summary>
    internal static BlockReach ReachOf(
        NetworkSet networks, IPAddress[] nodes, IEnumerable<ClientResult> results, List<SampledRequest> sample)
    {
        ClientShare ShareOf(IEnumerable<UInt128> addresses)
        {
            var all = addresses.ToHashSet();
            return new(all.Count(networks.Contains), all.Count);
        }

        var served = results.Where(static result => result.Kind == OutcomeKind.Served);
        var announced = sample.Select(static request => request.Proxied?.Client ?? request.Client);
        return new(Array.Find(nodes, node => networks.Contains(ClientNetwork.NumberOf(node)))?.ToString(),
            ShareOf(served.Select(static result => ClientNetwork.Mapped(result.Client))),
            ShareOf(sample.Select(static request => ClientNetwork.NumberOf(request.Client))),
            ShareOf(announced.Select(ClientNetwork.NumberOf)));
    }

    private async Task<string> DescribeSave() => NodeRequests.Done + await awaitSave().ConfigureAwait(false);

    private List<SampledRequest> Sample(int seconds = RecentSeconds)
    {
        long since = DateTimeOffset.UtcNow.ToUnixTimeSeconds() - seconds;
        return
        [
            .. from socket in Directory.GetFiles(runDirectory, "balancer-*.sock")
               let text = BalancerState.Call(socket, SampledRequest.Command, SampleMs)
               from request in SampledRequest.ReadAll(text) ?? []
               where request.Time >= since
               select request,
        ];
    }
}
