using Buoy.Linux.Files;
using Buoy.Membership.Links;
using Buoy.Membership.Quorum;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Configuration;

/// <summary>The value of totem.transport.</summary>
public enum TransportKind
{
    /// <summary>
    /// UDP multicast. It is chosen by "transport: udp" or, as in old version 2 files, by an interface with mcastaddr
    /// and no transport.
    /// </summary>
    Multicast,

    /// <summary>UDP unicast to the node list (udpu).</summary>
    Unicast,

    /// <summary>Buoy's replacement for knet: UDP unicast to the node list, over one to eight links.</summary>
    Knet,
}

/// <summary>The cipher and hash that encrypt and authenticate the ring's datagrams.</summary>
/// <param name="KeyBits">The AES key size, or 0 for no encryption.</param>
/// <param name="Hash">none, sha1, sha256, sha384 or sha512.</param>
/// <param name="Gcm">AES-GCM, which needs no hash.</param>
public sealed record CryptoSettings(int KeyBits, string Hash, bool Gcm = false)
{
    /// <summary>What a corosync.conf without crypto_cipher and crypto_hash gets.</summary>
    public static CryptoSettings Default { get; } = new(256, "sha256");

    /// <summary>True if datagrams are at least authenticated.</summary>
    public bool Enabled => Gcm || Hash != "none";
}

/// <summary>The value of ip_version, which selects among the addresses that a host name resolves to.</summary>
public enum IpVersion
{
    V4,
    V6,

    /// <summary>The first IPv4 address, else the first IPv6 one.</summary>
    V4Then6,

    /// <summary>The first IPv6 address, else the first IPv4 one.</summary>
    V6Then4,
}

/// <summary>
/// The value of totem.heartbeat, a key that only Buoy has. It decides whether a separate process sends heartbeats for
/// the daemon.
/// </summary>
public enum HeartbeatUse
{
    /// <summary>The key is not set. The heartbeat process runs if the token timeout is below one second.</summary>
    BelowASecond,
    Off,
    On,

    /// <summary>Like <see cref="On"/>, with the shorter default token timeout that real-time priority allows.</summary>
    RealTime,
}

/// <summary>A link: interface {} of totem {}, or its defaults where only the node list names it.</summary>
public sealed record InterfaceSettings
{
    public int LinkNumber { get; init; }

    /// <summary>In passive mode, the link with the highest priority among those that are up is used.</summary>
    public int Priority { get; init; } = 1;

    /// <summary>The interval between pings on the link, in ms.</summary>
    public int PingInterval { get; init; } = 750;

    /// <summary>The link is down after this many ms without a pong.</summary>
    public int PingTimeout { get; init; } = 1500;

    /// <summary>The number of consecutive pongs after which the link is up.</summary>
    public int PongCount { get; init; } = 2;

    /// <summary>The number of latency samples that the mean is taken over.</summary>
    public int PingPrecision { get; init; } = 2048;

    /// <summary>The address or network to bind to, or null if only the node list gives the address.</summary>
    public string? BindNetAddr { get; init; }
    public string? McastAddr { get; init; }

    /// <summary>Sends to the network's broadcast address instead of a multicast group.</summary>
    public bool Broadcast { get; init; }

    /// <summary>
    /// True for a gap in the link numbers: no node has an address on this link, but a higher link is in use.
    /// </summary>
    public bool IsAbsent { get; init; }

    /// <summary>
    /// True for the spare link. It is not in corosync.conf, and uses a floating address's network segment when the
    /// other links are down.
    /// </summary>
    public bool IsSpare { get; init; }

    /// <summary>The crypto that protects the spare link if the ring itself has no key.</summary>
    internal SpareLinkCrypto? SpareCrypto { get; init; }

    /// <summary>The line of its section in corosync.conf, or 0 if it has no section.</summary>
    public int Line { get; init; }
    public int McastPort { get; init; } = 5405;
    public int Ttl { get; init; } = 1;
}

/// <summary>node {} of nodelist {}.</summary>
public sealed record NodeSettings
{
    /// <summary>The nodeid, or 0 if it is not given.</summary>
    public uint NodeId { get; init; }

    /// <summary>
    /// The "name" key, or else ring0_addr if that is a host name. It is empty if ring0_addr is an IP address. The
    /// node's name is then its host name, which only the node itself knows.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>The node's name or, if it has none, its first address, for use in messages.</summary>
    public string Label => Name.Length > 0 ? Name : Addresses[0];

    /// <summary>
    /// The addresses from ring0_addr on, one for each link. An entry is empty if there is a gap in the link numbers.
    /// </summary>
    public required IReadOnlyList<string> Addresses { get; init; }
    public int Votes { get; init; } = 1;
    public int Line { get; init; }
}

/// <summary>move_to_root_cgroup of system {}.</summary>
public enum RootGroupUse
{
    /// <summary>
    /// Moves to the root cgroup only if real-time priority was requested and is refused in the current cgroup.
    /// </summary>
    Auto,
    Yes,
    No,
}

/// <summary>The system {} section, which sets the daemon's scheduling priority.</summary>
public sealed record SystemSettings
{
    /// <summary>The nice value with the highest priority.</summary>
    public const int MinNice = -20;

    /// <summary>sched_rr; null where it is not given.</summary>
    public bool? RoundRobin { get; init; }

    /// <summary>The nice value from "priority", which applies if the file has "sched_rr: no".</summary>
    public int Nice { get; init; } = -15;

    public RootGroupUse RootGroup { get; init; }
}

/// <summary>The logging {} section, which configures the daemon's log.</summary>
public sealed record LoggingSettings
{
    public bool ToStderr { get; init; } = true;
    public bool ToLogfile { get; init; }
    public string? Logfile { get; init; }
    public bool ToSyslog { get; init; } = true;
    public string SyslogFacility { get; init; } = "daemon";
    public string SyslogPriority { get; init; } = "info";
    public string LogfilePriority { get; init; } = "info";
    public bool Debug { get; init; }

    /// <summary>off, on or hires.</summary>
    public string Timestamp { get; init; } = "hires";
}

/// <summary>The parsed contents of corosync.conf(5). <see cref="Load"/> reads a file.</summary>
public sealed record CorosyncConfig
{
    /// <summary>Where Corosync keeps its configuration.</summary>
    public const string DefaultPath = "/etc/corosync/corosync.conf";

    /// <summary>The file's path, as the caller gave it.</summary>
    public required string File { get; init; }
    public required string ClusterName { get; init; }
    public required TransportKind Transport { get; init; }
    public required CryptoSettings Crypto { get; init; }

    /// <summary>True if the ring has its key only by default. Corosync runs such a file without one.</summary>
    public bool IsKeyImplied { get; init; }

    /// <summary>True if neither a key nor a node list would keep other machines out. No such ring starts.</summary>
    public bool AdmitsAnyone => !Crypto.Enabled && Nodes.Count == 0;

    /// <summary>Why Buoy's ring does not start with this file, which Corosync would take; or null.</summary>
    public string? Refusal => AdmitsAnyone
        ? $"{File}: crypto_cipher: none without a nodelist would let any machine join; expected crypto_cipher: aes256 "
            + "with crypto_hash: sha256, or a nodelist"
        : null;

    /// <summary>keyfile of totem {}; null where not given.</summary>
    public string? KeyFile { get; init; }

    /// <summary>The secret from totem.key, or null if it is not given. keyfile takes precedence over it.</summary>
    public string? Key { get; init; }

    /// <summary>Link 0.</summary>
    public InterfaceSettings Interface => Links[0];

    /// <summary>All links, by number; one unless the transport is knet.</summary>
    public required IReadOnlyList<InterfaceSettings> Links { get; init; }
    public LinkMode LinkMode { get; init; }

    /// <summary>The config_version. With 0, versions are not compared.</summary>
    public ulong ConfigVersion { get; init; }
    public IpVersion IpVersion { get; init; }

    /// <summary>The knet_mtu, in bytes. With 0, the MTU is measured.</summary>
    public int KnetMtu { get; init; }

    /// <summary>knet_pmtud_interval, ms: how often the paths' MTU is measured.</summary>
    public int PmtudInterval { get; init; } = 30_000;
    public required IReadOnlyList<NodeSettings> Nodes { get; init; }
    public required TotemParameters Totem { get; init; }
    public required QuorumSettings Quorum { get; init; }

    /// <summary>The quorum.device section, or null if there is none.</summary>
    public Qnetd.QdeviceSettings? Device { get; init; }
    public required LoggingSettings Logging { get; init; }

    /// <summary>system {}.</summary>
    public SystemSettings Scheduling { get; init; } = new();

    /// <summary>downcheck, ms: how often a missing interface is looked for.</summary>
    public int DownCheck { get; init; } = 1000;

    /// <summary>netmtu, bytes of one datagram with its IP header.</summary>
    public int NetMtu { get; init; } = 1500;
    public bool ClearNodeHighBit { get; init; }

    /// <summary>The ip_dscp value of all datagrams, or 0 for none.</summary>
    public int IpDscp { get; init; }
    public bool BlockUnlistedIps { get; init; } = true;

    /// <summary>
    /// The value of spare_link, a key that only Buoy has. If true, the ring may also use a floating address's network
    /// segment.
    /// </summary>
    public bool HasSpareLink { get; init; } = true;

    /// <summary>The value of totem.heartbeat.</summary>
    public HeartbeatUse Heartbeat { get; init; }

    /// <summary>True if the configuration calls for a heartbeat process.</summary>
    public bool HasHeartbeat => Heartbeat switch
    {
        HeartbeatUse.Off => false,
        HeartbeatUse.BelowASecond => Totem.Token < 1000,
        _ => true,
    };

    /// <summary>
    /// Warnings about settings that have no effect or are doubtful, each in the form "file:line: text".
    /// </summary>
    public required IReadOnlyList<string> Warnings { get; init; }

    /// <summary>
    /// Reads a file. Throws <see cref="CorosyncConfigException"/>, or IOException where it cannot be read.
    /// </summary>
    public static CorosyncConfig Load(string path) => Parse(InputFile.ReadText(path), path);

    /// <summary>Reads a text; <paramref name="file"/> names it in messages.</summary>
    public static CorosyncConfig Parse(string text, string file) => new CorosyncConfigReader(text, file).Read();
}
