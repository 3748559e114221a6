using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Agents;
using Buoy.Shell.Help;
using Buoy.Shell.Language;
using Buoy.Shell.Terminal;

namespace Buoy.Shell.Levels;

/// <summary>Completes a command line: first the commands, then their arguments.</summary>
internal sealed class Completer(Crm crm)
{
    private static readonly string[] General = ["cd", "help", "ls", "quit", "up"];

    /// <summary>The known meta attributes, each with its values if it has only a few.</summary>
    private static readonly Dictionary<string, string[]> MetaValues = new()
    {
        ["target-role"] = ["Started", "Stopped", "Promoted", "Unpromoted"], ["is-managed"] = ["true", "false"],
        ["maintenance"] = ["true", "false"],
            ["multiple-active"] = ["stop_start", "stop_only", "block", "stop_unexpected"],
        ["requires"] = ["fencing", "quorum", "nothing", "unfencing"], ["allow-migrate"] = ["true", "false"],
        ["critical"] = ["true", "false"], ["interleave"] = ["true", "false"], ["notify"] = ["true", "false"],
        ["ordered"] = ["true", "false"], ["globally-unique"] = ["true", "false"], ["promotable"] = ["true", "false"],
        ["resource-stickiness"] = [], ["migration-threshold"] = [], ["failure-timeout"] = [], ["priority"] = [],
        ["clone-max"] = [], ["clone-node-max"] = [], ["promoted-max"] = [], ["promoted-node-max"] = [],
    };

    private CibDocument? _cib;

    private CibDocument Cib => crm.Top is ConfigureLevel c ? c.Cib : _cib ??= crm.Source.Query();

    /// <summary>
    /// Returns the completions for the last word of a text. After a trailing space, that word is empty.
    /// </summary>
    public IReadOnlyList<Candidate> After(string text)
    {
        _cib = null;
        int last = text.LastIndexOf(' ');
        string word = text[(last + 1)..];
        try
        {
            List<string> words = CrmTokenizer.Split(text[..Math.Max(0, last)]);
            return [.. In(crm.Top, words, word)];
        }
        catch (Exception e) when (e is CrmSyntaxException or CibException)
        {
            return [];
        }
    }

    private IEnumerable<Candidate> In(Level level, List<string> words, string word)
    {
        if (words.Count == 0)
        {
            return level.Commands.Concat(General).Order(StringComparer.Ordinal)
                .Select(c => new Candidate(c, HelpTexts.Line(level.Name, c)));
        }

        string command = words[0];
        if (command == "help")
        {
            return level.Commands.Order(StringComparer.Ordinal).Select(c => new Candidate(c));
        }

        if (level.IsLevel(command))
        {
            return In(level.MakeLevel(command), words[1..], word);
        }

        List<string> rest = words[1..];
        return level.Name switch
        {
            "configure" => Configure(command, rest, word),
            "resource" => Resource(command, rest),
            "node" => Node(command, rest),
            "ra" when command != "list" => Agents(word),
            "ra" when rest.Count == 1 => Names(crm.Services.Agents.Providers),
            "ra" => Names(crm.Services.Agents.Standards),
            "" when command == "status" => Names(StatusCommand.Options),
            "" when command == "explain" => Resources(),
            _ => [],
        };
    }

    private static IEnumerable<Candidate> Names(IEnumerable<string> names) => names.Select(n => new Candidate(n));

    private IEnumerable<Candidate> Resources(params string[] kinds) => (Cib.Section("resources")?.Descendants() ?? [])
        .Where(e => kinds.Length > 0 ? kinds.Contains(e.Name.LocalName)
            : e.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle")
        .Select(e => new Candidate(e.Id ?? "", e.Name.LocalName));

    private IEnumerable<Candidate> Nodes() => Cib.Nodes().Select(n => new Candidate(n.Uname, "node"));

    private IEnumerable<Candidate> Resource(string command, List<string> rest) => (command, rest.Count) switch
    {
        (_, 0) => Resources(),
        ("move" or "ban" or "clear" or "cleanup" or "refresh", 1) => Nodes(),
        ("param" or "meta" or "utilization" or "failcount", 1) => Names(["set", "show", "delete"]),
        ("failcount", 2) => Nodes(),
        ("meta", 2) => Names(MetaValues.Keys),
        ("param", 2) => AgentOf(rest[0]) is { } d
            ? d.Parameters.Select(p => new Candidate(p.Name, p.ShortDescription)) : [],
        ("meta", 3) when MetaValues.TryGetValue(rest[2], out string[]? values) => Names(values),
        ("start" or "stop" or "restart" or "locate" or "status", _) => Resources(),
        ("maintenance", 1) => Names(["on", "off"]),
        _ => [],
    };

    private IEnumerable<Candidate> Node(string command, List<string> rest) => (command, rest.Count) switch
    {
        (_, 0) => Nodes(),
        ("attribute" or "status-attr" or "utilization", 1) => Names(["set", "show", "delete"]),
        ("standby", 1) => Names(["reboot", "forever"]),
        _ => [],
    };

    private IEnumerable<Candidate> Configure(string command, List<string> rest, string word)
    {
        switch (command)
        {
            case "primitive" or "rsc_template":
                if (rest.Count == 0)
                {
                    return [];
                }

                if (rest.Count == 1)
                {
                    return Agents(word);
                }

                return Parts(rest, word);
            case "group":
                if (rest.Count == 0)
                {
                    return [];
                }

                return Resources("primitive").Concat(Names(["meta", "params"]));
            case "clone" or "ms":
                if (rest.Count == 1)
                {
                    return Resources("primitive", "group");
                }

                if (rest.Count > 1)
                {
                    return Parts(rest, word);
                }

                return [];
            case "location":
                return rest.Count switch
                {
                    1 => Resources(),
                    2 => Names(["inf:", "-inf:", "100:", "rule"]),
                    3 => Nodes(),
                    _ => [],
                };
            case "colocation":
                if (rest.Count == 1)
                {
                    return Names(["inf:", "-inf:", "100:"]);
                }

                if (rest.Count > 1)
                {
                    return Resources();
                }

                return [];
            case "order":
                if (rest.Count == 1)
                {
                    return Names(["Mandatory:", "Optional:", "Serialize:"]);
                }

                if (rest.Count > 1)
                {
                    return Resources();
                }

                return [];
            case "property" or "get_property":
                return Property(word);
            case "rsc_defaults":
                return Meta(word);
            case "node":
                return rest.Count == 0 ? Nodes() : Names(["attributes", "utilization"]);
            case "load":
                return rest.Count == 0 ? Names(["replace", "update", "push", "xml"]) : [];
            case "delete" or "rename" or "show" or "edit" or "set" or "modgroup" or "default-timeouts" or "monitor":
                return ConfigureObjects();
            default:
                return [];
        }
    }

    private IEnumerable<Candidate> ConfigureObjects() => Buoy.Shell.Configure.ConfigureSession.Objects(Cib)
        .Select(e => new Candidate(Buoy.Shell.Configure.ConfigureSession.IdOf(e),
            Buoy.Shell.Configure.ConfigureSession.KeywordOf(e)));

    private static IEnumerable<Candidate> Property(string word)
    {
        int equals = word.IndexOf('=');
        if (equals < 0)
        {
            return ClusterOptions.Properties.Select(o => new Candidate(o.Name + "=", o.Description, Open: true));
        }

        ClusterOption? option = ClusterOptions.Properties.FirstOrDefault(o => o.Name == word[..equals]);
        IEnumerable<string> values = option switch
        {
            null => [],
            { Type: "boolean" } => ["true", "false"],
            { Values.Count: > 0 } => option.Values,
            _ => [option.Default],
        };
        return Values(word[..(equals + 1)], values);
    }

    private static IEnumerable<Candidate> Values(string start, IEnumerable<string> values) =>
        values.Where(v => v.Length > 0).Select(v => new Candidate(start + v));

    private static IEnumerable<Candidate> Meta(string word)
    {
        int equals = word.IndexOf('=');
        if (equals < 0)
        {
            return MetaValues.Keys.Select(m => new Candidate(m + "=", Open: true));
        }

        return Values(word[..(equals + 1)], MetaValues.GetValueOrDefault(word[..equals]) ?? []);
    }

    /// <summary>Completes agents by their short names, or by their full names once a class has been typed.</summary>
    private IEnumerable<Candidate> Agents(string word)
    {
        InstalledAgents agents = crm.Services.Agents;
        string[] parts = word.Split(':');
        return parts.Length switch
        {
            1 => agents.Standards.Select(s =>
                new Candidate(s + ":", Open: true)).Concat(Names(agents.List("ocf", null))),
            2 when parts[0] == "ocf" => agents.Providers.Select(p => new Candidate($"ocf:{p}:", Open: true)),
            2 => Names(agents.List(parts[0], null).Select(a => $"{parts[0]}:{a}")),
            _ => Names(agents.List(parts[0], parts[1]).Select(a => $"{parts[0]}:{parts[1]}:{a}")),
        };
    }

    private AgentDescription? AgentOf(string rsc)
    {
        XElement? e = Cluster.CibEdits.Resource(Cib, rsc);
        if (e is null)
        {
            return null;
        }

        return AgentDescription.Parse(crm.Services.Agents.MetaData(string.Join(':',
            new[] { "class", "provider", "type" }.Select(a => (string?)e.Attribute(a)).OfType<string>())));
    }

    /// <summary>
    /// Completes what follows an agent: the keywords params, meta, op and utilization, and their contents.
    /// </summary>
    private IEnumerable<Candidate> Parts(List<string> rest, string word)
    {
        int at = rest.FindLastIndex(w => w is "params" or "meta" or "utilization" or "op" or "operations");
        IEnumerable<Candidate> parts = Names(["params", "meta", "op", "utilization"]);
        if (at < 0)
        {
            return parts;
        }

        (string cls, string? provider, string type) = crm.Services.Agents.Resolve(rest[1]);
        AgentDescription? agent = AgentDescription.Parse(crm.Services.Agents.MetaData(
            provider is null ? $"{cls}:{type}" : $"{cls}:{provider}:{type}"));
        int equals = word.IndexOf('=');
        switch (rest[at])
        {
            case "meta":
                return equals < 0 ? Meta(word).Concat(parts) : Meta(word);
            case "params" when equals < 0:
                HashSet<string> given = [.. rest.Skip(at + 1).Select(w => w.Split('=')[0])];
                return (agent?.Parameters ?? []).Where(p => !given.Contains(p.Name)).Select(p => new Candidate(
                    p.Name + "=", (p.Required ? "required: " : "") + p.ShortDescription, Open: true)).Concat(parts);
            case "params":
                AgentDescription.Parameter? p = agent?.Parameters.FirstOrDefault(x => x.Name == word[..equals]);
                return Values(word[..(equals + 1)], p?.Type == "boolean" ? ["true", "false"] : [p?.Default ?? ""]);
            case "op" when at == rest.Count - 1:
                return (agent?.Actions.Select(a => a.Name).Distinct() ?? ["start", "stop", "monitor"])
                    .Where(a => a is not ("meta-data" or "validate-all")).Select(a => new Candidate(a));
            case "op" when equals < 0:
                return ((string[])["interval=", "timeout=", "on-fail=", "role=", "enabled="])
                    .Select(a => new Candidate(a, Open: true)).Concat(parts);
            case "op":
                AgentDescription.AgentAction? action = agent?.Actions.FirstOrDefault(a => a.Name == rest[at + 1]);
                return Values(word[..(equals + 1)], word[..equals] switch
                {
                    "interval" => [action?.Interval ?? "10s"],
                    "timeout" => [action?.Timeout ?? "20s"],
                    "on-fail" => ["restart", "ignore", "block", "stop", "fence", "standby"],
                    "role" => ["Started", "Promoted", "Unpromoted"],
                    _ => ["true", "false"],
                });
            default:
                return parts;
        }
    }
}
