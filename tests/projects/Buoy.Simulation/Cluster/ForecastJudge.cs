using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.NodeHealth;
using Buoy.Membership.Quorum;
using Buoy.Network.NodeHealth;
using Buoy.Service;
using Buoy.Service.Verdicts;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// C17: at each rest, the successor that the status names is the node that serves after the active one has lost its
/// power. If it names none, none serves. It reads the status as an operator does.
/// </summary>
/// <param name="count">Gets each change and each result.</param>
internal sealed class ForecastJudge(ClusterWorld world, int seed, Action<string> count)
{
    /// <summary>A proof of lost servers can take 16 checks.</summary>
    private const int RestMs = 20_000;
    private const string Check = "alive", Address = ClusterSetup.Address1, Balancer = ClusterSetup.Balancer;

    private readonly Random _chance = new(seed ^ 0x0F0C_A571);
    private readonly List<string> _violations = [];

    /// <summary>The nodes whose service is dead; those on which clients fail for a reason that they report.</summary>
    private readonly HashSet<Machine> _deadServices = [], _broken = [];

    /// <summary>What each node keeps reporting.</summary>
    private readonly List<(Machine Node, Action<SimulatedDaemon> Report)> _reports = [];

    private IEnumerable<Machine> Running => world.Machines.Where(static m => m.Daemon is not null);

    private Machine? Active => world.Machines.FirstOrDefault(static m => m.Kernel.Speaks);

    private Machine? Serving => world.Watch.Service.IsServed && Active is { } node
        && !_broken.Contains(node) && !_deadServices.Contains(node) ? node : null;

    public static ClusterSetup Setup(int seed)
    {
        var chance = new Random(seed);
        int nodes = chance.GetItems([2, 2, 2, 3, 3, 3, 4, 5], 1)[0];
        bool hasWitness = nodes == 2 && chance.Next(3) == 0;
        string Location(int node) => chance.Next(12) switch
        {
            0 => $"<rsc_location id='l{node}' rsc='{Address}' node='n{node}' score='-INFINITY'/>",
            1 => $"<rsc_location id='l{node}' rsc='{Balancer}' node='n{node}' score='-INFINITY'/>",
            2 => $"<rsc_location id='l{node}' rsc='{Address}' node='n{node}' score='INFINITY'/>",
            < 8 => $"<rsc_location id='l{node}' rsc='{Address}' node='n{node}' score='{chance.Next(1, 400)}'/>",
            _ => "",
        };
        string constraints = string.Concat(Enumerable.Range(1, nodes).Select(Location));
        return new ClusterSetup
        {
            JudgesForecasts = true, Nodes = nodes, HasWitness = hasWitness, IsWitnessStrict = chance.Next(2) == 0,
            Quorum = new QuorumSettings
            {
                ExpectedVotes = nodes, TwoNode = nodes == 2,
                AutoTieBreaker = nodes == 4 && chance.Next(2) == 0 ? new TieBreaker(Highest: false, []) : null,
            },
            WithoutQuorum = chance.GetItems(["stop", "serve-alone", "serve-alone", "ignore"], 1)[0],
            TokenMs = chance.Next(4) == 0 ? 300 : 1500, MovesToFittest = chance.Next(8) > 0,
            More = chance.Next(4) > 0 ? ("", constraints) : ($"""
                <clone id='checks'><primitive id='{Check}' class='ocf' provider='buoy' type='Check'>
                <meta_attributes id='m'><nvpair id='mark' name='service-of' value='{Address}'/></meta_attributes>
                </primitive></clone>
                """, constraints + $"""
                <rsc_location id='needs' rsc='{Address}'><rule id='rule' score='-INFINITY'>
                <expression id='fails' attribute='{Check}' operation='eq' value='0'/></rule></rsc_location>
                """),
        };
    }

    public void Play()
    {
        world.StartAll();
        world.Run(6000);
        Report();

        // Each fourth cluster also gets its lost node back.
        for (int rounds = seed % 4 == 0 ? 2 : 1; rounds > 0; rounds--)
        {
            world.StartAll();
            world.Run(6000);
            for (int changes = _chance.Next(1, 4); changes > 0; changes--)
            {
                Change(_chance.GetItems(Running.ToArray(), 1)[0]);
                world.Run(2000);
            }

            AwaitRest();
            Judge();
        }

        world.Watch.Violations.Clear();
        world.Watch.Violations.AddRange(_violations);
    }

    private void Change(Machine node)
    {
        string change = _chance.GetItems(["standby", "off", "stopped", "servers", "gateway", "route", "disk", "start",
            NodeImpairment.Restarts, NodeImpairment.Clients, NodeImpairment.Quic, "service", "vote", "vote", "witness"],
            1)[0];
        count(change);
        world.Tell(node.Name, $"CHANGE: {change}");
        switch (change)
        {
            case "standby":
                world.Operator.SetAside(node, node, !node.IsAside);
                break;
            case "off" when Running.Count() > 2:
                node.Crash();
                break;
            case "stopped" when Running.Count() > 2:
                world.Operator.Stop(node);
                break;
            case "servers" or "gateway" or "route":
                node.Impairment |= Enum.Parse<Impairment>(change, ignoreCase: true);
                break;
            case "disk":
                node.Disk = DiskFault.Full;
                break;
            case "start" when !node.Listens:
                node.AgentFault = AgentFault.Fails;
                _reports.Add(
                    (node, static d => Set(d, NodeImpairment.NameOf(Balancer, NodeImpairment.Start), "a typo")));
                break;
            case NodeImpairment.Clients when Active is { } active && active != node:
                _broken.Add(node);
                Fail(node, new(Address, HealthRequirement.Clients, $"{active.Id}"), servesSome: false);
                break;
            case NodeImpairment.Restarts:
                for (int i = 0; i < 3 && node.Programs.Contains(Balancer); i++)
                {
                    node.KillProgram(Balancer);
                    world.Run(1000);
                }

                break;
            case NodeImpairment.Quic:
                Fail(node, new(Balancer, change), servesSome: true);
                break;
            case "service" when world.Setup.More.Resources != "":
                _deadServices.Add(node);
                break;
            case "vote" when world.AbsentVotes == 0:
                AddVote();
                break;
            case "witness":
                world.Witness?.Cut(node.Id);
                break;
        }
    }

    private static void Set(SimulatedDaemon daemon, string attribute, string value)
    {
        var own = daemon.Controller.Cib.Elements("status").Elements("node_state")
            .Where(state => (string?)state.Attribute("uname") == daemon.Machine.Name);
        if (own.Any(state => NodeImpairment.AttributesOf(state).GetValueOrDefault(attribute) != value))
        {
            daemon.Feed(ImpairmentPublisher.Update(attribute, value));
        }
    }

    private void Fail(Machine node, HealthRequirement need, bool servesSome) => _reports.Add((node,
        daemon => daemon.Context.Health.Fail(need, need.Kind, Certainty.Certain, servesSome: servesSome)));

    /// <summary>As a join that is interrupted after the members have reloaded corosync.conf.</summary>
    private void AddVote()
    {
        var settings = world.Setup.Quorum with { ExpectedVotes = world.Setup.Nodes + 1, TwoNode = false };
        if (Running.Count() <= settings.ExpectedVotes / 2)
        {
            return;
        }

        world.AbsentVotes = 1;
        world.Ring.Stage(settings, 1, Membership.Links.LinkMode.Passive);
        Running.ToList().ForEach(m => m.Daemon!.Ring.Quorum!.Reload(settings, 1, new Dictionary<uint, int>()));
    }

    private void Report()
    {
        world.After(1000, Report);
        foreach (var (node, report) in _reports.Where(static r => r.Node.Daemon is not null))
        {
            node.Daemon!.After(0, () => report(node.Daemon));
        }

        foreach (var node in Running.Where(_ => world.Setup.More.Resources != ""))
        {
            string result = _deadServices.Contains(node) ? ServiceChecks.Failed : ServiceChecks.Passed;
            node.Daemon!.After(0, () => Set(node.Daemon, Check, result));
        }
    }

    /// <summary>At rest, the CIB has not changed for longer than a proof or a recovery takes.</summary>
    private void AwaitRest()
    {
        string State() => string.Concat(Running.Select(static m => m.Daemon!.Controller.Version));
        var (before, since, limit) = (State(), world.Now, world.Now + (6 * RestMs));
        while (world.Now < Math.Min(since + RestMs, limit))
        {
            world.Run(1000);
            if (State() != before)
            {
                (before, since) = (State(), world.Now);
            }
        }
    }

    /// <summary>What no forecast can know, by limits.md. Null: the status had all facts about this successor.</summary>
    private string? Excuse(Machine successor, Machine active, ServiceSummary status)
    {
        if (successor.Lacks(Impairment.Servers) && !successor.Listens)
        {
            return "a node without a balancer cannot check the servers";
        }

        if (successor.Lacks(Impairment.Route) && successor.Daemon!.Context.Plans[Address].NoEarly is not null)
        {
            return "without early takeover a standby's route is not checked";
        }

        bool sharesFault = (successor.Impairment & active.Impairment) != Impairment.None;
        return sharesFault && status.Served == false ? "the status reports an outage that both nodes have" : null;
    }

    private void Judge()
    {
        if (Active is not { Daemon: not null } active)
        {
            count("rest without an active node");
            return;
        }

        var reader = _chance.GetItems(Running.ToArray(), 1)[0].Daemon!;
        var facts = new ClusterFacts(reader.Membership, CibDocument.Parse($"{reader.Controller.Cib}"), [], [], [],
            new NodeReaders(Linux.PosixRegex.Match, static _ => null));
        var status = ServiceSummary.Of(new ClusterOverview(facts, reader.Controller.Wall), []);
        string forecast = string.Join("; ", status.Failover);
        string named = Regex.Match(forecast, @"^(\w+) is ready").Groups[1].Value;
        var successor = Running.FirstOrDefault(m => m.Name == named);
        string? excuse = successor is null ? null : Excuse(successor, active, status);
        world.Tell(reader.Machine.Name, $"STATUS: {forecast}; {string.Join(' ', status.Problems.Select(p => p.Text))}");
        active.Crash();
        AwaitRest();
        string serving = Serving?.Name ?? "";
        if (named == serving)
        {
            count(named == "" ? "rightly named none" : "rightly named the successor");
        }
        else if (excuse is not null)
        {
            count(excuse);
        }
        else
        {
            count(serving == "" ? "promised in vain" : "named another or none");
            _violations.Add($"C17: the status said '{forecast}', and then {Serving?.Name ?? "nobody"} serves");
        }
    }
}
