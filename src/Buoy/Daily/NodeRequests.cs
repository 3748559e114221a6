using Buoy.Cluster.Sharing;
using Buoy.Control;
using Buoy.Setup;
using Buoy.Shell.Cluster;
using Buoy.Status;

namespace Buoy.Daily;

/// <summary>What a tool asks of another node's daemon. It travels like the probes of a drill.</summary>
internal static class NodeRequests
{
    public const string Servers = "servers", SetState = "set-state", Leave = "leave";

    /// <summary>Begins a good response. Any other is the message of an exception.</summary>
    private const string Done = "done\n";

    public static string Ask(ControlConnection daemon, MemberReport node, string request)
    {
        string response = daemon.Call(ControlCommand.Probe, request, ("node", $"{node.NodeId}"));
        if (response.StartsWith(Done, StringComparison.Ordinal))
        {
            return response[Done.Length..];
        }

        bool isOlder = daemon.Membership().Evidence?.Any(e => e.Node == node.Name) != true;
        throw DailyTask.Refusal(isOlder ? $"{node.Name} runs an earlier release; upgrade all nodes first"
            : $"{node.Name}: {response}");
    }

    /// <summary>In the daemon, on a thread of its own.</summary>
    public static string Serve(string request) => request.Split(' ') switch
    {
        [Servers, var names] => Done + LocalServers.List(names.Split(',', StringSplitOptions.RemoveEmptyEntries)),
        [SetState, var names, var state] => Done + LocalServers.SetState(names.Split(','), state),
        [Leave] => Done + StopForGood(),
        _ => Drill.WireCheck.Serve(request),
    };

    /// <summary>Returns what the operator must still do on this node.</summary>
    private static string StopForGood()
    {
        if (!BootUnits.RunsAsDaemon)
        {
            _ = Linux.ProcessControl.Kill(Environment.ProcessId, Linux.ProcessControl.SigTerm);
            return "systemd does not run its daemon, so keep that from starting again, and delete its authkey\n";
        }

        Systemctl("disable");
        if (File.Exists(NodeFiles.Key))
        {
            // With its key the machine would count as a member: it could start and serve alone, and not join again.
            File.Move(NodeFiles.Key, $"{NodeFiles.Key}.removed", overwrite: true);
        }

        Systemctl("stop");
        return "";
    }

    private static void Systemctl(string verb)
    {
        var (code, output) = BlockingRun.Wait(Path.Combine(ControlPaths.RunFolder, "leave.out"), "/bin/systemctl",
            [verb, "--no-block", BootUnits.Daemon], []);
        if (code != 0)
        {
            throw new IOException($"systemctl {verb} buoy has failed: {output.Trim()}");
        }
    }
}
