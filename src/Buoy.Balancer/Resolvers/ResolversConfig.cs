using System.Net;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Resolvers;

/// <summary>A resolvers section (configuration manual 5.3).</summary>
public sealed record ResolversConfig
{
    public required string Name { get; init; }
    public required IReadOnlyList<NameServerConfig> NameServers { get; init; }

    /// <summary>Whether it was made from /etc/resolv.conf, and stands in no file of the configuration.</summary>
    public bool IsImplicit { get; init; }

    /// <summary>The only address family that is queried and accepted (dns-accept-family), or null for both.</summary>
    public System.Net.Sockets.AddressFamily? Family { get; init; }
    public int ResolveRetries { get; init; } = 3;
    public int TimeoutResolve { get; init; } = 1000;
    public int TimeoutRetry { get; init; } = 1000;
    public int HoldValid { get; init; } = 10_000;
    public int HoldObsolete { get; init; }
    public int HoldNx { get; init; } = 30_000;
    public int HoldOther { get; init; } = 30_000;
    public int HoldRefused { get; init; } = 30_000;
    public int HoldTimeout { get; init; } = 30_000;
    public int AcceptedPayloadSize { get; init; } = 512;
    public required SourcePlace Place { get; init; }
}

/// <summary>A <c>nameserver</c> of a resolvers section.</summary>
/// <param name="Stream">
/// True if the nameserver is queried only over TCP (<c>tcp@</c>). Otherwise UDP is used, and TCP only after a truncated
/// response.
/// </param>
public sealed record NameServerConfig(string Name, IPEndPoint Address, bool Stream = false)
{
    /// <summary>The options of a line with <c>tcp@</c>.</summary>
    public Links.ServerLink? Link { get; init; }

    /// <summary>Creates a nameserver that is queried over UDP.</summary>
    public static implicit operator NameServerConfig((string Name, IPEndPoint Address) server) =>
        new(server.Name, server.Address);
}
