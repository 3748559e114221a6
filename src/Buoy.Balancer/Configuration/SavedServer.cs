using System.Net;

namespace Buoy.Balancer.Configuration;

/// <summary>
/// One server's entry in a file written by <c>show servers state</c> (management manual 9.3, version 1).
/// </summary>
public sealed record SavedServer
{
    public required string Backend { get; init; }
    public required string Name { get; init; }
    public IPAddress? Address { get; init; }

    /// <summary>The SRV record name from which the server got its target.</summary>
    public string? Service { get; init; }

    /// <summary>When its file was written.</summary>
    public DateTimeOffset SavedAt { get; init; }

    /// <summary>srv_op_state.</summary>
    public int State { get; init; }

    /// <summary>srv_admin_state.</summary>
    public int Admin { get; init; }
    public int UserWeight { get; init; }
    public int InitialWeight { get; init; }

    /// <summary>Seconds since the last change.</summary>
    public long Age { get; init; }
    public int CheckStatus { get; init; }
    public int CheckResult { get; init; }
    public int CheckHealth { get; init; }
    public int CheckState { get; init; }
    public int AgentState { get; init; }
    public string? Fqdn { get; init; }
    public int Port { get; init; }
    public int CheckPort { get; init; }
    public IPAddress? CheckAddress { get; init; }
    public IPAddress? AgentAddress { get; init; }
    public int AgentPort { get; init; }
}
