using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Host;

/// <summary>
/// What a cluster gives the balancer that it starts, so that a changed configuration can be loaded without losing a
/// connection: a socket of the runtime API from which the next balancer fetches the listening sockets (<c>-x</c>).
/// A daemon up to 0.3.0, which starts this program during an upgrade, also gives descriptors for SIGUSR2 and for the
/// runtime state. Later ones use the <see cref="SupervisorLink"/>.
/// </summary>
internal static class ClusterSocket
{
    private const string Socket = "BUOY_BALANCER_SOCKET", Reload = "BUOY_RELOAD_FD", Replica = "BUOY_REPLICA_FD";
    private const int OwnerOnly = 0x180;

    public static bool IsReplicated => Environment.GetEnvironmentVariable(SupervisorLink.Variable) is not null
        || Environment.GetEnvironmentVariable(Replica) is not null;

    /// <summary>The configuration with the cluster's socket, where there is one.</summary>
    public static BalancerConfig AddTo(BalancerConfig config)
    {
        if (Environment.GetEnvironmentVariable(Socket) is not { Length: > 0 } path)
        {
            return config;
        }

        return config with
        {
            ClusterSocket = path,
            Global = config.Global with
            {
                StatsSockets =
                [
                    .. config.Global.StatsSockets,
                    new BindConfig
                    {
                        Text = path, UnixPath = path, Level = "admin", UnixMode = OwnerOnly, ExposeListeners = true,
                        Place = new SourcePlace(Socket, 0),
                    },
                ],
            },
        };
    }

    /// <summary>The cluster's state for the statistics page; null without a cluster, or where it is off.</summary>
    public static Stats.ClusterPanel? OpenPanel()
    {
        if (Environment.GetEnvironmentVariable("BUOY_STATS_CLUSTER") != "off"
            && Path.GetDirectoryName(Environment.GetEnvironmentVariable(Socket)) is { } directory)
        {
            return Stats.ClusterPanel.Open(directory);
        }

        return null;
    }

    /// <summary>The socket on which the daemon replicates the runtime state; null: there is none.</summary>
    public static int? OpenReplica()
    {
        if (int.TryParse(Environment.GetEnvironmentVariable(Replica), CultureInfo.InvariantCulture, out int fd)
            && DescriptorPassing.SetInheritable(fd, false))
        {
            return fd;
        }

        return null;
    }

    /// <summary>SIGUSR2 came to a process that is no master.</summary>
    public static void AskForReload(Messages messages)
    {
        if (!int.TryParse(Environment.GetEnvironmentVariable(Reload), CultureInfo.InvariantCulture, out int fd)
            || ProcessControl.WriteByte(fd, (byte)'R') != 0)
        {
            messages.Log(
                Severity.Warning, "SIGUSR2 ignored: only a master (-W) or a cluster reloads the configuration.");
        }
    }
}
