using System.Globalization;
using Buoy.Linux.Sockets;
using Buoy.Membership.Totem;

namespace Buoy.Membership.Configuration;

/// <summary>
/// Builds the configuration model from sections and keys. Every key is either used, or named in a warning or an error.
/// </summary>
internal sealed partial class CorosyncConfigReader(string text, string file)
{
    private readonly List<string> _warnings = [];

    private static readonly HashSet<string> TotemKeys =
    [
        "version", "cluster_name", "config_version", "clear_node_high_bit", "crypto_model", "crypto_cipher",
            "crypto_hash",
        "secauth", "keyfile", "link_mode", "netmtu", "transport", "ip_version", "token", "token_warning",
            "token_coefficient",
        "token_retransmit", "token_retransmits_before_loss_const", "hold", "join", "send_join", "consensus", "merge",
        "downcheck", "fail_recv_const", "seqno_unchanged_const", "heartbeat_failures_allowed", "max_network_delay",
        "window_size", "max_messages", "miss_count_const", "cancel_token_hold_on_retransmit", "block_unlisted_ips",
        "knet_pmtud_interval", "knet_mtu", "knet_compression_model", "knet_compression_threshold",
            "knet_compression_level",
        "nodeid", "rrp_mode", "threads", "key", "ip_dscp", "heartbeat", "spare_link",
    ];

    private static readonly Dictionary<string, string> TotemWithoutEffect = new()
    {
        ["crypto_model"] = "the one library is OpenSSL",
        ["heartbeat_failures_allowed"] = "probes find a dead node sooner; see totem.heartbeat",
        ["max_network_delay"] = "it only belongs to heartbeat_failures_allowed",
        ["nodeid"] = "the node list's is used",
        ["rrp_mode"] = "there is one ring; Corosync 3 ignores it too",
        ["threads"] = "there is one thread",
        ["knet_compression_model"] = "nothing is compressed",
        ["knet_compression_threshold"] = "nothing is compressed",
        ["knet_compression_level"] = "nothing is compressed",
    };

    public CorosyncConfig Read()
    {
        var root = ConfigSection.Parse(text, file);
        foreach (var stray in root.Entries)
        {
            Warn(stray.Line, $"key '{stray.Key}' has no effect here: it is outside of any section");
        }

        foreach (var section in root.Sections)
        {
            switch (section.Name)
            {
                case "totem" or "nodelist" or "quorum" or "logging" or "system":
                    break;
                case "nozzle":
                    throw Error(section.Line, "section 'nozzle'", "no interface over the ring: it is not supported");
                default:
                    Warn(section.Line, $"section '{section.Name}' has no effect here");
                    break;
            }
        }

        var system = ReadSystem(root.All("system"));
        if (root.All("uidgid")?.Entries.Find(e => e.Key is not ("uid" or "gid")) is { } stranger)
        {
            throw Error(stranger.Line, $"key '{stranger.Key}' in uidgid", "uid or gid");
        }

        var totem = root.All("totem") ?? throw Error(1, "no section 'totem'", "totem { version: 2 ... }");
        var nodes = ReadNodes(root.All("nodelist"));
        WarnOfUnknown(totem, TotemKeys, ["interface"]);
        foreach (var entry in totem.Entries)
        {
            if (TotemWithoutEffect.TryGetValue(entry.Key, out string? why))
            {
                Warn(entry.Line, $"{entry.Key} has no effect here: {why}");
            }
        }

        if (totem.Find("version") is not { Value: "2" })
        {
            throw Error(totem.Find("version")?.Line ?? totem.Line, $"totem.version '{totem.Find("version")?.Value}'",
                "2");
        }

        var given = ReadInterfaces(totem);
        var transport = ReadTransport(totem, given.GetValueOrDefault(0), nodes);
        CheckKeywords(totem);
        int netMtu = ClampedNumber(totem, "netmtu", transport is TransportKind.Knet ? 65536 : 1500, 576, 65536);
        var parameters = ReadParameters(totem, nodes.Count, netMtu);
        var links = ReadLinks(totem, given, transport, nodes, parameters.Token);
        var crypto = ReadCrypto(totem);
        return new CorosyncConfig
        {
            File = file,
            ClusterName = totem.Find("cluster_name")?.Value ?? "",
            Transport = transport,
            Crypto = crypto ?? CryptoSettings.Default,
            IsKeyImplied = crypto is null,
            KeyFile = totem.Find("keyfile")?.Value,
            Key = ReadKey(totem),
            Links = links,
            LinkMode = ReadLinkMode(totem),
            ConfigVersion = ReadVersion(totem),
            IpVersion = ReadIpVersion(totem, transport),
            KnetMtu = ClampedNumber(totem, "knet_mtu", 0, 576, 65535),
            PmtudInterval = 1000 * NumberOrDefault(totem, "knet_pmtud_interval", 30, 1, 1_000_000),
            Nodes = nodes,
            Totem = parameters,
            Heartbeat = ReadHeartbeat(totem),
            HasSpareLink = totem.Find("spare_link") is not { } spare || OneOf(spare, "on", "off") == "on",
            DownCheck = NumberOrDefault(totem, "downcheck", 1000, 30),
            NetMtu = netMtu,
            IpDscp = Number(totem, "ip_dscp", 0, 0, 63),
            ClearNodeHighBit = TotemSwitch(totem, "clear_node_high_bit", "yes", false),
            BlockUnlistedIps = TotemSwitch(totem, "block_unlisted_ips", "no", true),
            Quorum = ReadQuorum(root.All("quorum"), nodes),
            Device = _device,
            Scheduling = system,
            Logging = ReadLogging(root.All("logging")),
            Warnings = _warnings,
        };
    }

    /// <summary>Validates keys that have no effect in Buoy, in the same way as Corosync does.</summary>
    private void CheckKeywords(ConfigSection totem)
    {
        if (totem.Find("crypto_model") is { } model)
        {
            _ = OneOf(model, "nss", "openssl");
        }

        if (totem.Find("knet_compression_model") is { } compression)
        {
            _ = OneOf(compression, "none", "zlib", "lz4", "lz4hc", "lzo2", "lzma", "bzip2", "zstd");
        }

        _ = Number(totem, "knet_compression_threshold", 0, 0);
        _ = Number(totem, "heartbeat_failures_allowed", 0, 0);
        _ = Number(totem, "nodeid", 0, 0);
    }

    private TransportKind ReadTransport(
        ConfigSection totem, InterfaceSettings? iface, IReadOnlyList<NodeSettings> nodes)
    {
        var entry = totem.Find("transport");
        TransportKind kind;
        if (entry is null)
        {
            kind = iface?.McastAddr is not null ? TransportKind.Multicast : TransportKind.Knet;
        }
        else
        {
            kind = OneOf(entry, "udp", "udpu", "knet") switch
            {
                "udp" => TransportKind.Multicast,
                "udpu" => TransportKind.Unicast,
                _ => TransportKind.Knet,
            };
        }

        int line = entry?.Line ?? totem.Line;
        if (kind is TransportKind.Multicast)
        {
            if (UdpAddress.Parse(iface?.BindNetAddr ?? "") is null && nodes.Count == 0)
            {
                throw Error(line, "multicast without bindnetaddr and without a node list",
                    "totem.interface.bindnetaddr");
            }

            if (iface is not { McastAddr: not null } and not { Broadcast: true } && totem.Find("cluster_name") is null)
            {
                throw Error(line, "multicast without mcastaddr and without cluster_name", "totem.interface.mcastaddr");
            }
        }
        else if (nodes.Count == 0)
        {
            throw Error(line, "no node list",
                "nodelist { node { ring0_addr: ... nodeid: ... } }, or an interface with mcastaddr");
        }
        else if (nodes.FirstOrDefault(n => n.NodeId == 0) is { } without)
        {
            throw Error(without.Line, "a node without nodeid", "nodeid in each node, unless transport is udp");
        }

        return kind;
    }

    /// <summary>
    /// Reads totem.heartbeat, a key of Buoy's that Corosync ignores. Setting it selects Buoy's defaults. Without it,
    /// Corosync's defaults apply, so that one file means the same to both programs.
    /// </summary>
    private HeartbeatUse ReadHeartbeat(ConfigSection totem)
    {
        if (totem.Find("heartbeat") is not { } entry)
        {
            return HeartbeatUse.BelowASecond;
        }

        return OneOf(entry, "off", "on", "realtime") switch
        {
            "off" => HeartbeatUse.Off,
            "on" => HeartbeatUse.On,
            _ => HeartbeatUse.RealTime,
        };
    }

    /// <summary>
    /// The default token timeout, in ms. It is Corosync's if totem.heartbeat is not set, and otherwise the lowest value
    /// that was measured to be safe.
    /// </summary>
    private static int DefaultToken(HeartbeatUse heartbeat) => heartbeat switch
    {
        HeartbeatUse.Off => 1000,
        HeartbeatUse.On => 300,
        HeartbeatUse.RealTime => 150,
        _ => 3000,
    };

    private TotemParameters ReadParameters(ConfigSection totem, int nodes, int netMtu)
    {
        int usual = DefaultToken(ReadHeartbeat(totem));
        int token = NumberOrDefault(totem, "token", usual, 30);

        // Scale Corosync's default coefficient with the default token, so that a third node does not make a short
        // timeout long again.
        int coefficient = Number(totem, "token_coefficient", 650 * usual / 3000, 0, MaxSize / TotemLimits.Members);
        if (nodes >= 3)
        {
            token += (nodes - 2) * coefficient;
        }

        if (ReadHeartbeat(totem) is HeartbeatUse.Off && token < 1000)
        {
            Warn(totem.Find("heartbeat")!.Line,
                $"heartbeat: off with a token of {token} ms: a daemon that stalls briefly is taken for a "
                    + $"dead one");
        }

        int before = NumberOrDefault(totem, "token_retransmits_before_loss_const", 4, 1);
        int retransmit = NumberOrDefault(totem, "token_retransmit", (int)(token / (before + 0.2)), 0);
        if (retransmit < 30)
        {
            throw Error(
                (totem.Find("token_retransmit") ?? totem.Find("token_retransmits_before_loss_const")
                    ?? totem.Find("token"))!.Line,
                $"token_retransmit of {retransmit} ms",
                    "30 or more: a larger token or fewer token_retransmits_before_loss_const");
        }

        int hold = NumberOrDefault(totem, "hold", (int)((retransmit * 0.8) - 10), 0);
        if (hold < 14)
        {
            throw Error(totem.Find("hold")?.Line ?? totem.Line, $"hold of {hold} ms", "14 or more");
        }

        int join = NumberOrDefault(totem, "join", 50, 30);
        int consensus = NumberOrDefault(totem, "consensus", (int)(token * 12L / 10), 30);
        if (consensus < join)
        {
            throw Error(totem.Find("consensus")!.Line, $"consensus of {consensus} ms", $"at least join, {join} ms");
        }

        if (consensus < token * 12L / 10)
        {
            Warn(totem.Find("consensus")!.Line,
                $"consensus of {consensus} ms is less than 1.2 times token, {token * 12L / 10} ms");
        }

        int maxMessages = ClampedNumber(totem, "max_messages", 17, 1, 16384);
        _ = NumberOrDefault(totem, "max_network_delay", 50, 30);
        return new TotemParameters
        {
            Token = token,
            TokenRetransmit = retransmit,
            Hold = hold,
            Join = join,
            Consensus = consensus,
            TokenWarningPercent = Number(totem, "token_warning", 75, 0, 100),
            SendJoin = Number(totem, "send_join", 0, 0),
            Merge = NumberOrDefault(totem, "merge", 200, 30),
            FailRecvConst = NumberOrDefault(totem, "fail_recv_const", 2500, 1),
            SeqnoUnchangedConst = NumberOrDefault(totem, "seqno_unchanged_const", 30, 1),
            WindowSize = NumberOrDefault(totem, "window_size", 50, 1, 16384),
            MaxMessages = maxMessages,
            MessageUnits = Math.Max(1, Math.Min(netMtu, TotemLimits.VisitBytes / maxMessages) / TotemLimits.FlowUnit),
            MissCountConst = NumberOrDefault(totem, "miss_count_const", 5, 1),
            CancelTokenHoldOnRetransmit = TotemSwitch(totem, "cancel_token_hold_on_retransmit", "yes", false),
        };
    }

    private static readonly string[] Hashes = ["none", "md5", "sha1", "sha256", "sha384", "sha512"];

    /// <summary>
    /// Reads the cipher and hash. Accepts Corosync's ciphers and also AES-GCM, which Corosync does not support.
    /// Returns null if the file neither asks for a key nor says "crypto_cipher: none".
    /// </summary>
    private CryptoSettings? ReadCrypto(ConfigSection totem)
    {
        bool namesHash = totem.Find("crypto_hash") is { Value: not "none" };
        if (totem.Find("crypto_cipher") is null && !namesHash && totem.Find("secauth")?.Value != "on")
        {
            foreach (var entry in totem.Entries.Where(static e => e.Key is "secauth" or "crypto_hash"))
            {
                Warn(entry.Line, $"{entry.Key}: {entry.Value} has no effect here: the ring has a key unless the "
                    + "file says crypto_cipher: none");
            }

            return null;
        }

        bool secauth = TotemSwitch(totem, "secauth", "on", false);
        string defaultCipher = secauth ? "aes256" : "none";
        string cipher = totem.Find("crypto_cipher") is { } c
            ? OneOf(c, "none", "aes128", "aes192", "aes256", "aes128-gcm", "aes192-gcm", "aes256-gcm")
            : defaultCipher;
        if (cipher.EndsWith("-gcm", StringComparison.Ordinal))
        {
            if (totem.Find("crypto_hash") is { } beside)
            {
                _ = OneOf(beside, Hashes);
                Warn(beside.Line,
                    $"crypto_hash has no effect beside crypto_cipher {cipher}, which authenticates by itself");
            }

            return new CryptoSettings(int.Parse(cipher[3..6], CultureInfo.InvariantCulture), "none", Gcm: true);
        }

        string defaultHash = secauth ? "sha256" : "none";
        string hash = totem.Find("crypto_hash") is { } h ? OneOf(h, Hashes) : defaultHash;
        if (cipher != "none" && hash == "none")
        {
            throw Error(totem.Find("crypto_cipher")?.Line ?? totem.Line, $"crypto_cipher {cipher} without crypto_hash",
                "crypto_hash: sha256 (encryption without authentication protects nothing)");
        }

        return new CryptoSettings(cipher == "none" ? 0 : int.Parse(cipher[3..], CultureInfo.InvariantCulture), hash);
    }
}
