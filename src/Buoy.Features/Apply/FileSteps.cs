using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>Runs the steps of <see cref="FileCommand"/> for this node, and serves this node's part of them.</summary>
internal sealed class FileSteps(
    ApplyServices services, FileRollout rollout, FileTools tools, FileComparison comparison,
    DaemonContext daemon, IApplyTrial trial, IReadOnlyList<string> writable)
{
    private const int NextStepMs = 1000;

    private readonly BalancerContext _context = services.Context;
    private readonly FileStore _store = services.Store;

    public required Func<List<BalancerSetup>> Setups { get; init; }

    public required Func<string, ApplyHost> HostOf { get; init; }

    public required Func<IEnumerable<NodeProbes>> Probes { get; init; }

    /// <summary>The files and directories in which an apply may write on this node.</summary>
    public List<string> Writable() => [.. Setups().SelectMany(FileInstaller.DirectoriesOf).Union(writable)];

    /// <param name="setup">Null for a single file that belongs to no resource.</param>
    public void Run(string command, FileRequest request, BalancerSetup? setup, Action<List<FileResponse>> done)
    {
        bool preparesApply = command is FileCommand.Pack or FileCommand.Stage && request.WithKeys;
        if (!preparesApply || setup is null)
        {
            Dispatch(command, request, setup, done);
            return;
        }

        // The edit before an apply would set off the agent's own check of the same files.
        _context.Installations.Expect(setup.Resource, FileExchange.TimeoutMs);
        Dispatch(command, request, setup, responses =>
        {
            bool goesOn = !request.IsDryRun && responses.TrueForAll(static response => response.Error is null);
            _context.Installations.Expect(setup.Resource, goesOn ? NextStepMs : 0);
            done(responses);
        });
    }

    /// <summary>This node's part of a compare, a stage or a copy that any node has asked for.</summary>
    public void Serve(string command, FileRequest request, Action<FileResponse> respond)
    {
        var setup = Setups().Find(s => s.Name == request.Resource);
        if (request.Resource is not null && setup is null)
        {
            respond(new(services.Self, $"{FileCommand.NoBalancer} '{request.Resource}'") { LacksResource = true });
            return;
        }

        services.Exchange.Need(request.Version ?? "", problem =>
        {
            if (problem is not null)
            {
                respond(new(services.Self, problem));
            }
            else if (command == FileCommand.Stage && setup is not null)
            {
                // The way back must be what is served now, also just after a reload.
                HostOf(setup.Name).Revisions.Observe(setup, () => Stage(request, setup, respond));
            }
            else
            {
                var compare = Comparison(request, setup);
                services.Worker.Run(() => CompareOrCopy(command, compare), respond, Failure(respond));
            }
        });
    }

    /// <summary>Prepares the worker's view of a stored version.</summary>
    public Func<FileInstaller> Open(FileRequest request, BalancerSetup? setup)
    {
        var writable = Writable();
        var local = services.LocalFilesOf(setup);
        bool countsRewrites = setup is not null && services.Hub[setup.Name].HasEditedObject;
        return () => new FileInstaller(_store.Open(request.Version ?? ""), setup, writable, local, _store, tools)
        {
            CountsRewrites = countsRewrites,
            Restores = request.Restores,
            Log = text => services.Worker.Post(() => Log.Installed(daemon.Logger, text)),
        };
    }

    /// <inheritdoc cref="FileRollout.LacksAddress"/>
    public Func<bool> AddressCheck(BalancerSetup setup)
    {
        string floatingIps = string.Join(',',
            daemon.Addresses?.Hosts.Select(static h => h.Kernel?.Address).OfType<System.Net.IPAddress>() ?? []);
        return () => tools.LacksAddress(setup, floatingIps);
    }

    private static FileResponse CompareOrCopy(string command, Func<(FileInstaller, FileResponse)> compare)
    {
        var (installer, response) = compare();
        if (command == FileCommand.Copy)
        {
            installer.Install();
        }

        return response;
    }

    private Action<string> Failure(Action<FileResponse> respond) => error => respond(new(services.Self, error));

    private void Dispatch(string command, FileRequest request, BalancerSetup? setup, Action<List<FileResponse>> done)
    {
        var own = new FileResponse(services.Self) { Resource = setup?.Name };
        switch (command)
        {
            case FileCommand.Pack when setup is not null && request.Revision is { } number:
                done([NameRevision(HostOf(setup.Name).Revisions.List, number, own)]);
                break;
            case FileCommand.Pack:
                services.Worker.Run(Packing(request, setup, own),
                    packed => done([packed]), error => done([own with { Error = error }]));
                break;
            case FileCommand.Explain when setup is not null && request.Url is not null:
                Explain(request, setup, response => done([response]));
                break;
            default:
                services.Exchange.Ask(command, request with { Resource = setup?.Name }, done);
                break;
        }
    }

    private static FileResponse NameRevision(RevisionList list, int number, FileResponse own) =>
        list.Find(number) switch
    {
        null => own with { Error = list.Unknown(number) },
        { Version: null } lost => own with { Error = RevisionList.NotKept(lost) },
        var revision => own with { Version = revision.Version },
    };

    private void Explain(FileRequest request, BalancerSetup setup, Action<FileResponse> respond)
    {
        var own = new FileResponse(services.Self);
        var floatingIps = daemon.Addresses?.Hosts.Select(static h => h.Kernel?.Address?.ToString()).OfType<string>();
        var url = request.Url! with { FloatingIps = [.. floatingIps ?? []] };
        var trials = TrialsOf(setup);
        if (request.Revision is not { } number)
        {
            Ask(null);
            return;
        }

        var named = NameRevision(HostOf(setup.Name).Revisions.List, number, own);
        if (named.Version is not { } version)
        {
            respond(named);
            return;
        }

        services.Exchange.Need(version, problem =>
        {
            if (problem is null)
            {
                Ask(version);
                return;
            }

            respond(own with { Error = problem });
        });

        void Ask(string? files) =>
            services.Worker.Run(() => own with { Trial = trials.Explain(files, url) }, respond, Failure(respond));
    }

    private CandidateTrials TrialsOf(BalancerSetup setup) => new(trial, _store, setup, services.LocalFilesOf(setup));

    /// <summary>Prepares the worker's trial of a version. Only an active node has recent requests.</summary>
    private Func<CandidateReport?> Trial(FileRequest request, BalancerSetup setup, FileStage stage)
    {
        var trials = request.NeedsTrial && stage.IsStarted ? TrialsOf(setup) : null;
        string socket = Path.Combine(daemon.RunDirectory, $"balancer-{setup.Resource}.sock");
        List<ProbeOrigin> probes =
        [
            .. from node in Probes()
               from report in node.Reports
               select new ProbeOrigin(node.Node, report.Probe, node.Sources),
        ];
        return () => trials?.Compare(stage.Snapshot, request.Version!, socket, probes);
    }

    /// <summary>Prepares the worker's job.</summary>
    private Func<FileResponse> Packing(FileRequest request, BalancerSetup? setup, FileResponse response)
    {
        var local = services.LocalFilesOf(setup);
        long stamp = services.Journal.NextStamp();
        bool withKeys = request.WithKeys && services.IsRingEncrypted();
        string? applied = setup is null ? null : services.Applied(setup.Name)?.Version;
        return () =>
        {
            bool isApply = request.WithKeys;
            if (isApply && setup is not null)
            {
                tools.CheckAhead(setup, FileInstaller.StageVariables(request));
            }

            var set = local.PackShared(Named(setup, request), withKeys);
            return response with
            {
                Version = _store.Save(set.ToBytes()),
                Content = set.ContentDigest(),
                Times = new FileTimes(services.Hub.Self, stamp, set.ChangeTimes()),
                IsApplied = applied is not null && _store.Has(applied)
                    && set.HasSameFiles(FileSet.Read(_store.Load(applied))),
            };
        };
    }

    /// <summary>Runs on the worker. A configuration with errors names only some of its files.</summary>
    private IReadOnlyCollection<string> Named(BalancerSetup? setup, FileRequest request)
    {
        if (setup is null)
        {
            return File.Exists(request.File) ? [request.File] : throw new IOException($"{request.File}: no such file");
        }

        var (files, problem) = tools.Check(setup);
        return problem is null || !request.WithKeys ? files.Paths : throw new IOException(problem);
    }

    /// <summary>Prepares the worker's comparison of a version with this node's files.</summary>
    private Func<(FileInstaller, FileResponse)> Comparison(FileRequest request, BalancerSetup? setup)
    {
        var open = Open(request, setup);
        string node = services.Self;
        bool runs = setup is not null && _context.RoleOf(setup.Resource) != BalancerRole.None;
        return () =>
        {
            var installer = open();
            return (installer, new FileResponse(node)
            {
                Difference = installer.Difference(node),
                Unloaded = runs ? FileSurvey.Describe(installer.Unloaded) : null,
            });
        };
    }

    private void Stage(FileRequest request, BalancerSetup setup, Action<FileResponse> respond)
    {
        var compare = Comparison(request, setup);
        var stage = NewStage(request, setup);
        var trial = Trial(request, setup, stage);
        services.Worker.Run(() =>
        {
            var (installer, compared) = compare();
            var staged = stage.Run(installer, compared);
            return stage.CheckBeforeReload is null ? staged : staged with { Trial = trial() };
        }, staged => respond(WithLosses(staged, setup, stage.CheckBeforeReload)), Failure(respond));
    }

    /// <param name="output">What the check has written, or null if the balancer would not be reloaded.</param>
    private FileResponse WithLosses(FileResponse staged, BalancerSetup setup, string[]? output)
    {
        if (output is null)
        {
            return staged;
        }

        var running = services.IsStarted(setup) ? _context.Processes.GetValueOrDefault(setup.Name)?.Inventory : null;
        long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var renewals = CertificateWarnings.Renewals(running, output, now);
        return staged with
        {
            BreaksCertificate = CertificateWarnings.Of(running, output, now).Count > 0,
            Warnings = [.. staged.Warnings!, .. _context.ReloadLosses(setup.Resource, output)],
            StandbyError = _context.StateOf(setup.Resource).StandbyError,
            Renewals = [.. renewals.Select(static renewal => new CertificateRenewal(renewal.File, renewal.NotAfter))],
        };
    }

    private FileStage NewStage(FileRequest request, BalancerSetup setup)
    {
        uint self = services.Hub.Self;
        var state = _context.StateOf(setup.Resource);
        return new(request, setup, services.LocalFilesOf(setup), _store)
        {
            IsStarted = services.IsStarted(setup),
            IsSettled = rollout.ProblemOf(setup.Name, self, filesDiffer: true) is null,
            IsAhead = request.Times is { } times
                && rollout.HasMissed(setup.Name, times.Node) && !rollout.HasMissed(setup.Name, self),
            LastInstalledAt = rollout.LastInstalledAt(setup.Name),
            StandbyFailsSince = state.StandbyError is null ? null : Journal.StampOf(state.FailsSince),
            Served = comparison.Served,
            Snapshot = HostOf(setup.Name).Revisions.Served?.Version,
            WithKeys = services.IsRingEncrypted(),
        };
    }
}
