using Buoy.Agents.NodeHealth;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Network.GuardHost;
using Buoy.Replication;

namespace Buoy.Agents;

/// <summary>
/// The state shared by the built-in balancer's agent and the daemon's replication. Use it only on the event loop.
/// </summary>
public sealed class BalancerContext
{
    private readonly SortedDictionary<string, BalancerSetup> _setups = new(StringComparer.Ordinal);
    private readonly HashSet<string> _withOtherProgram = [];
    private readonly Dictionary<string, BalancerRoster> _rosters = [];

    /// <summary>Raised when <see cref="Probes"/> may have changed.</summary>
    internal event Action? ProbesChanged;

    internal event Action<Frame>? ClockChanged;

    /// <summary>What <see cref="ShareClock"/> has sent last.</summary>
    internal long? ClockBaseMs { get; private set; }

    /// <summary>
    /// The probes' flows, as the same object until they change. It is null while they are unknown; a process then keeps
    /// the ones it has.
    /// </summary>
    public ProbeFlows? Probes { get; set; }

    public ReplicaHub Hub { get; } = new(Random.Shared.Next());

    /// <summary>The built-in balancer's resources for which this node has received an operation.</summary>
    public IReadOnlyCollection<BalancerSetup> Setups => _setups.Values;

    /// <summary>The resources whose last operation on this node named another program in <c>binpath</c>.</summary>
    public IReadOnlyCollection<string> WithOtherProgram => _withOtherProgram;

    /// <summary>
    /// The addresses named by the <c>source</c> keyword. None is ever removed, because an older process may still use
    /// it.
    /// </summary>
    public HashSet<string> Sources { get; } = [];

    /// <summary>The process that listens on this node, for each resource.</summary>
    public Dictionary<string, RunningBalancer> Processes { get; } = [];

    public Balancer.Installations Installations { get; } = new();

    /// <summary>Null in a daemon that has no state directory. Its balancers then load the disk.</summary>
    public Balancer.ServedTrees? Served { get; init; }

    /// <summary>Raised when <see cref="Setups"/> has got a further resource, which is at its probe.</summary>
    public event Action? Added;

    /// <summary>Raised when a new process of a resource listens, and has left its list of loaded files.</summary>
    public event Action<string>? Loaded;

    /// <summary>
    /// Raised with a resource's name, a number that is higher for each later process, and that process's counts.
    /// </summary>
    public event Action<string, long, ReadOnlyMemory<byte>>? Counted;

    public IQuicConnections? Quic { get; set; }

    /// <summary>
    /// The key of QUIC's reset and Retry tokens, the same on all nodes. It is null if the cluster has none.
    /// </summary>
    public string? QuicKey { get; init; }

    /// <summary>
    /// Raised when a balancer has received SIGUSR2, or when one that another program has started is taken over. Without
    /// a subscriber the process is replaced without a commit.
    /// </summary>
    public event Action<string>? ReloadAsked;

    /// <summary>
    /// Returns the resource's name without its instance number. The instances of a clone share one journal and one set
    /// of files.
    /// </summary>
    public static string NameOf(string resource) => ResourceIds.WithoutInstance(resource);

    /// <param name="name">See <see cref="NameOf"/>.</param>
    public BalancerRoster RosterOf(string name) =>
        _rosters.GetValueOrDefault(name) ?? (_rosters[name] = new BalancerRoster(Hub, name));

    /// <summary>Returns warnings about what the clients of a resource's balancer would lose in a reload.</summary>
    /// <param name="output">The output of the configuration check of the new files.</param>
    public List<string> ReloadLosses(string resource, BalancerRole role, IEnumerable<string> output)
    {
        if (role != BalancerRole.Started)
        {
            return [];
        }

        var running = Processes.GetValueOrDefault(NameOf(resource))?.Inventory;
        var held = ServerStateOverride.OutIn(Hub).ToList();
        return
        [
            .. Balancer.ReloadWarnings.OfPorts(running, output),
            .. Balancer.CertificateWarnings.Of(running, output, DateTimeOffset.UtcNow.ToUnixTimeSeconds()),
            .. Balancer.ReloadWarnings.OfState(Hub[NameOf(resource)], held),
            .. Balancer.ReloadWarnings.OfReturningServers(running, output, held),
        ];
    }

    /// <summary>Gives the processes the cluster's time, if it has moved against the monotonic clock.</summary>
    /// <param name="baseMs">See <see cref="ClientHolds.ClockFrame"/>.</param>
    public void ShareClock(long baseMs)
    {
        const int PrecisionMs = 200;
        if (ClockBaseMs is not { } shared || Math.Abs(baseMs - shared) > PrecisionMs)
        {
            ClockBaseMs = baseMs;
            ClockChanged?.Invoke(ClientHolds.ClockFrame(baseMs));
        }
    }

    /// <summary>Sends <see cref="Probes"/> to each process whose copy is out of date.</summary>
    public void ShareProbes() => ProbesChanged?.Invoke();

    internal void OnLoaded(string resource) => Loaded?.Invoke(resource);

    internal void OnCounted(string resource, long process, ReadOnlyMemory<byte> counts) =>
        Counted?.Invoke(resource, process, counts);

    /// <summary>Returns false if nobody takes the reload.</summary>
    internal bool TryAskForReload(string resource)
    {
        ReloadAsked?.Invoke(resource);
        return ReloadAsked is not null;
    }

    /// <param name="setup">Null if another program runs the resource.</param>
    internal void SetSetup(string resource, BalancerSetup? setup)
    {
        if (setup is null)
        {
            _setups.Remove(resource);
            _withOtherProgram.Add(resource);
            return;
        }

        bool isNew = !_setups.ContainsKey(resource);
        _setups[resource] = setup;
        _withOtherProgram.Remove(resource);
        if (isNew)
        {
            Added?.Invoke();
        }
    }
}

/// <summary>What a resource's process does on this node.</summary>
public enum BalancerRole
{
    /// <summary>The resource has no process on this node.</summary>
    None,

    /// <summary>It listens, but the resource is not started here.</summary>
    Passive,

    /// <summary>The resource is started here.</summary>
    Started,
}

/// <summary>How a resource's balancer is run on this node.</summary>
/// <param name="Command">The program and its first arguments.</param>
/// <param name="Arguments"><c>-f FILE</c> and what follows it.</param>
/// <param name="LoadedList">The path of the file that lists the files which the newest process has loaded.</param>
public sealed record BalancerSetup(
    string Resource, IReadOnlyList<string> Command, IReadOnlyList<string> Arguments, string LoadedList)
{
    public string Name => BalancerContext.NameOf(Resource);

    public LoadedCopies Copies => new(LoadedList);

    /// <summary>The file or directory of each <c>-f</c>.</summary>
    public IEnumerable<string> Configuration => Arguments.Where((_, i) => i > 0 && Arguments[i - 1] == "-f")
        .Select(static path => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)));

    public string ConfigurationKey => string.Join('\n', Configuration);

    /// <summary>Returns the setup with the files of another <see cref="ConfigurationKey"/>.</summary>
    public BalancerSetup Loading(string key) => this with
    {
        Arguments =
        [
            .. key.Split('\n').SelectMany(static path => new[] { "-f", path }),
            .. Arguments.Where((word, i) => word != "-f" && (i == 0 || Arguments[i - 1] != "-f")),
        ],
    };

    /// <summary>The environment that each balancer starts with, as NAME=VALUE.</summary>
    public static IReadOnlyList<string> Variables => AgentEnvironment.Lines(AgentEnvironment.ForBalancer());

    /// <summary>The arguments that a resource's conffile and extraconf stand for.</summary>
    public static string[] ArgumentsOf(string file, string? extra) =>
        ["-f", file, .. Catalog.BalancerArguments.Extra(extra)];

    /// <summary>Extracts from a configuration check's output why it failed.</summary>
    public static string Reason(string output) => StartupErrorParser.Reason(output.Split('\n'));
}
