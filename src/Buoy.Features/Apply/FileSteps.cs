using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Floor;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>Runs the steps of commits and of <see cref="FileCommand"/>, and serves this node's part of them.</summary>
internal sealed class FileSteps(ApplyServices services, DaemonContext daemon, IApplyTrial trial)
{
    private readonly BalancerContext _context = services.Context;
    private readonly FileStore _store = services.Store;

    /// <summary>By resource: the last draft's tree and the lines of its check, until its stage takes them.</summary>
    private readonly Dictionary<string, (string? Tree, string[] Lines)> _checked = [];

    public required Func<List<BalancerSetup>> Setups { get; init; }

    public required Func<IEnumerable<NodeProbes>> Probes { get; init; }

    /// <summary>Reads this node's disk for a commit.</summary>
    public void Pack(BalancerSetup setup, PackFiles order, Action<PackedFiles> done)
    {
        var newBuilder = services.Builder(setup);
        bool withKeys = services.IsRingEncrypted();
        services.Worker.RunOrGiveUp(() =>
        {
            var reader = new DraftReader(newBuilder(), services.NotesOf(setup.Name), _store, withKeys);
            return (Files: reader.Read(order, trial.ExpectedAddresses), reader.Lines);
        }, draft =>
        {
            _checked[setup.Name] = (draft.Files.Tree, draft.Lines);
            done(draft.Files);
        }, error => done(new($"{error}\n{ApplyTexts.Unchanged}")));
    }

    public void Compose(BalancerSetup setup, ComposeFiles order, Action<PackedFiles> done)
    {
        var newBuilder = services.Builder(setup);
        var recipe = order.Recipe;

        // A head that no node has any more must not block the commit that replaces it.
        string?[] needed = recipe.Base == recipe.Onto ? [recipe.Source] : [recipe.Source, recipe.Onto, recipe.Base];
        services.Exchange.Need(order.Head, _ => services.Exchange.NeedAll([.. needed.OfType<string>()], problem =>
        {
            if (problem is not null)
            {
                done(new(problem));
                return;
            }

            services.Worker.RunOrGiveUp(
                () => VersionFacts.Compose(order, _store, newBuilder()), done, error => done(new(error)));
        }));
    }

    /// <param name="setup">Null for a single file that belongs to no resource.</param>
    public void Run(string command, FileRequest request, BalancerSetup? setup, Action<List<FileResponse>> done)
    {
        var own = new FileResponse(services.Self) { Resource = setup?.Name };
        switch (command)
        {
            case FileCommand.Pack when setup is not null && request.Revision is { } number:
                done([NameRevision(setup, number, own)]);
                break;
            case FileCommand.Pack:
                services.Worker.RunOrGiveUp(Packing(request, setup, own), packed => done([packed]),
                    error => done([own with { Error = error }]));
                break;
            case FileCommand.Explain when setup is not null && request.Url is not null:
                Explain(request, setup, response => done([response]));
                break;
            default:
                services.Exchange.Ask(command, request with { Resource = setup?.Name }, done);
                break;
        }
    }

    /// <summary>This node's part of a compare, a stage or a copy that any node has asked for.</summary>
    public void Serve(string command, FileRequest request, Action<FileResponse> respond)
    {
        var setup = Setups().Find(s => s.Name == request.Resource);
        var own = new FileResponse(services.Self)
        {
            TakesCommits = true,
            IsPassive = setup is null ? null : !services.IsStarted(setup),
        };
        if (request.Resource is not null && setup is null)
        {
            respond(own with { Error = $"{FileCommand.NoBalancer} '{request.Resource}'", LacksResource = true });
            return;
        }

        if (command == FileCommand.Stage && request.How is null)
        {
            respond(own with { Error = "it runs a later release; finish the upgrade first" });
            return;
        }

        void Fail(string error) => respond(own with { Error = error });
        services.Exchange.Need(request.Version ?? "", problem =>
        {
            if (problem is not null)
            {
                Fail(problem);
            }
            else if (command == FileCommand.Stage && setup is not null)
            {
                Stage(request, setup, own, respond);
            }
            else
            {
                services.Worker.RunOrGiveUp(Comparison(command, request, setup, own), respond, Fail);
            }
        });
    }

    private FileResponse NameRevision(BalancerSetup setup, int number, FileResponse own)
    {
        var list = services.LogOf(setup.Name).Revisions;
        return list.Find(number) switch
        {
            null => own with { Error = list.Unknown(number) },
            { Version: null } lost => own with { Error = RevisionList.NotKept(lost) },
            var revision => own with { Version = revision.Version },
        };
    }

    private void Explain(FileRequest request, BalancerSetup setup, Action<FileResponse> respond)
    {
        var own = new FileResponse(services.Self);
        var floatingIps = daemon.Addresses?.Hosts.Select(static h => h.Kernel?.Address?.ToString()).OfType<string>();
        var job =
            new CandidateJob(setup.Arguments) { Url = request.Url! with { FloatingIps = [.. floatingIps ?? []] } };
        var newBuilder = services.Builder(setup);
        if (request.Revision is not { } number)
        {
            Ask(static () => null);
            return;
        }

        var named = NameRevision(setup, number, own);
        if (named.Version is not { } version)
        {
            respond(named);
            return;
        }

        services.Exchange.Need(version, problem =>
        {
            if (problem is null)
            {
                Ask(() => IndexOf(version, newBuilder()));
                return;
            }

            respond(own with { Error = problem });
        });

        void Ask(Func<string?> tree) => services.Worker.RunOrGiveUp(
            () => own with { Trial = AskCandidates(job with { Tree = tree() }) }, respond,
            error => respond(own with { Error = error }));
    }

    private string IndexOf(string version, TreeBuilder builder) => services.Trees.Scratch(
        builder.Plan(_store.Open(version), builder.Served?.Files ?? FileTree.Empty, OwnFileRules.KeepAll));

    private CandidateReport AskCandidates(CandidateJob job) => FileWorker.WaitForChild(() => trial.AskCandidates(job));

    /// <summary>Prepares the worker's trial of a tree. Only an active node has recent requests.</summary>
    private Func<StoredTree?, StoredTree, CandidateReport> Trial(BalancerSetup setup)
    {
        var job = new CandidateJob(setup.Arguments)
        {
            SampleSocket = Path.Combine(daemon.RunDirectory, $"balancer-{setup.Resource}.sock"),
            Probes =
            [
                .. from node in Probes()
                   from report in node.Reports
                   select new ProbeOrigin(node.Node, report.Probe, node.Sources),
            ],
        };
        string Index(StoredTree tree) => services.Trees.Pointers.IndexOf(setup.Name, tree.Name);
        return (served, next) => served is null ? new("the files that are being served are not stored")
            : AskCandidates(job with { ServedTree = Index(served), Tree = Index(next) });
    }

    /// <summary>
    /// Prepares the worker's job: a version of the disk as it is, for a comparison or a copy. A join gets the head.
    /// </summary>
    private Func<FileResponse> Packing(FileRequest request, BalancerSetup? setup, FileResponse response)
    {
        string? head = setup is not null && request.WithKeys ? services.LogOf(setup.Name).Head?.Version : null;
        var local = services.LocalFilesOf(setup);
        bool withKeys = request.WithKeys && services.IsRingEncrypted();
        return () => response with
        {
            Version = head is not null && _store.Has(head) ? head
                : _store.Save(local.PackShared(Named(setup, request), withKeys).ToBytes()),
        };
    }

    /// <summary>Runs on the worker. A configuration with errors names only some of its files.</summary>
    private IReadOnlyCollection<string> Named(BalancerSetup? setup, FileRequest request)
    {
        if (setup is null)
        {
            return File.Exists(request.File) ? [request.File] : throw new IOException($"{request.File}: no such file");
        }

        var (files, problem) = services.Tools.Check(setup);
        return problem is null || !request.WithKeys ? files.Paths : throw new IOException(problem);
    }

    /// <summary>Prepares the worker's comparison of a version with this node's disk.</summary>
    private Func<FileResponse> Comparison(string command, FileRequest request, BalancerSetup? setup, FileResponse own)
    {
        var open = services.Installer(setup);
        var newBuilder = setup is null ? null : services.Builder(setup);
        return () =>
        {
            var version = _store.Open(request.Version ?? "");
            var installer = open(version);
            installer.Present = setup is null ? [] : services.Tools.Check(setup).Files.Paths;
            var response = own with { Difference = installer.Difference(own.Node) };
            if (command == FileCommand.Copy)
            {
                installer.Install();
            }

            if (newBuilder?.Invoke() is not { Served.Files: { } served } builder)
            {
                return response;
            }

            var edits = FileSurvey.Uncommitted(DiskEdits.Find(builder), services.NotesOf(builder.Setup.Name));
            return response with
            {
                Unloaded = FileSurvey.Describe(edits),
                Uncommitted = installer.DifferenceFromServed(served),
            };
        };
    }

    private void Stage(FileRequest request, BalancerSetup setup, FileResponse own, Action<FileResponse> respond)
    {
        var newBuilder = services.Builder(setup);
        var open = services.Installer(setup);
        var askCandidates = request.NeedsTrial && own.IsPassive == false ? Trial(setup) : null;
        var log = services.LogOf(setup.Name);
        bool isSettled = log.ResultOf(services.Hub.Self) is { Error: null };
        _checked.Remove(setup.Name, out var draft);
        own = own with { StandbyError = services.Agent.StateOf(setup.Resource).StandbyError };
        services.Worker.RunOrGiveUp(() =>
        {
            var builder = newBuilder();
            var stage = new FileStage(services, builder, request, own)
            {
                IsSettled = isSettled,
                OpenInstaller = open,
                DraftLines = draft.Tree is not null && draft.Tree == request.Draft?.Tree ? draft.Lines : null,
            };
            var staged = stage.Run();
            if (staged.Error is not null || stage.Changed is not { } tree)
            {
                return (Response: staged, Lines: null);
            }

            return (Response: staged with { Trial = askCandidates?.Invoke(builder.Served, tree) }, stage.Lines);
        }, staged => respond(WithLosses(staged.Response, setup, staged.Lines, request.RetiredNames ?? [])),
        error => respond(own with { Error = error }));
    }

    /// <param name="output">What the check has written, or null if the balancer would not be reloaded.</param>
    private FileResponse WithLosses(
        FileResponse staged, BalancerSetup setup, string[]? output, IReadOnlyList<string> retired)
    {
        if (output is null)
        {
            return staged;
        }

        var role = services.Agent.RoleOf(setup.Resource);
        var running = services.IsStarted(setup) ? _context.Processes.GetValueOrDefault(setup.Name)?.Inventory : null;
        long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var renewals = CertificateWarnings.Renewals(running, output, now);
        return staged with
        {
            LostCertificates = CertificateWarnings.Losses(running, output, now, retired),
            Warnings = [.. staged.Warnings!, .. _context.ReloadLosses(setup.Resource, role, output)],
            Renewals = [.. renewals.Select(static renewal => new CertificateRenewal(renewal.File, renewal.NotAfter))],
        };
    }
}
