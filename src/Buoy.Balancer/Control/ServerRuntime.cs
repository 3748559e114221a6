using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Resolvers;

namespace Buoy.Balancer.Control;

/// <summary>The runtime state of one server, which the control thread keeps in addition to its configuration.</summary>
public sealed class ServerRuntime(ServerConfig config, ProxyRuntime backend, IPAddress? address)
{
    /// <summary>Its line in the configuration.</summary>
    public ServerConfig Config => config;

    public ProxyRuntime Backend => backend;

    /// <summary>The section that defines its health check.</summary>
    public ICheckedSection CheckSection => config.HealthCheck ?? backend.Config;

    /// <summary>Health, operational and administrative state.</summary>
    public ServerHealth Health { get; } = new(
        config.Rise, config.Fall, config.SlowStart ?? 0, config.Check, config.Agent is not null)
    {
        First = config.InitialState ?? InitialState.Up,
    };

    /// <summary>Its agent check, or null if it has none.</summary>
    public AgentState? Agent { get; } = config.Agent is { } agent ? new AgentState(agent) : null;

    /// <summary>The server whose state it takes (<c>track</c>), or null if it tracks none.</summary>
    public ServerRuntime? Tracked { get; set; }

    /// <summary>The servers that track this one.</summary>
    public List<ServerRuntime> Trackers { get; } = [];

    /// <summary>The last server in the chain of tracking, which is this one if it tracks none.</summary>
    public ServerRuntime Root => Tracked?.Root ?? this;

    /// <summary>Its IP address, or null if that is unknown.</summary>
    public IPAddress? Address { get; set; } = address;

    public int Port { get; set; } = config.Port;

    /// <summary>The host name to resolve, or null if it was given an address.</summary>
    public string? Fqdn { get; set; } =
        config.IsName && !config.Host.StartsWith('_') ? config.Host : null;

    /// <summary>The SRV name that provides its host and port, or null if there is none.</summary>
    public string? Service { get; } = config.IsName && config.Host.StartsWith('_') ? config.Host : null;

    /// <summary>The resolution of <see cref="Service"/>.</summary>
    public Resolution? ServiceResolution { get; set; }

    /// <summary>The number of the SRV record that is assigned to it, or null if it is free.</summary>
    public int? ServiceNumber { get; set; }

    /// <summary>The resolution of its host name.</summary>
    public Resolution? Resolution { get; set; }

    /// <summary>Weight as set by the user, 0…256.</summary>
    public int UserWeight { get; set; } = config.Weight;

    /// <summary>The connection limit, or 0 for no limit.</summary>
    public int MaxConn { get; set; } = config.MaxConn ?? 0;

    /// <summary>The address for checks, or null to use the server's.</summary>
    public IPAddress? CheckAddress { get; set; } = config.CheckAddress;

    /// <summary>The port for checks, or 0 to use the server's.</summary>
    public int CheckPort { get; set; } = config.CheckPort ?? 0;

    /// <summary>Whether it was added at run time and is still in its initial maintenance.</summary>
    public bool Fresh { get; set; } = config is { Dynamic: true, Disabled: false, Enabled: false };

    /// <summary>Whether it has checks and they are not turned off by <c>disable health</c>.</summary>
    public bool CheckEnabled { get; set; } = config.Check;

    /// <summary>What the cluster's active node last reported of its health.</summary>
    public OperationalState SharedState { get; set; } = OperationalState.Running;

    /// <summary>Whether a check is in progress.</summary>
    public bool CheckRunning { get; set; }

    /// <summary>
    /// Whether this process has checked it. Having a result does not prove that, since it may come from a state file.
    /// </summary>
    public bool WasChecked { get; set; }

    /// <summary>Null until <c>check server</c> asks about it.</summary>
    public FreshChecks? FreshChecks { get; set; }

    /// <summary>The last check's outcome.</summary>
    public CheckStatus CheckStatus { get; set; } = CheckStatus.Initializing;

    /// <summary>The last check's result; Unknown before the first.</summary>
    public CheckResult CheckResult { get; set; }

    /// <summary>The HTTP status of the last check, or 0 if there was none.</summary>
    public int CheckCode { get; set; }

    /// <summary>The last check's detail message.</summary>
    public string CheckInfo { get; set; } = "";

    /// <summary>How long the last check took, ms.</summary>
    public long CheckDuration { get; set; }

    /// <summary>How often errors in live traffic have reached the limit (the statistic hanafail).</summary>
    public long Observed { get; set; }

    /// <summary>Largest number of sessions seen.</summary>
    public long SessionsMax { get; set; }

    /// <summary>Sessions per second.</summary>
    public FrequencyCounter Rate { get; } = new();

    /// <summary>The name in the form backend/server.</summary>
    public string FullName => backend.Config.Name + "/" + config.Name;

    /// <summary>
    /// Whether it takes traffic as an active or backup server (HAProxy's srv_currently_usable with a weight).
    /// </summary>
    public bool Counts =>
        Health.Usable && Health.State != OperationalState.Stopping && !Health.Draining && UserWeight > 0;

    /// <summary>A server that drains may have been restarted, so its sticky clients too need new checks.</summary>
    public bool AwaitsChecks(long now) => Health.Draining && Root.FreshChecks?.AreAwaited(now) == true;

    /// <summary>Weight in sixteenths after drain and slowstart.</summary>
    public int EffectiveWeight(long now)
    {
        if (Health.Draining || Health.State == OperationalState.Stopping)
        {
            return 0;
        }

        return UserWeight * Health.Throttle(now);
    }
}

/// <summary>The runtime state of one proxy.</summary>
public sealed class ProxyRuntime(ProxyConfig config)
{
    /// <summary>Its section.</summary>
    public ProxyConfig Config => config;

    /// <summary>Its servers. Scripts read the list on any thread, so after the start it is only replaced.</summary>
    public List<ServerRuntime> Servers { get; set; } = [];

    /// <summary>Whether any of its servers has a slowstart. Its weights are then published in sixteenths.</summary>
    public bool HasSlowStart { get; } = config.Servers.Any(s => s.SlowStart > 0);

    /// <summary>A frontend's connection limit. The runtime API sets 0 to make all new clients wait.</summary>
    public int MaxConn { get; set; } = config.MaxConn;

    /// <summary>Whether the frontend was paused through the runtime API.</summary>
    public bool Paused { get; set; }

    /// <summary>Whether it is permanently stopped.</summary>
    public bool Stopped { get; set; } = config.Disabled;

    /// <summary>Time in ms when the backend last went up or down.</summary>
    public long LastChange { get; set; }

    /// <summary>How often the backend has lost its last server.</summary>
    public long Downs { get; set; }

    /// <summary>The total time without a usable server before the last change, in milliseconds.</summary>
    public long DownBefore { get; set; }

    /// <summary>Whether the backend had a usable server at the last update.</summary>
    public bool HadServer { get; set; } = true;

    /// <summary>Largest numbers of sessions seen.</summary>
    public long FrontendSessionsMax { get; set; }

    /// <inheritdoc cref="FrontendSessionsMax"/>
    public long BackendSessionsMax { get; set; }

    /// <summary>A rate per second.</summary>
    public FrequencyCounter FrontendRate { get; } = new();

    /// <inheritdoc cref="FrontendRate"/>
    public FrequencyCounter ConnectionRate { get; } = new();

    /// <inheritdoc cref="FrontendRate"/>
    public FrequencyCounter RequestRate { get; } = new();

    /// <inheritdoc cref="FrontendRate"/>
    public FrequencyCounter BackendRate { get; } = new();

    /// <summary>Usable active servers.</summary>
    public int Active => Servers.Count(s => s.Counts && !s.Config.Backup);

    /// <summary>Usable backup servers.</summary>
    public int Backups => Servers.Count(s => s.Counts && s.Config.Backup);

    /// <summary>Returns the total time without a usable server, in milliseconds.</summary>
    public long DownTime(long now) => DownBefore + (Servers.Count > 0 && !HadServer ? now - LastChange : 0);
}
