using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// A serving pair gets a change with extreme numbers, dates and references, and then loses its active node. No value
/// forbids the floating IP a node, so the other one must serve. No exception may be needed to refuse a change.
/// </summary>
public sealed class ExtremeCibTests(ITestOutputHelper output)
{
    private static readonly string[] Large =
    [
        "2147483647", "2147483648", "4294967295", "253402300799", "253402300800", "9223372036854775",
        "9223372036854776", "9223372036854775807",
    ];

    private static readonly string[] Numbers =
        [.. Large, "0", "-1", "-2147483649", "-9223372036854775808"];

    private static readonly string[] Durations =
    [
        .. Numbers, .. Large.SelectMany(static n => (string[])[$"{n}ms", $"{n}h", $"P{n}Y"]), "INFINITY", "1e309",
        "99999999999999999999",
    ];

    private static readonly string[] Dates =
    [
        "9999-12-31T23:59:59Z", "9999-12-31T24:00:00-14:00", "0001-01-01T00:00:00+14:00", "0001-01-01", "9999-W52-7",
        "9999-365", "2020-01-01T00:00:00+01:00:01", "0000-00-00", "epoch", "10000-01-01",
    ];

    private static readonly string[] Options =
    [
        "cluster-recheck-interval", "shutdown-lock-limit", "node-pending-timeout", "dc-deadtime", "cluster-delay",
        "shutdown-escalation", "stonith-timeout", "priority-fencing-delay", "batch-limit", "migration-limit",
    ];

    [Fact]
    public void Change_IsRefusedOrStillFailsOver() => Play(60);

    [Fact]
    [Long(Tier.Soak)]
    public void TenThousandChanges_AreRefusedOrStillFailOver() => Play(10_000);

    private void Play(int seeds)
    {
        var (refused, failures) = (0, new List<string>());
        for (int seed = 1; seed <= seeds && failures.Count < 5; seed++)
        {
            var change = Draw(new Random(seed));
            if (Record.Exception(() => refused += IsAccepted(seed, change) ? 0 : 1) is { } failure)
            {
                failures.Add($"seed {seed}: {failure}\n{string.Join('\n', change.Select(static o => o.Xml))}");
            }
        }

        output.WriteLine($"{seeds} changes, {refused} refused");
        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.InRange(refused, 1, seeds / 2);
    }

    private static bool IsAccepted(int seed, CibOperation[] change)
    {
        var world = new ClusterWorld(seed, ClusterSetup.TwoNodes);
        world.StartAll();
        Until(() => world.Machines.Any(Serves), "nothing is started");
        ControlResponse? response = null;
        world.Operator.Apply(world.Machines[seed % 2], change, r => response = r);
        Until(() => response is not null, "the change gets no response");
        Assert.Matches(@"\A(rule '\w+': its id-refs .*)?\z", response!.Error ?? "");
        world.Run(300);
        Until(() => world.Machines.Any(Serves), "the change ends the service");
        world.Machines.First(Serves).Crash();
        Until(() => world.Machines.Any(Serves), "nothing fails over");
        Assert.Equal("", world.Story.Find(static l => l.Text.Contains("Exception")).Text ?? "");
        return response.Status == ControlStatus.Ok;

        void Until(Func<bool> holds, string otherwise)
        {
            for (long end = world.Now + 10_000; !holds(); world.Run(50))
            {
                if (world.Now > end)
                {
                    Assert.Fail($"{otherwise}:\n{string.Join('\n', world.Story.TakeLast(12))}");
                }
            }
        }
    }

    /// <summary>By the cluster's decision. An early takeover alone would hide a broken scheduler.</summary>
    private static bool Serves(Machine m) => m.Daemon is { } daemon && m.Programs.Contains(ClusterSetup.Balancer)
        && daemon.Context.Hosts.Any(static h => h.AnswersArp && h.Machine!.IsStarted);

    private static CibOperation[] Draw(Random random)
    {
        int id = 0;
        return
        [
            new(CibOperationKind.Create, "crm_config", Xml: Set("cluster_property_set",
                Pair("shutdown-lock", Any("true", "false")) + Pair(Any(Options), Any(Durations)))),
            new(CibOperationKind.Modify, "resources", Xml: "<primitive id='vip'>" + Set("meta_attributes",
                Pair("failure-timeout", Any(Durations)) + Pair("priority", Any(Numbers))) + "</primitive>"),
            new(CibOperationKind.Create, "resources", Xml: Dummy("a")),
            new(CibOperationKind.Create, "resources", Xml: random.Next(4) > 0 ? Dummy("b")
                : $"<clone id='b'>{Dummy("c")}" + Set("meta_attributes", Pair(
                    random.Next(50) == 0 ? "clone-max" : Any("clone-node-max", "clone-min"), Any(Numbers)))
                    + "</clone>"),
            Constraint($"<rsc_location id='l1' rsc='vip'>{Rule("r1", Any(Large))}</rsc_location>"),
            Constraint($"<rsc_location id='l2' rsc='a'>{Rule("r2", Any(Numbers))}</rsc_location>"),
            Tie(), Tie(),
            new(CibOperationKind.Modify, "status", Xml: $"<node_state id='{Any("1", "2")}'>"
                + "<transient_attributes id='t'>" + Set("instance_attributes", Failed("vip", "1")
                + Failed("a", Any(Numbers))) + "</transient_attributes></node_state>"),
        ];

        string Any(params string[] values) => values[random.Next(values.Length)];
        string Pair(string name, string value) => $"<nvpair id='x{++id}' name='{name}' value='{value}'/>";
        string Set(string kind, string pairs) => $"<{kind} id='x{++id}'>{pairs}</{kind}>";
        CibOperation Constraint(string xml) => new(CibOperationKind.Create, "constraints", Xml: xml);

        string Failed(string resource, string count) => Pair($"fail-count-{resource}#monitor_20000", count)
            + Pair($"last-failure-{resource}#monitor_20000", Any(Numbers));

        string Dummy(string name) => $"<primitive id='{name}' class='ocf' provider='heartbeat' type='Dummy'>"
            + Set("meta_attributes", Pair(Any("failure-timeout", "migration-threshold", "priority"), Any(Durations)))
            + $"<operations><op id='x{++id}' name='monitor' interval='{Any(Durations)}' timeout='{Any(Durations)}'"
            + Any("", "", $" interval-origin='{Any(Dates)}'") + "/></operations></primitive>";

        CibOperation Tie() => Constraint(Any(
            $"<rsc_colocation id='x{++id}' rsc='{Any("a", "b")}' with-rsc='{Any("a", "b")}' score='{Any(Numbers)}'/>",
            $"<rsc_order id='x{++id}' first='{Any("a", "b")}' then='{Any("a", "b")}'/>"));

        string Rule(string name, string score) => $"<rule id='{name}' score='{score}'>{Condition()}</rule>";

        string Condition() => Any(
            $"<rule id-ref='{Any("r1", "r2")}'/>",
            $"<date_expression id='x{++id}' operation='in_range' start='{Any(Dates)}' end='{Any(Dates)}'/>",
            $"<date_expression id='x{++id}' operation='gt' start='{Any(Dates)}'/>",
            $"<date_expression id='x{++id}' operation='lt' end='{Any(Dates)}'/>",
            $"<date_expression id='x{++id}' operation='in_range' start='{Any(Dates)}'><duration id='x{++id}' "
                + $"{Any("years", "months", "weeks", "hours")}='{Any(Numbers)}'/></date_expression>",
            $"<date_expression id='x{++id}' operation='date_spec'><date_spec id='x{++id}' "
                + $"years='{Any(Numbers)}-{Any(Numbers)}'/></date_expression>",
            $"<expression id='x{++id}' attribute='#id' operation='lt' type='{Any("integer", "number", "version")}' "
                + $"value='{Any(Durations)}'/>");
    }
}
