using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Draining;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Shell.Cluster;
using Buoy.Splice;

namespace Buoy.Features.Check;

/// <summary>Finds out whether the cluster's daemons are recent enough for an upgrade node by node.</summary>
internal static class ReleaseUpgrade
{
    /// <summary>A member that has just joined reports its release within a second or two.</summary>
    private const int Rounds = 20, PauseMs = 500;

    /// <summary>Returns why they are not, with the cure, or null.</summary>
    public static string? Obstacle(RunningService daemon)
    {
        if (OutdatedProcess.Of(daemon.Pid, "cluster daemon") is { } own)
        {
            return WithCure(own.Description);
        }

        var members = OutdatedMembers();
        for (int round = 0; round < Rounds && members.Exists(static m => m.Release is null); round++)
        {
            Thread.Sleep(PauseMs);
            members = OutdatedMembers();
        }

        return members.Count == 0 ? null : WithCure(string.Join(", and ", members.Select(Describe)));
    }

    /// <summary>Returns why the protected connections on this node would end, with the cure, or null.</summary>
    public static string? KernelObstacle()
    {
        try
        {
            using var stack = new NetworkStack();
            if (!SpliceKernel.HasOtherLayout(stack.View.Links().Select(static link => link.Index)))
            {
                return null;
            }
        }
        catch (LinuxException)
        {
            // Whoever cannot see the programs could not have attached them either.
            return null;
        }

        return "The kernel keeps the protected connections in a layout that this version cannot take over.\n"
            + "Reboot this node, and then finish the upgrade.";
    }

    private static string Describe((string Node, string? Release) member) =>
        member.Release is null ? $"{member.Node} reports no version" : $"{member.Node} runs Buoy {member.Release}";

    private static string WithCure(string found) =>
        $"This version cannot run beside a release before {SupportedReleases.Oldest}, and {found}.\n"
        + $"{SupportedReleases.Cure}.";

    private static List<(string Node, string? Release)> OutdatedMembers()
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(30));
        try
        {
            var ring = daemon.Membership();

            // The ring alone would not do: with --engine corosync it has nodes on which no daemon runs.
            var cib = CibDocument.Parse(daemon.Call(ControlCommand.CibQuery)).Root;
            return
            [
                .. from state in cib.Elements("status").Elements("node_state")
                   let node = state.NodeName
                   where (string?)state.Attribute("crmd") == "online" && node != ring.NodeName
                   let release = ring.Evidence?.FirstOrDefault(report => report.Node == node)?.Version
                   where SupportedReleases.IsTooOld(release)
                   select (node, release),
            ];
        }
        catch (CibException)
        {
            // A daemon that does not respond must not block its own replacement, which checks the members again.
            return [];
        }
    }
}
