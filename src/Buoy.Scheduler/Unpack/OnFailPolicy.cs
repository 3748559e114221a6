using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>Determines the on-fail policy for a failed operation (scheduler.md, "Operations").</summary>
internal static class OnFailPolicy
{
    public static OnFail Of(Cluster cluster, Resource leaf, string task, long intervalMs)
    {
        string? text = leaf.Operations.Meta(task, intervalMs).GetValueOrDefault("on-fail")?.ToLowerInvariant();
        if (text is null && task == "demote")
        {
            text = leaf.Operations.All
                .Where(o => o is { Name: "monitor", IntervalMs: > 0, Enabled: true, Role: ResourceRole.Promoted })
                .Select(
                    o => leaf.Operations.Meta("monitor", o.IntervalMs).GetValueOrDefault("on-fail")?.ToLowerInvariant())
                .FirstOrDefault(v => v is not null and not "demote");
        }

        OnFail? policy = text switch
        {
            "ignore" or "nothing" => OnFail.Ignore,
            "restart" => OnFail.Restart,
            "restart-container" => OnFail.RestartContainer,
            "migrate" => OnFail.Ban,
            "block" => OnFail.Block,
            "stop" => OnFail.Stop,
            "standby" => OnFail.Standby,
            "fence" => cluster.FencingOn ? OnFail.Fence : OnFail.Stop,
            "demote" when task == "promote" || IsPromotedMonitor(leaf, task, intervalMs) => OnFail.Demote,
            _ => null,
        };
        if (task == "stop")
        {
            return policy switch
            {
                OnFail.Fence or OnFail.Block or OnFail.Ignore or OnFail.Restart or OnFail.Ban => policy.Value,
                OnFail.Stop when text == "fence" => OnFail.Stop,
                _ when leaf.Container is not null => OnFail.RestartContainer,
                _ when leaf.Connects is { Kind: NodeKind.Remote } => OnFail.ResetRemote,
                _ => cluster.FencingOn ? OnFail.Fence : OnFail.Block,
            };
        }

        return policy ?? Default(leaf, task, intervalMs);
    }

    private static OnFail Default(Resource leaf, string task, long intervalMs)
    {
        if (leaf.Container is not null)
        {
            return OnFail.RestartContainer;
        }

        bool reset = leaf.Connects is { Kind: NodeKind.Remote } && task != "start"
            && (task != "monitor" || intervalMs > 0);
        return reset ? OnFail.ResetRemote : OnFail.Restart;
    }

    private static bool IsPromotedMonitor(Resource leaf, string task, long intervalMs) =>
        task == "monitor" && intervalMs > 0
        && leaf.Operations.Find(task, intervalMs) is { Role: ResourceRole.Promoted };
}
