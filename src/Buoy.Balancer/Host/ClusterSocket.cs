using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Balancer.Trials;

namespace Buoy.Balancer.Host;

/// <summary>
/// The sockets that a cluster gives the balancer that it starts. One is a runtime API socket from which the next
/// balancer fetches the listening sockets (<c>-x</c>), so that a reload loses no connection.
/// </summary>
internal static class ClusterSocket
{
    private const string Socket = "BUOY_BALANCER_SOCKET";
    private const int OwnerOnly = 0x180;

    public static bool IsReplicated => Environment.GetEnvironmentVariable(SupervisorLink.Variable) is not null;

    /// <summary>
    /// Returns the configuration with the cluster's stats socket added, if the cluster has named one.
    /// </summary>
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

    /// <summary>
    /// Opens the cluster panel of the statistics page. Returns null without a cluster, or if the panel is turned off.
    /// </summary>
    public static Stats.ClusterPanel? OpenPanel()
    {
        if (Environment.GetEnvironmentVariable("BUOY_STATS_CLUSTER") != "off"
            && Path.GetDirectoryName(Environment.GetEnvironmentVariable(Socket)) is { } directory)
        {
            return Stats.ClusterPanel.Open(directory);
        }

        return null;
    }

    /// <summary>
    /// Begins the sample of recent requests. In a reload it gets that of the previous balancer, which still has the
    /// cluster's socket. Returns null without a cluster, or if the sample is turned off.
    /// </summary>
    public static RecentRequests? OpenSample(BalancerConfig config, int shards, bool isReload, Messages messages)
    {
        string? setting = Environment.GetEnvironmentVariable(RecentRequests.Variable);
        if (config.ClusterSocket is not { } path || setting == "off")
        {
            return null;
        }

        if (setting is not (null or "on"))
        {
            messages.Write(Severity.Warning,
                $"{RecentRequests.Variable} is '{setting}', expected 'on' or 'off': no request is sampled.");
            return null;
        }

        return new RecentRequests(config, shards) { Inherited = isReload ? Ask(path, SampledRequest.Command) : null };
    }

    /// <summary>Returns the servers' state of the balancer that still has the cluster's socket, or null.</summary>
    public static string? AskForServers() =>
        Environment.GetEnvironmentVariable(Socket) is { Length: > 0 } path ? Ask(path, "show servers state") : null;

    private static string? Ask(string path, string command)
    {
        const int PatienceMs = 500;
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.SendTimeout = PatienceMs;
        socket.ReceiveTimeout = PatienceMs;
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            socket.Send(ByteText.Bytes(command + '\n'));
            using var reader = new StreamReader(new NetworkStream(socket));
            socket.Shutdown(SocketShutdown.Send);
            return reader.ReadToEnd();
        }
        catch (Exception e) when (e is SocketException or IOException or ArgumentException)
        {
            return null;
        }
    }
}
