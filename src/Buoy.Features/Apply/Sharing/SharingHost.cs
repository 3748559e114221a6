using System.Text.Json;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Catalog;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Floor;
using Buoy.Features.Probes;
using Buoy.Features.Traffic;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Replication;
using Buoy.Service;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// The daemon's part in making the nodes one load balancer (design/pair.md): it compares their files, routes the
/// requests of <c>buoy apply</c>, and keeps the history of failovers.
/// </summary>
internal sealed class SharingHost : IDaemonPart, IDisposable
{
    private const int PollMs = 1000, PruneMs = 60_000;
    public const string IsOffText = "sharing is off after a fault: see buoy status";

    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly DaemonContext _daemon;
    private readonly IApplyTrial _trial;
    private readonly ProbeHost _probes;
    private readonly TrafficReports _traffic;
    private readonly SharedHistory _history;
    private readonly BalancerContext _context;
    private readonly ReplicaHub _hub;
    private readonly Func<uint, string> _nameOf;
    private readonly FileWorker _worker;
    private readonly ClusterJournal _journal;
    private readonly FileComparison _comparison;
    private readonly ApplyServices _services;
    private readonly FileSteps _steps;
    private readonly FileConflicts _conflicts;
    private readonly StoreKeeper _keeper;
    private readonly HeldServers _held;
    private readonly OtherPrograms _otherPrograms;
    private readonly Dictionary<string, RuntimeRecorder> _recorders = [];
    private readonly FailureOnsets _failures = new();
    private readonly Dictionary<string, ApplyHost> _applies = [];
    private IReadOnlyList<ViewMember> _members = [];

    /// <param name="writable">The files and directories in which an apply may write, besides the balancers'.</param>
    /// <param name="startsFromDisk">See <see cref="ApplyServices.StartsFromDisk"/>.</param>
    public SharingHost(
        DaemonContext daemon, BalancerContext balancers, IBalancerSupervision agent, ProbeHost probes,
        TrafficReports traffic, IApplyTrial trial, IReadOnlyList<string> writable, bool startsFromDisk)
    {
        _daemon = daemon;
        _loop = daemon.Loop;
        _engine = daemon.Engine;
        _controller = daemon.Controller;
        _nameOf = daemon.NameOf;
        _trial = trial;
        _probes = probes;
        _traffic = traffic;
        _context = balancers;
        _hub = _context.Hub;
        string directory = daemon.StateDirectory;
        _worker = new FileWorker(_loop)
        {
            StallText = $"the disk with {directory} or with the balancer's files does not respond",
        };
        var store = new FileStore(Path.Combine(directory, "files"));
        _journal = new ClusterJournal(_hub, _worker, Path.Combine(directory, "journal"), text =>
        {
            Warn(text);
            _loop.Faults?.Note(FaultReport.StoredFile, text);
        });
        var exchange = new FileExchange(_loop, _hub, _worker, store, _nameOf)
        {
            Serve = (command, request, respond) => _steps!.Serve(command, request, respond),
        };
        _services = new ApplyServices(_loop, _context, agent, _journal, _worker, store, exchange)
        {
            Trees = new TreeStore(_context.Served!, store, daemon.RunDirectory),
            Tools = new FileTools(daemon.RunDirectory),
            NameOf = _nameOf,
            LocalFilesOf = LocalFilesOf,
            Writable = () => [.. Setups.SelectMany(FileInstaller.DirectoriesOf).Union(writable)],
            Warn = Warn,
            LogWrite = text => _worker.Post(() => Log.Installed(daemon.Logger, text)),
            Prune = () => _keeper!.Prune(),
            IsRingEncrypted = () => _engine.IsEncrypted,
            StartsFromDisk = startsFromDisk,
        };
        _comparison =
            new FileComparison(_services) { Looked = (setup, edits) => RecorderOf(setup).Observe(setup, edits) };
        _keeper = new StoreKeeper(_services, HostOf);
        _held = new HeldServers(_services, () => Setups);
        _otherPrograms = new OtherPrograms(_services);
        _conflicts =
            new FileConflicts(_services, () => Setups.Select(s => (s.Name, _services.LogOf(s.Name).Facts([]))));
        _steps = new FileSteps(_services, daemon, trial)
        {
            Setups = () => Setups,
            Probes = () => probes.Reports,
        };
        OpenStore();
        _history = new SharedHistory(_journal, _engine.LocalNodeId);
        _journal.Changed += kind => _worker.Contain(() => OnJournalChanged(kind));
        _hub.Changed += PostTicks;
        _context.Loaded += _ => _worker.Contain(() => Setups.ForEach(s => HostOf(s.Name).Observe(s)));

        // A renamed balancer needs its head before its start, which would otherwise load the disk.
        _context.Added += () => _worker.Post(() => _keeper.Observe(_controller.Cib, Setups, Cluster()));
        Poll();
        PruneRegularly();
    }

    public string FaultName => FaultReport.Files;

    /// <summary>The agent remembers a resource that has been deleted.</summary>
    private List<BalancerSetup> Setups => [.. _context.Setups.DistinctBy(static s => s.Name).Where(s =>
        _controller.Cib.Element("configuration")?.Element("resources")?.Descendants("primitive")
            .Any(p => (string?)p.Attribute("id") == s.Name) == true).Select(WithPresentFiles)];

    private IEnumerable<uint> Nodes => _services.Online;

    /// <summary>Null after a fault of the shared history. The controller then gives this node's own.</summary>
    private List<FailoverRecord>? Failovers => _loop.Try(FaultReport.History, () => _history.All);

    private string Self => _engine.LocalNodeName;

    private bool IsOff => _loop.Faults?.IsOff(FaultReport.Files) == true;

    public void OnView(ClusterView view)
    {
        _members = view.Members;
        _keeper.OnView();
        _services.Exchange.OnView();
    }

    /// <summary>Serves a reload of one resource. It calls back with null if there is nothing to commit.</summary>
    public void Commit(string resource, string? user, bool mayBeSkipped, Action<ReloadResult?> done)
    {
        const int Ok = 0, Failed = 1;
        var setup = Setups.Find(s => s.Name == BalancerContext.NameOf(resource));
        if (setup is null || (_services.Trees.Pointers[setup.Name] is null && !MayAwaitFirstTree(setup)))
        {
            done(null);
            return;
        }

        if (IsOff)
        {
            done(new(resource, Failed, IsOffText, ""));
            return;
        }

        _held.Follow();
        HostOf(setup.Name).Run(new() { IsReload = true, User = user }, (output, end) =>
        {
            // A new process would load the disk, on this node alone and past all guards.
            if (end.IsIdle && !mayBeSkipped && AwaitsFirstTree(setup))
            {
                done(new(resource, Failed, ApplyTexts.LacksFirstTree, ""));
                return;
            }

            if (end.IsIdle && (end.Error is null || mayBeSkipped))
            {
                done(null);
                return;
            }

            if (end.Error is { } error)
            {
                string reason = BalancerMessages.WithoutQuotedWords(error.Split('\n')[0]);
                Warn($"a reload of {setup.Name} is refused: {reason}");
            }

            var lines = output.ToLookup(static line => line.IsWarning, static line => line.Text);
            string warnings = string.Join('\n', lines[true]);
            var result = new ReloadResult(resource, end.Error is null ? Ok : Failed, end.Error ?? "", warnings);
            done(result with { Output = string.Concat(lines[false]), IsPostponed = end.IsPostponed });
        });
    }

    private bool AwaitsFirstTree(BalancerSetup setup) => !IsOff && HostOf(setup.Name).AwaitsFirstTree(setup);

    private bool MayAwaitFirstTree(BalancerSetup setup) => !IsOff && HostOf(setup.Name).MayAwaitFirstTree(setup);

    public bool IsGoingBack(string balancer) =>
        !IsOff && _services.LogOf(balancer) is { AwaitsVerdict: true, Head.Run.Failure: not null };

    /// <summary>A passive node runs no operation that would tell it of another conffile.</summary>
    private BalancerSetup WithPresentFiles(BalancerSetup setup)
    {
        var head = _services.LogOf(setup.Name).Head;
        if (_services.IsStarted(setup) || head is not { HasLapsed: false, Configuration: { } key })
        {
            return setup;
        }

        return key == setup.ConfigurationKey ? setup : setup.Loading(key);
    }

    /// <summary>This node has no result on the head yet.</summary>
    public bool LacksFiles(string balancer) =>
        !IsOff && _services.LogOf(balancer) is { Head: not null } log && log.ResultOf(_hub.Self) is null;

    /// <summary>Runs before the first balancer starts. It reads the disk only after an upgrade or a damage.</summary>
    private void OpenStore()
    {
        var resources = new CibResources(_controller.Cib);
        foreach (string name in _keeper.Stored().Union(_services.Trees.Pointers.Stored()))
        {
            try
            {
                var earlier = new EarlierStore(_services, _services.LogOf(name), name);
                earlier.ImportApply();
                if (_services.StartsFromDisk)
                {
                    _services.DropTrees(name);
                }
                else if (resources.Find(name) is { IsBalancer: true } balancer)
                {
                    string[] arguments = BalancerSetup.ArgumentsOf(ServiceModel.FilesOf(balancer)[0], null);
                    var setup = new BalancerSetup(name, [], arguments, "");
                    earlier.Prepare(setup, LocalFilesOf(setup));
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
            {
                Warn($"cannot open the stored revision of {name}: {e.Message}");
            }
        }
    }

    private RuntimeRecorder RecorderOf(BalancerSetup setup) => _recorders.GetValueOrDefault(setup.Name)
        ?? (_recorders[setup.Name] = new(_services, HostOf(setup.Name), _daemon.RunDirectory));

    public void OnTurn() => _loop.Contain(FaultReport.History, () => _history.Note(_controller.LastFailover, IsOldest));

    public MembershipReport Report(MembershipReport report) =>
        report with { Sharing = Report(), Conflicts = [.. report.Conflicts ?? [], .. _conflicts.Reports] };

    public FactsReport Report(FactsReport facts) => facts with { Failovers = Failovers ?? facts.Failovers };

    public bool Serve(long id, ControlRequest request)
    {
        switch (request.Command)
        {
            case ControlCommand.History when Failovers is { } all:
                Reply(new(ControlStatus.Ok, JsonSerializer.Serialize(all, ControlJson.Default.ListFailoverRecord)));
                return true;
            case ControlCommand.HoldServers when request.Body is [_, ..] servers
                && request.Arguments.GetValueOrDefault("state") is { } state && state is "ready" or "drain" or "maint":
                _held.Hold(servers.Split('\n'), state, () => Reply(new(ControlStatus.Ok)));
                return true;
            case ControlCommand.ShowConflict or ControlCommand.DismissConflict
                when _conflicts.Serve(request) is { } own:
                Reply(own);
                return true;
            default:
                return Handle(request, Reply);
        }

        void Reply(ControlResponse response) => _daemon.Respond(id, response);
    }

    /// <summary>Null: no built-in balancer is configured.</summary>
    private SharingReport? Report()
    {
        var compared = Setups.Select(s => (s.Name, Files: _comparison.Results.GetValueOrDefault(s.Name))).ToList();
        if (compared.Count == 0)
        {
            return null;
        }

        // The report that first shows a failure must also name its revision.
        NoteFailures();
        return new SharingReport(
            [.. Nodes.Where(n => compared.All(c => c.Files?.Nodes.Contains(n) == true)).Select(_nameOf)],
            compared.Sum(static c => c.Files?.Files ?? 0),
            [.. compared.Where(c => IsSettled(c.Name)).SelectMany(c => c.Files?.Report(c.Name, _nameOf) ?? [])],
            [.. compared.SelectMany(c => Problems(c.Name))])
        {
            HeldServers = _held.States,
            HeldStamps = _held.Stamps,
            Revisions = compared.ConvertAll(c => HostOf(c.Name).Report),
        };
    }

    /// <summary>False: it is no request about files.</summary>
    private bool Handle(ControlRequest r, Action<ControlResponse> reply)
    {
        if (r.Command is not (FileCommand.Pack or FileCommand.Compare or FileCommand.Copy or FileCommand.Apply
            or FileCommand.Explain))
        {
            return false;
        }

        _held.Follow();
        var body = new Frame(FrameKind.Event, Body: System.Text.Encoding.UTF8.GetBytes(r.Body ?? ""));
        string? refusal = r.Command == FileCommand.Apply
            ? Apply(FrameJson.Read(body, FileJson.Default.ApplyRequest), Reply)
            : RunStep(r.Command, FrameJson.Read(body, FileJson.Default.FileRequest),
                responses => Reply(JsonSerializer.Serialize(responses, FileJson.Default.ListFileResponse)));
        if (refusal is not null)
        {
            reply(new ControlResponse(ControlStatus.Error, "", refusal));
        }

        return true;

        void Reply(string json) => reply(new ControlResponse(ControlStatus.Ok, json));
    }

    /// <summary>Ends when the journal is on this node's disk, with the reason if it cannot be, or null.</summary>
    public Task<string?> AwaitSave()
    {
        var saved = new TaskCompletionSource<string?>();
        _journal.AfterSave(() => saved.SetResult(_journal.SaveError));
        return saved.Task;
    }

    /// <inheritdoc/>
    public void Dispose() => _worker.Dispose();

    /// <summary>Returns why the request is refused, or null.</summary>
    private string? Apply(ApplyRequest? request, Action<string> reply)
    {
        if (request is null)
        {
            return "the request has no body";
        }

        void Respond(ApplyProgress progress) =>
            reply(JsonSerializer.Serialize(progress, FileJson.Default.ApplyProgress));
        if (request.Id is not null)
        {
            bool isKnown = !IsOff && _applies.Values.Any(host => host.Request(request, Respond));
            return isKnown ? null : "the daemon no longer carries this apply";
        }

        if (Refusal(new FileRequest(request.Resource)) is { } refusal)
        {
            return refusal;
        }

        HostOf(request.Resource ?? Setups[0].Name).Request(request, Respond);
        return null;
    }

    /// <summary>Returns why the step is refused, or null.</summary>
    private string? RunStep(string command, FileRequest? request, Action<List<FileResponse>> done)
    {
        if (request is null)
        {
            return "the request has no body";
        }

        if (Refusal(request) is { } refusal)
        {
            return refusal;
        }

        var setup = request.File is null ? Setups.Find(s => s.Name == (request.Resource ?? s.Name)) : null;
        _steps.Run(command, request, setup, done);
        return null;
    }

    private string? Refusal(FileRequest request)
    {
        if (IsOff)
        {
            return IsOffText;
        }

        if (request.File is null && Setups.Count(s => s.Name == (request.Resource ?? s.Name)) != 1)
        {
            return Unknown(request.Resource);
        }

        if (request.Nodes?.Except(Nodes.Select(_nameOf)).FirstOrDefault() is { } absent)
        {
            return $"{absent} is not online";
        }

        var joining = _members.FirstOrDefault(m => !Nodes.Contains(m.NodeId));
        return joining is null ? null : $"{_nameOf(joining.NodeId)} has only just joined; try again";
    }

    private ApplyHost HostOf(string name)
    {
        if (_applies.TryGetValue(name, out var known))
        {
            return known;
        }

        _applies[name] = new ApplyHost(_services, name, _daemon.Executor)
        {
            Cluster = Cluster,
            IsOtherOpen = () => Setups.Exists(other => other.Name != name && HostOf(other.Name).IsOpen),
            Setup = () => Setups.Find(setup => setup.Name == name),
            Failures = _failures,
            Trial = _trial,
            Steps = _steps,
        };
        return _applies[name];
    }

    private ClusterState Cluster() => new([.. _engine.ConfiguredNodes.Select(static n => n.NodeId).Union(Nodes)],
        [.. _members.Select(static m => m.NodeId)],
        CibBoolean.IsTrue((string?)_controller.Cib.Attribute("have-quorum")));

    /// <summary>During a commit the nodes switch one after the other, which is no difference to report.</summary>
    private bool IsSettled(string name) => !_services.LogOf(name).AwaitsVerdict;

    private void OnJournalChanged(string kind)
    {
        if (kind == ClusterJournal.Commit)
        {
            _worker.Post(() => Setups.ForEach(s => HostOf(s.Name).Rollout.Follow(s)));
        }
        else if (kind == ClusterJournal.Installed)
        {
            // The status at the end of an apply must not show the files from before it.
            Setups.ForEach(s => _comparison.Look(s, LocalFilesOf(s)));
        }

        if (kind is ClusterJournal.Commit or ClusterJournal.Installed or ClusterJournal.Judged)
        {
            PostTicks();
        }
    }

    private void NoteFailures() => _failures.Update(_probes.Reports, _traffic.All, DateTimeOffset.UtcNow);

    private void PostTicks()
    {
        foreach (var host in _applies.Values)
        {
            host.PostTick();
        }
    }

    private void Warn(string text) => Log.Sharing(_daemon.Logger, text);

    private bool IsOldest() => _members.Where(m => Nodes.Contains(m.NodeId))
        .OrderBy(static m => (m.Joined, m.NodeId)).FirstOrDefault()?.NodeId == _hub.Self;

    private string Unknown(string? resource)
    {
        if (Setups.Count == 0)
        {
            return "the cluster runs no built-in balancer";
        }

        string found = resource is null ? "not named" : $"'{resource}'";
        return $"the resource is {found}, expected one of: {string.Join(", ", Setups.Select(static s => s.Name))}";
    }

    private IEnumerable<SharingProblem> Problems(string name)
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

            if (_comparison.StallOn(name, node) is { } stall)
            {
                yield return new SharingProblem(name, _nameOf(node), "disk", $"takes no commit, because {stall}");
            }
            else if (HostOf(name).Rollout.ProblemOf(node) is { } problem)
            {
                yield return new SharingProblem(name, _nameOf(node), "apply", problem);
            }
            else if (_comparison.UnloadedOn(name, node) is { } unloaded)
            {
                yield return new SharingProblem(name, _nameOf(node), "unloaded", unloaded)
                {
                    Refusal = _comparison.RefusalOn(name, node),
                    HasRemoved = _comparison.HasRemovedOn(name, node),
                };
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

    private LocalFiles LocalFilesOf(BalancerSetup? setup) =>
        setup is not null && new CibResources(_controller.Cib).Find(setup.Name)?.Meta(LocalFiles.Attribute) is { } names
            ? new LocalFiles(names, FilePaths.Parent(setup.Arguments[1])) : LocalFiles.None;

    private void Poll()
    {
        _loop.ScheduleAligned(PollMs, () => _worker.Contain(Poll));
        _held.Follow();
        _journal.RepeatFailedSave();
        NoteFailures();
        var setups = Setups;
        _keeper.Observe(_controller.Cib, setups, Cluster());
        _otherPrograms.Observe(setups);
        foreach (var setup in setups)
        {
            _comparison.Look(setup, LocalFilesOf(setup));
            Tune(setup);
            HostOf(setup.Name).Observe(setup);
        }

        foreach (var host in _applies.Values.ToList())
        {
            host.Poll();
        }
    }

    /// <summary>Only the scheduler evaluates rules, so a value with one waits for the node's next operation.</summary>
    private void Tune(BalancerSetup setup)
    {
        if (new CibResources(_controller.Cib).Find(setup.Name) is { } balancer
            && !BalancerTuning.Names.SelectMany(balancer.Values).Any(static p => p.HasRule))
        {
            _services.Agent.Tune(setup.Resource, BalancerTuning.Read(balancer.Value));
        }
    }

    private void PruneRegularly()
    {
        _loop.ScheduleAligned(PruneMs, () => _worker.Contain(PruneRegularly));
        _keeper.Prune();
    }
}
