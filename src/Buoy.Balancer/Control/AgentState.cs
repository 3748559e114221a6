using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;

namespace Buoy.Balancer.Control;

/// <summary>
/// The runtime state of a server's agent check (configuration manual 5.2 <c>agent-check</c>). It shares the server's
/// health counter.
/// </summary>
public sealed class AgentState(AgentConfig config)
{
    /// <summary>Its settings in the configuration.</summary>
    public AgentConfig Config => config;

    /// <summary>False after <c>disable agent</c>.</summary>
    public bool Enabled { get; set; } = true;

    /// <summary>Whether an agent check is in progress.</summary>
    public bool Running { get; set; }

    /// <summary>The agent's address, or null to use the server's.</summary>
    public IPAddress? Address { get; set; } = config.Address;

    public int Port { get; set; } = config.Port;

    /// <summary>The bytes that are sent to the agent before it responds (<c>agent-send</c>).</summary>
    public byte[] Send { get; set; } = config.Send;

    /// <summary>The last outcome.</summary>
    public CheckStatus Status { get; set; } = CheckStatus.Initializing;

    /// <summary>The text of the agent's last response.</summary>
    public string Info { get; set; } = "";

    /// <summary>The duration of the last check, in milliseconds.</summary>
    public long Duration { get; set; }
}
