using System.CommandLine;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Check;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux.Sockets;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Scale;

/// <summary><c>buoy scale</c>: from one active node to all of them, and back, each as one change of the CIB.</summary>
internal static class ScaleCommand
{
    public const string Further = "on one segment, a floating IP for each further node; behind a BGP router, a return "
        + "address for each node, which only protected connections need";

    /// <summary>
    /// How often a change is tried. Automation runs the same command on all nodes at once, and only one change wins.
    /// </summary>
    private const int MaxTries = 3;

    public static Command Create()
    {
        var further = new Argument<string[]>("ip") { Description = Further, Arity = ArgumentArity.ZeroOrMore };
        var outwards = new Command("out", "Makes all nodes active. It can be repeated, with further addresses.")
        {
            further,
        };
        var inwards = new Command("in", "Goes back to one active node, which gets all floating IPs.");
        outwards.SetAction(p => Out("scale out", p.GetValue(further) ?? []));
        inwards.SetAction(static _ => Run("scale in", static (plan, _) => plan.In(), Report));
        return new Command("scale", "Changes a running cluster between one active node and all of them. No request "
            + "fails.") { outwards, inwards };
    }

    /// <summary>Returns an error message if one of the arguments is not an address, or null.</summary>
    public static string? Problem(string[] further)
    {
        if (Array.Find(further, static a => HostText.AddressOf(a) is null) is { } wrong)
        {
            return $"found '{wrong}', expected an IP address, as in 192.0.2.11 or 192.0.2.11/24";
        }

        return null;
    }

    public static int Out(string word, string[] further) => Run(word, (plan, facts) =>
    {
        if ((Problem(further) ?? Obstacle(plan, facts, further)) is { } problem)
        {
            throw ScalePlan.Refusal(problem);
        }

        plan.Out(further);
        plan.Spread([.. Nodes(facts)]);
    }, Report);

    /// <summary>
    /// Assigns a floating IP that prefers no node yet, if there is one, to a node that has just been invited.
    /// </summary>
    public static void Welcome(string node)
    {
        if (ExistingCluster.Find().Cib is { } cib && ScalePlan.HasHomes(cib.Root))
        {
            _ = Run("invite", (plan, facts) => plan.Spread([.. Nodes(facts).Union([node])]), static (_, _) => 0);
        }
    }

    /// <summary>The nodes that serve come first, so that the first floating IP stays where it is.</summary>
    private static IEnumerable<string> Nodes(ClusterFacts facts) => facts.Cib.Nodes().Select(static n => n.Uname)
        .Union(facts.Membership.Members.Where(static m => m.Name == m.NameOrAddress).Select(static m => m.Name))
        .OrderBy(name => facts.Membership.Serving?.Values.Contains(name) != true);

    internal static string? Obstacle(ScalePlan plan, ClusterFacts facts, string[] further)
    {
        var own = facts.Membership.Members.SelectMany(static m => m.Addresses).SelectMany(HostText.Resolve)
            .Select(static ip => UdpAddress.Parse($"{ip}")).ToList();
        if (Array.Find(further, a => own.Contains(HostText.AddressOf(a))) is { } taken)
        {
            return $"{taken} is a node's own address, expected a free one";
        }

        if (LimitsOf(plan.Balancer)?.ConnectingFrom(plan.Addresses) is { } section)
        {
            return $"{section.Place}: {section.Name} has a floating IP as its 'source', which only one node can use";
        }

        return null;
    }

    private static string? Unfit(ClusterFacts facts)
    {
        if (facts.IsPod)
        {
            return "a pod's resources come from its manifest";
        }

        if (new StatusView(facts.Cib, DateTimeOffset.Now).Status.MaintenanceMode)
        {
            return "the cluster is in maintenance mode; end it first: crm configure property maintenance-mode=false";
        }

        return null;
    }

    private static NodeLimits? LimitsOf(CibPrimitive balancer) => NodeLimits.Load(ServiceModel.FilesOf(balancer));

    private static int Run(
        string word, Action<ScalePlan, ClusterFacts> change, Func<ControlConnection, ScalePlan, int> report)
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(90));
        for (int tries = 1; ; tries++)
        {
            try
            {
                var facts = LocalFacts.Ask(daemon);
                if (Unfit(facts) is { } why)
                {
                    throw ScalePlan.Refusal(why);
                }

                var plan = new ScalePlan(facts.Cib.Root);
                change(plan, facts);
                if (plan.Operations is [_, ..] operations)
                {
                    new LiveCibSource(daemon).Apply(operations, facts.Cib.Version, "buoy-scale");
                }

                return report(daemon, plan);
            }
            catch (CibException e) when (e.Status == ControlStatus.OldData && tries < MaxTries)
            {
                // Somebody else has changed the configuration, so the plan is made again.
            }
            catch (CibException e)
            {
                Console.Error.WriteLine($"buoy {word}: {ControlConnection.Explain(e)}");
                return 1;
            }
        }
    }

    /// <summary>Prints where the floating IPs are. Returns 1 if one runs nowhere, and otherwise 0.</summary>
    private static int Report(ControlConnection daemon, ScalePlan plan)
    {
        daemon.Call(ControlCommand.WaitIdle, null, ("timeout", "60"));
        var facts = LocalFacts.Ask(daemon);
        var view = new StatusView(facts.Cib, DateTimeOffset.Now);
        var places = plan.Addresses.Where(static p => !p.IsDisabled)
            .Select(p => (Address: p, Nodes: string.Join(" and ", ResourceQueries.NodesOf(view, p.Id)))).ToList();
        foreach (var (address, nodes) in places)
        {
            Console.WriteLine($"{address.Value("ip")} ({address.Id}) is on "
                + (nodes == "" ? $"no node; buoy status says why. To remove it: buoy address remove {address.Id}"
                    : nodes));
        }

        var active = new ClusterOverview(facts, DateTimeOffset.Now).Active;
        foreach (string line in ActiveNodes.Lines([.. active.Where(static n => !n.Serves)]))
        {
            Console.WriteLine(line);
        }

        if (AllActive.Of(facts.Cib.Root) is { } layout && LimitsOf(plan.Balancer) is { } limits)
        {
            limits.Print(Console.Out);
            foreach (var warning in limits.Warnings(layout))
            {
                Console.WriteLine($"\n{warning.Place}: {warning.Text}\n  {warning.Advice}");
            }
        }

        bool hasFailed = places.Exists(static p => p.Nodes == "");
        bool hasSpare = places.Count > 1 && AllActive.Of(facts.Cib.Root) is null;
        if (hasFailed || hasSpare)
        {
            Console.WriteLine("Before you delete one of these, remove its bind lines from haproxy.cfg: no balancer "
                + "starts with a bind to a missing address.");
        }

        return hasFailed ? 1 : 0;
    }
}
