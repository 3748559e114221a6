using Buoy.Agents;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>
/// Makes a head of files that serve without a commit: those of a first start, of changed parameters, or of a node with
/// an earlier release.
/// </summary>
internal sealed class FirstCommit(ApplyServices services, FileRollout rollout, string name, Func<ApplyFacts> facts)
{
    private const int RetryMs = 5000;

    private readonly CommitLog _log = services.LogOf(name);
    private readonly long _began = services.Journal.NextStamp();
    private long _notBefore;
    private string? _warned;

    /// <summary>Called once a second, and after each start of a balancer.</summary>
    public void Observe(BalancerSetup setup)
    {
        if (services.Hub.IsCatchingUp || EventLoop.Now < _notBefore)
        {
            return;
        }

        if (_log.Unadopted is { } revision && !services.StartsFromDisk)
        {
            _log.Publish(new NextCommit(facts(), services.Hub.Self).Adopt(revision, setup.ConfigurationKey));
            return;
        }

        if (!IsNeeded(setup))
        {
            return;
        }

        var newBuilder = services.Builder(setup);
        bool withKeys = services.IsRingEncrypted();
        _notBefore = long.MaxValue;
        services.Worker.Run(() => Read(newBuilder(), withKeys), files =>
        {
            _notBefore = files is null ? EventLoop.Now + RetryMs : 0;
            if (files is not null && IsNeeded(setup) && !services.Hub.IsCatchingUp)
            {
                var trees = new Dictionary<string, string> { [services.Self] = files.Tree! };
                _log.Publish(new NextCommit(facts(), services.Hub.Self).Start(files) with { Trees = trees });
            }
        }, error =>
        {
            _notBefore = EventLoop.Now + RetryMs;
            if (error != _warned)
            {
                _warned = error;
                services.Warn($"cannot record what {name} serves: {error}");
            }
        });
    }

    private bool IsNeeded(BalancerSetup setup)
    {
        if (!services.IsStarted(setup) || services.Context.Installations.IsUnderWay(setup.Resource))
        {
            return false;
        }

        if (_log.Head is not { } head || rollout.IsAhead)
        {
            return true;
        }

        var result = _log.ResultOf(services.Hub.Self);
        bool hasNewManifest = services.StartsFromDisk && result?.Own is [_, ..] && IsOlderThanDaemon(head);
        bool differs = head.HasLapsed || head.Configuration != setup.ConfigurationKey || hasNewManifest;
        return differs && result is not null && facts() is { OpenRun: null, Rival: null };
    }

    private bool IsOlderThanDaemon(Commit head) => head.Id < _began;

    /// <summary>Runs on the worker. Returns null for a balancer that another program has started.</summary>
    private PackedFiles? Read(TreeBuilder builder, bool withKeys) =>
        FileList.Read(builder.Setup.LoadedList) is { } loaded
        ? new DraftReader(builder, services.NotesOf(name), services.Store, withKeys).ReadLoaded(loaded) : null;
}
