using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Holds;

/// <summary>What the commands for pauses and blocks share.</summary>
internal static class HoldTask
{
    private const int ObeySeconds = 10;

    public static void Warn(string text) => Console.Error.WriteLine($"WARNING: {text}");

    /// <summary>Refuses unless the cluster has a balancer that can hold clients.</summary>
    public static MembershipReport Begin(DailyTask task)
    {
        var ring = task.Daemon.Membership();
        if (ring.Sharing is null)
        {
            throw Refusal("the cluster runs no built-in balancer; use your own service's means");
        }

        if (ring.Holds is null)
        {
            throw Refusal("this node's daemon cannot pause or block; upgrade it, or see buoy status");
        }

        RequireRoot("changes what the clients of all nodes get");
        return ring;
    }

    /// <summary>Returns null if that node's daemon does not know the request, as one of an earlier release.</summary>
    public static string? TryAsk(DailyTask task, MemberReport node, string request)
    {
        string response = task.Daemon.Call(ControlCommand.Probe, request, ("node", $"{node.NodeId}"));
        return response.StartsWith(NodeRequests.Done, StringComparison.Ordinal)
            ? response[NodeRequests.Done.Length..] : null;
    }

    /// <summary>Returns when the balancers of all members obey the change.</summary>
    public static void AwaitAllNodes(DailyTask task)
    {
        var members = task.Daemon.Membership().Members;
        List<string> unstored = [];
        foreach (var node in members.Where(static member => member.Present))
        {
            bool Lags() => TryAsk(task, node, HoldSurvey.Obeys) == bool.FalseString;
            Await(() => Lags() ? $"the balancer on {node.Name} to obey" : null, ObeySeconds);
            if (TryAsk(task, node, HoldSurvey.Stored) is [_, ..] problem)
            {
                unstored.Add($"{node.Name} {problem}");
            }
        }

        foreach (var absent in members.Where(static member => !member.Present))
        {
            Warn($"{absent.Name} is offline, and learns this when it has joined again");
        }

        if (unstored.Count > 0)
        {
            throw new CibException(ControlStatus.Error, "it is in force, but a restart may undo it until the disk has "
                + $"room: {string.Join("; ", unstored)}");
        }
    }
}
