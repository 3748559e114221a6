using System.Text.Json;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>
/// Brings this node to the version of the files that was applied last, once for each apply. The journal holds the
/// decision and each node's result, so a node that crashes or was away goes on by itself, and all see who has not.
/// </summary>
internal sealed class FileRollout(ApplyServices services, IAgentExecutor executor)
{
    /// <summary>After a version could not be fetched or compared.</summary>
    private const int AgainMs = 5000;

    /// <summary>The results of a reload that went well.</summary>
    private const int Ok = 0, NotRunning = 7;

    private readonly ReplicaHub _hub = services.Hub;
    private readonly ClusterJournal _journal = services.Journal;
    private readonly Dictionary<string, (long NotBefore, string? Error)> _waits = [];

    /// <summary>Prepares the installation of a stored version, for the worker to go on with.</summary>
    public required Func<FileRequest, BalancerSetup?, Func<FileInstaller>> Open { get; init; }

    public required Func<string, ApplyHost> HostOf { get; init; }

    /// <summary>Prepares the worker's test of whether a waiting balancer fails for want of an address.</summary>
    public required Func<BalancerSetup, Func<bool>> LacksAddress { get; init; }

    private AppliedFiles? Applied(string name) => services.Applied(name);

    /// <summary>Null: the node has not finished with the last apply.</summary>
    public InstallResult? ResultOf(string name, uint node) => LastResultOf(name, node) is { } result
        && result.Applied == _journal.Find(ClusterJournal.Applied, name)?.Stamp ? result : null;

    /// <summary>The last apply was meant for the node too, and is not on its disk.</summary>
    public bool HasMissed(string name, uint node) =>
        Applied(name)?.Nodes.Contains(node) == true && ResultOf(name, node)?.IsInstalled != true;

    /// <summary>A balancer could not load the last apply, so no undo may lead there.</summary>
    public bool HasFailed(string name) =>
        Applied(name)?.Nodes.Any(node => ResultOf(name, node) is { IsInstalled: true, Error: not null }) == true;

    /// <summary>The version of the last apply, unless it has failed or a balancer has been reloaded since.</summary>
    public string? InEffect(string name)
    {
        long? ended = Applied(name)?.Nodes.Max(node => _journal.Find(ClusterJournal.Result, name, $"{node}")?.Stamp);
        return HasFailed(name) || _hub[name][""]?.Stamp > ended ? null : Applied(name)?.Version;
    }

    /// <summary>Why a node does not run what was applied last; null: it does, or has been put right by hand.</summary>
    public string? ProblemOf(string name, uint node, bool filesDiffer)
    {
        if (Applied(name)?.Nodes.Contains(node) != true)
        {
            return null;
        }

        if (ResultOf(name, node) is not { } result)
        {
            string? why = node == _hub.Self ? _waits.GetValueOrDefault(name).Error : null;
            return "has not loaded the applied files yet" + (why is null ? "" : $": {why}");
        }

        if (result.Error is null)
        {
            return null;
        }

        if (!result.IsInstalled)
        {
            return filesDiffer ? $"could not install the applied files: {result.Error}" : null;
        }

        bool isReloaded = _hub[name][""]?.Stamp > _journal.Find(ClusterJournal.Result, name, $"{node}")!.Stamp;
        return isReloaded ? null : $"could not load the applied files: {result.Error}";
    }

    /// <summary>Called at each change of the journal, and once a second.</summary>
    public void Follow(BalancerSetup setup)
    {
        string name = setup.Name;
        if (_hub.IsCatchingUp || EventLoop.Now < _waits.GetValueOrDefault(name).NotBefore)
        {
            return;
        }

        if (Applied(name) is not { } applied || !applied.Nodes.Contains(_hub.Self)
            || ResultOf(name, _hub.Self) is not null || HostOf(name).MustMeasureFirst)
        {
            return;
        }

        var job = new Job(setup, applied, services.AppliedStamp(name));
        _waits[name] = (long.MaxValue, null);
        services.Exchange.Need(applied.Version, problem =>
        {
            if (problem is null)
            {
                AskInstalled(job, others => Install(job, others));
            }
            else
            {
                Wait(name, problem);
            }
        });
    }

    private void Wait(string name, string why) => _waits[name] = (EventLoop.Now + AgainMs, why);

    private void Install(Job job, List<FileResponse> others)
    {
        if (others.Find(static r => r.Error is not null) is { } failed)
        {
            Wait(job.Name, $"{failed.Node}: {failed.Error}");
            return;
        }

        var openInstaller = Open(job.Request, job.Setup);
        long since = Math.Max(job.Applied.Packed ?? job.Stamp, LastInstalledAt(job.Name));
        string? movedOn = others.Find(static r => r.Difference.Length > 0)?.Node;
        services.Context.Installations.Begin(job.Setup.Resource, FileExchange.TimeoutMs);
        services.Worker.Run(() =>
        {
            var installer = openInstaller();
            var (needsReload, kept) = InstallUnlessOutdated(installer, since, movedOn, job.Applied.Previous);
            KeepKeys(installer.Files, job.Applied.Version);
            string? copies = FileSurvey.Name([.. installer.Copied.Select(static change => change.Item.Path)]);
            var result = new InstallResult(job.Stamp, true, null, Kept: kept) { StoredCopies = copies };
            return new Installed(result, installer.Files, needsReload, installer.IsChecked);
        }, installed => Load(job, installed), error => End(job, new(job.Stamp, false, error)));
    }

    /// <summary>
    /// Keys do not come with a version over an unencrypted ring, and the next change may replace them at once. This
    /// runs on the worker.
    /// </summary>
    private void KeepKeys(FileSet files, string version)
    {
        try
        {
            if (files.Items.Any(static item => item is { IsSecret: true, Content: null }))
            {
                services.Store.Keep(version);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The files are in place and must be loaded. The recorder tries again, and reports it.
        }
    }

    private void Load(Job job, Installed installed)
    {
        if (installed.IsChecked)
        {
            services.Context.Installations.NoteChecked(job.Setup.Resource);
        }

        if (!installed.NeedsReload)
        {
            OnLoaded(job, installed.Result, installed.Files);
            return;
        }

        executor.Reload(job.Setup.Resource, refusesDamagedPem: false, all => OnLoaded(job, installed.Result with
        {
            Error = all.FirstOrDefault(static r => r.Rc is not (Ok or NotRunning))?.Reason,
            StandbyError = all.FirstOrDefault(static r => r is { Rc: NotRunning, Reason.Length: > 0 })?.Reason,
        }, installed.Files));
    }

    private void OnLoaded(Job job, InstallResult result, FileSet files)
    {
        if (result.Error is not null)
        {
            End(job, result);
        }
        else if (result.StandbyError is not null)
        {
            services.Worker.Run(LacksAddress(job.Setup), lacks => End(job, result with { LacksAddress = lacks }),
                _ => End(job, result with { LacksAddress = false }));
        }
        else
        {
            // The revision goes out before the result, so the node that judges the apply has it.
            HostOf(job.Name).Revisions.NoteInstalled(job.Setup, job.Applied, files, () => End(job, result));
        }
    }

    private void End(Job job, InstallResult result)
    {
        if (result.Error is { } error)
        {
            // The log, the status and the alerts repeat it.
            result = result with { Error = Catalog.BalancerMessages.WithoutQuotedWords(error) };
        }

        if (!result.IsInstalled)
        {
            services.Warn($"could not install the applied files of {job.Name}: {result.Error}");
        }

        _waits.Remove(job.Name);
        services.Context.Installations.End(job.Setup.Resource);
        _journal.Put(JsonSerializer.SerializeToUtf8Bytes(result, SharingJson.Default.InstallResult),
            ClusterJournal.Result, job.Name, $"{_hub.Self}");

        // An undo and the way back must work when the node that had those files is gone.
        foreach (string version in new[] { job.Applied.Previous, job.Applied.Run?.WayBack }.OfType<string>().Distinct())
        {
            services.Exchange.Need(version, static _ => { });
        }

        // Another apply may have been committed meanwhile.
        Follow(job.Setup);
    }

    /// <summary>The worker's. Throws <see cref="IOException"/>.</summary>
    /// <param name="since">A file that has changed after this stamp is newer than the version.</param>
    /// <param name="movedOn">A node that installed the version, and has other files now.</param>
    /// <param name="previous">The version that an undo returns to.</param>
    internal static (bool NeedsReload, string? Kept) InstallUnlessOutdated(
        FileInstaller installer, long since, string? movedOn, string? previous = null)
    {
        string? news = installer.NewerThan(_ => since).FirstOrDefault() is { } file ? $"{file} has changed" : null;
        if (news is null && movedOn is not null && installer.Changes.Count > 0)
        {
            news = $"the files on {movedOn} have changed";
        }

        if (news is not null)
        {
            throw new IOException($"{news} since that apply; run buoy apply on the node with the right files");
        }

        var result = (installer.NeedsReload, installer.KeepEdits(previous));
        installer.Install();
        return result;
    }

    /// <summary>Asks the nodes that were here first how their files differ from the version by now.</summary>
    private void AskInstalled(Job job, Action<List<FileResponse>> done)
    {
        string[] nodes =
            [.. _hub.Peers.Where(node => ResultOf(job.Name, node)?.IsInstalled == true).Select(services.NameOf)];
        if (nodes.Length == 0)
        {
            done([]);
        }
        else
        {
            services.Exchange.Ask(FileCommand.Compare, job.Request with { Nodes = nodes }, done);
        }
    }

    /// <summary>What an earlier apply has written here is not newer than this one, however late that was.</summary>
    public long LastInstalledAt(string name) => LastResultOf(name, _hub.Self)?.IsInstalled == true
        ? _journal.Find(ClusterJournal.Result, name, $"{_hub.Self}")!.Stamp : 0;

    private InstallResult? LastResultOf(string name, uint node) =>
        _journal.Read(SharingJson.Default.InstallResult, ClusterJournal.Result, name, $"{node}");

    /// <summary>The installation of one entry <c>applied</c> on this node.</summary>
    private sealed record Job(BalancerSetup Setup, AppliedFiles Applied, long Stamp)
    {
        public string Name => Setup.Name;

        public FileRequest Request => new(Name, Applied.Version) { Restores = Applied.Run?.Restores() == true };
    }

    private sealed record Installed(InstallResult Result, FileSet Files, bool NeedsReload, bool IsChecked);
}
