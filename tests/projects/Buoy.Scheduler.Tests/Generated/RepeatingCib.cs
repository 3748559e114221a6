using System.Xml.Linq;
using CsCheck;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// Random CIBs in which each element that the scheduler reads, and that may repeat, does so. The sets of one owner have
/// the same names with other values, so that it shows which of them has counted.
/// </summary>
internal sealed class RepeatingCib
{
    private static readonly string[] Nodes = ["n1", "n2", "n3"], Leafs = ["a", "b", "c", "d", "e"];
    private static readonly string[] Scores = ["5", "30", "200", "-8", "-70"];

    private readonly Dice _dice;
    private readonly List<string> _parameterSets = [];
    private int _ids;

    private RepeatingCib(uint seed) => _dice = new Dice(new PCG(seed, 1));

    /// <summary>What a rule can test depends on where it stands.</summary>
    private enum Tests
    {
        Nothing,
        Dates,
        Nodes,
        Resources,
        Operations,
    }

    /// <param name="withRules">Whether sets of attributes may have rules. Constraints always do.</param>
    public static XElement Of(uint seed, bool withRules = true)
    {
        XElement cib = new RepeatingCib(seed).Build();
        if (!withRules)
        {
            cib.Descendants("rule").Where(static rule => rule.Parent!.Element("nvpair") is not null).Remove();
        }

        return cib;
    }

    private static XElement Make(string name, string attributes, params object?[] content) => new(name,
        attributes.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static pair => pair.Split('='))
            .Select(static pair => new XAttribute(pair[0], pair[1])),
        content);

    private XElement WithId(string name, string attributes, params object?[] content) =>
        Make(name, $"id=x{_ids++} {attributes}", content);

    private List<XElement> Several(Func<XElement> make) =>
        [.. Enumerable.Range(0, _dice.Between(2, 3)).Select(_ => make())];

    private XElement Build()
    {
        var options = Sets("cluster_property_set", Tests.Dates, "placement-strategy default utilization balanced",
            "stop-all-resources false false false false false true");
        options.Add(Make("cluster_property_set", "id=cib-bootstrap-options",
            WithId("nvpair", "name=stonith-enabled value=false")));
        var configuration = Make("configuration", "", Make("crm_config", "", options),
            Make("nodes", "", Nodes.Select(Node)), Resources(), Constraints(),
            Make("rsc_defaults", "", Sets("meta_attributes", Tests.Resources, "priority 1 2 3", "is-managed true")),
            Make("op_defaults", "", Sets("meta_attributes", Tests.Operations, "timeout 31s 32s 33s")),
            Make("tags", "", Tag("t1", "a", "b"), Tag("t2", "b", "c", "d")));
        return Make("cib", "crm_feature_set=3.16.1 validate-with=pacemaker-3.9 epoch=1 num_updates=0 admin_epoch=0 "
            + "have-quorum=1 dc-uuid=n1", configuration, Make("status", "", Nodes.Select(State), Tickets()));
    }

    private static XElement Tag(string id, params string[] members) =>
        Make("tag", $"id={id}", members.Select(static member => Make("obj_ref", $"id={member}")));

    private XElement Tickets() => Make("tickets", "",
        Make("ticket_state", $"id=ticket granted={_dice.Pick("true", "true", "true", "false")}"));

    private XElement Node(string name) => Make("node", $"id={name} uname={name}",
        Sets("instance_attributes", Tests.Dates, "site x y", "level 3 20 50", "standby off off off off off on"),
        Sets("utilization", Tests.Nothing, "cpu 4 6 20"));

    private XElement State(string name) => Make("node_state",
        $"id={name} uname={name} in_ccm=true crmd=online join=member expected=member",
        Make("transient_attributes", $"id={name}", Sets("instance_attributes", Tests.Nothing, "uplink 0 1 1")));

    /// <param name="choices">Each is a name and its possible values.</param>
    private List<XElement> Sets(string kind, Tests tests, params string[] choices) => Several(() =>
    {
        var pairs = choices.Select(static choice => choice.Split(' ')).Where((_, i) => i == 0 || _dice.Chance(70))
            .Select(words => WithId("nvpair", $"name={words[0]} value={_dice.Of(words[1..])}")).ToList();
        var rule = tests != Tests.Nothing && _dice.Chance(40) ? Rule(tests, "score=0") : null;
        return WithId(kind, _dice.Chance(70) ? $"score={_dice.Between(1, 4)}" : "", rule, pairs);
    });

    private XElement Rule(Tests tests, string attributes, bool isNested = false) =>
        WithId("rule", $"{attributes} boolean-op={_dice.Pick("and", "or", "or")}", Several(
            () => !isNested && _dice.Chance(15) ? Rule(tests, "score=0", isNested: true) : Condition(tests)));

    private XElement Condition(Tests tests) => (_dice.Chance(20) ? Tests.Dates : tests) switch
    {
        Tests.Nodes => WithId("expression", _dice.Pick(
            $"attribute=#uname operation=eq value={_dice.Of(Nodes)}", "attribute=site operation=eq value=x",
            "attribute=level operation=gt value=10 type=integer", "attribute=uplink operation=lte value=0",
            "attribute=level operation=not_defined")),
        Tests.Resources => WithId("rsc_expression", $"type={_dice.Pick("Dummy", "Stateful")}"),
        Tests.Operations => WithId("op_expression", $"name={_dice.Pick("start", "monitor")}"),
        _ => DateCondition(),
    };

    private XElement DateCondition()
    {
        int year = WideCib.Now.Year + _dice.Pick(-2, 2);
        return _dice.Below(4) switch
        {
            0 => WithId("date_expression", $"operation=gt start={year}-01-01"),
            1 => WithId("date_expression", $"operation=lt end={year}-01-01"),
            2 => WithId("date_expression", $"operation=in_range start={year}-01-01", WithId("duration", "years=3")),
            _ => WithId("date_expression", "operation=date_spec", WithId("date_spec", $"years={year}-{year + 3}")),
        };
    }

    private XElement Resources() => Make("resources", "",
        Make("template", "id=model class=ocf provider=pacemaker type=Dummy", Parameters(), Meta()),
        Make("primitive", "id=a template=model", Parameters(), Meta()), Leafs[1..].Select(Primitive),
        Make("group", "id=g", Parameters(), Meta(), Primitive("g1"), Primitive("g2")),
        Make("clone", "id=k", Sets("meta_attributes", Tests.Dates, "clone-max 1 2 3"), Primitive("k1")));

    private XElement Primitive(string id) => Make("primitive", $"id={id} class=ocf provider=pacemaker type=Dummy",
        Parameters(), Meta(), Sets("utilization", Tests.Nothing, "cpu 1 2 3"),
        Make("operations", "", Operation("start", 0), Operation("monitor", 10), Operation("monitor", 20)));

    private XElement Operation(string name, int seconds) => WithId("op", $"name={name} interval={seconds}s",
        _dice.Chance(50) ? Sets("meta_attributes", Tests.Dates, "timeout 41s 42s 43s") : null,
        Sets("instance_attributes", Tests.Nothing, "depth 1 2 3"));

    private List<XElement> Meta() =>
        Sets("meta_attributes", Tests.Dates, "priority 4 5 6", "target-role Started Started Started Started Stopped");

    private List<XElement> Parameters()
    {
        var sets = Sets("instance_attributes", Tests.Nodes, "fake p q r", "state s t u");
        string[] earlier = [.. _parameterSets];
        _parameterSets.AddRange(sets.Select(static set => (string)set.Attribute("id")!));
        if (earlier.Length > 0 && _dice.Chance(30))
        {
            sets.Add(Make("instance_attributes", $"id-ref={_dice.Of(earlier)}"));
        }

        return sets;
    }

    private XElement Constraints() => Make("constraints", "",
        Several(() => WithId("rsc_location", $"rsc={_dice.Pick("a", "b", "c", "g", "k", "t1", "t2")}", Preferences())),
        WithId("rsc_location", "rsc-pattern=^[de]$", Preferences()),
        WithId("rsc_location", "", ResourceSets(), Preferences()),
        WithId("rsc_location", $"node={_dice.Of(Nodes)} score={_dice.Of(Scores)}", ResourceSets()),
        _dice.Chance(50) ? WithId("rsc_colocation", "score=INFINITY", ResourceSets()) : null,
        WithId("rsc_order", $"kind={_dice.Pick("Mandatory", "Optional")}", ResourceSets()),
        WithId("rsc_ticket", "ticket=ticket loss-policy=stop", ResourceSets()));

    private List<XElement> Preferences() => Several(() => Rule(Tests.Nodes, _dice.Below(12) switch
    {
        0 => "score=-INFINITY",
        1 => "score-attribute=level",
        _ => $"score={_dice.Of(Scores)}",
    }));

    /// <summary>The resources keep their order, so that no two constraints make a circle.</summary>
    private List<XElement> ResourceSets() =>
    [
        .. from members in Leafs.Chunk(_dice.Between(2, 3))
           let references = members.Select(static id => Make("resource_ref", $"id={id}"))
           select WithId("resource_set", $"sequential={_dice.Pick("true", "false")}", references),
    ];
}
