using System.CommandLine;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Removal;
using Buoy.Service;
using Buoy.Service.Placing;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Daily;

internal sealed record ListedNode(string Name, string State, IReadOnlyList<string> Addresses,
    IReadOnlyList<string> FloatingIps, int DrainingConnections);

/// <summary><c>buoy node</c>: takes a node out of service, brings it back, or removes it.</summary>
internal static class NodeCommand
{
    private const int RecoveryMs = 15_000, KeyMs = 10_000, ReloadSeconds = 5;

    public static Command Create()
    {
        var json = Json();
        var list = Describe("list", "Lists the nodes and their floating IPs.", "node list");
        list.Add(json);
        list.SetAction(p => Run("node list", task => List(task.ReadOverview(), p.GetValue(json))));
        return new("node", $"Takes nodes out of service and back. To add one, run buoy invite. {ExitCodes}")
        {
            list,
            ForNode("standby", "Moves everything off a node, as before a reboot, until buoy node online.",
                "also if no other node can serve", Standby),
            ForNode("online", "Ends a standby, and waits until the node is ready.", null,
                static (task, name, _) => Online(task, name)),
            ForNode("remove", "Moves everything off another node, stops and disables its daemon, deletes its copies of "
                + "the cluster's keys, removes its vote, and gives the ring a new key.",
                "also if nobody serves afterwards; for a lost node, this confirms that it is off", Remove),
        };
    }

    public static Argument<string?> Name(string description, bool isRequired = false)
    {
        var name = new Argument<string?>("node")
        {
            Description = description, HelpName = "node",
            Arity = isRequired ? ArgumentArity.ExactlyOne : ArgumentArity.ZeroOrOne,
        };
        name.CompletionSources.Add(static _ =>
            Offer(static task => new LiveCibSource(task.Daemon).Query().Nodes().Select(static n => n.Uname)));
        return name;
    }

    public static NodeView Find(ClusterOverview o, string? name) =>
        o.View.Nodes.FirstOrDefault(n => n.Name == (name ?? o.Facts.Membership.NodeName))
        ?? throw Refusal(Unknown("node", name ?? "", [.. o.View.Nodes.Select(static n => n.Name)]));

    private static Command ForNode(string word, string text, string? forced, Action<DailyTask, string?, bool> work)
    {
        var name = word == "remove" ? Name("the node that leaves", isRequired: true) : Name("default: this one");
        var command = Describe(word, text, $"node {word} lb2");
        var force = Force(forced ?? "");
        command.Add(name);
        if (forced is not null)
        {
            command.Add(force);
        }

        command.SetAction(p => Run($"node {word}", task => work(task, p.GetValue(name), p.GetValue(force))));
        return command;
    }

    private static void List(ClusterOverview o, bool isJson)
    {
        var summary = ServiceSummary.Of(o, []);
        var states = summary.Nodes.Concat(o.Facts.UnknownVoters.Select(static n => KeyValuePair.Create(n, "offline")));
        List<ListedNode> nodes = [.. states.DistinctBy(static n => n.Key).Select(n => new ListedNode(n.Key, n.Value,
            [.. o.Facts.Membership.Members.Where(m => m.Name == n.Key).SelectMany(static m => m.Addresses)],
            [.. summary.FloatingIps.Where(ip => ip.Nodes.Contains(n.Key)).Select(static ip => ip.Address)],
            o.Facts.Drains.Where(d => d.Node == n.Key).Sum(static d => d.Connections)))];
        Print(nodes, isJson ? DailyJson.Default.ListListedNode : null,
            ["NODE", "STATE", "ADDRESS", "FLOATING IP", "DRAINING"], static n =>
            [
                n.Name, n.State, string.Join(',', n.Addresses.DefaultIfEmpty("-")),
                string.Join(',', n.FloatingIps.DefaultIfEmpty("-")), $"{n.DrainingConnections}",
            ]);
    }

    private static void Standby(DailyTask task, string? name, bool force)
    {
        name = Find(task.ReadOverview(), name).Name;
        Vacate(task, name, force);
        WarnOfQuorum(task.ReadOverview(), name);
        Console.WriteLine($"{name} is in standby, also after a reboot. To end that: buoy node online {name}");
        task.Finish(settles: false);
    }

    /// <summary>
    /// Warns if shutting the node down would cost the quorum. A standby usually precedes a reboot, and the node's vote
    /// counts only until then.
    /// </summary>
    private static void WarnOfQuorum(ClusterOverview o, string name)
    {
        if (o.Facts.Membership.Member(name) is not { Present: true } || o.Owners.Count == 0)
        {
            return;
        }

        var after = Placement.Of(o.PlacementFacts, new() { Lost = name });
        if (!after.MayServe && o.Owners.Any(ip => !after.NodesOf(ip.Key).Any()))
        {
            string first = o.Facts.AbsentVoters.FirstOrDefault() is { } absent ? $"Start or remove {absent} first."
                : "See buoy status.";
            Console.Error.WriteLine($"WARNING: if {name} shuts down now, the others have no quorum, and no client "
                + $"is served. {first}");
        }
    }

    /// <summary>Returns the change and the floating IPs that it moves, or throws the refusal.</summary>
    public static (CibDraft Draft, List<FloatingIpSummary> Moving) PlanStandby(
        ClusterOverview o, string? name, bool force)
    {
        var node = Find(o, name);
        var draft = new CibDraft(o);
        draft.Edits.SetNodeAttribute(node.Name, "standby", "on");
        var moving = ServiceSummary.Of(o, []).FloatingIps.Where(ip => ip.Nodes.Contains(node.Name)).ToList();
        var after = draft.Place();
        if (!force && draft.Lost(after) is [var lost, ..])
        {
            throw Refusal($"no other node would run {lost}; buoy status says why. To stop serving: --force");
        }

        if (!force && moving.Find(ip => after.NodesOf(ip.Resource).Contains(node.Name)) is { } kept)
        {
            throw Refusal($"{kept.Address} would stay on {node.Name}: buoy explain {kept.Resource}");
        }

        var obstacles = moving.Where(ip => !o.Model.IsReturnAddress(o.Model.FloatingIps[ip.Resource]))
            .Select(ip => after.NodesOf(ip.Resource).Select(to => o.Obstacle(after, ip.Resource, to)).ToList());
        if (!force && obstacles.FirstOrDefault(static each => !each.Contains(null)) is [_, ..] all)
        {
            throw Refusal($"no other node could serve: {string.Join("; ", all)}. To go on all the same: --force");
        }

        return (draft, moving);
    }

    public static CibDraft PlanOnline(ClusterOverview o, string? name)
    {
        var node = Find(o, name);
        var draft = new CibDraft(o);
        if (node.Standby)
        {
            _ = draft.Edits.SetTransient(node.Name, "standby", null);
            draft.Edits.SetNodeAttribute(node.Name, "standby", "off");
        }

        return draft;
    }

    private static void Vacate(DailyTask task, string? name, bool force)
    {
        var o = task.ReadWhenIdle();
        var node = Find(o, name);
        var (draft, moving) = PlanStandby(o, name, force);
        task.Commit(draft);
        moving.ForEach(task.AwaitHandover);
        var moved = ServiceSummary.Of(task.ReadOverview(), []).FloatingIps
            .IntersectBy(moving.Select(static ip => ip.Resource), static ip => ip.Resource).ToList();
        moved.ForEach(KnownAddresses.PrintPlace);
        if (moved.Find(ip => ip.Nodes.Contains(node.Name) || (ip.Nodes.Count == 0 && !force)) is { } stuck)
        {
            throw Refusal($"no other node has taken {stuck.Address}: buoy explain {stuck.Resource}");
        }

        task.PrintDrains();
    }

    private static void Online(DailyTask task, string? name)
    {
        var o = task.ReadOverview();
        var node = Find(o, name);
        task.Commit(PlanOnline(o, name));
        Await(() => Find(task.ReadOverview(), name).Online ? null : $"the daemon of {node.Name}, which is offline");
        if (Find(task.ReadOverview(), name) is { Standby: true } or { Maintenance: true })
        {
            throw Refusal($"a rule, a failure or maintenance keeps {node.Name} aside: crm node show {node.Name}");
        }

        // A node that returns passes its checks first. A long preempt-delay is not waited for.
        long until = Environment.TickCount64 + RecoveryMs;
        bool IsRecovering() => task.ReadOverview().Model.Recovering.Contains(node.Name);
        Await(() => IsRecovering() && Environment.TickCount64 < until ? $"{node.Name} to pass its checks" : null);
        task.AwaitIdle();
        Console.WriteLine($"{node.Name} is online{(IsRecovering() ? ", and takes clients once it is ready" : "")}");
        task.Finish(settles: true);
    }

    private static void Remove(DailyTask task, string? name, bool force)
    {
        var o = task.ReadOverview();
        var ring = o.Facts.Membership;
        var node = o.View.Nodes.FirstOrDefault(n => n.Name == name);
        if (o.Facts.IsPod || name == ring.NodeName)
        {
            throw Refusal(o.Facts.IsPod ? "a pod's nodes come from its manifest" : "run this on a node that stays");
        }

        if (node is null && !o.Facts.UnknownVoters.Contains(name))
        {
            Console.WriteLine($"nothing to remove: {Unknown("node", name!, [.. o.View.Nodes.Select(n => n.Name)])}");
            task.Finish(settles: false);
            return;
        }

        RequireRoot("stops a daemon and changes corosync.conf");
        var member = ring.Member(name);
        if (member is { Present: true })
        {
            Stop(task, member, ring, force);
        }
        else if (node is { ExpectedUp: true } or { Unclean: true } && !force)
        {
            throw Refusal($"{name} was lost, and may still serve. Make sure that it is off, and then use --force");
        }

        task.HasBegun = true;
        int status = ToolSet.Run("crm", "cluster", "remove", "-F", name!);
        if (status != 0 && node is not null)
        {
            throw Refusal($"{name} is still configured");
        }

        task.AwaitIdle();
        var others = ring.Members.Where(m => m is { Present: true, Local: false } && m.Name != name);
        Await(PendingVote, ReloadSeconds);
        Console.WriteLine($"{name} is removed");
        ReportRingKey(task);
        if (member is not { Present: true })
        {
            Console.Error.WriteLine($"WARNING: {name} does not know that, and still has the private keys of the "
                + "certificates. If it boots with the cluster's files, it can claim the floating IP and serve outdated "
                + "ones. Before it reaches the network, run there: systemctl disable --now buoy");
        }

        task.Finish(settles: ring.Members.Count(m => m.Present && m.Name != name) > 1);

        string? PendingVote()
        {
            if (!task.ReadOverview().Facts.UnknownVoters.Contains(name))
            {
                return null;
            }

            return $"the vote of {name} to go. If corosync.conf differs between the nodes, run here: crm cluster copy "
                + $"{NodeFiles.Corosync} {string.Join(' ', others.Select(static m => m.Name))} "
                + "&& crm corosync reload";
        }
    }

    /// <summary>Waits a moment for the key that <c>crm cluster remove</c> has requested.</summary>
    private static void ReportRingKey(DailyTask task)
    {
        bool IsDue() => task.Daemon.Call(ControlCommand.IsKeyDue) == bool.TrueString;
        bool areAllOnline = task.ReadOverview().View.Nodes.All(static n => n.Online);
        long until = Environment.TickCount64 + (areAllOnline ? KeyMs : 0);
        Await(() => IsDue() && Environment.TickCount64 < until ? "the ring's new key" : null);
        if (IsDue())
        {
            Console.Error.WriteLine("WARNING: the ring still has its old key. It changes by itself once all nodes are "
                + "online and upgraded; if they are, their logs say what is missing");
        }
    }

    private static void DeleteKeys(DailyTask task, MemberReport member)
    {
        string request = RemovalHost.ForgetKeys + string.Join(',', PrivateKeys.Stored(ThisProgram.StateDirectory));
        try
        {
            string report = NodeRequests.Ask(task.Daemon, member, request);
            foreach (string line in report.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                Console.WriteLine($"{member.Name}: {line}");
            }
        }
        catch (Cib.CibException e)
        {
            // The node is disabled already, and its removal must not stop halfway.
            Console.Error.WriteLine($"WARNING: {member.Name} may still have the cluster's private keys, in "
                + $"/etc/haproxy and {ThisProgram.StateDirectory}. It runs an earlier release, or has failed to delete "
                + $"them ({e.Message})");
        }
    }

    private static void Stop(DailyTask task, MemberReport member, MembershipReport ring, bool force)
    {
        if (!force && !ring.IsQuorateWithout(member.Name))
        {
            throw Refusal($"without {member.Name} the others would have no quorum. Start or remove the offline nodes "
                + "first, or use --force");
        }

        Vacate(task, member.Name, force);
        Console.WriteLine($"stopping the daemon of {member.Name}");
        Console.Write(NodeRequests.Ask(task.Daemon, member, NodeRequests.Disable));
        DeleteKeys(task, member);
        NodeRequests.Stop(task.Daemon, member);
        string pending = $"{member.Name} to leave. If it stays, run there: systemctl stop buoy";
        Await(() => Find(task.ReadOverview(), member.Name).Online ? pending : null);
    }
}
