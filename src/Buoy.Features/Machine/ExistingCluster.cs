using System.Net;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Machine;

/// <summary>The cluster that this machine belongs to already, for a repeated <c>init</c> or <c>join</c>.</summary>
/// <param name="ring">The parsed corosync.conf, or null if there is no valid one.</param>
/// <param name="facts">The cluster's state, or null if the daemon does not run.</param>
internal sealed class ExistingCluster(CorosyncConfig? ring, ClusterFacts? facts)
{
    private readonly IReadOnlyList<CibPrimitive> _resources =
        facts is null ? [] : new CibResources(facts.Cib.Root).Primitives;

    /// <summary>
    /// Whether corosync.conf is the placeholder from Debian's corosync package: one node on loopback, which nobody can
    /// join.
    /// </summary>
    public bool IsDebianPlaceholder => facts is null && !File.Exists(NodeFiles.Key)
        && ring is { ClusterName: "debian", Nodes: [{ Label: "node1" } only] } && only.Addresses[0] == "127.0.0.1";

    public IReadOnlyList<string> OtherMembers =>
        [.. (facts?.Membership.Members ?? []).Where(static m => m.Present && !m.Local).Select(static m => m.Name)];

    /// <summary>The other node of a pair, if it is not online.</summary>
    public string? AbsentPartner
    {
        get
        {
            if (ring?.Nodes.Count != 2)
            {
                return null;
            }

            return facts?.Membership.Members.FirstOrDefault(
                static m => m is { Present: false, Votes: > 0 })?.NameOrAddress;
        }
    }

    /// <summary>Null if corosync.conf is missing or wrong.</summary>
    public CorosyncConfig? Ring => ring;

    public bool HasBalancer => _resources.Any(static r => r.IsBalancer);

    public int FloatingIpCount => _resources.Sum(static r => r.Addresses.Count());

    /// <summary>Null if the daemon does not run.</summary>
    public CibDocument? Cib => facts?.Cib;

    /// <summary>Whether this node knows all resources, so that no other node can have further ones.</summary>
    public bool IsComplete
    {
        get
        {
            if (facts?.Membership is { } known)
            {
                return _resources.Count > 0 || known.TotalVotes >= known.ExpectedVotes;
            }

            return ring is null or { Nodes.Count: 1 };
        }
    }

    public IEnumerable<IPAddress> NodeAddresses => (ring?.Nodes ?? []).SelectMany(static n => n.Addresses)
        .Union((facts?.Membership.Members ?? []).SelectMany(static m => m.Addresses)).SelectMany(HostText.Resolve);

    /// <summary>Whether the daemon runs but reaches no other node.</summary>
    public bool IsAlone => facts is not null && OtherMembers.Count == 0;

    public static ExistingCluster Find(Control.DaemonCall? inProcess = null) => new(ReadRing(), AskDaemon(inProcess));

    /// <summary>Returns how the given options contradict corosync.conf, or null if they do not.</summary>
    public string? RingConflict(string? name, string? address)
    {
        if (ring is null || IsDebianPlaceholder)
        {
            return null;
        }

        if (name is not null && name != ring.ClusterName)
        {
            return $"--cluster is '{name}', but {NodeFiles.Corosync} names the cluster '{ring.ClusterName}'";
        }

        if (address is not null && ring.Nodes.Count > 0
            && !ring.Nodes.SelectMany(static n => n.Addresses).SelectMany(HostText.Resolve)
                .Intersect(HostText.Resolve(address)).Any())
        {
            return $"--node-address is {address}, but no node in {NodeFiles.Corosync} has that address";
        }

        return null;
    }

    /// <summary>
    /// Returns how the floating IPs, each IP[/LENGTH], contradict the resources, or null if they do not.
    /// </summary>
    /// <param name="isRouted">Whether the first one must be announced by BGP.</param>
    public string? AddressConflict(IEnumerable<string> wanted, bool isRouted)
    {
        if (_resources.Count == 0)
        {
            return null;
        }

        return wanted.Select((address, i) => ResourceOf(address) switch
        {
            null => $"the cluster has resources, but not the floating IP {address} (it has "
                + $"{string.Join(", ", _resources.SelectMany(static r => r.Addresses).DefaultIfEmpty("none"))})",
            var r when address.Split('/') is [_, var length] && r.Value("cidr_netmask") != length =>
                $"the resource {r.Id} does not have cidr_netmask={length}",
            var r when isRouted && i == 0 && r.Value("announce") != "route" =>
                $"the resource {r.Id} does not have announce=route",
            _ => null,
        }).OfType<string>().Select(static text => $"{text}; crm configure edit changes resources").FirstOrDefault();
    }

    /// <summary>
    /// Returns a message if the cluster runs the built-in balancer, which would compete for ports with the user's own
    /// service. Otherwise returns null.
    /// </summary>
    public string? ServiceConflict(string[] services)
    {
        if (services is [var first, ..] && _resources.FirstOrDefault(static r => r.IsBalancer) is { } balancer)
        {
            return $"--service is '{first}', but the cluster runs the balancer {balancer.Id}";
        }

        return null;
    }

    /// <summary>Returns why no balancer would load the haproxy.cfg of a site, or null if one would.</summary>
    public string? SiteConflict()
    {
        var balancer = _resources.FirstOrDefault(static r => r.IsBalancer);
        if (balancer is null && _resources.Count > 0)
        {
            return "--site needs the built-in balancer, but the cluster has resources without it";
        }

        var files = balancer is null ? InstalledBalancer.Files() : ServiceModel.FilesOf(balancer);
        if (files is not [NodeFiles.Balancer])
        {
            return $"--site writes {NodeFiles.Balancer}, but the balancer reads {string.Join(" and ", files)}";
        }

        return null;
    }

    public bool Has(string resource) => _resources.Any(r => r.Id == resource);

    /// <summary>Whether a floating IP is already configured, but does not have the given parameter.</summary>
    public bool Lacks(string floating, string parameter) => ResourceOf(floating) is { } r && r.Value(parameter) is null;

    public bool HasAddress(string floating) => ResourceOf(floating) is not null;

    /// <summary>Whether the floating IP runs, and the cluster has had clients or has a second node.</summary>
    public bool IsInUse(string floating) => OwnersOf(floating).Count > 0 && (facts!.Cib.Nodes().Skip(1).Any()
        || facts.Membership.Traffic?.Any(static t => t.Ports is [_, ..]) == true);

    public List<string> OwnersOf(string floating)
    {
        if (facts is null || ResourceOf(floating) is not { } resource)
        {
            return [];
        }

        return [.. ResourceQueries.NodesOf(new StatusView(facts.Cib, DateTimeOffset.Now), resource.Id)];
    }

    /// <summary>Whether a balancer on the floating IP's node has yet to report its bind lines.</summary>
    public bool AwaitsBinds(string floating) => OwnersOf(floating) is [_, ..] owners
        && _resources.Any(static r => r.IsBalancer && r.Value("binpath") is null)
        && !(facts!.Membership.Evidence ?? [])
            .Any(node => owners.Contains(node.Node) && node.Balancers.Any(static b => b.Binds is not null));

    public string WhoServes(string floating)
    {
        string address = floating.Split('/')[0];
        var nodes = OwnersOf(floating);
        if (nodes.Count == 0)
        {
            return $"{address} is configured, but no node serves it yet; buoy status says why";
        }

        // A balancer also starts if its bind lines have only other addresses.
        var problems = new Verdict(new(facts!, DateTimeOffset.Now), []).Problems;
        if (problems.FirstOrDefault(static p => p.Reason == Reason.NoListener) is { } problem)
        {
            return $"{address} is configured, but no node serves it yet: {problem.Title}\n{problem.Advice}".TrimEnd();
        }

        string owner = nodes.Contains(facts!.Membership.NodeName) ? "this node" : nodes[0];
        if (AwaitsBinds(floating))
        {
            return $"{address} is on {owner}, whose balancer has not said yet where it listens; see buoy status";
        }

        return $"{address} is served by {owner}";
    }

    /// <summary>Whether this machine and the host are two nodes of the cluster.</summary>
    public bool HasPeer(string host)
    {
        var own = UdpInterfaces.List().SelectMany(static i => HostText.Resolve($"{i.Address}")).ToList();
        var nodes = (ring?.Nodes ?? [])
            .Select(static n => (Name: n.Label, Ips: n.Addresses.SelectMany(HostText.Resolve)))
            .Concat((facts?.Membership.Members ?? [])
                .Select(static m => (m.Name, Ips: m.Addresses.SelectMany(HostText.Resolve))))
            .ToLookup(n => n.Ips.Intersect(own).Any());
        return nodes[true].Any()
            && nodes[false].Any(n => n.Name == host || n.Ips.Intersect(HostText.Resolve(host)).Any());
    }

    private CibPrimitive? ResourceOf(string floating) => _resources.FirstOrDefault(r =>
        r.Addresses.Any(a => UdpAddress.Parse(a) == UdpAddress.Parse(floating.Split('/')[0])));

    private static CorosyncConfig? ReadRing()
    {
        try
        {
            return CorosyncConfig.Load(NodeFiles.Corosync);
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException)
        {
            // The daemon reports a wrong file when it is started.
            return null;
        }
    }

    private static ClusterFacts? AskDaemon(Control.DaemonCall? inProcess)
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(30)) { InProcess = inProcess };
        try
        {
            return LocalFacts.Ask(daemon);
        }
        catch (CibException e) when (e.Status == Control.ControlStatus.NotConnected)
        {
            return null;
        }
    }
}
