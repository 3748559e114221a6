using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Sharing;
using Buoy.Replication;

namespace Buoy.Simulation.Applies;

/// <summary>
/// A node with the product's coordinator, journal and replication. Its disk, its balancer and its probes are models: a
/// version is a name, which says whether its probes fail ("bad") or no balancer can load it ("broken").
/// </summary>
internal sealed class ApplyNode(ApplyWorld world, uint id)
{
    private static readonly Probe SiteProbe = new("http://site/", "10.0.0.1");

    private readonly List<Frame> _stored = [];
    private readonly Dictionary<(string Key, long Stamp), object?> _parsed = [];
    private ApplyCoordinator _coordinator = new(id);
    private bool _isInstalling;
    private int _life;

    public uint Id => id;

    public string Name => $"n{id}";

    public bool IsUp { get; private set; }

    public ReplicaHub Hub { get; private set; } = new(0);

    public string Disk { get; private set; } = ApplyWorld.First;

    /// <summary>False while the disk has an operator's edit.</summary>
    public bool IsDiskApplied { get; private set; } = true;

    /// <summary>Null: the node is passive.</summary>
    public string? Serving { get; private set; }

    /// <summary>By version: when this node last installed it.</summary>
    public Dictionary<string, long> Installed { get; } = [];

    private Journal Journal => Hub[ReplicaHub.ClusterScope];

    public void Start()
    {
        IsUp = true;
        _coordinator = new(id);
        _isInstalling = false;
        Hub = new ReplicaHub((int)id) { Self = id };
        _stored.ForEach(entry => Journal.Take(entry));
        Hub.HasOutput = () => world.Transmit(this);
        Hub.Changed += () => After(0, Tick);
        Hub.Received += (_, entry) =>
        {
            // The last entries before a power cut may not have reached the disk.
            After(world.Draw(0, 20), () => _stored.Add(entry));
            After(0, Tick);
        };
        Poll();
    }

    public void Crash()
    {
        IsUp = false;
        Serving = null;
        _life++;
    }

    public void Edit(string version)
    {
        Disk = version;
        IsDiskApplied = false;
    }

    /// <summary>A reload, or the start of the resource.</summary>
    public void Load(string how)
    {
        if (!ApplyWorld.IsBroken(Disk))
        {
            Serving = Disk;
            world.Judge.OnLoaded(this);
            Record(how);
        }
    }

    public void Stop() => Serving = null;

    public void Request(ApplyRequest request)
    {
        long requestId = NextStamp();
        world.Judge.OnRequest(this, requestId, request);
        Handle(new ApplyRequested(requestId, request with { Resource = "lb" }));
    }

    public ApplyFacts Facts()
    {
        var entry = Journal[Journal.KeyOf("applied")];
        long stamp = entry?.Stamp ?? 0;
        var online = Hub.Peers.Append(id).Order().ToList();
        var verdicts = Read("verdict", SharingJson.Default.ApplyVerdict);
        var revisions = Read("revisions", SharingJson.Default.StoredRevisions).SelectMany(static s => s.Revisions);
        return new(Parse(entry, SharingJson.Default.AppliedFiles), stamp,
            verdicts.FirstOrDefault(verdict => verdict.Applied == stamp),
            online.ConvertAll(node => new NodeResult(node, $"n{node}", ResultOf(node, stamp))), new(revisions))
        {
            Nodes = [.. world.Nodes.Select(static node => node.Id)],
            Members = world.PartitionOf(this).ConvertAll(static node => node.Id),
            Offline = [.. world.Nodes.Where(node => !online.Contains(node.Id)).Select(static node => node.Name)],
            IsCatchingUp = Hub.IsCatchingUp,
            MayServe = world.MayServe(this),
            Served = Serving is null ? null : new(0, default, Name, "", Serving) { Version = Serving },
        };
    }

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
        Handle(new ApplyTick());
        var facts = Facts();
        if (facts.Applied is null || facts.IsCatchingUp || _isInstalling || ResultOf(id, facts.Stamp) is not null
            || ApplyJudge.MustMeasureFirst(facts, id))
        {
            return;
        }

        _isInstalling = true;
        world.Judge.OnInstall(this, facts);
        After(world.Draw(10, 300), () => Install(facts));
    }

    private void Install(ApplyFacts facts)
    {
        var applied = facts.Applied!;
        world.Note($"{Name}: installs {applied.Version}");
        Disk = applied.Version;
        IsDiskApplied = true;
        Installed[Disk] = world.Now;
        bool isBroken = ApplyWorld.IsBroken(Disk);
        if (Serving is not null && !isBroken)
        {
            var revisions = Facts().Revisions;
            if (applied.Run!.Failure is not null && revisions.Current?.Content == applied.Run.Content)
            {
                Publish(revisions.With(revisions.Current with { WentBack = true }));
            }

            Serving = Disk;
            Record(applied.Run.Failure is null ? applied.Run.How : RevisionCause.Rollback);
        }

        After(world.Draw(0, 200), () =>
        {
            _isInstalling = false;
            Put(new(facts.Stamp, true, isBroken ? "it cannot load" : null), SharingJson.Default.InstallResult,
                "result", $"{id}");
        });
    }

    private void Record(string how) =>
        Publish(Facts().Revisions.With(new Revision(NextStamp(), world.Time, Name, how, Disk) { Version = Disk }));

    private void Publish(RevisionList list) =>
        Put(new(StoredRevisions.CurrentFormat, list.All), SharingJson.Default.StoredRevisions, "revisions", $"{id}");

    private void Handle(ApplyEvent e)
    {
        foreach (var effect in _coordinator.Handle(e, Facts(), world.Now))
        {
            world.Note($"{Name}: {Describe(effect)}");
            world.Judge.OnEffect(this, effect);
            CarryOut(effect);
        }
    }

    private static string Describe(ApplyEffect effect) => effect switch
    {
        CommitFiles { Applied: { Run: { } run } applied } => $"commits {applied.Version}, back to {run.WayBack}, "
            + $"passed {run.Baseline?.Passed.Count}, rollback {run.Failure is not null}, late {run.IsLate}",
        PublishVerdict publish => $"verdict {publish.Verdict.Probes}: {publish.Verdict.Error?.Split('\n')[0]}",
        PrintOutput print => $"prints {print.Output.Text.Split('\n', ';')[0]}",
        FinishRequest finish => $"finishes: {finish.End.Error?.ReplaceLineEndings("; ")}",
        _ => effect.GetType().Name,
    };

    private void CarryOut(ApplyEffect effect)
    {
        switch (effect)
        {
            case PackFiles pack:
                var packed = new FileResponse(Name) { Version = Disk, Content = Disk };
                After(world.Draw(5, 100), () => Handle(new FilesPacked(pack.Id, packed)));
                break;
            case StageFiles stage:
                var responses = world.PartitionOf(this).ConvertAll(node => node.Stage(stage.Request, Name));
                After(world.Draw(10, 300), () => Handle(new FilesStaged(stage.Id, responses)));
                break;
            case MeasureBaseline measure:
                After(world.Draw(5, 100), () => Measure(measure.Token));
                break;
            case JudgeFiles judge:
                After(world.Draw(5, 500), () => Probe(judge));
                break;
            case CommitFiles commit:
                Put(commit.Applied, SharingJson.Default.AppliedFiles, "applied");
                break;
            case PublishVerdict publish:
                Put(publish.Verdict, SharingJson.Default.ApplyVerdict, "verdict", $"{id}");
                break;
        }
    }

    /// <summary>A trial sees a difference in every second version, and a broken probe if that one is bad.</summary>
    private FileResponse Stage(FileRequest request, string asker)
    {
        string version = request.Version!;
        bool isSeen = request.NeedsTrial && Serving is not null && Serving != version && version[^1] % 2 == 1;
        var trial = new CandidateReport
        {
            Differences = [new(DifferenceKind.Denial, "get 403", "", 0, [], [])],
            BrokenProbes = ApplyWorld.IsBad(version) ? [new(asker, SiteProbe, new(false, "status 403"))] : [],
        };
        return Stage(version) with { Trial = isSeen ? trial : null };
    }

    private FileResponse Stage(string version) => new(Name, world.Draw(0, 40) == 0 ? "the disk is full" : null)
    {
        IsCurrent = Disk == version && (Serving ?? version) == version,
        Version = Disk == version ? null : Disk,
        Use = new(Disk, Serving, [], IsDiskApplied ? null : "haproxy.cfg"),
        Snapshot = Serving,
        KeepsRevisions = true,
    };

    private void Measure(long token)
    {
        TrialBaseline baseline = new("", world.ProbePasses(this) ? [new(Name, SiteProbe)] : [], [], []);
        After(world.Draw(0, 50), () => Handle(new BaselineMeasured(token, baseline)));
    }

    private void Probe(JudgeFiles judge)
    {
        // The real trial waits for a failover too.
        if (world.IsFailingOver(this))
        {
            After(100, () => Probe(judge));
            return;
        }

        bool passes = world.ProbePasses(this);
        bool isBroken = !passes && judge.Baseline.Passed.Count > 0;
        var result = new TrialResult(isBroken ? ["the probe fails"] : [])
        {
            FailedUrls = isBroken ? ["site"] : [],
            PassedUrls = passes ? ["site"] : [],
        };
        After(world.Draw(0, 50), () => Handle(new FilesJudged(judge.Stamp, result)));
    }

    private InstallResult? ResultOf(uint node, long stamp)
    {
        var result = Parse(Journal[Journal.KeyOf("result", $"{node}")], SharingJson.Default.InstallResult);
        return result?.Applied == stamp ? result : null;
    }

    private IEnumerable<T> Read<T>(string kind, JsonTypeInfo<T> type)
        where T : class => Journal.Below(Journal.KeyOf(kind)).Select(entry => Parse(entry, type)!);

    private T? Parse<T>(Frame? entry, JsonTypeInfo<T> type)
        where T : class
    {
        if (entry is null)
        {
            return null;
        }

        if (!_parsed.TryGetValue((entry.Key, entry.Stamp), out object? value))
        {
            value = _parsed[(entry.Key, entry.Stamp)] = SharingJson.Read(entry, type);
        }

        return (T?)value;
    }

    private long NextStamp() => Journal.NextStamp(world.Time);

    private void Put<T>(T value, JsonTypeInfo<T> type, params ReadOnlySpan<string> key) => Hub.Publish(
        new Frame(FrameKind.Entry, Journal.KeyOf(key), NextStamp(), JsonSerializer.SerializeToUtf8Bytes(value, type)));
}
