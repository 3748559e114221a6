using System.Globalization;
using System.Xml.Linq;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>
/// The smallest clusters in which two resources meet: B follows A in one way, and one thing happens. Two nodes; what is
/// no clone runs on the first.
/// </summary>
internal sealed class PairCib
{
    public static readonly string[] Kinds =
        ["primitive", "group", "clone", "interleaved", "cloned group", "promotable", "migratable"];

    public static readonly string[] Relations = ["order", "order and colocation", "colocation", "optional order"];

    public static readonly string[] Events =
    [
        "first start", "shutdown", "standby", "A fails", "B fails", "A disabled", "B disabled", "A changed",
        "A unmanaged", "node lost", "A banned", "node joins",
    ];

    private int _ids;

    /// <summary>The cluster for A's and B's kind, their relation, and the event.</summary>
    public static XElement Make(string a, string b, string relation, string happens)
    {
        var maker = new PairCib();
        XElement first = maker.Resource("A", a), second = maker.Resource("B", b);
        if (happens is "A disabled" or "B disabled" or "A unmanaged")
        {
            (string name, string value) = happens == "A unmanaged"
                ? ("is-managed", "false") : ("target-role", "Stopped");
            (happens[0] == 'A' ? first : second).AddFirst(maker.Pairs("meta_attributes", (name, value)));
        }

        if (happens == "A changed")
        {
            first.DescendantsAndSelf("primitive").First().AddFirst(maker.Pairs("instance_attributes", ("x", "1")));
        }

        bool lost = happens == "node lost";
        var constraints = new XElement("constraints");
        if (relation != "colocation")
        {
            constraints.Add(new XElement(
                "rsc_order", maker.Id(), new XAttribute("first", "A"), new XAttribute("then", "B"),
                relation == "optional order" ? new XAttribute("kind", "Optional") : null));
        }

        if (relation.EndsWith("colocation", StringComparison.Ordinal))
        {
            constraints.Add(new XElement(
                "rsc_colocation", maker.Id(), new XAttribute("rsc", "B"), new XAttribute("with-rsc", "A"),
                new XAttribute("score", "INFINITY")));
        }

        if (happens == "A banned")
        {
            constraints.Add(new XElement(
                "rsc_location", maker.Id(), new XAttribute("rsc", "A"), new XAttribute("node", "n1"),
                new XAttribute("score", "-INFINITY")));
        }

        XElement? fencing = lost
            ? new XElement(
                "primitive", new XAttribute("id", "fencing"), new XAttribute("class", "stonith"),
                new XAttribute("type", "fence_xvm"))
            : null;
        return new XElement(
            "cib", new XAttribute("validate-with", "pacemaker-3.9"), new XAttribute("admin_epoch", 0),
            new XAttribute("epoch", 1), new XAttribute("num_updates", 0), new XAttribute("have-quorum", 1),
            new XAttribute("crm_feature_set", "3.16.1"),
            new XElement(
                "configuration",
                new XElement("crm_config", new XElement(
                    "cluster_property_set", new XAttribute("id", "cib-bootstrap-options"),
                    WideCib.Pair("fencing-option", "fencing-enabled", lost ? "true" : "false"))),
                new XElement("nodes", Node("n1"), Node("n2")), new XElement("resources", fencing, first, second),
                constraints),
            new XElement("status", maker.State("n1", a, b, happens), maker.State("n2", a, b, happens)));
    }

    private XAttribute Id() => new("id", string.Create(CultureInfo.InvariantCulture, $"x{_ids++}"));

    private XElement Pairs(string block, params (string Name, string Value)[] all) =>
        new(block, Id(), all.Select(p => WideCib.Pair(Id().Value, p.Name, p.Value)));

    private static XElement Node(string name) => new("node", new XAttribute("id", name), new XAttribute("uname", name));

    private XElement Primitive(string id, params (string Interval, string? Role)[] monitors) => new(
        "primitive", new XAttribute("id", id), new XAttribute("class", "ocf"), new XAttribute("provider", "pacemaker"),
        new XAttribute("type", "Dummy"),
        new XElement("operations", monitors.Select(m => new XElement(
            "op", Id(), new XAttribute("name", "monitor"), new XAttribute("interval", m.Interval),
            m.Role is null ? null : new XAttribute("role", m.Role)))));

    private XElement Resource(string id, string kind)
    {
        XElement Plain(string name) => Primitive(name, ("10s", null));
        XElement Clone(XElement inner, params (string, string)[] meta) =>
            new("clone", new XAttribute("id", id), meta.Length == 0 ? null : Pairs("meta_attributes", meta), inner);
        switch (kind)
        {
            case "primitive":
                return Plain(id);
            case "migratable":
                XElement primitive = Plain(id);
                primitive.AddFirst(Pairs("meta_attributes", ("allow-migrate", "true")));
                return primitive;
            case "group":
                return new XElement("group", new XAttribute("id", id), Plain(id + "1"), Plain(id + "2"));
            case "clone":
                return Clone(Plain(id + "1"));
            case "interleaved":
                return Clone(Plain(id + "1"), ("interleave", "true"));
            case "cloned group":
                return Clone(
                    new XElement("group", new XAttribute("id", id + "g"), Plain(id + "1"), Plain(id + "2")),
                    ("interleave", "true"));
            default:
                return Clone(
                    Primitive(id + "1", ("10s", "Promoted"), ("11s", "Unpromoted")),
                    ("promotable", "true"), ("interleave", "true"), ("notify", "true"));
        }
    }

    private XElement State(string node, string a, string b, string happens)
    {
        bool here = node == "n1", lost = here && happens == "node lost";
        var resources = new XElement("lrm_resources");
        var attributes = new List<(string, string)>();
        foreach ((string id, string kind) in new[] { ("A", a), ("B", b) })
        {
            bool everywhere = kind is not ("primitive" or "group" or "migratable");
            if (kind == "promotable")
            {
                attributes.Add(($"master-{id}1", here ? "10" : "5"));
            }

            if (happens == "first start" || (!here && (!everywhere || happens == "node joins")))
            {
                continue;
            }

            string[] members = kind switch
            {
                "primitive" or "migratable" => [id],
                "group" or "cloned group" => [id + "1", id + "2"],
                _ => [id + "1"],
            };
            for (int i = 0; i < members.Length; i++)
            {
                bool fails = here && i == 0 && happens == id + " fails";
                bool promoted = kind == "promotable" && here;
                var history = new XElement(
                    "lrm_resource", new XAttribute("id", members[i]), new XAttribute("class", "ocf"),
                    new XAttribute("provider", "pacemaker"), new XAttribute("type", "Dummy"),
                    Operation(members[i], "start", 0, 0, 0, 1, node));
                if (promoted)
                {
                    history.Add(Operation(members[i], "promote", 0, 0, 0, 2, node));
                }

                int expected = promoted ? 8 : 0;
                int interval = kind == "promotable" && !here ? 11000 : 10000;
                history.Add(Operation(members[i], "monitor", interval, fails ? 7 : expected, expected, 3, node));
                resources.Add(history);
            }
        }

        if (here && happens is "shutdown" or "standby")
        {
            attributes.Add(happens == "shutdown" ? (happens, "1200000000") : (happens, "on"));
        }

        return new XElement(
            "node_state", new XAttribute("id", node), new XAttribute("uname", node),
            new XAttribute("in_ccm", lost ? "false" : "true"), new XAttribute("crmd", lost ? "offline" : "online"),
            new XAttribute("join", lost ? "down" : "member"), new XAttribute("expected", "member"),
            attributes.Count == 0 ? null : new XElement(
                "transient_attributes", new XAttribute("id", node), Pairs("instance_attributes", [.. attributes])),
            new XElement("lrm", new XAttribute("id", node), resources));
    }

    private static XElement Operation(string id, string task, int interval, int rc, int expected, int call, string node)
    {
        string key = $"{call}:1:{expected}:00000000-0000-0000-0000-000000000000";
        return new XElement(
            "lrm_rsc_op", new XAttribute("id", $"{id}_{task}_{interval}"),
            new XAttribute("operation_key", $"{id}_{task}_{interval}"), new XAttribute("operation", task),
            new XAttribute("interval", interval), new XAttribute("rc-code", rc), new XAttribute("op-status", 0),
            new XAttribute("call-id", call), new XAttribute("transition-key", key),
            new XAttribute("transition-magic", $"0:{rc};{key}"), new XAttribute("crm_feature_set", "3.16.1"),
            new XAttribute("on_node", node), new XAttribute("last-rc-change", 1200000000),
            new XAttribute(
                "op-digest", interval > 0 ? "4811cef7f7f94e3a35a70be7916cb2fd" : "f2317cad3d54cec5d7d7aa7d0bf35cf8"));
    }
}
