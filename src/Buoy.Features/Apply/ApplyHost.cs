using System.Text.Json;
using Buoy.Agents;
using Buoy.Catalog;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>What the commits need to know of the cluster besides the journal.</summary>
/// <param name="Nodes">The ids of all configured nodes.</param>
/// <param name="Members">The ids of the ring's present members.</param>
internal sealed record ClusterState(IReadOnlyList<uint> Nodes, IReadOnlyList<uint> Members, bool HasQuorum);

/// <summary>
/// Runs the <see cref="ApplyCoordinator"/> of one resource: it gathers the facts, and carries the effects out.
/// </summary>
internal sealed class ApplyHost
{
    /// <summary>
    /// A probe's report can lag 25 s behind an outage, so a younger revision has not proved anything.
    /// </summary>
    private static readonly TimeSpan ProvingTime = TimeSpan.FromSeconds(30);

    private const int ClockToleranceSeconds = 5, MaxReportedRefusals = 5;

    private readonly ApplyServices _services;
    private readonly string _name;
    private readonly CommitLog _log;
    private readonly ApplyClients _clients = new();
    private readonly FirstCommit _first;
    private bool _isTickPosted;

    /// <summary>The revision that was current when this node last saw no node serve.</summary>
    private long? _unserved;

    public ApplyHost(ApplyServices services, string name, IAgentExecutor executor)
    {
        _services = services;
        _name = name;
        _log = services.LogOf(name);
        Rollout = new FileRollout(services, executor, name)
        {
            MayInstall = () =>
                Facts() is { Rival: null } facts && !ApplyJudge.MustMeasureFirst(facts, services.Hub.Self),
        };
        Keeper = new RevisionKeeper(services, _log, name);
        _first = new FirstCommit(services, Rollout, name, Facts);
    }

    public required Func<ClusterState> Cluster { get; init; }

    /// <summary>Whether a commit of another resource awaits its verdict.</summary>
    public required Func<bool> IsOtherOpen { get; init; }

    /// <summary>Returns null once the resource is deleted.</summary>
    public required Func<BalancerSetup?> Setup { get; init; }

    public required FailureOnsets Failures { get; init; }

    public required IApplyTrial Trial { get; init; }

    public required FileSteps Steps { get; init; }

    public FileRollout Rollout { get; }

    public RevisionKeeper Keeper { get; }

    /// <summary>A commit awaits its verdict, and can get it in this partition.</summary>
    public bool IsOpen => _log.AwaitsVerdict && MayServe(Cluster());

    public RevisionReport Report => new(_name, _log.Revisions.All)
    {
        Suspicion = Suspicion,
        LostRenewals = LostRenewals,
        Refusals =
        [
            .. _log.Refusals.All.Where(IsNews).Take(MaxReportedRefusals).Select(static refusal => new RefusalReport(
                Journal.TimeOf(refusal.Id), refusal.How, refusal.Reason, refusal.Kind == RefusalCause.WentBack)),
        ],
    };

    /// <summary>It is made at its first use, when the hub knows this node's id.</summary>
    private ApplyCoordinator Coordinator => field ??= new(_services.Hub.Self);

    private IReadOnlyList<CertificateRenewal> LostRenewals =>
        _services.Journal.Read(SharingJson.Default.ListCertificateRenewal, ClusterJournal.Renewals, _name) ?? [];

    private RevisionSuspicion? Suspicion
    {
        get
        {
            var list = _log.Revisions;
            if (list.Suspect(Failures.All) is not { } suspicion)
            {
                return null;
            }

            var undone = list.LastChange;
            bool isUndo = undone?.Id == suspicion.Suspect.Id && list.Before(undone)?.Number == suspicion.WayBack
                && !_log.Refusals.All.Any(refusal => refusal.Id > undone.Id);
            return suspicion with { IsUndo = isUndo };
        }
    }

    /// <summary>Returns false if the request names an apply that this daemon does not know.</summary>
    public bool Request(ApplyRequest request, Action<ApplyProgress> respond)
    {
        if (request.Id is { } known)
        {
            bool isKnown = _clients.Await(known, respond);
            _clients.Flush();
            return isKnown;
        }

        long id = _services.Journal.NextStamp();
        _clients.Add(id);
        _clients.Await(id, respond);
        Handle(new ApplyRequested(id, request with { Resource = _name }));
        return true;
    }

    /// <summary>Carries a request through for a part of the daemon, which gets all output at the end.</summary>
    public void Run(ApplyRequest request, Action<IReadOnlyList<ApplyOutput>, ApplyEnd> done)
    {
        List<ApplyOutput> output = [];
        void OnProgress(ApplyProgress progress)
        {
            output.AddRange(progress.Output);
            if (progress.End is { } end)
            {
                _services.Worker.Post(() => done(output, end));
                return;
            }

            _clients.Await(progress.Id, OnProgress);
        }

        Request(request, OnProgress);
    }

    /// <summary>Called once a second, and after each start of a balancer.</summary>
    public void Observe(BalancerSetup setup)
    {
        _first.Observe(setup);
        Rollout.Follow(setup);
        if (!_services.Context.Installations.IsUnderWay(setup.Resource))
        {
            Keeper.StoreNext();
        }

        RateRevision(setup);
    }

    /// <summary>This node still loads its disk, although there is a commit, or the first one is due.</summary>
    public bool AwaitsFirstTree(BalancerSetup setup)
    {
        if (_services.Trees.Pointers[_name] is not null)
        {
            return false;
        }

        // Another program's balancer writes no list, and gets no commit.
        return _log.Head is { } head ? !head.HasLapsed : HasActiveNode() && File.Exists(setup.LoadedList);
    }

    /// <summary>A standby that is still loading has written no list either.</summary>
    public bool MayAwaitFirstTree(BalancerSetup setup) => AwaitsFirstTree(setup)
        || (_log.Head is null && HasActiveNode() && !_services.Agent.StateOf(setup.Resource).Listens);

    /// <summary>Makes a revision of the resource's earlier name its head.</summary>
    public void Adopt(Revision revision)
    {
        if (Setup() is { } setup)
        {
            _log.Publish(new NextCommit(Facts(), _services.Hub.Self).Adopt(revision, setup.ConfigurationKey));
        }
    }

    /// <summary>Called once a second, also after the resource was deleted, because a command may still wait.</summary>
    public void Poll()
    {
        Tick();
        _clients.Flush(evenWithoutNews: true);
    }

    /// <summary>The journal or the membership has changed. The coordinator runs when that change is complete.</summary>
    public void PostTick()
    {
        if (_isTickPosted)
        {
            return;
        }

        _isTickPosted = true;
        _services.Worker.Post(() =>
        {
            _isTickPosted = false;
            Tick();
        });
    }

    public ApplyFacts Facts()
    {
        var cluster = Cluster();
        var online = _services.Online.ToList();
        var served = Setup() is { } setup && _services.IsStarted(setup) ? Rollout.Served : null;
        return _log.Facts(online) with
        {
            Nodes = [.. cluster.Nodes.Union(online)],
            Members = cluster.Members,
            Offline = [.. cluster.Nodes.Except(online).Select(_services.NameOf)],
            IsCatchingUp = _services.Hub.IsCatchingUp,
            HasQuorum = cluster.HasQuorum,
            MayServe = MayServe(cluster),
            HasActiveNode = HasActiveNode(),
            IsOtherOpen = IsOtherOpen(),
            Served = served is null ? null : new(
                _services.Trees.Pointers[_name]?.Commit ?? 0, served.Files.Version, served.Files.Content, served.Name,
                path => DigestOf(served.Files[path])),
        };
    }

    private static string? DigestOf(TreeEntry? entry) => entry switch
    {
        null or { Kind: TreeKind.Absent } => "",
        { Kind: TreeKind.File, IsOwn: false } => entry.Source,
        _ => null,
    };

    /// <summary>An operator who applies sees a mistake or a question. Nobody may see those of a reload.</summary>
    private static bool IsNews(Refusal refusal) =>
        refusal.How == RevisionCause.Reload || refusal.Kind is RefusalCause.Harm or RefusalCause.WentBack;

    private void Tick()
    {
        bool isSettled = _log.Head is null || (!_log.AwaitsVerdict && _log.ResultOf(_services.Hub.Self) is not null
            && CommitMerge.RivalIn(_log.Commits) is null);
        if (!isSettled || Coordinator.HasRequests)
        {
            Handle(new ApplyTick());
        }
    }

    private void Handle(ApplyEvent e)
    {
        Coordinator.Handle(e, Facts(), EventLoop.Now).ForEach(CarryOut);
        _clients.Flush();
    }

    /// <summary>The result of a step always comes in a later turn, so the coordinator is never entered twice.</summary>
    private void Post(ApplyEvent e) => _services.Worker.Post(() => Handle(e));

    private void CarryOut(ApplyEffect effect)
    {
        var setup = Setup();
        string deleted = $"the resource {_name} has been deleted";
        switch (effect)
        {
            case PackFiles pack when setup is not null:
                Steps.Pack(setup, pack, files => Post(new FilesPacked(pack.Id, files)));
                break;
            case ComposeFiles compose when setup is not null:
                Steps.Compose(setup, compose, files => Post(new FilesPacked(compose.Id, files)));
                break;
            case PackFiles pack:
                Post(new FilesPacked(pack.Id, new(deleted)));
                break;
            case ComposeFiles compose:
                Post(new FilesPacked(compose.Id, new(deleted)));
                break;
            case StageFiles stage:
                Stage(stage);
                break;
            case MeasureBaseline measure:
                RunTrial(trial => trial.Measure(_name), baseline => new BaselineMeasured(measure.Token, baseline));
                break;
            case JudgeFiles judge:
                RunTrial(trial => trial.Judge(_name, judge.Baseline), result => new FilesJudged(judge.Stamp, result));
                break;
            case CommitFiles commit:
                Commit(commit.Commit);
                break;
            case PublishVerdict publish:
                Publish(publish.Verdict);
                break;
            case SecureVerdict secure:
                _services.Hub.Confirm(() => _services.Journal.AfterSave(() => Post(new VerdictSecured(secure.Id))));
                break;
            case PublishRefusal { Refusal: var refusal }:
                _log.Publish(refusal with { Reason = BalancerMessages.WithoutQuotedWords(refusal.Reason) });
                break;
            case PrintOutput print:
                _clients.Print(print.Id, print.Output);
                break;
            case FinishRequest finish:
                _clients.Finish(finish.Id, finish.End);
                break;
        }
    }

    private void Stage(StageFiles stage)
    {
        // A member that has not exchanged its journal yet would miss the stage.
        if (Cluster().Members.Except(_services.Online).Select(_services.NameOf).FirstOrDefault() is { } joining)
        {
            var refusal = new FileResponse(joining, "it has only just joined; try again") { IsInterrupted = true };
            Post(new FilesStaged(stage.Id, [refusal]));
            return;
        }

        var began = DateTimeOffset.UtcNow;
        _services.Exchange.Ask(FileCommand.Stage, stage.Request with { Resource = _name },
            responses => Post(new FilesStaged(stage.Id, responses.ConvertAll(r => WithClockWarning(r, began)))));
    }

    /// <summary>
    /// A trial waits for probes, so it gets a thread that neither the loop nor the files' worker needs.
    /// </summary>
    private void RunTrial<T>(Func<IApplyTrial, T?> step, Func<T?, ApplyEvent> toEvent)
        where T : class
    {
        _ = Threads.StartWhenPossible("buoy-trial", () =>
        {
            T? result = null;
            try
            {
                result = step(Trial);
            }
            catch (Exception e)
            {
                // Whatever goes wrong in a trial, it must not end the daemon.
                _services.Worker.Post(() =>
                    _services.Warn($"the trial of an apply of {_name} has failed: {e.Message}"));
            }

            Post(toEvent(result));
        });
    }

    private void Commit(Commit commit)
    {
        if (commit.Run is { Failure: not null, Renewals: [_, ..] renewals })
        {
            long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
            List<CertificateRenewal> lost =
                [.. renewals.Concat(LostRenewals).Where(r => r.NotAfter > now).DistinctBy(static r => r.File)];
            _services.Journal.Put(JsonSerializer.SerializeToUtf8Bytes(lost, SharingJson.Default.ListCertificateRenewal),
                ClusterJournal.Renewals, _name);
        }

        _log.Publish(commit);
    }

    private void Publish(ApplyVerdict verdict)
    {
        var head = _log.Head!;
        if (_log.Revisions.Current is { } current && current.Content == head.Content)
        {
            _log.Publish(current with { Probes = verdict.Probes, IsGood = verdict.Probes == ProbeVerdict.Passed });
        }

        // The command may be gone, and then only the log tells why the files went back.
        if (verdict.Error is { } error)
        {
            string what = head.Run!.How == RevisionCause.Apply ? "an apply" : $"the {head.Run.How}";
            _services.Warn($"{what} of {_name} has failed: {error.Replace("\n", "; ")}");
        }

        _log.Publish(verdict);
    }

    /// <summary>A commit's probes run only once, so the regular ones and the clients show whether it is good.</summary>
    private void RateRevision(BalancerSetup setup)
    {
        if (_log.Revisions.Current is not { } current)
        {
            return;
        }

        if (!_services.IsStarted(setup))
        {
            _unserved = HasActiveNode() ? _unserved : current.Id;
            return;
        }

        // No client and no probe has judged a commit that was made while no node served.
        bool isUnjudged = current is { IsGood: false, WasSuspect: false, Probes: ProbeVerdict.Untested };
        if (isUnjudged && current is { FirstServed: null, How: not RevisionCause.Restart } && current.Id == _unserved)
        {
            current = current with { FirstServed = DateTimeOffset.UtcNow };
            _log.Publish(current);
        }

        // The current revision may be a later one that has not repaired the failure.
        if (Suspicion is { } suspicion)
        {
            _log.Publish(suspicion.Suspect with { WasSuspect = true }, current with { WasSuspect = true });
        }

        bool isYoung = DateTimeOffset.UtcNow - current.ServesSince() < ProvingTime;
        if (Rollout.Served?.Files.Content != current.Content || isYoung)
        {
            return;
        }

        bool isGood = Suspicion is null && Failures.Probes != ProbeVerdict.Failed;
        if (Failures.Probes > current.Probes || (isGood && !current.IsGood))
        {
            // An outage of the servers long after the load says nothing against a good revision.
            bool isUnrelated = current.IsGood && Failures.Probes == ProbeVerdict.Failed;
            _log.Publish(current with { Probes = isUnrelated ? current.Probes : Failures.Probes, IsGood = isGood });
        }
    }

    private bool MayServe(ClusterState cluster) => cluster.HasQuorum || HasActiveNode();

    private bool HasActiveNode() => _services.Context.RosterOf(_name).Coordinator is not null;

    private static FileResponse WithClockWarning(FileResponse response, DateTimeOffset began)
    {
        if (response.Time is not { } time)
        {
            return response;
        }

        double seconds = Math.Max((time - DateTimeOffset.UtcNow).TotalSeconds, (began - time).TotalSeconds);
        if (seconds <= ClockToleranceSeconds)
        {
            return response;
        }

        string warning = $"the clock of {response.Node} differs from this node's by {seconds:0} s, so an older change "
            + "can count as the newer one. Synchronize the clocks";
        return response with { Warnings = [warning, .. response.Warnings ?? []] };
    }
}
