using System.Text.Json;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Host;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Replication;

namespace Buoy.Cluster.Sharing;

/// <summary>
/// The daemon's part in making the nodes one load balancer (design/pair.md): it compares their files, serves the
/// steps of <c>buoy apply</c>, and keeps the history of failovers.
/// </summary>
internal sealed class SharingHost : IDisposable
{
    private const int PollMs = 1000, PruneMs = 60_000, ResultPollMs = 20, NextStepMs = 1000;

    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly ClusterDaemonOptions _options;
    private readonly BalancerContext _context;
    private readonly ReplicaHub _hub;
    private readonly Func<uint, string> _nameOf;
    private readonly FileWorker _worker;
    private readonly FileStore _store;
    private readonly FileTools _tools;
    private readonly ClusterJournal _journal;
    private readonly FileExchange _exchange;
    private readonly FileComparison _comparison;
    private readonly FileRollout _rollout;
    private readonly Dictionary<string, ServedSnapshot> _snapshots = [];
    private IReadOnlyList<ViewMember> _members = [];
    private HashSet<string?> _named = [];
    private bool _hasProbes;

    public SharingHost(
        EventLoop loop, IClusterEngine engine, IAgentExecutor executor, ClusterController controller,
        ClusterDaemonOptions options, Func<uint, string> nameOf)
    {
        (_loop, _engine, _controller, _options, _nameOf) = (loop, engine, controller, options, nameOf);
        (_context, _hub) = (options.Balancers!, options.Balancers!.Hub);
        string directory = Path.GetFullPath(Path.Combine(options.StateDirectory, ".."));
        void Warn(string text) => Log.Sharing(options.Logger, text);
        _worker = new FileWorker(loop);
        _store = new FileStore(Path.Combine(directory, "files"));
        _tools = new FileTools(options.RunDirectory);
        _journal = new ClusterJournal(_hub, _worker, Path.Combine(directory, "journal"), text =>
        {
            Warn(text);
            loop.Faults?.Note(FaultReport.StoredFile, text);
        });
        _exchange = new FileExchange(loop, _hub, _worker, _store, nameOf) { Serve = Serve };
        _comparison = new FileComparison(_context, _journal, _worker, _tools, Warn);
        _rollout = new FileRollout(
            _hub, _journal, _exchange, _worker, executor, _context.Installations, Open, nameOf, Warn);
        History = new SharedHistory(_journal, engine.LocalNodeId);
        _journal.Changed += kind =>
            _worker.Contain(() => (kind == ClusterJournal.Applied ? Setups : []).ForEach(_rollout.Follow));

        // The status at the end of an apply must not show the files from before it.
        _journal.Changed += kind => _worker.Contain(() =>
            (kind == ClusterJournal.Result ? Setups : []).ForEach(s => _comparison.Look(s, LocalFilesOf(s))));
        Poll();
        Prune();
    }

    public SharedHistory History { get; }

    /// <summary>The agent remembers a resource that has been deleted.</summary>
    private List<BalancerSetup> Setups => [.. _context.Setups.DistinctBy(static s => s.Name).Where(s =>
        _controller.Cib.Element("configuration")?.Element("resources")?.Descendants("primitive")
            .Any(p => (string?)p.Attribute("id") == s.Name) == true)];

    private IEnumerable<uint> Nodes => _hub.Peers.Append(_hub.Self).Order();

    private string Self => _engine.LocalNodeName;

    public void OnView(ClusterView view)
    {
        _members = view.Members;
        _exchange.OnView();
    }

    /// <summary>With probes, an apply may have to go back by itself.</summary>
    public void OnProbes(bool hasProbes) => _worker.Contain(() =>
    {
        _hasProbes = hasProbes;
        Setups.ForEach(KeepServedFiles);
    });

    /// <summary>The last apply was meant for this node too, and has no result here yet.</summary>
    public bool IsApplyPending(string balancer) => _loop.Faults?.IsOff(FaultReport.Files) != true
        && _rollout.HasMissed(balancer, _hub.Self) && _rollout.ResultOf(balancer, _hub.Self) is null;

    /// <summary>After each turn of the controller.</summary>
    public void OnTurn() => History.Note(_controller.LastFailover, IsOldest);

    /// <summary>Null: no built-in balancer is configured.</summary>
    public SharingReport? Report()
    {
        var compared = Setups.Select(s => (s.Name, Files: _comparison.Results.GetValueOrDefault(s.Name))).ToList();
        List<string> writable = compared.Exists(static c => c.Files?.Differences.Count > 0) ? Writable(Setups) : [];
        return compared.Count == 0 ? null : new SharingReport(
            [.. Nodes.Where(n => compared.All(c => c.Files?.Nodes.Contains(n) == true)).Select(_nameOf)],
            compared.Sum(static c => c.Files?.Files ?? 0),
            [.. compared.SelectMany(c => c.Files?.Report(c.Name, _nameOf) ?? []).Select(d => d with
            {
                IsOutside = !writable.Exists(w =>
                    (Path.GetFullPath(d.File) + '/').StartsWith(w.TrimEnd('/') + '/', StringComparison.Ordinal)),
            })],
            [.. compared.SelectMany(c => Problems(c.Name, c.Files?.Differences.Count > 0))])
        {
            HeldServers = ServerStateOverride.OutIn(_hub).ToDictionary(static s => s.Name, static s => s.State),
        };
    }

    /// <summary>Calls back when the other nodes have it.</summary>
    public void HoldServers(string[] servers, string state, Action done)
    {
        foreach (string server in servers)
        {
            _journal.Put(System.Text.Encoding.UTF8.GetBytes(state), ServerStateOverride.KeyPart, server);
        }

        _hub.Confirm(done);
    }

    /// <summary>False: it is no request about files.</summary>
    public bool Handle(ControlRequest r, Action<ControlResponse> reply)
    {
        if (r.Command == ControlCommand.ReloadResource)
        {
            _worker.Contain(EndOverruledHolds);
        }

        if (r.Command is not (FileCommand.Pack or FileCommand.Previous or FileCommand.Compare or FileCommand.Stage
            or FileCommand.Commit or FileCommand.Copy))
        {
            return false;
        }

        EndOverruledHolds();
        var request = SharingJson.Read(
            new Frame(FrameKind.Event, Body: System.Text.Encoding.UTF8.GetBytes(r.Body ?? "")),
            FileJson.Default.FileRequest);
        var setups = Setups.FindAll(s => s.Name == (request?.Resource ?? s.Name));
        string? refusal = request is null ? "the request has no body"
            : _loop.Faults?.IsOff(FaultReport.Files) == true ? "sharing is off after a fault: see buoy status"
            : request.File is null && setups.Count != 1 ? Unknown(request.Resource)
            : request.Nodes?.Except(Nodes.Select(_nameOf)).FirstOrDefault() is { } absent ? $"{absent} is not online"
            : _members.FirstOrDefault(m => !Nodes.Contains(m.NodeId)) is { } old
                ? $"{_nameOf(old.NodeId)} runs an older release, or has only just joined"
            : null;
        if (refusal is not null)
        {
            reply(new ControlResponse(ControlStatus.Error, "", refusal));
            return true;
        }

        var setup = request!.File is null ? setups[0] : null;
        bool preparesApply = r.Command is FileCommand.Pack or FileCommand.Stage && request.WithKeys;
        ExpectInstallation(FileExchange.PatienceMs);
        Run(r.Command, request, setup, responses =>
        {
            bool goesOn = !request.IsDryRun && responses.TrueForAll(static response => response.Error is null);
            ExpectInstallation(goesOn ? NextStepMs : 0);
            reply(new ControlResponse(
                ControlStatus.Ok, JsonSerializer.Serialize(responses, FileJson.Default.ListFileResponse)));
        });
        return true;

        // The edit before an apply would set off the agent's own check of the same files.
        void ExpectInstallation(int withinMs)
        {
            if (preparesApply && setup is not null)
            {
                _context.Installations.Expect(setup.Resource, withinMs);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _worker.Dispose();

    private bool IsOldest() => _members.Where(m => Nodes.Contains(m.NodeId))
        .OrderBy(static m => (m.Joined, m.NodeId)).FirstOrDefault()?.NodeId == _hub.Self;

    private string Unknown(string? resource) => Setups.Count == 0 ? "the cluster runs no built-in balancer"
        : $"the resource is {(resource is null ? "not named" : $"'{resource}'")}, expected one of: "
            + string.Join(", ", Setups.Select(static s => s.Name));

    private IEnumerable<SharingProblem> Problems(string name, bool filesDiffer)
    {
        string[] own = [.. new CibResources(_controller.Cib).Find(name)?.Meta("local-variables")?.Split(' ', ',') ?? [],
            "HOSTNAME", "HAPROXY_LOCALPEER"];
        foreach (uint node in Nodes)
        {
            if (Nodes.Where(other => other < node).SelectMany(o => _comparison.DifferingVariables(name, node, o))
                .Except(own).ToList() is [_, ..] names)
            {
                yield return new SharingProblem(name, _nameOf(node), "variables",
                    $"differs from another node in ${string.Join(", $", names)}");
            }

            if (_rollout.ProblemOf(name, node, filesDiffer) is { } problem)
            {
                yield return new SharingProblem(name, _nameOf(node), "apply", problem);
            }
            else if (_comparison.UnloadedOn(name, node) is { } unloaded)
            {
                yield return new SharingProblem(name, _nameOf(node), "unloaded", unloaded);
            }
        }

        foreach (var problem in RuntimeProblems.Of(name, _context.RosterOf(name), _nameOf))
        {
            yield return problem;
        }

        if (_hub[name][Journal.OverflowKey] is not null)
        {
            yield return new SharingProblem(name, Self, "overflow",
                "has more runtime changes than are replicated: put them in files and reload");
        }

        if (!_engine.IsEncrypted && _hub.Peers.Count > 0
            && _hub[name].Below(Journal.KeyOf("cert")).Any(e => e.IsSecret))
        {
            yield return new SharingProblem(name, Self, "secrets",
                "keeps a committed certificate to itself: set crypto_cipher in corosync.conf");
        }
    }

    private void Run(string command, FileRequest request, BalancerSetup? setup, Action<List<FileResponse>> done)
    {
        var own = new FileResponse(Self) { Resource = setup?.Name };
        switch (command)
        {
            case FileCommand.Pack:
                _worker.Run(Packing(request, setup, own),
                    packed => done([packed]), error => done([own with { Error = error }]));
                break;
            case FileCommand.Previous:
                own = own with { InEffect = setup is null ? null : _rollout.InEffect(setup.Name) };
                done([setup is not null && _rollout.Applied(setup.Name)?.Previous is { } previous
                    ? own with { Version = previous } : own with { Error = "no earlier version is known" }]);
                break;
            case FileCommand.Commit when setup is not null:
                Commit(setup.Name, request, done);
                break;
            default:
                _exchange.Ask(command, request with { Resource = setup?.Name }, done);
                break;
        }
    }

    /// <summary>Prepares the worker's job.</summary>
    private Func<FileResponse> Packing(FileRequest request, BalancerSetup? setup, FileResponse response)
    {
        var (local, stamp) = (LocalFilesOf(setup), _journal.NextStamp());
        bool withKeys = request.WithKeys && _engine.IsEncrypted;
        string? applied = setup is null ? null : _rollout.Applied(setup.Name)?.Version;
        return () =>
        {
            bool isApply = request.WithKeys;
            if (isApply && setup is not null)
            {
                _tools.CheckAhead(setup, FileInstaller.StageVariables(request));
            }

            var set = local.PackShared(Named(setup, request), withKeys);
            return response with
            {
                Version = _store.Save(set.ToBytes()),
                Times = new FileTimes(_hub.Self, stamp, set.ChangeTimes()),
                IsApplied = applied is not null && _store.Has(applied)
                    && set.HasSameFiles(FileSet.Read(_store.Load(applied))),
            };
        };
    }

    /// <summary>The worker's. A configuration with errors names only some of its files.</summary>
    private IReadOnlyCollection<string> Named(BalancerSetup? setup, FileRequest request) => setup is null
        ? File.Exists(request.File) ? [request.File] : throw new IOException($"{request.File}: no such file")
        : _tools.Check(setup) is var (files, problem) && (problem is null || !request.WithKeys) ? files.Paths
        : throw new IOException(problem);

    private void Commit(string name, FileRequest request, Action<List<FileResponse>> done)
    {
        var before = _rollout.Applied(name);
        bool skipsLast = before?.Version == request.Version || _rollout.HasFailed(name);
        string? previous = request.Previous ?? (skipsLast ? before?.Previous : before?.Version);
        var applied = new AppliedFiles(request.Version ?? "", previous == "" ? null : previous,
            [.. _engine.ConfiguredNodes.Select(static n => n.NodeId).Union(Nodes)], request.Times?.Packed);
        long stamp = _journal.Put(JsonSerializer.SerializeToUtf8Bytes(applied, SharingJson.Default.AppliedFiles),
            ClusterJournal.Applied, name);
        long limit = EventLoop.Now + FileExchange.PatienceMs;
        Await();

        void Await()
        {
            bool isReplaced = _journal.Find(ClusterJournal.Applied, name)?.Stamp != stamp;
            if (!isReplaced && EventLoop.Now < limit && Nodes.Any(n => _rollout.ResultOf(name, n) is null))
            {
                _loop.Schedule(ResultPollMs, () => _worker.Contain(Await));
                return;
            }

            done(isReplaced ? [] : [.. Nodes.Select(n => Describe(_nameOf(n), _rollout.ResultOf(name, n)))]);
        }

        static FileResponse Describe(string node, InstallResult? result) => result is null
            ? new(node, "it does not respond")
            : new(node, result.Error)
            {
                StandbyError = result.StandbyError, Warnings = result.Kept is null ? null : [$"{node} {result.Kept}"],
            };
    }

    private void Serve(string command, FileRequest request, Action<FileResponse> respond)
    {
        var setup = Setups.Find(s => s.Name == request.Resource);
        var response = new FileResponse(Self);
        if (request.Resource is not null && setup is null)
        {
            respond(response with { Error = $"{FileCommand.NoBalancer} '{request.Resource}'" });
            return;
        }

        _exchange.Need(request.Version ?? "", impairment =>
        {
            var open = Open(request.Version ?? "", setup);
            var role = setup is null ? BalancerRole.None : _context.RoleOf(setup.Resource);
            var stage = command == FileCommand.Stage && setup is not null ? Stage(request, setup) : null;
            _worker.Run(() =>
            {
                var installer = impairment is null ? open() : throw new IOException(impairment);
                response = response with
                {
                    Difference = installer.Difference(response.Node),
                    Unloaded = role == BalancerRole.None ? null : FileSurvey.Describe(installer.Unloaded),
                };
                if (command == FileCommand.Copy)
                {
                    installer.Install();
                }

                return stage?.Run(installer, response) ?? response;
            }, done => respond(stage?.CheckBeforeReload is not { } output ? done : done with
            {
                Warnings = [.. done.Warnings!, .. _context.ReloadLosses(setup!.Resource, output)],
                StandbyError = _context.StateOf(setup.Resource).StandbyError,
            }), error => respond(response with { Error = error }));
        });
    }

    private FileStage Stage(FileRequest request, BalancerSetup setup) =>
        new(request, setup, LocalFilesOf(setup), _store)
        {
            IsStarted = _context.RoleOf(setup.Resource) == BalancerRole.Started,
            IsSettled = _rollout.ProblemOf(setup.Name, _hub.Self, filesDiffer: true) is null,
            IsAhead = request.Times is { Node: var source }
                && _rollout.HasMissed(setup.Name, source) && !_rollout.HasMissed(setup.Name, _hub.Self),
            LastInstalledAt = _rollout.LastInstalledAt(setup.Name),
            StandbyFailsSince = _context.StateOf(setup.Resource) is { StandbyError: not null } state
                ? Journal.StampOf(state.FailsSince) : null,
            Served = _comparison.Served,
            Snapshot = _snapshots.GetValueOrDefault(setup.Name),
            WithKeys = _engine.IsEncrypted,
        };

    private List<string> Writable(List<BalancerSetup> setups) =>
        [.. setups.SelectMany(FileInstaller.DirectoriesOf).Union(_options.Writable)];

    private Func<FileInstaller> Open(string version, BalancerSetup? setup)
    {
        var (setups, local) = (Setups, LocalFilesOf(setup));
        bool countsRewrites = setup is not null && _hub[setup.Name].HasEditedObject;
        return () => new FileInstaller(FileSet.Read(_store.Load(version)), setup,
            Writable(setups), local, _store, _tools)
        {
            CountsRewrites = countsRewrites,
            Log = text => _worker.Post(() => Log.Installed(_options.Logger, text)),
        };
    }

    private LocalFiles LocalFilesOf(BalancerSetup? setup) =>
        setup is not null && new CibResources(_controller.Cib).Find(setup.Name)?.Meta(LocalFiles.Attribute) is { } names
            ? new LocalFiles(names, FilePaths.Parent(setup.Arguments[1])) : LocalFiles.None;

    private void Poll()
    {
        _loop.ScheduleAligned(PollMs, () => _worker.Contain(Poll));
        EndOverruledHolds();
        foreach (var setup in Setups)
        {
            _comparison.Look(setup, LocalFilesOf(setup));
            _rollout.Follow(setup);
            Tune(setup);
            KeepServedFiles(setup);
        }
    }

    /// <summary>A server that the socket or the console has made ready must not lose its clients at the next reload.
    /// </summary>
    private void EndOverruledHolds()
    {
        var ended = ServerStateOverride.OutIn(_hub).Where(held => Setups.Exists(s => held.IsReadyIn(_hub[s.Name])))
            .Select(static held => held.Name).ToArray();
        if (ended.Length > 0)
        {
            HoldServers(ended, ServerStateOverride.Ready, static () => { });
        }
    }

    private void KeepServedFiles(BalancerSetup setup)
    {
        if (!_hasProbes || _context.RoleOf(setup.Resource) != BalancerRole.Started)
        {
            return;
        }

        _snapshots.TryAdd(setup.Name, new ServedSnapshot(_store));
        var (snapshot, local, withKeys) = (_snapshots[setup.Name], LocalFilesOf(setup), _engine.IsEncrypted);
        _worker.Run(() => snapshot.Follow(setup, local, withKeys), static _ => { },
            error => Log.Sharing(_options.Logger, $"cannot keep the files that {setup.Name} serves: {error}"));
    }

    /// <summary>Only the scheduler evaluates rules, so a value with one waits for the node's next operation.</summary>
    private void Tune(BalancerSetup setup)
    {
        if (new CibResources(_controller.Cib).Find(setup.Name) is { } balancer
            && !BalancerTuning.Names.SelectMany(balancer.Values).Any(static p => p.HasRule))
        {
            _context.Tune(setup.Resource, BalancerTuning.Read(balancer.Value));
        }
    }

    private void Prune()
    {
        _loop.ScheduleAligned(PruneMs, () => _worker.Contain(Prune));
        var named = _journal.All(ClusterJournal.Applied)
            .Select(static e => SharingJson.Read(e, SharingJson.Default.AppliedFiles))
            .SelectMany(static a => (string?[])[a?.Version, a?.Previous])
            .Concat(_snapshots.Values.Select(static snapshot => snapshot.Version)).ToHashSet();

        // An apply that fails names the versions from before it again.
        HashSet<string?> kept = [.. named, .. _named];
        _named = named;
        _worker.Run(() => _store.Prune(kept), static _ => { }, error => Log.Sharing(_options.Logger, error));
    }
}
