using Buoy.Agents.NodeHealth;
using Buoy.Cib;
using Buoy.Network.GuardHost;
using Buoy.Replication;

namespace Buoy.Agents;

/// <summary>What the built-in balancer's agent and the daemon's replication share. All on the loop.</summary>
public sealed class BalancerContext
{
    private readonly SortedDictionary<string, BalancerSetup> _setups = new(StringComparer.Ordinal);
    private readonly Dictionary<string, BalancerRoster> _rosters = [];

    /// <summary><see cref="Probes"/> may have changed.</summary>
    internal event Action? ProbesChanged;

    /// <summary>The same object until they change. Null: not known yet, so a process keeps those that it has.</summary>
    public Func<ProbeFlows?> Probes { get; set; } = static () => null;

    public ReplicaHub Hub { get; } = new(Random.Shared.Next());

    /// <summary>The resources of the built-in balancer that this node has been asked about.</summary>
    public IReadOnlyCollection<BalancerSetup> Setups => _setups.Values;

    /// <summary>The addresses behind <c>source</c>. None is forgotten: a former process may still use it.</summary>
    public HashSet<string> Sources { get; } = [];

    /// <summary>By resource, the process that listens on this node.</summary>
    public Dictionary<string, RunningBalancer> Processes { get; } = [];

    public Balancer.Installations Installations { get; } = new();

    public IQuicConnections? Quic { get; set; }

    /// <summary>The key of QUIC's reset and Retry tokens, the same on all nodes; null: the cluster has none.</summary>
    public string? QuicKey { get; init; }

    /// <summary>Says that a resource's process has read files that have changed since; true: only touched.</summary>
    public Action<string, bool> Outdated { get; set; } = static (_, _) => { };

    /// <summary>Gives a resource its parameters from the CIB. No operation brings them to a passive node.</summary>
    public Action<string, Balancer.BalancerTuning> Tune { get; set; } = static (_, _) => { };

    /// <summary>Whether a resource has a process on this node.</summary>
    public Func<string, BalancerRole> RoleOf { get; set; } = static _ => BalancerRole.None;

    /// <summary>Whether a resource's process listens here, and why its last start as a standby has failed.</summary>
    public Func<string, (bool Listens, string? StandbyError, DateTimeOffset FailsSince)> StateOf { get; set; } =
        static _ => default;

    /// <summary>The instances of a clone share one journal and one set of files.</summary>
    public static string NameOf(string resource) => ResourceIds.WithoutInstance(resource);

    /// <param name="name">See <see cref="NameOf"/>.</param>
    public BalancerRoster RosterOf(string name) =>
        _rosters.GetValueOrDefault(name) ?? (_rosters[name] = new BalancerRoster(Hub, name));

    /// <summary>What a reload would cost the clients of a resource's balancer.</summary>
    /// <param name="output">The lines of the check of the next files.</param>
    public List<string> ReloadLosses(string resource, IEnumerable<string> output)
    {
        if (RoleOf(resource) != BalancerRole.Started)
        {
            return [];
        }

        return [
                .. Balancer.ReloadWarnings.OfPorts(Processes.GetValueOrDefault(NameOf(resource))?.Inventory, output),
                .. Balancer.CertificateWarnings.Of(Processes.GetValueOrDefault(NameOf(resource))?.Inventory, output,
                    DateTimeOffset.UtcNow.ToUnixTimeSeconds()),
                .. Balancer.ReloadWarnings.OfState(Hub[NameOf(resource)], ServerStateOverride.OutIn(Hub)),
            ];
    }

    /// <summary>Sends <see cref="Probes"/> to each process that has others.</summary>
    public void ShareProbes() => ProbesChanged?.Invoke();

    internal void Know(string resource, BalancerSetup? setup)
    {
        _setups.Remove(resource);
        _ = setup is not null && _setups.TryAdd(resource, setup);
    }
}

/// <summary>What a resource's process does on this node.</summary>
public enum BalancerRole
{
    /// <summary>There is none.</summary>
    None,

    /// <summary>It listens, but the resource is not started here.</summary>
    Passive,

    /// <summary>It keeps the files that it has loaded until a reload.</summary>
    Started,
}

/// <summary>How a resource's balancer is run on this node.</summary>
/// <param name="Command">The program and its first arguments.</param>
/// <param name="Arguments"><c>-f FILE</c> and what follows it.</param>
/// <param name="LoadedList">Lists the files that the newest process has loaded.</param>
public sealed record BalancerSetup(
    string Resource, IReadOnlyList<string> Command, IReadOnlyList<string> Arguments, string LoadedList)
{
    public string Name => BalancerContext.NameOf(Resource);

    /// <summary>The environment that each balancer starts with, as NAME=VALUE.</summary>
    public static IReadOnlyList<string> Variables => AgentEnvironment.Lines(AgentEnvironment.ForBalancer());

    /// <summary>The arguments that a resource's conffile and extraconf stand for.</summary>
    public static string[] ArgumentsOf(string file, string? extra) =>
        ["-f", file, .. Catalog.BalancerArguments.Extra(extra)];

    /// <summary>Why a check has failed, from what it wrote.</summary>
    public static string Reason(string output) => StartupErrorParser.Reason(output.Split('\n'));
}
