using System.Net;
using System.Text.RegularExpressions;
using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>
/// Advice that depends on whether Buoy runs in a pod. A pod has no systemd, and gets its files from outside.
/// </summary>
internal static partial class Remedies
{
    /// <summary>
    /// Adapts the commands in an advice text for a pod. A pod has only the program <c>buoy</c>, which takes a tool's
    /// name as its first argument.
    /// </summary>
    public static string Spelled(this ClusterFacts facts, string advice)
    {
        if (facts.IsPod)
        {
            return Tool().Replace(advice, "buoy $0").Replace("Then: buoy apply", "Then: buoy reload");
        }

        return advice;
    }

    public static string Restart(this ClusterFacts facts) =>
        facts.IsPod ? "restart Buoy's container" : "systemctl restart buoy";

    public static string Report(this ClusterFacts facts) =>
        facts.IsPod ? "keep the pod's log for a bug report" : "buoy report";

    public static string AddNode(this ClusterFacts facts)
    {
        if (facts.IsPod)
        {
            return "Add one to the manifest on all nodes.";
        }

        return "Add one: buoy invite";
    }

    public static string BringBack(this ClusterFacts facts, NodeView node) => node switch
    {
        { Online: false } => facts.BringBack(node.Name),
        { Standby: true } => $"buoy node online {node.Name}",
        _ => $"crm node ready {node.Name}",
    };

    /// <summary>Returns how to bring back a node that is offline.</summary>
    public static string BringBack(this ClusterFacts facts, string node)
    {
        if ((facts.Mismatch(node) ?? facts.OwnRingError()) is { } cause)
        {
            return cause;
        }

        const string Firewall = "If it runs there, a firewall may block the cluster's UDP ports.";
        bool isKnown = facts.Cib.Nodes().Any(n => n.Uname == node);
        if (facts.IsPod)
        {
            return $"On {node}: see that Buoy's pod runs. {Firewall} If it is gone for good, take it out of the "
                + $"manifest on all nodes{(isKnown ? $", and then: crm node delete {node}" : ".")}";
        }

        if (isKnown)
        {
            return $"On {node}: systemctl start buoy. {Firewall} If it is gone for good: "
                + $"buoy node remove {node} --force";
        }

        return $"On {node}: systemctl enable --now buoy. {Firewall} If its join was interrupted, repeat that with "
            + $"buoy invite. To take its vote back: buoy node remove {node}";
    }

    public static string RegainQuorum(this ClusterFacts facts, bool isServing) =>
        facts.Mismatch(null) ?? facts.OwnRingError() ?? facts.Membership switch
        {
            { Witness: { State: not "unused" } witness } => "Start the other node, and check that both reach the "
                + $"witness {witness.Host}. If that node is gone for good: crm cluster witness remove",
            { TotalVotes: 0 } => "This node has no vote. Check its entry in corosync.conf.",
            _ when isServing && facts.AbsentVoters.FirstOrDefault() is { } absent => facts.BringBack(absent),
            var ring => $"Start the missing nodes. If they are off: corosync-quorumtool -e {ring.TotalVotes}",
        };

    public static string ReachWitness(this ClusterFacts facts) => "Check the witness, and the network to it."
        + (facts.IsPod ? "" : " If it is stopped, on its machine: systemctl start buoy-witness");

    public static string AlignFiles(this ClusterFacts facts) => facts.IsPod
        ? "Give all nodes the same manifest, image and mounted files."
        : "On the node with the right files: buoy apply. If they differ on purpose, name them in local-files";

    /// <summary>Returns how to fix the problem, or null if the problem's own text says what to do.</summary>
    public static string? CatchUp(this ClusterFacts facts, SharingProblem problem) => problem.Kind switch
    {
        "unloaded" => facts.IsPod ? $"On {problem.Node}: buoy reload" : CommitOrDrop(facts, problem),
        "variables" => $"Set the same values on all nodes, then: crm resource reload {problem.Resource}. "
            + $"If they differ on purpose: crm resource meta {problem.Resource} set local-variables NAME,NAME",
        "runtime" => $"To drop all runtime changes: crm resource reload {problem.Resource}",
        _ => null,
    };

    private static string CommitOrDrop(ClusterFacts facts, SharingProblem problem)
    {
        var reports = facts.Membership.Sharing?.Revisions ?? [];
        string name = reports.Count > 1 ? $" {problem.Resource}" : "";
        string commit = $"On {problem.Node}: buoy apply{name}";
        if (reports.FirstOrDefault(r => r.Resource == problem.Resource)?.Revisions is not [.., var current])
        {
            return commit;
        }

        string drop = $"If the edit was not intended: buoy apply --revision {current.Number}{name}";
        return problem switch
        {
            { Refusal: not null } => $"{drop}. Otherwise correct it, and apply again",
            { HasRemoved: true } => $"{drop}. Otherwise see that no line names the removed file, and commit it",
            _ => $"{commit}. {drop}",
        };
    }

    /// <summary>
    /// Returns advice if an absent node's datagrams arrive but are rejected, which rules out a firewall. If
    /// corosync.conf does not give the node's IP address, any sender that is not another member may be that node.
    /// </summary>
    private static string? Mismatch(this ClusterFacts facts, string? node)
    {
        var addresses = facts.Membership.Members.SelectMany(static m => m.Addresses, static (m, a) => (m, a))
            .Where(static x => IPAddress.TryParse(x.a, out _))
            .ToLookup(x => node is null ? !x.m.Present : x.m.NameOrAddress == node, static x => IPAddress.Parse(x.a));
        var sender = facts.Membership.Refused?.FirstOrDefault(r => IPAddress.TryParse(r.Address, out var ip)
            && (addresses[true].Any() ? addresses[true].Contains(ip) : r.IsKey && !addresses[false].Contains(ip)));
        if (sender is null)
        {
            return null;
        }

        string setting = sender.IsKey ? "authkey" : "cluster_name or crypto setting";
        string cause = $"{sender.Address} has another {setting} than this node. ";
        if (facts.IsPod)
        {
            return cause + "Give all nodes the same manifest and key file, and restart their pods one at a time.";
        }

        string file = sender.IsKey ? "authkey" : "corosync.conf";
        return cause + $"Copy the cluster's {file} to the node that lacks it, and there: {facts.Restart()}";
    }

    /// <summary>
    /// Returns advice if this node's own files keep it from joining the ring, in which case the other nodes may only
    /// appear to be absent.
    /// </summary>
    private static string? OwnRingError(this ClusterFacts facts)
    {
        if ((facts.Membership.Evidence ?? [])
            .Any(e => e.Node == facts.Membership.NodeName && e.Machine?.RingError is not null))
        {
            return "First correct this node's own files, since they may be the cause.";
        }

        return null;
    }

    [GeneratedRegex(@"(?<=^|[:;.] )(crm|corosync-\w+) ")]
    private static partial Regex Tool();
}
