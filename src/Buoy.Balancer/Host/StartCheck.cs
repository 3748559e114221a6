using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Links;

namespace Buoy.Balancer.Host;

/// <summary>
/// Finds problems outside the configuration that would keep a balancer from starting on this machine, such as missing
/// directories and busy ports. <c>-c</c> reports them only if <see cref="Variable"/> is set, because HAProxy's
/// <c>-c</c> checks only the file. A cluster sets it, as it must know before a failover. The check creates nothing and
/// accepts no connections.
/// </summary>
internal static class StartCheck
{
    /// <summary>The environment variable that enables this check.</summary>
    public const string Variable = "BUOY_CHECK_START";

    /// <summary>Whether this check is enabled.</summary>
    public static bool Wanted => Environment.GetEnvironmentVariable(Variable) == "1";

    /// <summary>Returns one message for each problem, worded as a failing start would word it.</summary>
    /// <param name="mayLack">Whether a <c>bind</c> may have an address that this machine lacks.</param>
    public static IEnumerable<string> Problems(BalancerConfig config, Predicate<IPAddress>? mayLack = null)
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
            string? problem = null;
            if (bind.UnixPath is { } path && path.StartsWith('/') && IsMissing(Path.GetDirectoryName(path)))
            {
                problem = $"cannot bind UNIX socket (No such file or directory) [{path}]";
            }
            else if (bind.EndPoint is not null && BindError(bind, mayLack) is { } error)
            {
                problem = $"cannot bind socket ({error}) for [{bind.EndPoint}]";
            }

            if (problem is not null)
            {
                yield return $"Binding [{bind.Place}] for frontend {config.Proxies[bind.Proxy].Name}: {problem}";
            }
        }

        // A start binds these without having their addresses, so only this check finds a mistyped one.
        foreach (var bind in OtherListeners(config).Where(static b => b.EndPoint is not null))
        {
            if (BindError(bind, mayLack, ignoresUse: true) is { } error)
            {
                yield return $"Binding [{bind.Place}]: cannot bind socket ({error}) for [{bind.EndPoint}]";
            }
        }

        if (config.Global.Chroot is { } root && IsMissing(root))
        {
            yield return $"[haproxy.main()] Cannot chroot({root}): No such file or directory";
        }
    }

    /// <summary>The listeners of UDP, log-forward and peers sections, and of the runtime API.</summary>
    public static IEnumerable<ListenerConfig> OtherListeners(BalancerConfig config) =>
    [
        .. config.UdpBinds, .. config.Global.StatsSockets,
        .. config.LogForwards.SelectMany(static f => f.Datagrams.Concat(f.Streams)),
        .. config.Peers.Where(static p => !p.Disabled).SelectMany(static p => p.Binds),
    ];

    private static bool IsMissing(string? directory) =>
        directory is not null && !Directory.Exists(directory) && !RuntimeDirectories.Covers(directory + "/");

    /// <summary>
    /// Tries to bind the address, and returns the error or null. A running balancer of the same user shares its ports,
    /// so it causes no error. A missing address is an error only if the caller has listed the floating IPs that a
    /// failover adds.
    /// </summary>
    /// <param name="ignoresUse">Whether the port may be in use, as by the running balancer or another protocol.</param>
    private static string? BindError(ListenerConfig bind, Predicate<IPAddress>? mayLack, bool ignoresUse = false)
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
                SocketError.AddressAlreadyInUse when !ignoresUse => "Address already in use",
                SocketError.AddressNotAvailable when knowsFloatingIps && mayLack?.Invoke(bind.EndPoint!.Address) != true
                    => "Cannot assign requested address",
                _ => null,
            };
        }
    }
}
