using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Graph;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Ordering;
using Buoy.Scheduler.Output;
using Buoy.Scheduler.Placement;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler;

/// <summary>One run of the scheduler: unpacked state first, decisions on top of it on request.</summary>
internal sealed class Run
{
    private readonly ConfigReader _reader;
    private readonly ActionFactory _actions;
    private readonly OrderingTable _orders;
    private readonly Fencing _fencing;
    private readonly SchedulerOptions _options;
    private List<Synapse> _synapses = [];

    private Run(Cluster cluster, ConfigReader reader, ActionFactory actions, Fencing fencing, SchedulerOptions o)
    {
        _options = o;
        Cluster = cluster;
        _reader = reader;
        _actions = actions;
        _orders = new OrderingTable(cluster);
        _fencing = fencing;
    }

    public Cluster Cluster { get; }

    public static Run Unpack(
        XElement cib, DateTimeOffset now, SchedulerOptions? o, IReadOnlySet<string>? offGuests = null)
    {
        o ??= new SchedulerOptions();
        var reader = new ConfigReader(cib);
        if (o.UseExecutionDate && Values.Epoch((string?)cib.Attribute("execution-date")) is { } date)
        {
            now = date;
        }

        // Step 1: options, nodes, resources, tags and status.
        bool quorum = o.HasQuorum ?? CibBoolean.Parse((string?)cib.Attribute("have-quorum")) ?? false;
        bool panic = CibBoolean.Parse((string?)cib.Attribute("no-quorum-panic")) ?? false;
        ClusterOptions options = ClusterOptions.Read(reader, now, quorum, panic);
        var cluster = new Cluster(options, now)
        {
            HasQuorum = quorum,
            DcId = (string?)cib.Attribute("dc-uuid"),
            Sanitized = o.Sanitized,
            Notes = o.KeepNotes ? new PlacementNotes() : null,
            FeatureSet = (string?)cib.Attribute("crm_feature_set") ?? "",
        };
        if (options.RecheckBy is { } recheck)
        {
            cluster.RecheckAt(recheck);
        }

        var actions = new ActionFactory(cluster);
        var fencing = new Fencing(cluster, actions);
        actions.Fencing = fencing;
        NodeReader.ReadConfiguration(cluster, reader);
        var resources = new ResourceReader(cluster, reader);
        resources.ReadAll();
        var status = new StatusReader(cluster, reader, resources, actions, fencing) { OffGuests = offGuests };
        status.ReadAll();
        CountLimits(cluster);
        return new Run(cluster, reader, actions, fencing, o);
    }

    /// <summary>
    /// Plans the transition and returns the run that holds it. That is a new run if this one's plan has an ordering
    /// cycle or a needless restart.
    /// </summary>
    public Run Decide(PatternMatcher patterns)
    {
        var opener = new CycleBreaker();
        var restarts = new NeedlessRestarts();
        var guests = new StoppedGuests();
        for (Run run = this; ; run = Unpack(_reader.Cib, Cluster.Now, _options, guests.Names))
        {
            opener.Prepare(run.Cluster);
            restarts.Prepare(run.Cluster);
            run.Plan(patterns);
            if (!guests.Find(run.Cluster) && !restarts.Find(run.Cluster)
                && opener.TryBreakCycles(run.Cluster, run._synapses))
            {
                return run;
            }
        }
    }

    private void Plan(PatternMatcher patterns)
    {
        Cluster cluster = Cluster;

        // Step 2: node health, then the constraints in file order.
        var locations = new Locations(cluster, _reader, patterns);
        locations.ApplyHealth();
        var colocations = new ColocationReader(cluster, _reader, _orders);
        var orders = new OrderReader(cluster, _reader, _actions, _orders);
        var tickets = new TicketConstraints(cluster, _fencing);
        foreach (XElement e in _reader.Constraints(Cluster))
        {
            switch (e.Name.LocalName)
            {
                case "rsc_colocation":
                    colocations.Read(e);
                    break;
                case "rsc_order":
                    orders.Read(e);
                    break;
                case "rsc_ticket":
                    tickets.Read(e);
                    break;
            }
        }

        // Step 3: shutdown locks, locations, stickiness, fail-count bans and exclusive discovery.
        if (cluster.Options.ShutdownLock)
        {
            new ShutdownLocks(cluster, _actions).Apply();
        }

        locations.ApplyConstraints();
        locations.ApplyState();

        // Step 4: internal constraints.
        GroupColocations(colocations);
        ContainerPlacement.Apply(cluster, colocations);
        new InternalOrders(cluster, _actions, _orders, _fencing).AddAll();

        // Step 5: compare the operation history with the configuration.
        var digests = new Digests(cluster, _actions, _orders, _fencing);
        digests.Check();

        // Step 6: assign nodes and roles.
        new Assigner(cluster, locations).AssignAll();

        // Parameters that depend on a container's host could not be compared before the assignment.
        digests.CheckLate();

        // Step 7: probes. Clone instances are put in numeric order for the probes, and only if there are probes.
        if (cluster.Options.StartupProbes)
        {
            foreach (Resource clone in cluster.Resources.Where(r => r.Kind == ResourceKind.Clone && IsProbed(r)))
            {
                clone.Children.Sort((a, b) => InstanceNumber(a).CompareTo(InstanceNumber(b)));
            }
        }

        var unfencing = new Unfencing(cluster, _fencing, _orders);
        new Probes(cluster, _actions, _orders, unfencing, _fencing).Create();

        // Step 8: clear the fail counts of removed resources.
        ClearRemoved();

        // Step 9: create the actions.
        new CollectionActions(cluster, _actions, _orders, unfencing).CreateAll();

        // Step 10: order the actions on remote nodes against those of their connections.
        new RemoteOrders(cluster, _fencing, _orders).AddAll();

        // Step 11: fencing and shutdown.
        _fencing.PlanForNodes(_orders);

        // Step 12: apply the orderings.
        new OrderBinder(cluster, _actions, _orders).BindAll();
        new OrderingUpdate(cluster, _orders).Run();

        // Step 13: build the graph.
        _synapses = new GraphBuilder(cluster, new Notifications(cluster, _actions, _orders)).Build();
    }

    public Transition ToTransition() => new()
    {
        Synapses = _synapses,
        Scores = Cluster.Scores,
        Summary = TransitionSummary.Lines(Cluster),
        Problems = Cluster.Problems,
        RecheckBy = Cluster.RecheckBy,
        BatchLimit = Cluster.Options.BatchLimit,
        ClusterDelay = Cluster.Options.ClusterDelay,
        FencingTimeout = Cluster.Options.FencingTimeout,
        StartFailureIsFatal = Cluster.Options.StartFailureIsFatal,
        MigrationLimit = Cluster.Options.MigrationLimit,
    };

    private bool IsProbed(Resource clone) => Cluster.Nodes.Exists(n => n is { Online: true, Unclean: false }
        && (!clone.ExclusiveDiscovery || clone.DiscoveryModes.GetValueOrDefault(n) == Discovery.Exclusive));

    private static int InstanceNumber(Resource instance)
    {
        if (!int.TryParse(instance.Id.AsSpan(instance.Id.LastIndexOf(':') + 1), out int n))
        {
            return 0;
        }

        return n;
    }

    private void GroupColocations(ColocationReader colocations)
    {
        foreach (Resource group in Cluster.AllResources().Where(r => r.Kind == ResourceKind.Group && r.Collocated)
            .ToArray())
        {
            for (int i = 1; i < group.Children.Count; i++)
            {
                Resource member = group.Children[i];
                colocations.Add(
                    "#group-members", "#uname", Score.Infinity, member, group.Children[i - 1], null, null,
                    member.Critical);
            }
        }
    }

    private void ClearRemoved()
    {
        var counts = new FailCounts(Cluster);
        foreach (Resource leaf in Cluster.Resources.Where(r => r.Removed && r.IsLeaf).ToArray())
        {
            foreach (Node node in Cluster.Nodes.Where(n => n.Online))
            {
                if (counts.Get(leaf, node, effective: true).Count > 0)
                {
                    PlannedAction clear = _actions.ClearFailCount(leaf, node, "it is orphaned");
                    _orders.Add(OrderSide.Of(clear), OrderSide.Of(leaf, "stop"), OrderKinds.Sequence);
                }
            }
        }
    }

    private static void CountLimits(Cluster cluster)
    {
        foreach (Resource leaf in cluster.AllLeafs())
        {
            if (leaf.Removed && leaf.Role <= ResourceRole.Stopped)
            {
                continue;
            }

            cluster.InstanceCount++;
            ResourceRole? target = leaf.TargetRole;
            if (target == ResourceRole.Stopped || (target == ResourceRole.Unpromoted && leaf.IsPromotable))
            {
                cluster.DisabledCount++;
            }

            if (leaf.Blocked)
            {
                cluster.BlockedCount++;
            }
        }
    }
}
