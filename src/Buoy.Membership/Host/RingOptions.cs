using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;

namespace Buoy.Membership.Host;

/// <summary>
/// The options of a <see cref="RingEngine"/>. It starts from either <see cref="Config"/> or <see cref="ConfigPath"/>.
/// </summary>
public sealed record RingOptions
{
    /// <summary>The path of corosync.conf, which <see cref="RingEngine.Reload"/> reads again.</summary>
    public string ConfigPath { get; init; } = CorosyncConfig.DefaultPath;

    /// <summary>
    /// A configuration that is already parsed. If it is set, the path is used only by <see cref="RingEngine.Reload"/>.
    /// </summary>
    public CorosyncConfig? Config { get; init; }

    /// <summary>The key file. If null, totem.keyfile is used, or else /etc/corosync/authkey.</summary>
    public string? AuthkeyPath { get; init; }

    /// <summary>Where the next key waits until all nodes have it. If null, the ring never makes a key.</summary>
    public string? NextKeyPath { get; init; }

    /// <summary>
    /// The directory that stores the ring sequence number. If null, $BUOY_STATE is used, or else /var/lib/corosync.
    /// </summary>
    public string? StateDirectory { get; init; }

    /// <summary>This host's name. If null, the kernel's host name is used.</summary>
    public string? LocalName { get; init; }

    /// <summary>
    /// Called on the event loop's thread for each log line, with whether it is a warning and its text.
    /// </summary>
    public Action<bool, string> Log { get; init; } = static (_, _) => { };

    /// <summary>
    /// Called on the event loop's thread when this node must stop, for example because its configuration is older than
    /// the cluster's. If it is null, the node only leaves the ring and stays out.
    /// </summary>
    public Action<string>? Fatal { get; init; }

    /// <summary>
    /// The command line of the heartbeat process: this program's path, then its subcommand. If null, no heartbeat
    /// process runs, whatever is configured.
    /// </summary>
    public IReadOnlyList<string>? HeartbeatCommand { get; init; }

    /// <summary>Creates the client for the quorum device in corosync.conf. If null, no device ever votes.</summary>
    public Func<RingEngine, Qnetd.QdeviceSettings, Quorum.IQuorumProvider>? Device { get; init; }

    /// <summary>Builds this node's response to a <see cref="RingInquiry"/>. It is called on the thread pool.</summary>
    public Func<byte[]>? Describe { get; init; }

    /// <summary>Returns the host's addresses. It is called every second, so a daemon passes a cached version.</summary>
    public Func<IReadOnlyList<UdpInterface>> Interfaces { get; init; } = UdpInterfaces.List;

    /// <summary>
    /// Sets this node's address for the spare link, for tests on one host. If null, the address is discovered.
    /// </summary>
    internal UdpAddress? SpareAddress { get; init; }

    /// <summary>
    /// Lets tests inject packet loss. It gets the link and sender of each received datagram, and returns true to drop
    /// it.
    /// </summary>
    internal Func<int, UdpEndpoint, bool>? Loses { get; init; }
}
