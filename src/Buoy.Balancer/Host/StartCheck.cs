using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Links;

namespace Buoy.Balancer.Host;

/// <summary>
/// What besides the file would keep a balancer from starting on this machine: folders, ports. <c>-c</c> says it only
/// where <see cref="Variable"/> asks for it, as a cluster does that must know before a failover: the original's
/// <c>-c</c> looks at the file alone. Nothing is made and nothing accepts connections.
/// </summary>
internal static class StartCheck
{
    /// <summary>The environment variable that asks for it.</summary>
    public const string Variable = "BUOY_CHECK_START";

    /// <summary>Was it asked for?</summary>
    public static bool Wanted => Environment.GetEnvironmentVariable(Variable) == "1";

    /// <summary>One text for each reason, in the words of a start that fails.</summary>
    public static IEnumerable<string> Problems(BalancerConfig config)
    {
        foreach (var socket in config.Global.StatsSockets)
        {
            if (socket.UnixPath is ['/', ..] path && IsMissing(Path.GetDirectoryName(path)))
            {
                yield return $"Binding [{socket.Place}] for frontend GLOBAL: cannot bind UNIX socket (No such file or "
                    + $"directory) [{path}]";
            }
        }

        foreach (var bind in config.Binds.Where(b => !config.Proxies[b.Proxy].Disabled))
        {
            string? problem =
                bind.UnixPath is { } path && path.StartsWith('/') && IsMissing(Path.GetDirectoryName(path))
                ? $"cannot bind UNIX socket (No such file or directory) [{path}]"
                : bind.EndPoint is not null && BindError(bind) is { } error
                    ? $"cannot bind socket ({error}) for [{bind.EndPoint}]" : null;
            if (problem is not null)
            {
                yield return $"Binding [{bind.Place}] for frontend {config.Proxies[bind.Proxy].Name}: {problem}";
            }
        }

        if (config.Global.Chroot is { } root && IsMissing(root))
        {
            yield return $"[haproxy.main()] Cannot chroot({root}): No such file or directory";
        }
    }

    private static bool IsMissing(string? directory) =>
        directory is not null && !Directory.Exists(directory) && !RuntimeDirectories.Covers(directory + "/");

    /// <summary>
    /// A balancer of the same user shares its ports, so the one that runs here is no obstacle. A missing address counts
    /// only if the caller has said which ones a failover brings.
    /// </summary>
    private static string? BindError(BindConfig bind)
    {
        if (bind.Interface is not null || bind.Namespace is not null)
        {
            return null;
        }

        try
        {
            using var socket = new Socket(bind.EndPoint!.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            if (bind.EndPoint.AddressFamily == AddressFamily.InterNetworkV6)
            {
                socket.DualMode = true;
            }

            _ = ListenerSocket.PrepareAddress((int)socket.Handle, bind, bind.EndPoint);
            socket.Bind(bind.EndPoint);
            return null;
        }
        catch (SocketException e)
        {
            bool knowsFloatingIps = Environment.GetEnvironmentVariable(ListenerSocket.FloatingVariable) is not null;
            return e.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => "Address already in use",
                SocketError.AddressNotAvailable when knowsFloatingIps => "Cannot assign requested address",
                _ => null,
            };
        }
    }
}
