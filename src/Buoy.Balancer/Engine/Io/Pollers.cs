using Buoy.Balancer.Configuration;
using Buoy.Linux;

namespace Buoy.Balancer.Engine;

/// <summary>The ways a shard can talk to the kernel.</summary>
public enum PollerKind
{
    Epoll,
    IoUring,
}

/// <summary>Which poller the shards use.</summary>
public static class Pollers
{
    /// <summary>
    /// Forces a poller: <c>epoll</c> or <c>io_uring</c>; anything else, or nothing, leaves the choice to us.
    /// </summary>
    public const string Variable = "BUOY_POLLER";

    /// <summary>What <see cref="Variable"/> forces, null = nothing.</summary>
    public static PollerKind? Forced => Environment.GetEnvironmentVariable(Variable) switch
    {
        "epoll" => PollerKind.Epoll,
        "io_uring" => PollerKind.IoUring,
        _ => null,
    };

    /// <summary>
    /// What is used where nothing else is asked for: io_uring, where the kernel allows it and is Linux 6.15 or later.
    /// </summary>
    public static PollerKind Usual => Forced ?? (IoUring.IsAllowed(idly: true) ? PollerKind.IoUring : PollerKind.Epoll);

    /// <summary>
    /// What is forced, else the usual one; <c>noepoll</c> asks for io_uring on an old kernel, too. Throws
    /// <see cref="LinuxException"/> where io_uring is forced and the kernel refuses it.
    /// </summary>
    public static PollerKind Choose(GlobalConfig global)
    {
        if (Forced == PollerKind.IoUring)
        {
            _ = IoUring.Try();
        }

        if (Forced is null && global.Kept.ContainsKey("noepoll") && IoUring.IsAllowed())
        {
            return PollerKind.IoUring;
        }

        return Usual;
    }
}
