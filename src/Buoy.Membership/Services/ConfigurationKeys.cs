using System.Globalization;
using Buoy.Membership.Configuration;

namespace Buoy.Membership.Services;

/// <summary>
/// Builds the cmap keys that the daemon owns (cmap_keys(7)): corosync.conf as written, the settings in effect, and the
/// runtime state.
/// </summary>
public static class ConfigurationKeys
{
    /// <summary>Keys whose values Corosync keeps as numbers; all others of the file are strings.</summary>
    private static readonly Dictionary<string, string> s_types = new(StringComparer.Ordinal)
    {
        ["nodeid"] = "u32", ["quorum_votes"] = "u32", ["expected_votes"] = "u32", ["votes"] = "u32",
        ["version"] = "u32", ["token"] = "u32", ["token_warning"] = "u32", ["token_coefficient"] = "u32",
        ["token_retransmit"] = "u32", ["token_retransmits_before_loss_const"] = "u32", ["hold"] = "u32",
        ["join"] = "u32", ["send_join"] = "u32", ["consensus"] = "u32", ["merge"] = "u32", ["downcheck"] = "u32",
        ["fail_recv_const"] = "u32", ["seqno_unchanged_const"] = "u32", ["window_size"] = "u32",
        ["max_messages"] = "u32", ["miss_count_const"] = "u32", ["netmtu"] = "u32",
        ["heartbeat_failures_allowed"] = "u32", ["max_network_delay"] = "u32", ["config_version"] = "u64",
        ["mcastport"] = "u16", ["ttl"] = "u8", ["two_node"] = "u8", ["wait_for_all"] = "u8",
        ["last_man_standing"] = "u8", ["last_man_standing_window"] = "u32", ["auto_tie_breaker"] = "u8",
        ["allow_downscale"] = "u8", ["timeout"] = "u32", ["sync_timeout"] = "u32",
    };

    /// <summary>
    /// Returns the keys of a corosync.conf, named by their sections. The result is empty if the text cannot be parsed.
    /// </summary>
    public static IReadOnlyDictionary<string, MapValue> OfFile(string text)
    {
        var keys = new Dictionary<string, MapValue>(StringComparer.Ordinal);
        ConfigSection root;
        try
        {
            root = ConfigSection.Parse(text, "");
        }
        catch (CorosyncConfigException)
        {
            return keys;
        }

        int node = 0;
        foreach (var section in root.Sections)
        {
            foreach (var entry in section.Entries)
            {
                Add(section.Name + ".", entry);
            }

            foreach (var inner in section.Sections)
            {
                string at = (section.Name, inner.Name) switch
                {
                    ("nodelist", "node") => $"nodelist.node.{node++}.",
                    ("totem", "interface") =>
                        $"totem.interface.{(inner.Find("linknumber") ?? inner.Find("ringnumber"))?.Value ?? "0"}.",
                    ("logging", "logger_subsys") => $"logging.logger_subsys.{inner.Find("subsys")?.Value}.",
                    _ => $"{section.Name}.{inner.Name}.",
                };
                foreach (var entry in inner.Entries.Where(e => e.Key is not ("linknumber" or "ringnumber")))
                {
                    Add(at, entry);
                }
            }
        }

        return keys;

        void Add(string at, ConfigEntry entry)
        {
            // Numeric keys get the type that Corosync gives them. All keys under logging are strings.
            string type = at.StartsWith("logging.", StringComparison.Ordinal)
                ? "str" : s_types.GetValueOrDefault(entry.Key, "str");
            keys[at + entry.Key] = new MapValue(type, entry.Value);
        }
    }

    /// <summary>Returns the runtime.config.totem.* keys, which show the settings in effect.</summary>
    /// <param name="file">
    /// The keys of corosync.conf, for the values that the parsed configuration does not keep.
    /// </param>
    public static IEnumerable<KeyValuePair<string, MapValue>> OfParameters(
        CorosyncConfig config, IReadOnlyDictionary<string, MapValue> file)
    {
        const string Retransmits = "token_retransmits_before_loss_const", DefaultRetransmits = "4";
        string retransmits = file.TryGetValue("totem." + Retransmits, out var given) ? given.Text : DefaultRetransmits;
        var t = config.Totem;
        (string, long)[] numbers =
        [
            ("block_unlisted_ips", config.BlockUnlistedIps ? 1 : 0),
            ("cancel_token_hold_on_retransmit", t.CancelTokenHoldOnRetransmit ? 1 : 0), ("consensus", t.Consensus),
            ("downcheck", config.DownCheck), ("fail_recv_const", t.FailRecvConst), ("hold", t.Hold), ("join", t.Join),
            ("max_messages", t.MaxMessages), ("merge", t.Merge), ("miss_count_const", t.MissCountConst),
            ("send_join", t.SendJoin), ("seqno_unchanged_const", t.SeqnoUnchangedConst), ("token", t.Token),
            ("token_retransmit", t.TokenRetransmit), ("token_warning", t.TokenWarningPercent),
            ("window_size", t.WindowSize),
        ];
        const string Totem = "runtime.config.totem.";
        int Given(string key, int fallback)
        {
            if (file.TryGetValue("totem." + key, out var v)
                && int.TryParse(v.Text, CultureInfo.InvariantCulture, out int n) && n > 0)
            {
                return n;
            }

            return fallback;
        }

        var keys = numbers.Select(n => Pair(Totem + n.Item1, "u32", n.Item2))
            .Append(new(Totem + Retransmits, new MapValue("u32", retransmits)))
            .Append(Pair(Totem + "heartbeat_failures_allowed", "u32", Given("heartbeat_failures_allowed", 0)))
            .Append(Pair(Totem + "max_network_delay", "u32", Given("max_network_delay", 50)));
        if (config.Transport is not TransportKind.Knet)
        {
            return keys;
        }

        return keys.Concat(
        [
            Pair(Totem + "knet_compression_level", "i32", 0), Pair(Totem + "knet_compression_model", "none"),
            Pair(Totem + "knet_compression_threshold", "u32", 0), Pair(Totem + "knet_mtu", "u32", config.KnetMtu),
            Pair(Totem + "knet_pmtud_interval", "u32", config.PmtudInterval / 1000),
            .. config.Links.Where(l => !l.IsAbsent).SelectMany(l => (KeyValuePair<string, MapValue>[])
            [
                Pair($"{Totem}interface.{l.LinkNumber}.knet_ping_interval", "u32", l.PingInterval),
                Pair($"{Totem}interface.{l.LinkNumber}.knet_ping_timeout", "u32", l.PingTimeout),
            ]),
        ]);
    }

    /// <summary>runtime.members.*, runtime.votequorum.*, nodelist.local_node_pos and the services.</summary>
    /// <param name="joins">How often each member has joined, as seen by this node.</param>
    public static IEnumerable<KeyValuePair<string, MapValue>> OfStatus(
        EngineStatus status, uint self, IReadOnlyDictionary<uint, int> joins)
    {
        string[] services = ["cmap", "cfg", "cpg", "quorum", "votequorum"];
        foreach (var (name, i) in services.Select((s, i) => (s, i)))
        {
            yield return Pair($"internal_configuration.service.{i}.name", "corosync_" + name);
            yield return Pair($"internal_configuration.service.{i}.ver", "u32", 0);
        }

        int position = 0;
        foreach (var node in status.Nodes)
        {
            if (node.NodeId == self)
            {
                yield return Pair("nodelist.local_node_pos", "u32", position);
            }

            position++;
            if (!node.Present && !joins.ContainsKey(node.NodeId))
            {
                continue;
            }

            string member = $"runtime.members.{node.NodeId}.";
            yield return new(member + "config_version", new MapValue("u64", status.ConfigVersions.GetValueOrDefault(
                node.NodeId).ToString(CultureInfo.InvariantCulture)));
            yield return Pair(member + "ip", string.Concat(
                node.Addresses.Select((a, link) => a.Length == 0 ? "" : $"r({link}) ip({a}) ")));
            yield return Pair(member + "join_count", "u32", joins.GetValueOrDefault(node.NodeId));
            yield return Pair(member + "status", node.Present ? "joined" : "left");
        }

        var present = status.Nodes.Where(n => n.Present).Select(n => n.NodeId).Append(self).ToList();
        yield return Pair("runtime.votequorum.ev_barrier", "u32", status.ExpectedVotes);
        yield return Pair("runtime.votequorum.highest_node_id", "u32", present.Max());
        yield return Pair("runtime.votequorum.lowest_node_id", "u32", present.Min());
        yield return Pair("runtime.votequorum.this_node_id", "u32", self);
        yield return Pair("runtime.votequorum.two_node", "u8", status.Flags.Contains("2Node") ? 1 : 0);
        if (status.WaitsForAll is { } waits)
        {
            yield return Pair("runtime.votequorum.wait_for_all_status", "u8", waits ? 1 : 0);
        }
    }

    /// <summary>
    /// Statistics that are a state or a mean instead of a count. Clearing the counters does not affect them.
    /// </summary>
    private static readonly string[] s_states =
    [
        "connected", "enabled", "mtu", "latency_ave", "latency_min", "latency_max", "mtt_rx_token", "avg_backlog_calc",
        "time_since_token_last_received", "continuous_gather", "firewall_enabled_or_nic_failure",
    ];

    /// <summary>The types of the statistics that are not u64.</summary>
    private static readonly Dictionary<string, string> s_statisticTypes = new(StringComparer.Ordinal)
    {
        ["connected"] = "u8", ["enabled"] = "u8", ["firewall_enabled_or_nic_failure"] = "u8", ["mtu"] = "u32",
        ["latency_ave"] = "u32", ["latency_min"] = "u32", ["latency_max"] = "u32", ["latency_samples"] = "u32",
        ["up_count"] = "u32", ["down_count"] = "u32", ["continuous_gather"] = "u32", ["mtt_rx_token"] = "u32",
        ["avg_backlog_calc"] = "u32", ["delay"] = "flt",
    };

    /// <summary>
    /// Returns the stats map. The ring's counters appear as stats.srp.*, and those of links and clients under their own
    /// names.
    /// </summary>
    /// <param name="cleared">
    /// The counters' values when an operator last cleared them. They are subtracted from the values shown.
    /// </param>
    public static IEnumerable<KeyValuePair<string, MapValue>> OfCounters(
        EngineStatus status, IReadOnlyDictionary<string, long> cleared, int clients)
    {
        yield return Pair("stats.ipcs.global.active", "u64", clients);
        foreach (var (name, value) in status.Counters)
        {
            string key = name.StartsWith("stats.", StringComparison.Ordinal)
                ? name : "stats.srp." + name.Replace('-', '_');
            string last = key[(key.LastIndexOf('.') + 1)..];
            if (name.StartsWith("stats.schedmiss.", StringComparison.Ordinal))
            {
                string at = name[..(name.Length - last.Length)] + "timestamp";
                if (status.Counters[at] <= cleared.GetValueOrDefault("stats.schedmiss.0.timestamp"))
                {
                    continue; // This stall happened before the counters were cleared.
                }
            }

            bool isCount = !s_states.Contains(last) && last is not ("timestamp" or "delay");
            long shown = isCount ? value - cleared.GetValueOrDefault(name) : value;
            yield return Pair(key, s_statisticTypes.GetValueOrDefault(last, "u64"), shown);
        }

        foreach (var link in status.Links)
        {
            foreach (var (node, state) in link.Peers)
            {
                string key = $"stats.knet.node{node}.link{link.LinkId}.connected";
                if (!status.Counters.ContainsKey(key))
                {
                    yield return Pair(key, "u8", state == "disconnected" ? 0 : 1);
                }
            }
        }
    }

    private static KeyValuePair<string, MapValue> Pair(string key, string value) =>
        new(key, new MapValue("str", value));

    private static KeyValuePair<string, MapValue> Pair(string key, string type, long value) =>
        new(key, new MapValue(type, value.ToString(CultureInfo.InvariantCulture)));
}
