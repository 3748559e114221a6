using System.CommandLine;
using Buoy.Features.Drill;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Daily;

/// <summary>
/// <c>buoy move</c>. It uses the same temporary constraint as a drill, which is removed however the command exits.
/// </summary>
internal static class MoveCommand
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(3);

    public static Command Create()
    {
        var node = NodeCommand.Name("where it goes (default: another node that is ready)");
        var address = new Option<string?>("--address")
        {
            Description = "the floating IP or its resource (default: the first)", HelpName = "IP",
        };
        address.CompletionSources.Add(KnownAddresses.Completions);
        var force = Force("also to a node that could not serve");
        var command = Describe("move", "Moves the floating IP to another node, and leaves no constraint. Open "
            + $"connections drain where they are. {ExitCodes}", "move lb2");
        command.Add(node);
        command.Add(address);
        command.Add(force);
        command.SetAction(p =>
            Run("move", task => Move(task, p.GetValue(node), p.GetValue(address), p.GetValue(force))));
        return command;
    }

    private static void Move(DailyTask task, string? target, string? address, bool force)
    {
        var o = task.ReadWhenIdle();
        var ip = KnownAddresses.Find(o, address) ?? throw Refusal(KnownAddresses.Unknown(o, address ?? ""));
        if (o.Model.FloatingIps[ip.Resource].IsCloned || ip.Nodes.Count != 1)
        {
            string why = ip.Nodes.Count == 0
                ? $"{ip.Address} runs nowhere; buoy status says why"
                : $"all nodes serve {ip.Address}. To take one out: buoy node standby";
            throw Refusal(why);
        }

        if (target != ip.Nodes[0])
        {
            target = Choose(o, ip, target, force);
            using var constraint = new DrillConstraint(task.Daemon, ip.Resource, Lifetime)
            {
                Client = Control.ControlClient.Move,
            };
            constraint.Prefer(target, o.Facts.Cib.Version);
            task.HasBegun = true;
            task.AwaitIdle();
            task.AwaitHandover(ip);
        }

        task.AwaitIdle();
        ip = KnownAddresses.Find(task.ReadOverview(), ip.Resource) ?? ip;
        KnownAddresses.PrintPlace(ip);
        if (!ip.Nodes.Contains(target))
        {
            throw Refusal($"it has not stayed on {target}: buoy explain {ip.Resource}");
        }

        task.PrintDrains();
        task.Finish(settles: true);
    }

    private static string Choose(ClusterOverview o, FloatingIpSummary ip, string? target, bool force)
    {
        if (DrillConstraint.IsIn(o.Facts.Cib))
        {
            throw Refusal($"a drill or another move is under way (constraint {DrillConstraint.Id})");
        }

        var nodes = target is null ? o.View.Nodes.Where(n => n.Name != ip.Nodes[0]) : [NodeCommand.Find(o, target)];
        var tried = nodes.Select(n => (n.Name, Why: Objection(o, ip, n.Name, force))).ToList();
        return tried.Find(static t => t.Why is null).Name
            ?? throw Refusal(string.Join("; ", tried.Select(static t => t.Why).DefaultIfEmpty("there is one node")));
    }

    /// <summary>
    /// Returns why the floating IP should not move to the node, or null if the daemon would move it there and leave it
    /// there.
    /// </summary>
    private static string? Objection(ClusterOverview o, FloatingIpSummary ip, string node, bool force)
    {
        var draft = new CibDraft(o);
        draft.Apply(DrillConstraint.Preferring(ip.Resource, node, Lifetime));
        var moved = draft.Place();
        string? obstacle = o.Obstacle(moved, ip.Resource, node);
        if (!moved.NodesOf(ip.Resource).Contains(node))
        {
            obstacle ??= $"a constraint or a failure keeps {ip.Address} off {node}: buoy explain {ip.Resource}";
            return force ? $"not even with --force: {obstacle}" : obstacle;
        }

        if (obstacle is not null)
        {
            // Real clients may show that the node serves after all, so nobody knows whether a forced move lasts.
            return force ? null : obstacle;
        }

        if (!force && draft.Lost(moved) is [var lost, ..])
        {
            return $"{lost} would not run on {node}: buoy explain {lost}";
        }

        if (moved.Then(o.Facts.Cib.Root.Element("configuration")!).NodesOf(ip.Resource).Contains(node))
        {
            return null;
        }

        var causes = o.Model.Impairments.Where(l => l.Node == node && !l.IsMinor).Select(ImpairmentText.Sentence)
            .Concat(
            from location in o.Model.Locations
            where location.Node != node
                && moved.Actions["start"].Any(a => o.Model.Resources.Find(a.Id)?.IsWithin(location.Resource) == true)
            select location.Id);
        return $"{ip.Address} would come straight back from {node}, because of "
            + string.Join(", ", causes.DefaultIfEmpty("the nodes' load and a resource-stickiness of 0"))
            + $". To empty {ip.Nodes[0]}: buoy node standby {ip.Nodes[0]}. To pin the address: crm resource move "
            + $"{ip.Resource} {node}";
    }
}
