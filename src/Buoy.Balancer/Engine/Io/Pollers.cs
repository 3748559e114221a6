using Buoy.Balancer.Configuration;
using Buoy.Linux;

namespace Buoy.Balancer.Engine.Io;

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
    /// The environment variable that forces a poller: <c>epoll</c> or <c>io_uring</c>. With any other value, or none,
    /// Buoy chooses.
    /// </summary>
    public const string Variable = "BUOY_POLLER";

    /// <summary>The poller that <see cref="Variable"/> forces, or null if it forces none.</summary>
    public static PollerKind? Forced => Environment.GetEnvironmentVariable(Variable) switch
    {
        "epoll" => PollerKind.Epoll,
        "io_uring" => PollerKind.IoUring,
        _ => null,
    };

    /// <summary>
    /// The default poller, unless one is forced: io_uring if the kernel allows it and is Linux 6.15 or later, else
    /// epoll.
    /// </summary>
    public static PollerKind Usual => Forced ?? (IoUring.IsAllowed(idly: true) ? PollerKind.IoUring : PollerKind.Epoll);

    /// <summary>
    /// Returns the forced poller, or else the default. <c>noepoll</c> selects io_uring on an older kernel too. Throws
    /// <see cref="LinuxException"/> if io_uring is forced and the kernel refuses it.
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
