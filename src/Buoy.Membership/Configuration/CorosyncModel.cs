using Buoy.Membership.Links;
using Buoy.Membership.Quorum;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Configuration;

/// <summary>How datagrams travel.</summary>
public enum TransportKind
{
    /// <summary>
    /// UDP multicast (udp; or an interface with mcastaddr and no transport, as version-2 files of old).
    /// </summary>
    Multicast,

    /// <summary>UDP unicast to the node list (udpu).</summary>
    Unicast,

    /// <summary>knet's place: UDP unicast to the node list, over one to eight links.</summary>
    Knet,
}

/// <summary>What is to be encrypted and authenticated with.</summary>
/// <param name="KeyBits">AES key size; 0 = no encryption.</param>
/// <param name="Hash">none, sha1, sha256, sha384 or sha512.</param>
/// <param name="Gcm">AES-GCM, which needs no hash.</param>
public sealed record CryptoSettings(int KeyBits, string Hash, bool Gcm = false)
{
    /// <summary>Any protection at all.</summary>
    public bool Enabled => Gcm || Hash != "none";
}

/// <summary>ip_version: which address of a name is taken.</summary>
public enum IpVersion
{
    V4,
    V6,

    /// <summary>The first IPv4 address, else the first IPv6 one.</summary>
    V4Then6,

    /// <summary>The first IPv6 address, else the first IPv4 one.</summary>
    V6Then4,
}

/// <summary>heartbeat of totem {}, a key of ours: whether a process of its own vouches for the daemon.</summary>
public enum HeartbeatUse
{
    /// <summary>Not given: where token is below a second.</summary>
    BelowASecond,
    Off,
    On,

    /// <summary>On, and token's default is what real-time priority allows.</summary>
    RealTime,
}

/// <summary>A link: interface {} of totem {}, or its defaults where only the node list names it.</summary>
public sealed record InterfaceSettings
{
    public int LinkNumber { get; init; }

    /// <summary>Of several links that are up, passive mode uses the one with the highest.</summary>
    public int Priority { get; init; } = 1;

    /// <summary>Between pings of a link, ms.</summary>
    public int PingInterval { get; init; } = 750;

    /// <summary>Without an answer for so long a link is down, ms.</summary>
    public int PingTimeout { get; init; } = 1500;

    /// <summary>Answers in a row that make a link up.</summary>
    public int PongCount { get; init; } = 2;

    /// <summary>Latencies the mean is taken over.</summary>
    public int PingPrecision { get; init; } = 2048;

    /// <summary>Address or network to bind to; null where only the node list says.</summary>
    public string? BindNetAddr { get; init; }
    public string? McastAddr { get; init; }

    /// <summary>To the network's broadcast address, rather than to a group.</summary>
    public bool Broadcast { get; init; }

    /// <summary>No node has an address on it, though on a later one.</summary>
    public bool IsAbsent { get; init; }

    /// <summary>Not configured: over a floating address's segment, for when the others are down.</summary>
    public bool IsSpare { get; init; }

    /// <summary>What protects the spare link where the ring itself has no key.</summary>
    internal SpareLinkCrypto? SpareCrypto { get; init; }

    /// <summary>Line of its section; 0 where there is none.</summary>
    public int Line { get; init; }
    public int McastPort { get; init; } = 5405;
    public int Ttl { get; init; } = 1;
}

/// <summary>node {} of nodelist {}.</summary>
public sealed record NodeSettings
{
    /// <summary>0 where it is not given.</summary>
    public uint NodeId { get; init; }

    /// <summary>
    /// name, else ring0_addr where that is a host name; empty where it is an address: then the node's name is its host
    /// name, which only the node itself knows.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>What people recognise the node by.</summary>
    public string Label => Name.Length > 0 ? Name : Addresses[0];

    /// <summary>ring0_addr and further, one per link; empty where a link between others was removed.</summary>
    public required IReadOnlyList<string> Addresses { get; init; }
    public int Votes { get; init; } = 1;
    public int Line { get; init; }
}

/// <summary>move_to_root_cgroup of system {}.</summary>
public enum RootGroupUse
{
    /// <summary>Where real-time priority was asked for and is refused elsewhere.</summary>
    Auto,
    Yes,
    No,
}

/// <summary>system {}: how the daemon goes before other programs.</summary>
public sealed record SystemSettings
{
    /// <summary>The nice value that goes before all others.</summary>
    public const int MinNice = -20;

    /// <summary>sched_rr; null where it is not given.</summary>
    public bool? RoundRobin { get; init; }

    /// <summary>priority, where the file says sched_rr: no.</summary>
    public int Nice { get; init; } = -15;

    public RootGroupUse RootGroup { get; init; }
}

/// <summary>logging {}: what the daemon's log does.</summary>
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

/// <summary>corosync.conf(5), understood. <see cref="Load"/> reads a file.</summary>
public sealed record CorosyncConfig
{
    /// <summary>Where Corosync keeps its configuration.</summary>
    public const string DefaultPath = "/etc/corosync/corosync.conf";

    /// <summary>File as it was named.</summary>
    public required string File { get; init; }
    public required string ClusterName { get; init; }
    public required TransportKind Transport { get; init; }
    public required CryptoSettings Crypto { get; init; }

    /// <summary>keyfile of totem {}; null where not given.</summary>
    public string? KeyFile { get; init; }

    /// <summary>key of totem {}: the secret itself; null where not given. keyfile goes before it.</summary>
    public string? Key { get; init; }

    /// <summary>Link 0.</summary>
    public InterfaceSettings Interface => Links[0];

    /// <summary>All links, by number; one unless the transport is knet.</summary>
    public required IReadOnlyList<InterfaceSettings> Links { get; init; }
    public LinkMode LinkMode { get; init; }

    /// <summary>config_version; 0 = not compared.</summary>
    public ulong ConfigVersion { get; init; }
    public IpVersion IpVersion { get; init; }

    /// <summary>knet_mtu, bytes; 0 = measured.</summary>
    public int KnetMtu { get; init; }

    /// <summary>knet_pmtud_interval, ms: how often the paths' MTU is measured.</summary>
    public int PmtudInterval { get; init; } = 30_000;
    public required IReadOnlyList<NodeSettings> Nodes { get; init; }
    public required TotemParameters Totem { get; init; }
    public required QuorumSettings Quorum { get; init; }

    /// <summary>quorum.device; null: there is none.</summary>
    public Qnetd.QdeviceSettings? Device { get; init; }
    public required LoggingSettings Logging { get; init; }

    /// <summary>system {}.</summary>
    public SystemSettings Scheduling { get; init; } = new();

    /// <summary>downcheck, ms: how often a missing interface is looked for.</summary>
    public int DownCheck { get; init; } = 1000;

    /// <summary>netmtu, bytes of one datagram with its IP header.</summary>
    public int NetMtu { get; init; } = 1500;
    public bool ClearNodeHighBit { get; init; }

    /// <summary>ip_dscp: class of all datagrams; 0 = none.</summary>
    public int IpDscp { get; init; }
    public bool BlockUnlistedIps { get; init; } = true;

    /// <summary>spare_link, a key of ours: the ring may also run over the segment of a floating address.</summary>
    public bool HasSpareLink { get; init; } = true;

    /// <summary>heartbeat.</summary>
    public HeartbeatUse Heartbeat { get; init; }

    /// <summary>A heartbeat process is wanted.</summary>
    public bool HasHeartbeat => Heartbeat switch
    {
        HeartbeatUse.Off => false,
        HeartbeatUse.BelowASecond => Totem.Token < 1000,
        _ => true,
    };

    /// <summary>For people: file:line: what is accepted but has no effect, or is doubtful.</summary>
    public required IReadOnlyList<string> Warnings { get; init; }

    /// <summary>
    /// Reads a file. Throws <see cref="CorosyncConfigException"/>, or IOException where it cannot be read.
    /// </summary>
    public static CorosyncConfig Load(string path) => Parse(Linux.InputFile.ReadText(path), path);

    /// <summary>Reads a text; <paramref name="file"/> names it in messages.</summary>
    public static CorosyncConfig Parse(string text, string file) => new CorosyncConfigReader(text, file).Read();
}
