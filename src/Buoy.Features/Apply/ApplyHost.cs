using System.Text.Json;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Features.Apply;

/// <summary>What the applies need to know of the cluster besides the journal.</summary>
/// <param name="Nodes">The ids of all configured nodes.</param>
/// <param name="Members">The ids of the ring's present members.</param>
internal sealed record ClusterState(IReadOnlyList<uint> Nodes, IReadOnlyList<uint> Members, bool HasQuorum);

/// <summary>
/// Runs the <see cref="ApplyCoordinator"/> of one resource: it gathers the facts, and carries the effects out.
/// </summary>
internal sealed class ApplyHost(ApplyServices services, FileRollout rollout, string name)
{
    /// <summary>
    /// A probe's report can lag 25 s behind an outage, so a younger revision has not proved anything.
    /// </summary>
    private static readonly TimeSpan ProvingTime = TimeSpan.FromSeconds(30);

    private const int ClockToleranceSeconds = 5;

    private readonly ApplyClients _clients = new();
    private bool _isTickPosted;

    public required Func<ClusterState> Cluster { get; init; }

    /// <summary>Whether an apply of another resource awaits its verdict.</summary>
    public required Func<bool> IsOtherOpen { get; init; }

    public required FailureOnsets Failures { get; init; }

    public required IApplyTrial Trial { get; init; }

    /// <summary>Runs one of the steps of <see cref="FileCommand"/>.</summary>
    public required Action<string, FileRequest, Action<List<FileResponse>>> RunStep { get; init; }

    /// <summary>It is made at its first use, when the hub knows this node's id.</summary>
    private ApplyCoordinator Coordinator => field ??= new(services.Hub.Self);

    /// <summary>An apply awaits its verdict, and can get it in this partition.</summary>
    public bool IsOpen => services.Applied(name)?.Run is not null && Verdict() is null && MayServe(Cluster());

    public RevisionRecorder Revisions { get; } = new(services, name);

    /// <inheritdoc cref="ApplyJudge.MustMeasureFirst"/>
    public bool MustMeasureFirst => ApplyJudge.MustMeasureFirst(Facts(), services.Hub.Self);

    public IReadOnlyList<CertificateRenewal> LostRenewals =>
        services.Journal.Read(SharingJson.Default.ListCertificateRenewal, ClusterJournal.Renewals, name) ?? [];

    /// <inheritdoc cref="RevisionReport.RefusedAt"/>
    public DateTimeOffset? RefusedAt => services.Applied(name)?.Run is { Failure.IsBeforeLoad: true } run
        ? DateTimeOffset.UnixEpoch.AddTicks(run.Id / TimeSpan.NanosecondsPerTick) : null;

    public RevisionSuspicion? Suspicion
    {
        get
        {
            var list = Revisions.List;
            if (list.Suspect(Failures.All) is not { } suspicion)
            {
                return null;
            }

            bool undoFollowsList = list.HasLoadAfter(services.AppliedStamp(name))
                || services.Applied(name)?.Run is { IsRecorded: true, Failure: null };
            return suspicion with { IsUndo = undoFollowsList && list.UndoTarget?.Number == suspicion.WayBack };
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

        long id = services.Journal.NextStamp();
        _clients.Add(id);
        _clients.Await(id, respond);
        Handle(new ApplyRequested(id, request with { Resource = name }));
        return true;
    }

    /// <summary>Called once a second.</summary>
    public void Observe(BalancerSetup setup)
    {
        Revisions.Observe(setup);
        Revisions.StoreNext(setup);
        RateRevision();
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
        services.Worker.Post(() =>
        {
            _isTickPosted = false;
            Tick();
        });
    }

    private void Tick()
    {
        bool isSettled = services.Applied(name)?.Run is null
            || (Verdict() is not null && rollout.ResultOf(name, services.Hub.Self) is not null);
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
    private void Post(ApplyEvent e) => services.Worker.Post(() => Handle(e));

    private void CarryOut(ApplyEffect effect)
    {
        switch (effect)
        {
            case PackFiles pack:
                RunStep(FileCommand.Pack, pack.Request, responses => Post(new FilesPacked(pack.Id, responses[0])));
                break;
            case StageFiles stage:
                var began = DateTimeOffset.UtcNow;
                RunStep(FileCommand.Stage, stage.Request, responses =>
                    Post(new FilesStaged(stage.Id, responses.ConvertAll(r => WithClockWarning(r, began)))));
                break;
            case MeasureBaseline measure:
                RunTrial(trial => trial.Measure(name), baseline => new BaselineMeasured(measure.Token, baseline));
                break;
            case JudgeFiles judge:
                RunTrial(trial => trial.Judge(name, judge.Baseline), result => new FilesJudged(judge.Stamp, result));
                break;
            case CommitFiles commit:
                Commit(commit.Applied);
                break;
            case PublishVerdict publish:
                Publish(publish.Verdict);
                break;
            case PrintOutput print:
                _clients.Print(print.Id, print.Output);
                break;
            case FinishRequest finish:
                _clients.Finish(finish.Id, finish.End);
                break;
        }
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
                services.Worker.Post(() => services.Warn($"the trial of an apply of {name} has failed: {e.Message}"));
            }

            Post(toEvent(result));
        });
    }

    private void Commit(AppliedFiles applied)
    {
        if (applied.Run is { Failure.FailedUrls.Count: > 0 } run && Revisions.List.Current?.Content == run.Content)
        {
            Revisions.Publish(Revisions.List.Current with { Probes = ProbeVerdict.Failed });
        }

        if (applied.Run is { Failure: not null, Renewals: [_, ..] renewals })
        {
            long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
            List<CertificateRenewal> lost =
                [.. renewals.Concat(LostRenewals).Where(r => r.NotAfter > now).DistinctBy(static r => r.File)];
            services.Journal.Put(JsonSerializer.SerializeToUtf8Bytes(lost, SharingJson.Default.ListCertificateRenewal),
                ClusterJournal.Renewals, name);
        }

        services.Journal.Put(JsonSerializer.SerializeToUtf8Bytes(applied, SharingJson.Default.AppliedFiles),
            ClusterJournal.Applied, name);
    }

    private void Publish(ApplyVerdict verdict)
    {
        var run = services.Applied(name)!.Run!;
        if (Revisions.List.Current is { } current && IsLoadedBy(current, run))
        {
            Revisions.Publish(current with { Probes = verdict.Probes, IsGood = verdict.Probes == ProbeVerdict.Passed });
        }

        // The command may be gone, and then only the log tells why the files went back.
        if (verdict.Error is { } error)
        {
            services.Warn($"an apply of {name} has failed: {error.Replace("\n", "; ")}");
        }

        services.Journal.Put(JsonSerializer.SerializeToUtf8Bytes(verdict, SharingJson.Default.ApplyVerdict),
            ClusterJournal.Verdict, name, $"{services.Hub.Self}");
    }

    private static bool IsLoadedBy(Revision revision, ApplyRun run) =>
        run.Failure is null ? revision.Content == run.Content : revision.How == RevisionCause.Rollback;

    /// <summary>
    /// A reload has no trial, so the regular probes and the clients show whether its revision is good.
    /// </summary>
    private void RateRevision()
    {
        // The current revision may be a later one that has not repaired the failure.
        if (Revisions.Served is not null && Suspicion is { } suspicion)
        {
            Revisions.Publish(suspicion.Suspect with { WasSuspect = true });
            Revisions.Publish(Revisions.List.Current! with { WasSuspect = true });
        }

        if (Revisions.List.Current is not { } current || Revisions.Served?.Content != current.Content
            || DateTimeOffset.UtcNow - current.At < ProvingTime)
        {
            return;
        }

        bool isGood = Suspicion is null && Failures.Probes != ProbeVerdict.Failed;
        if (Failures.Probes > current.Probes || (isGood && !current.IsGood))
        {
            // An outage of the servers long after the load says nothing against a good revision.
            bool isUnrelated = current.IsGood && Failures.Probes == ProbeVerdict.Failed;
            Revisions.Publish(
                current with { Probes = isUnrelated ? current.Probes : Failures.Probes, IsGood = isGood });
        }
    }

    private ApplyVerdict? Verdict()
    {
        long stamp = services.AppliedStamp(name);
        return services.Journal.ReadAll(SharingJson.Default.ApplyVerdict, ClusterJournal.Verdict, name)
            .FirstOrDefault(verdict => verdict.Applied == stamp);
    }

    private bool MayServe(ClusterState cluster) =>
        cluster.HasQuorum || services.Context.RosterOf(name).Coordinator is not null;

    private ApplyFacts Facts()
    {
        var applied = services.Applied(name);
        var cluster = Cluster();
        var online = services.Online.ToList();
        var results = online.Where(node => applied?.Nodes.Contains(node) == true)
            .Select(node => new NodeResult(node, services.NameOf(node), rollout.ResultOf(name, node)));
        return new(applied, services.AppliedStamp(name), Verdict(), [.. results], Revisions.List)
        {
            Nodes = [.. cluster.Nodes.Union(online)],
            Members = cluster.Members,
            Offline = [.. cluster.Nodes.Except(online).Select(services.NameOf)],
            IsCatchingUp = services.Hub.IsCatchingUp,
            MayServe = MayServe(cluster),
            IsOtherOpen = IsOtherOpen(),
            Served = Revisions.Served,
            InEffect = rollout.InEffect(name),
            HasFailed = rollout.HasFailed(name),
            Suspicion = Suspicion,
        };
    }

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
