using System.Net;

namespace Buoy.Balancer.Configuration;

/// <summary>The agent-check settings of a server line (configuration manual 5.2). Times are in milliseconds.</summary>
public sealed record AgentConfig
{
    /// <summary><c>agent-addr</c>, or null to use the server's address.</summary>
    public IPAddress? Address { get; init; }

    /// <summary><c>agent-port</c>, or 0 if it is not set.</summary>
    public int Port { get; init; }

    /// <summary><c>agent-inter</c>, or null to use <c>inter</c>.</summary>
    public int? Inter { get; init; }

    /// <summary><c>agent-file</c>, or null if an agent is asked over the network.</summary>
    public Health.AgentFile? File { get; init; }

    /// <summary>agent-send.</summary>
    public byte[] Send { get; init; } = [];
}

/// <summary><c>observe</c>: the layer at which errors in live traffic are counted.</summary>
public enum ObserveMode
{
    None,
    Layer4,
    Layer7,
}

/// <summary>on-error: what is done when too many errors were observed.</summary>
public enum ErrorAction
{
    /// <summary>The errors count as one failed check. This is the default.</summary>
    FailCheck,

    /// <summary>The next check runs sooner, and nothing else changes.</summary>
    FastInter,

    /// <summary>One more failed check takes the server down.</summary>
    SuddenDeath,

    /// <summary>The server is marked down at once.</summary>
    MarkDown,
}
