using Buoy.Agents;
using Buoy.Features.Apply.Commits;

namespace Buoy.Features.Apply;

/// <summary>
/// Handles the balancers that run another program by <c>binpath</c>. That program loads the disk, and no commit records
/// it. So the head lapses, and the built-in balancer's return begins with the disk and not with an old revision.
/// </summary>
internal sealed class OtherPrograms(ApplyServices services)
{
    private readonly HashSet<string> _dropping = [];

    /// <summary>Called once a second.</summary>
    public void Observe(List<BalancerSetup> setups)
    {
        if (services.Hub.IsCatchingUp)
        {
            return;
        }

        var others = services.Context.WithOtherProgram;
        foreach (string resource in others.Where(r => services.Agent.RoleOf(r) == BalancerRole.Started))
        {
            Lapse(services.LogOf(BalancerContext.NameOf(resource)));
        }

        foreach (string name in others.Select(BalancerContext.NameOf).Union(setups.Select(static s => s.Name)))
        {
            Follow(name, services.LogOf(name));
        }
    }

    private void Lapse(CommitLog log)
    {
        if (log.Unadopted is { } revision)
        {
            log.Publish(Next(log).Adopt(revision, "") with { HasLapsed = true });
        }
        else if (log.Head is { HasLapsed: false })
        {
            log.Publish(Next(log).Lapse());
        }
    }

    private NextCommit Next(CommitLog log) => new(log.Facts(services.Online), services.Hub.Self);

    /// <summary>The result comes last, because a start on this node waits for it.</summary>
    private void Follow(string name, CommitLog log)
    {
        uint self = services.Hub.Self;
        if (log.Head is not { HasLapsed: true } head || log.ResultOf(self) is not null || !_dropping.Add(name))
        {
            return;
        }

        services.Worker.Run(() =>
        {
            services.DropTrees(name);
            return true;
        }, _ =>
        {
            _dropping.Remove(name);
            var own = log.LastResultOf(self)?.Own;
            log.Publish(new InstallResult(head.Id, true, null) { HasStarted = true, Own = own });
        }, _ => _dropping.Remove(name));
    }
}
