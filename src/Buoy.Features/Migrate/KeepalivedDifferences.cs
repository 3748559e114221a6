using System.Text.RegularExpressions;
using Buoy.Features.Floor;

namespace Buoy.Features.Migrate;

/// <summary>
/// Keeps what differs between the machines' files. Each file is converted by itself, and a parameter that comes out
/// differently gets a rule for that node. That needs the same resources of an agent in both conversions.
/// </summary>
internal sealed partial class KeepalivedDifferences(string firstCrm)
{
    private const string Address = "IPaddr2", Check = "Check", Notify = "Notify";

    private static readonly string[] OwnParameters =
    [
        "file", "nic", "script", "process", "user", "rise", "fall", "timeout", "init_fail", "on_active",
        "on_passive",
        "on_fault", "on_stop",
    ];

    private readonly List<Primitive> _first = Read(firstCrm);
    private readonly List<(string Id, string Node, Dictionary<string, string> Pairs)> _others = [];
    private readonly List<(KeepalivedStatement File, string Agent)> _kept = [];

    /// <summary>The first file's cluster.crm, with the rules.</summary>
    public string Text => PrimitiveLine().Replace(firstCrm, WithRules);

    /// <param name="crm">The conversion of that node's file.</param>
    public void Add(KeepalivedNode node, string crm)
    {
        var theirs = Read(crm).ToLookup(static p => p.Agent);
        foreach (var ours in _first.GroupBy(static p => p.Agent))
        {
            if (ours.Select(static p => p.Key).SequenceEqual(theirs[ours.Key].Select(static p => p.Key)))
            {
                _kept.Add((node.File!, ours.Key));
                _others.AddRange(ours.Zip(theirs[ours.Key], (our, their) => (our.Id, node.Name, their.Pairs)));
            }
            else if (ours.Key == Check)
            {
                // The differing set of checks is reported elsewhere. The checks that both files have must still get
                // their own node's parameters.
                _others.AddRange(ours.Join(theirs[Check], static p => p.Key, static p => p.Key,
                    (our, their) => (our.Id, node.Name, their.Pairs)));
            }
        }
    }

    /// <summary>
    /// Returns whether a rule preserves this file's version of a line, given by its block and keyword.
    /// </summary>
    public bool Keeps(KeepalivedStatement file, string block, string keyword) => _kept.Contains((file, block switch
    {
        "vrrp_instance" when keyword == "interface" => Address,
        "vrrp_instance" or "vrrp_sync_group"
            when keyword is "notify" or "notify_master" or "notify_backup" or "notify_fault" or "notify_stop" => Notify,
        "virtual_routes" => Notify,
        "vrrp_script" or "vrrp_track_process" when OwnParameters.Contains(keyword) => Check,
        "track_file" or "vrrp_track_file" when keyword == "file" => Check,
        _ => "",
    }));

    private static List<Primitive> Read(string crm) =>
        [.. PrimitiveLine().Matches(crm).Select(Read).OrderBy(static p => p.Key, StringComparer.Ordinal)];

    private static Primitive Read(Match line) => new(line.Groups["id"].Value, line.Groups["agent"].Value,
        line.Groups["pair"].Captures.ToDictionary(static c => c.Value.Split('=')[0].Trim(), static c => c.Value));

    /// <summary>
    /// Adds the per-node rules to a primitive's line. The first file's values come first, for tools that evaluate no
    /// rules and for nodes that join later.
    /// </summary>
    private string WithRules(Match line)
    {
        var (id, _, common) = Read(line);
        var others = _others.FindAll(o => o.Id == id);
        string rules = string.Concat(
            from other in others
            let own = other.Pairs.Except(common).Where(static p => OwnParameters.Contains(p.Key))
            where own.Any()
            select $" params 3: rule #uname eq {other.Node}{string.Concat(own.Select(static p => p.Value))}");
        foreach (string name in common.Keys.Intersect(OwnParameters).ToList())
        {
            var without = others.Where(o => !o.Pairs.ContainsKey(name)).Select(static o => $"#uname ne {o.Node}");
            if (string.Join(" and ", without) is { Length: > 0 } rule)
            {
                rules = $" params 2: rule {rule}{common[name]}{rules}";
                common.Remove(name);
            }
        }

        if (rules.Length == 0)
        {
            return line.Value;
        }

        return $"{line.Groups["start"]} 1:{string.Concat(common.Values)}{rules}";
    }

    [GeneratedRegex("""^(?<start>primitive (?<id>\S+) ocf:\w+:(?<agent>IPaddr2|Check|Notify) params)"""
        + """(?<pair> \w+=(?:"(?:\\.|[^"\\])*"|\S+))+""", RegexOptions.Multiline)]
    private static partial Regex PrimitiveLine();

    /// <param name="Pairs">Maps a parameter's name to its text, as <see cref="CrmText.Pair"/> wrote it.</param>
    private sealed record Primitive(string Id, string Agent, Dictionary<string, string> Pairs)
    {
        /// <summary>
        /// Identifies the same resource in the conversions of all machines. Only a check goes by its id, because an
        /// instance can have another name on each machine. "background" distinguishes notify scripts from routes.
        /// </summary>
        public string Key
        {
            get
            {
                if (Agent == Check)
                {
                    return Id;
                }

                return string.Concat(
                    ((string[])["ip", "address", "background"]).Select(name => Pairs.GetValueOrDefault(name)));
            }
        }
    }
}
