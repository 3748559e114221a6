using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Features.Probes;
using Buoy.Metrics.Traffic;
using Buoy.Replication;

namespace Buoy.Simulation.Applies;

/// <summary>
/// A node with the product's coordinator, judge, journal, merges and replication. Its disk, its balancer and its probes
/// are models: a file's content is a name, which says whether the probes fail ("bad") or no balancer can load it
/// ("broken").
/// </summary>
internal sealed class ApplyNode(ApplyWorld world, uint id)
{
    private const int SaveMs = 10;

    private static readonly ClientJump FailingClients =
        new(OutcomeKind.Failed, null, 30, 100, 20, 0, new("", "web", "web/a", RequestOutcome.NoResponse, 30));

    private static readonly Probe SiteProbe = new("http://site/", "10.0.0.1");

    private readonly List<Frame> _stored = [];

    /// <summary>The versions for which this node has a tree, so that they need no room.</summary>
    private readonly HashSet<string> _trees = [];
    private ApplyCoordinator _coordinator = new(id);
    private bool _isInstalling;
    private long _installed, _retryAt;
    private int _life;

    public uint Id => id;

    public string Name => $"n{id}";

    public bool IsUp { get; private set; }

    public bool IsActive { get; set; }

    public bool IsDiskFull { get; set; }

    public ReplicaHub Hub { get; private set; } = new(0);

    public CommitLog Log { get; private set; } = null!;

    public Dictionary<string, string> Disk { get; } = ApplyWorld.FilesOf(ApplyWorld.First);

    /// <summary>The version that this node's balancers load.</summary>
    public string Tree { get; private set; } = ApplyWorld.First;

    /// <summary>The versions that this node has ever installed.</summary>
    public HashSet<string> Installed { get; } = [];

    public void Start()
    {
        IsUp = true;
        _coordinator = new(id);
        _isInstalling = false;
        Hub = new ReplicaHub((int)id) { Self = id };
        _stored.ForEach(entry => Hub[ReplicaHub.ClusterScope].Take(entry));
        Log = new CommitLog(new ClusterJournal(Hub, () => world.Time), "lb", static node => $"n{node}");
        Hub.HasOutput = () => world.Transmit(this);
        Hub.Changed += () => After(0, Tick);
        Hub.Received += (_, entry) =>
        {
            // The journal is written whole, and its last entries before a power cut may not have reached the disk.
            After(SaveMs, () => _stored.Add(entry));
            After(0, Tick);
        };
        Poll();
    }

    public void Crash()
    {
        IsUp = false;
        IsActive = false;
        _life++;
    }

    public void Request(ApplyRequest request)
    {
        long requestId = Hub[ReplicaHub.ClusterScope].NextStamp(world.Time);
        world.Judge.OnRequest(this, requestId, request);
        Handle(new ApplyRequested(requestId, request with { Resource = "lb" }));
    }

    public ApplyFacts Facts()
    {
        var online = Hub.Peers.Append(id).Order().ToList();
        return Log.Facts(online) with
        {
            Nodes = [.. world.Nodes.Select(static node => node.Id)],
            Members = world.PartitionOf(this).ConvertAll(static node => node.Id),
            Offline = [.. world.Nodes.Where(node => !online.Contains(node.Id)).Select(static node => node.Name)],
            IsCatchingUp = Hub.IsCatchingUp,
            HasQuorum = world.MayServe(this),
            MayServe = world.MayServe(this),
            Served = IsActive ? new(_installed, Tree, Tree, Tree, path => ApplyWorld.FilesOf(Tree)[path]) : null,
        };
    }

    private static FileSet SetOf(string version) =>
        new([.. ApplyWorld.FilesOf(version).Select(static file => new FileItem(file.Key, FileKind.File, file.Value))]);

    private static PackedFiles Describe(string version, string earlier) => new()
    {
        Version = version,
        Content = version,
        Changes = FileMerge.Changes(SetOf(version), SetOf(earlier), static path => path == ApplyWorld.Configuration),
    };

    private static string Describe(ApplyEffect effect) => effect switch
    {
        CommitFiles { Commit: { Run: { } run } commit } => $"commits {commit.Version} by {run.How}, back to "
            + $"{run.WayBack?.Version}, passed {run.Baseline?.Passed.Count}, rollback {run.Failure is not null}, late "
            + $"{run.IsLate}, conflicts "
            + $"{string.Join(' ', commit.History.Conflicts.SelectMany(c => c.Lost, (_, m) => m.Digest))}",
        PublishVerdict publish => $"verdict {publish.Verdict.Probes}: {publish.Verdict.Error?.Split('\n')[0]}",
        PrintOutput print => $"prints {print.Output.Text.Split('\n', ';')[0]}",
        FinishRequest finish => $"finishes: {finish.End.Error?.ReplaceLineEndings("; ")}",
        _ => effect.GetType().Name,
    };

    private void After(int ms, Action action)
    {
        int life = _life;
        world.After(ms, () =>
        {
            if (life == _life)
            {
                action();
            }
        });
    }

    private void Poll()
    {
        After(1000, Poll);
        Tick();
    }

    private void Tick()
    {
        if (Log.LastResultOf(id) is null)
        {
            Log.Publish(new InstallResult(0, false, null));
        }

        Handle(new ApplyTick());
        var facts = Facts();
        if (facts.IsCatchingUp || _isInstalling)
        {
            return;
        }

        if (facts.Head is not { } head)
        {
            if (IsActive)
            {
                Log.Publish(new NextCommit(facts, id).Start(Describe(Tree, Tree)));
            }

            return;
        }

        var result = Log.ResultOf(id);
        bool holds = _installed == head.Id && result is { Error: null };
        bool waits = result is { Error: not null } && world.Now < _retryAt;
        if (holds || waits || facts.Rival is not null || ApplyJudge.MustMeasureFirst(facts, id))
        {
            return;
        }

        _isInstalling = true;
        world.Judge.OnInstall(this, facts);
        After(world.Draw(10, 300), () => Install(head));
    }

    private void Install(Commit head)
    {
        if (Log.Head?.Id != head.Id)
        {
            _isInstalling = false;
            return;
        }

        bool hasRoom = !IsDiskFull || _trees.Contains(head.Version) || head.Version == Tree;
        string? error = hasRoom ? null : "the disk is full";
        if (hasRoom)
        {
            world.Note($"{Name}: installs {head.Version}");
            FollowOnDisk(head);
            _trees.UnionWith([Tree, head.Version]);
            (Tree, _installed) = (head.Version, head.Id);
            Installed.Add(Tree);
            error = ApplyWorld.IsBroken(Tree) ? "it cannot load" : null;
        }

        After(world.Draw(0, 200), () =>
        {
            _isInstalling = false;
            _retryAt = world.Now + 2000;
            Log.Publish(new InstallResult(head.Id, hasRoom, error));
        });
    }

    /// <summary>An edit stays, also after a way back, unless an apply replaces it.</summary>
    private void FollowOnDisk(Commit head)
    {
        var before = ApplyWorld.FilesOf(Tree);
        bool isApply = head.Run is { How: RevisionCause.Apply, Failure: null };
        bool keepsEdit = head.Run is { Failure: not null, Edits.Count: > 0 } && head.Run.Node == id;
        foreach (var (path, content) in ApplyWorld.FilesOf(head.Version))
        {
            if (isApply || (Disk[path] == before[path] && !keepsEdit))
            {
                Disk[path] = content;
            }
        }
    }

    private void Handle(ApplyEvent e)
    {
        foreach (var effect in _coordinator.Handle(e, Facts(), world.Now))
        {
            world.Note($"{Name}: {Describe(effect)}");
            world.Judge.OnEffect(this, effect);
            CarryOut(effect);
        }
    }

    private void CarryOut(ApplyEffect effect)
    {
        switch (effect)
        {
            case PackFiles pack:
                var packed = Pack(pack);
                After(world.Draw(5, 100), () => Handle(new FilesPacked(pack.Id, packed)));
                break;
            case ComposeFiles { Recipe: var recipe } compose:
                var basis = recipe.Base is null ? null : SetOf(recipe.Base);
                var (files, contested) = FileMerge.Of(recipe, SetOf(recipe.Onto), SetOf(recipe.Source), basis);
                var composed =
                    Describe(ApplyWorld.VersionOf(files.Digests()), compose.Head) with { Contested = contested };
                After(world.Draw(5, 100), () => Handle(new FilesPacked(compose.Id, composed)));
                break;
            case StageFiles stage:
                var responses = world.PartitionOf(this).ConvertAll(node => node.Stage(stage.Request));
                After(world.Draw(10, 300), () => Handle(new FilesStaged(stage.Id, responses)));
                break;
            case MeasureBaseline measure:
                Drive(new ProbeJudge(), new(), judge => Handle(new BaselineMeasured(measure.Token, judge.Measured)));
                break;
            case JudgeFiles order:
                Drive(new ProbeJudge(order.Baseline), new(), judge =>
                    Handle(new FilesJudged(order.Stamp, judge.Result)));
                break;
            case CommitFiles commit:
                Log.Publish(commit.Commit);
                break;
            case PublishVerdict publish:
                Log.Publish(publish.Verdict);
                break;
            case SecureVerdict secure:
                Hub.Confirm(() => After(SaveMs, () => Handle(new VerdictSecured(secure.Id))));
                break;
            case PublishRefusal publish:
                Log.Publish(publish.Refusal);
                break;
        }
    }

    private PackedFiles Pack(PackFiles order)
    {
        if (IsDiskFull)
        {
            return new("the disk is full");
        }

        var edits = Describe(ApplyWorld.VersionOf(Disk), Tree).Changes;
        var refused = order.Request.IsReload ? order.Refusals.Of([.. edits]) : [];
        var carried = edits.Where(edit => !refused.ContainsKey(edit.Path)).ToList();
        var draft = new PackedFiles { Edits = carried, Skipped = [.. refused.Keys] };
        if (order.Request.IsReload && carried.Count == 0)
        {
            return draft;
        }

        var files = ApplyWorld.FilesOf(Tree);
        carried.ForEach(edit => files[edit.Path] = edit.Digest);
        world.Judge.OnPacked(order.Id, carried);
        return Describe(ApplyWorld.VersionOf(files), Tree) with
        {
            Base = Tree, Edits = carried, Skipped = draft.Skipped,
        };
    }

    /// <summary>
    /// A trial sees a difference in every second configuration, and a broken probe if that one is bad.
    /// </summary>
    private FileResponse Stage(FileRequest request)
    {
        string version = request.Version!;
        string configuration = ApplyWorld.FilesOf(version)[ApplyWorld.Configuration];
        bool isSeen = request.NeedsTrial && IsActive && Tree != version && configuration[^1] % 2 == 1;
        var trial = new CandidateReport
        {
            Differences = [new(DifferenceKind.Denial, "get 403", "", 0, [], [])],
            BrokenProbes = ApplyWorld.IsBad(version) ? [new("all", SiteProbe, new(false, "status 403"))] : [],
        };
        bool hasRoom = !IsDiskFull || _trees.Contains(version);
        _trees.UnionWith(hasRoom ? [version] : []);
        return new(Name, hasRoom ? null : "the disk is full")
        {
            IsPassive = !IsActive,
            IsCurrent = Tree == version && Log.ResultOf(id) is { Error: null },
            Tree = version,
            ServedTree = Tree,
            ServedVersion = Tree,
            Trial = isSeen ? trial : null,
        };
    }

    /// <summary>Each step of the product's judge takes some time, in which the cluster may change.</summary>
    private void Drive(ProbeJudge judge, Sighting seen, Action<ProbeJudge> done)
    {
        var step = judge.Next(seen, world.Now);
        void Respond()
        {
            if (step is AwaitRest && world.IsFailingOver(this))
            {
                After(100, Respond);
                return;
            }

            Drive(judge, Look(step!), done);
        }

        After(world.Draw(1, 60), step is null ? () => done(judge) : Respond);
    }

    private Sighting Look(ProbeStep step)
    {
        string placement = $"{world.Views} {world.ActiveOf(this)?.Name}";
        var result = new ProbeResult(world.ProbePasses(this), "a response") { Status = 403 };
        return step switch
        {
            ReadCluster => new() { Cluster = new(placement, [SiteProbe], []) },
            SendProbes send =>
                new() { Outcomes = [.. send.Probes.Select(probe => new ProbeOutcome("all", probe, result))] },

            // The servers fail now and then, whatever the files are.
            WatchClients when world.Draw(0, 3) == 0 => new() { Clients = [new(IsOpen: false, FailingClients)] },
            _ => new(),
        };
    }
}
