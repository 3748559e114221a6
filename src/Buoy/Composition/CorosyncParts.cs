using Buoy.Linux;
using Buoy.Membership;
using Buoy.Membership.Corosync;
using Microsoft.Extensions.Logging;

namespace Buoy.Composition;

/// <summary>
/// The parts that differ with <c>buoy cluster --engine corosync</c>, where the real Corosync provides the membership.
/// </summary>
internal static class CorosyncParts
{
    /// <summary>Used in place of a corosync.conf that Buoy cannot parse.</summary>
    public const string MinimalConfig = "totem {\n  version: 2\n}\nlogging {\n  to_stderr: yes\n  to_syslog: no\n}\n"
        + "nodelist {\n  node {\n    ring0_addr: 127.0.0.1\n    nodeid: 1\n  }\n}\n";

    /// <summary>Connects to this node's corosync. Throws <see cref="IOException"/> if it does not respond.</summary>
    public static IClusterEngine Engine(EventLoop loop, ILogger logger) =>
        CorosyncEngine.Create(loop, new CorosyncOptions
    {
        Log = (warning, text) => RingLog.Line(logger, warning ? LogLevel.Warning : LogLevel.Information, text),
    });
}
