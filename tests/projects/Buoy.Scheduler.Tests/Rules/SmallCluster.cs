using System.Globalization;
using System.Xml.Linq;
using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Rules;

/// <summary>
/// A small cluster in a few lines, as a CIB. Nodes are n1 and n2 unless given, all online; fencing is off unless an
/// option says otherwise; a resource without a history on a node was probed there and did not run.
/// <code>
/// nodes n1 n2 n3
/// node n2 standby site=b +pingd=100 cpu:4     <see cref="State"/>, attribute, transient attribute, capacity
/// option NAME=VALUE…                          also: rsc_defaults, op_defaults; no quorum [lately]; unprobed; dc NODE
/// primitive A TYPE NAME=VALUE… op TASK/INTERVAL NAME=VALUE… params NAME=VALUE… needs cpu=2
/// group G A B NAME=VALUE…                     clone C A NAME=VALUE…
/// location A n1 100                           colocation A B INFINITY NAME=VALUE…
/// order A B NAME=VALUE…                       ticket T A NAME=VALUE…
/// on n1 A start monitor/10s=7 @20             history, each TASK/INTERVAL=RC; ? = not ended, ~ = changed since,
///                                             !N = with this status of the executor, * = a failure that
///                                             stands only where a success would,
///                                             &gt;NODE = migrated there, &lt;NODE = from there,
///                                             @N = N seconds ago (as a word: the whole line),
///                                             lock = it waits for the node, agent=TYPE = of another agent,
///                                             reload=X = the agent can reload all parameters but X
/// failed A n1 monitor/10s 2 @20               fail count and the time of the last failure
/// &lt;xml/&gt;                                      whatever else, put where its name belongs
/// </code>
/// For a history, <c>running</c> means a start and the configured monitors, <c>promoted</c> a promotion too.
/// </summary>
internal sealed class SmallCluster
{
    private const string Uuid = "11111111-1111-1111-1111-111111111111";
    private readonly List<string> _nodes = [];
    private readonly Dictionary<string, List<string>> _words = [];
    private readonly List<string[]> _histories = [];
    private readonly List<string[]> _failures = [];
    private readonly XElement _options = new("cluster_property_set", new XAttribute("id", "cib-bootstrap-options"));
    private readonly XElement _resources = new("resources");
    private readonly XElement _constraints = new("constraints");
    private readonly XElement _tags = new("tags");
    private readonly XElement _resourceDefaults = new("rsc_defaults");
    private readonly XElement _operationDefaults = new("op_defaults");
    private readonly List<XElement> _moreOptions = [];
    private readonly List<XElement> _status = [];
    private readonly List<XElement> _moreNodes = [];
    private Dictionary<string, GraphAction>? _implied;
    private bool _quorum = true;
    private bool _quorumWasLost;
    private bool _probed = true;
    private string? _dc;
    private int _ids;

    public static XElement Read(IEnumerable<string> lines)
    {
        var cluster = new SmallCluster();
        foreach (string line in lines)
        {
            cluster.Read(line);
        }

        return cluster.Build();
    }

    private void Read(string line)
    {
        if (line.StartsWith('<'))
        {
            Place(XElement.Parse(line));
            return;
        }

        string[] words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        switch (words[0])
        {
            case "nodes":
                _nodes.AddRange(words[1..]);
                break;
            case "node":
                _words[words[1]] = [.. words[2..]];
                break;
            case "option":
                _options.Add(Pairs(words[1..]));
                break;
            case "no":
                _quorum = false;
                _quorumWasLost = words.Contains("lately");
                break;
            case "unprobed":
                _probed = false;
                break;
            case "dc":
                _dc = words[1];
                break;
            case "rsc_defaults":
                _resourceDefaults.Add(Block("meta_attributes", words[1..]));
                break;
            case "op_defaults":
                _operationDefaults.Add(Block("meta_attributes", words[1..]));
                break;
            case "primitive":
                _resources.Add(Primitive(words));
                break;
            case "group" or "clone":
                _resources.Add(Collection(words));
                break;
            case "location":
                Constrain("rsc_location", words, ["rsc", "node", "score"]);
                break;
            case "colocation":
                Constrain("rsc_colocation", words, ["rsc", "with-rsc", "score"]);
                break;
            case "order":
                Constrain("rsc_order", words, ["first", "then"]);
                break;
            case "ticket":
                Constrain("rsc_ticket", words, ["ticket", "rsc"]);
                break;
            case "on":
                _histories.Add(words[1..]);
                break;
            case "failed":
                _failures.Add(words[1..]);
                break;
            default:
                throw new FormatException($"unknown line: {line}");
        }
    }

    private void Place(XElement e)
    {
        foreach (XElement nameless in e.DescendantsAndSelf()
            .Where(d => d.Attribute("id") is null && d.Attribute("id-ref") is null
            && d.Name.LocalName is not (
                "tickets" or "rsc_defaults" or "op_defaults" or "operations" or "docker" or "podman" or "network"
                or "storage"))
            .ToArray())
        {
            nameless.SetAttributeValue("id", Id());
        }

        switch (e.Name.LocalName)
        {
            case "tag":
                _tags.Add(e);
                break;
            case "tickets" or "node_state":
                _status.Add(e);
                break;
            case "cluster_property_set":
                _moreOptions.Add(e);
                break;
            case "node":
                _moreNodes.Add(e);
                break;
            case "rsc_defaults":
                _resourceDefaults.Add(e.Elements());
                break;
            case "op_defaults":
                _operationDefaults.Add(e.Elements());
                break;
            case string name when name.StartsWith("rsc_", StringComparison.Ordinal):
                _constraints.Add(e);
                break;
            default:
                _resources.Add(e);
                break;
        }
    }

    private string Id() => string.Create(CultureInfo.InvariantCulture, $"i{++_ids}");

    private XElement[] Pairs(IEnumerable<string> words) =>
        [.. words.Select(w => w.Split('=', 2)).Select(p => WideCib.Pair(Id(), p[0], p[1]))];

    private XElement? Block(string name, IReadOnlyCollection<string> words) =>
        words.Count == 0 ? null : new XElement(name, new XAttribute("id", Id()), Pairs(words));

    private XElement Primitive(string[] words)
    {
        int next = words.Length > 2 && !words[2].Contains('=') && words[2] is not ("op" or "params" or "needs") ? 3 : 2;
        string[] agent = (next == 3 ? words[2].Contains(':')
            ? words[2] : "ocf:pacemaker:" + words[2] : "ocf:pacemaker:Dummy").Split(':');
        var parts = new Dictionary<string, List<string>> { ["meta"] = [], ["params"] = [], ["needs"] = [] };
        var operations = new XElement("operations");
        XElement? operation = null;
        List<string>? part = parts["meta"];
        foreach (string word in words[next..])
        {
            if (word is "op" or "params" or "needs")
            {
                (operation, part) = (null, word == "op" ? null : parts[word]);
            }
            else if (part is not null)
            {
                part.Add(word);
            }
            else if (operation is null)
            {
                string[] task = word.Split('/');
                operations.Add(operation = new XElement(
                    "op", new XAttribute("id", Id()), new XAttribute("name", task[0]),
                    new XAttribute("interval", task.Length > 1 ? task[1] : "0")));
            }
            else
            {
                string[] pair = word.Split('=', 2);
                operation.SetAttributeValue(pair[0], pair[1]);
            }
        }

        return new XElement(
            "primitive", new XAttribute("id", words[1]), new XAttribute("class", agent[0]),
            agent.Length > 2 ? new XAttribute("provider", agent[1]) : null, new XAttribute("type", agent[^1]),
            Block("meta_attributes", parts["meta"]), Block("instance_attributes", parts["params"]),
            Block("utilization", parts["needs"]), operations.HasElements ? operations : null);
    }

    /// <summary>A group or clone takes up resources that were named before.</summary>
    private XElement Collection(string[] words)
    {
        var collection = new XElement(
            words[0], new XAttribute("id", words[1]),
            Block("meta_attributes", [.. words[2..].Where(w => w.Contains('='))]));
        foreach (string member in words[2..].Where(w => !w.Contains('=')))
        {
            XElement e = _resources.Elements().First(r => (string?)r.Attribute("id") == member);
            e.Remove();
            collection.Add(e);
        }

        return collection;
    }

    private void Constrain(string kind, string[] words, string[] names)
    {
        string[] plain = [.. words[1..].Where(w => !w.Contains('='))];
        _constraints.Add(new XElement(
            kind, new XAttribute("id", Id()),
            names.Zip(plain, (n, v) => new XAttribute(n, v)),
            words[1..].Where(w => w.Contains('=')).Select(w => w.Split('=', 2))
            .Select(p => new XAttribute(p[0], p[1]))));
    }

    private XElement Build()
    {
        if (_nodes.Count == 0)
        {
            _nodes.AddRange(["n1", "n2"]);
        }

        if (!_options.Elements().Any(p => (string?)p.Attribute("name") == "stonith-enabled"))
        {
            _options.Add(WideCib.Pair(Id(), "stonith-enabled", "false"));
        }

        string[] remotes = [.. _histories.Select(h => h[0]).Distinct().Except(_nodes)];
        return new XElement(
            "cib", new XAttribute("crm_feature_set", "3.16.1"), new XAttribute("validate-with", "pacemaker-3.9"),
            new XAttribute("epoch", 1), new XAttribute("num_updates", 0), new XAttribute("admin_epoch", 0),
            new XAttribute("have-quorum", _quorum ? 1 : 0), new XAttribute("dc-uuid", _dc ?? _nodes[0]),
            _quorumWasLost ? new XAttribute("no-quorum-panic", 1) : null,
            new XElement(
                "configuration", new XElement("crm_config", _options, _moreOptions),
                new XElement("nodes", _nodes.Select(Node), _moreNodes), _resources,
                _constraints, _tags.HasElements ? _tags : null,
                _resourceDefaults.HasElements ? _resourceDefaults : null,
                _operationDefaults.HasElements ? _operationDefaults : null),
            new XElement(
                "status", _nodes.Select(State), remotes.Select(Remote),
                _status.Where(s => !remotes.Contains((string?)s.Attribute("uname")))));
    }

    /// <summary>
    /// Of resources that nobody wrote down (containers, connections): how the scheduler starts and watches them.
    /// </summary>
    private Dictionary<string, GraphAction> Implied()
    {
        var resources = new XElement(_resources);
        resources.Descendants("nvpair")
            .Where(p => (string?)p.Attribute("name") is "target-role" or "is-managed" or "maintenance").Remove();
        var cib = new XElement(
            "cib", new XAttribute("have-quorum", 1), new XElement(
                "configuration", new XElement("crm_config", new XElement(
                    "cluster_property_set", WideCib.Pair("o", "stonith-enabled", "false"))),
                new XElement("nodes", _nodes.Select(n => new XElement(
                    "node", new XAttribute("id", n), new XAttribute("uname", n)))), resources),
            new XElement("status", _nodes.Select(n => new XElement(
                "node_state", new XAttribute("id", n), new XAttribute("uname", n), new XAttribute("in_ccm", "true"),
                new XAttribute("crmd", "online"), new XAttribute("join", "member"),
                new XAttribute("expected", "member")))));
        return Scheduler.Compute(cib, WideCib.Now, PosixRegex.Match).Synapses.Select(s => s.Action)
            .Where(a => a.Resource is not null).DistinctBy(a => a.Key).ToDictionary(a => a.Key);
    }

    /// <summary>The history of a remote or guest node, which its connection brings about.</summary>
    private XElement Remote(string node) => new(
        "node_state", new XAttribute("id", node), new XAttribute("uname", node), new XAttribute("remote_node", "true"),
        new XElement("lrm", new XAttribute("id", node), new XElement(
            "lrm_resources", _histories.Where(h => h[0] == node).Select(h => History(h[1], node, h[2..])))));

    private XElement Node(string name)
    {
        List<string> words = _words.GetValueOrDefault(name) ?? [];
        string? score = words.Find(w => w.StartsWith("score=", StringComparison.Ordinal))?[6..];
        string[] attributes =
        [
            .. words.Where(w => w.Contains('=') && w[0] != '+' && !w.StartsWith("score=", StringComparison.Ordinal)),
            .. words.Contains("standby") ? ["standby=on"] : Array.Empty<string>(),
            .. words.Contains("maintenance") ? ["maintenance=true"] : Array.Empty<string>(),
        ];
        return new XElement(
            "node", new XAttribute("id", name), new XAttribute("uname", name),
            score is null ? null : new XAttribute("score", score),
            Block("instance_attributes", attributes),
            Block("utilization",
                [.. words.Where(w => w.Contains(':') && !w.Contains('=')).Select(w => w.Replace(':', '='))]));
    }

    /// <summary>
    /// unseen (no state at all), offline (left in order), lost, hung (its daemon is gone), pending, shutdown, banned;
    /// online if it is none of them.
    /// </summary>
    private XElement? State(string node)
    {
        List<string> words = _words.GetValueOrDefault(node) ?? [];
        if (words.Contains("unseen"))
        {
            return null;
        }

        string state = words.Find(w => w is "offline" or "lost" or "hung" or "pending" or "banned") ?? "online";
        List<string> transient = [.. words.Where(w => w[0] == '+').Select(w => w[1..])];
        if (words.Contains("shutdown"))
        {
            transient.Add($"shutdown={WideCib.Recorded + 30}");
        }

        foreach (string[] f in _failures.Where(f => f[1] == node))
        {
            string operation = Operation(f[2]) is var (task, interval) ? $"{f[0]}#{task}_{interval}" : "";
            transient.Add($"fail-count-{operation}={f[3]}");
            transient.Add($"last-failure-{operation}={Time(f)}");
        }

        var histories = new List<XElement>();
        string[][] mine = [.. _histories.Where(h => h[0] == node)];
        histories.AddRange(mine.Select(h => History(h[1], node, h[2..])));
        if (_probed && state == "online")
        {
            // What is inside a bundle is never probed on a host.
            histories.AddRange(_resources.Descendants("primitive").Where(p => p.Parent!.Name != "bundle")
                .Select(p => (string)p.Attribute("id")!)
                .Where(id => !mine.Any(h => h[1] == id)).Select(id => History(id, node, ["monitor=7"])));
        }

        return new XElement(
            "node_state", new XAttribute("id", node), new XAttribute("uname", node),
            new XAttribute("in_ccm", state is "offline" or "lost" ? "false" : "true"),
            new XAttribute("crmd", state is "online" or "banned" ? "online" : "offline"),
            new XAttribute("join", state is "online" or "hung" ? "member" : state == "banned" ? "banned" : "down"),
            new XAttribute("expected", state is "offline" or "pending" ? "down" : "member"),
            transient.Count == 0 ? null : new XElement(
                "transient_attributes", new XAttribute("id", node), Block("instance_attributes", transient)),
            new XElement("lrm", new XAttribute("id", node), new XElement("lrm_resources", histories)));
    }

    private static long Time(string[] words) => WideCib.Now.ToUnixTimeSeconds()
        - (Array.Find(words, w => w[0] == '@') is { } age ? long.Parse(age[1..], CultureInfo.InvariantCulture) : 60);

    private static (string Task, long Interval) Operation(string word)
    {
        string[] parts = word.Split('/');
        return (parts[0],
            parts.Length > 1 ? long.Parse(parts[1].TrimEnd('s'), CultureInfo.InvariantCulture) * 1000 : 0);
    }

    private XElement History(string id, string node, string[] words)
    {
        string name = id.Split(':')[0];
        XElement? primitive = _resources.Descendants("primitive")
            .FirstOrDefault(p => (string?)p.Attribute("id") == name);
        string[] monitors = [.. primitive?.Descendants("op").Where(o => (string?)o.Attribute("name") == "monitor"
                && (string?)o.Attribute("interval") is not "0" && (string?)o.Attribute("role") != "Stopped")
            .Select(o => $"monitor/{(string?)o.Attribute("interval")}"
                + ((string?)o.Attribute("role") == "Promoted" ? "!" : "")) ?? []];
        words = [.. words.SelectMany<string, string>(w => w switch
        {
            "running" => ["start", .. monitors.Where(m => !m.EndsWith('!'))],
            "promoted" =>
                ["start", "promote", .. monitors.Where(m => m.EndsWith('!')).Select(m => m.TrimEnd('!') + "=8")],
            _ => [w],
        })];
        long time = Time(words);
        GraphResource? implied = primitive is not null ? null
            : (_implied ??= Implied()).GetValueOrDefault($"{id}_start_0")?.Resource;
        var history = new XElement(
            "lrm_resource", new XAttribute("id", id),
            new XAttribute("class", (string?)primitive?.Attribute("class") ?? "ocf"),
            primitive is null ? new XAttribute("provider", implied?.Provider ?? "pacemaker")
                : primitive.Attribute("provider"),
            new XAttribute("type", (string?)primitive?.Attribute("type") ?? implied?.Type ?? "Dummy"));
        if (Array.Find(words, w => w.StartsWith("agent=", StringComparison.Ordinal)) is { } agent)
        {
            history.SetAttributeValue("type", agent[6..]);
        }

        string? reload = Array.Find(words, w => w.StartsWith("reload=", StringComparison.Ordinal))?[7..];
        if (words.Contains("lock"))
        {
            history.SetAttributeValue("shutdown-lock", time);
        }

        int call = 0;
        bool promoted = false;
        foreach (string word in
            words.Where(w => w[0] != '@' && w != "lock" && !w.StartsWith("agent=") && !w.StartsWith("reload=")))
        {
            promoted |= word.StartsWith("promote", StringComparison.Ordinal);
            history.Add(Recorded(id, primitive, word, ++call, promoted, time, reload, node));
        }

        return history;
    }

    private XElement Recorded(
        string id, XElement? primitive, string word, int call, bool promoted, long time, string? reload, string node)
    {
        string[] dated = word.Split('@');
        time = dated.Length > 1 ? Time(["@" + dated[1]]) : time;
        string[] ended = dated[0].Split('!');
        word = ended[0];
        bool pending = word.Contains('?'), changed = word.Contains('~');
        string[] migration = word.Split('>', '<');
        string[] result = migration[0].TrimEnd('?', '~', '*').Split('=');
        (string task, long interval) = Operation(result[0]);
        int expected = task == "monitor" ? interval == 0 ? 7 : promoted ? 8 : 0 : 0;
        int rc = pending ? 193 : result.Length > 1 ? int.Parse(result[1], CultureInfo.InvariantCulture) : expected;
        bool failed = !pending && rc != expected && !(task == "monitor" && interval == 0);
        int status = ended.Length > 1 ? int.Parse(ended[1], CultureInfo.InvariantCulture)
            : pending ? -1 : failed && rc is not (7 or 8) ? 4 : 0;
        string key = $"{call}:1:{expected}:{Uuid}";
        Dictionary<string, string> parameters = (primitive?.Element("instance_attributes")?.Elements("nvpair") ?? [])
            .ToDictionary(p => (string)p.Attribute("name")!, p => (string)p.Attribute("value")!);
        GraphAction? like = primitive is not null ? null : _implied?.GetValueOrDefault($"{id}_{task}_{interval}")
            ?? _implied?.GetValueOrDefault($"{id}_start_0");
        if (like is not null)
        {
            parameters = like.Attributes.Where(a => !a.Key.StartsWith("CRM_meta_", StringComparison.Ordinal))
                .ToDictionary();
        }

        if (changed)
        {
            parameters["another"] = "value";
        }

        OperationDigests digests = OperationDigest.All(
            parameters, new Dictionary<string, string>(), interval, 20000, reload is null ? null : $" {reload} ");
        string entry = failed && !ended[0].Contains('*') ? "last_failure_0"
            : interval > 0 ? $"{task}_{interval}" : $"last_{call}";
        return new XElement(
            "lrm_rsc_op", new XAttribute("id", $"{id}_{entry}"),
            new XAttribute("operation_key", $"{id}_{task}_{interval}"),
            new XAttribute("operation", task), new XAttribute("crm_feature_set", "3.16.1"),
            new XAttribute("transition-key", key), new XAttribute("transition-magic", $"{status}:{rc};{key}"),
            new XAttribute("call-id", pending ? -1 : call), new XAttribute("rc-code", rc),
            new XAttribute("op-status", status),
            new XAttribute("interval", interval), new XAttribute("last-rc-change", time),
            new XAttribute("on_node", node),
            new XAttribute("op-digest", digests.All),
            reload is null ? null : new XAttribute("op-force-restart", $" {reload} "),
            reload is null ? null : new XAttribute("op-restart-digest", digests.Restart!),
            migration.Length < 2 ? null : new XAttribute("migrate_source", word.Contains('>') ? node : migration[1]),
            migration.Length < 2 ? null : new XAttribute("migrate_target", word.Contains('>') ? migration[1] : node));
    }
}
