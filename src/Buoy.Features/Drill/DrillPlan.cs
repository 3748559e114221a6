using System.Net;
using System.Xml.Linq;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Network.Local;
using Buoy.Service;
using Buoy.Service.Placing;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Drill;

/// <summary>What a drill will move, and where to.</summary>
/// <param name="Stopped">The resources that the move stops, to start them elsewhere or again.</param>
internal sealed record DrillPlan(ClusterFacts Facts, FloatingIpSummary Ip, string To, IReadOnlyList<string> Stopped)
{
    public string From => Ip.Nodes[0];

    /// <summary>The resources that keep running, and are promoted on the other node.</summary>
    public IReadOnlyList<string> Promoted { get; private init; } = [];

    /// <exception cref="CibException">A drill would be unsafe or would prove nothing.</exception>
    public static DrillPlan Make(ClusterFacts facts, string? resource)
    {
        // Ignore the marks that a reverted move left on nodes, because a drill is the way to try such a node again.
        facts.Cib.Root.Elements("status").Descendants("nvpair").Where(static p => p.NameAttribute?
            .StartsWith(NodeImpairment.NameOf("", NodeImpairment.Clients), StringComparison.Ordinal) == true).Remove();
        var overview = new ClusterOverview(facts, DateTimeOffset.Now);
        var summary = RequireFit(overview);
        var movable = summary.FloatingIps.Where(static ip => ip.Nodes.Count == 1).ToList();
        bool IsRequested(FloatingIpSummary ip) => resource is null || resource == ip.Resource || resource == ip.Address;
        var chosen = movable.Find(IsRequested)
            ?? throw Refusal($"found {resource ?? "none"}, expected a floating IP that runs on one node"
                + string.Concat(movable.Select(static (ip, i) => $"{(i == 0 ? ':' : ',')} {ip.Resource}")));
        foreach (string node in summary.Nodes.Keys.Except(chosen.Nodes).OrderBy(n => n != facts.Membership.NodeName))
        {
            var draft = new CibDraft(overview);
            draft.Apply(DrillConstraint.Preferring(chosen.Resource, node, TimeSpan.FromHours(1)));
            var after = draft.Place();
            List<string> IdsOf(string task) => [.. after.Actions[task].Select(static a => a.Id).Distinct()];
            bool startsAllAgain = !IdsOf("stop").Except(IdsOf("start")).Any();
            if (after.ReasonFor(chosen.Resource, node) == NodeReason.Serves && startsAllAgain)
            {
                return new DrillPlan(facts, chosen, node, IdsOf("stop")) { Promoted = IdsOf("promote") };
            }
        }

        throw Refusal($"constraints keep {chosen.Resource} on {chosen.Nodes[0]}: buoy explain {chosen.Resource}");
    }

    /// <exception cref="CibException">The cluster has a fault, or another drill is under way.</exception>
    public static ServiceSummary RequireFit(ClusterOverview overview)
    {
        var facts = overview.Facts;
        var summary = ServiceSummary.Of(overview, []);

        // An unproven failover is no obstacle, since a drill is what proves it. But a drill must not send clients to a
        // node whose check fails.
        bool mayMove = summary.FailoverReady != false && overview.Takeover.All(static t => t.Health <= Health.Good);
        if (summary.Served != true || !mayMove || overview.Files?.Health == Health.Warning
            || overview.Model.ForeignListeners.Count > 0)
        {
            throw Refusal($"the cluster is not fit for it\n\n{string.Join('\n', Status.StatusCommand.Lines(summary))}");
        }

        if (DrillConstraint.IsIn(facts.Cib))
        {
            throw Refusal($"another drill is under way (constraint {DrillConstraint.Id})");
        }

        return summary;
    }

    public static CibException Refusal(string why) => new(ControlStatus.Error, why);

    /// <summary>A node's own address in the floating IP's family.</summary>
    public IPAddress? AddressOf(string node) => Facts.Membership.Members.Where(m => m.Name == node)
        .SelectMany(static m => m.Addresses).SelectMany(HostText.Resolve)
        .FirstOrDefault(ip => !IPAddress.IsLoopback(ip)
            && ip.AddressFamily == IPAddress.Parse(Ip.Address).AddressFamily);

    /// <summary>The frontends on the addresses that move. Of a range of ports, the first stands for all.</summary>
    public IEnumerable<Frontend> Frontends()
    {
        var resources = new CibResources(Facts.Cib.Root).Primitives;
        var own = IPAddress.Parse(Ip.Address);
        List<IPAddress> moving = [own, .. resources.Where(r => Stopped.Contains(r.Id))
            .SelectMany(static r => r.Addresses).Where(static a => IPAddress.IsValid(a)).Select(IPAddress.Parse)];
        var map = PortMap.Parse(resources.First(r => r.Id == Ip.Resource).Value(PortMap.Parameter))
            .ToDictionary(static m => (int)m.ListenerPort, static m => (int)m.Port);
        var sets = resources.Where(static r => r.IsBalancer).Select(ServiceModel.FilesOf)
            .DefaultIfEmpty(InstalledBalancer.Files());
        if (!resources.Any(static r => r.IsBalancer || r.IsBalancerService))
        {
            var found = ServicePorts.Find(resources, own);
            bool isAnotherService = found.Exists(static f => f.Name != "haproxy")
                || (found.Count == 0 && ServicePorts.IsAnotherThanHaproxy(resources));
            if (isAnotherService)
            {
                // A haproxy.cfg on this node does not describe that service.
                return found;
            }
        }

        return from files in sets
               where Path.Exists(files[0])
               let config = Load(files).Config
                   ?? throw Refusal($"cannot read the frontends: haproxy -c -f {files[0]} says why")
               from proxy in config.Proxies
               where !proxy.Disabled
               from bind in proxy.Binds.Where(static b => b.EndPoint is not null).DistinctBy(static b => b.Text)
               let bound = bind.EndPoint!.Address
               let address = moving.Find(a => ListensOn(bound, bind.V6Only == true, a))
               where address is not null
               let port = bind.EndPoint!.Port
               let backend = config.Proxies[proxy.DefaultBackend ?? proxy.Index]
               select new Frontend(proxy.Name, new IPEndPoint(address, map.GetValueOrDefault(port, port)),
                   proxy.Mode == ProxyMode.Http, bind.Tls is not null, bind.AcceptProxy)
               {
                   MayRefuse = bind.Tls is not null || proxy.HasRules || backend.Servers.Count == 0,
                   Backend = proxy.SwitchesBackends ? null : backend.Name,
               };
    }

    private static bool ListensOn(IPAddress bound, bool isV6Only, IPAddress address)
    {
        if (address.Equals(bound))
        {
            return true;
        }

        if (address.AddressFamily == bound.AddressFamily)
        {
            return bound.GetAddressBytes().All(static b => b == 0);
        }

        return bound.Equals(IPAddress.IPv6Any) && !isV6Only;
    }

    private static LoadResult Load(IReadOnlyList<string> files) =>
        ConfigurationLoader.Load(files, Balancer.Loading.LoadOptions.OfThisNode());
}
