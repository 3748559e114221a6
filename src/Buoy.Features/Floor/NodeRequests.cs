using Buoy.Control;
using Buoy.Features.Daily;
using Buoy.Features.Machine;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Floor;

/// <summary>
/// The requests that a command sends to another node's daemon. They use the same control command as the probes of a
/// drill.
/// </summary>
internal static class NodeRequests
{
    public const string Servers = "servers", SetState = "set-state", Disable = "disable", Describe = "describe";
    public const string CheckServers = "check-servers";
    private const string Leave = "leave";

    /// <summary>The prefix of a successful response. Any other response is the message of an exception.</summary>
    public const string Done = "done\n";

    public static string Ask(ControlConnection daemon, MemberReport node, string request)
    {
        string response = daemon.Call(ControlCommand.Probe, request, ("node", $"{node.NodeId}"));
        if (response.StartsWith(Done, StringComparison.Ordinal))
        {
            return response[Done.Length..];
        }

        throw DailyTask.Refusal($"{node.Name}: {response}");
    }

    /// <summary>The daemon of an earlier release responds with an error to a request that it does not know.</summary>
    public static bool Knows(ControlConnection daemon, MemberReport node, string request) => daemon
        .Call(ControlCommand.Probe, request, ("node", $"{node.NodeId}")).StartsWith(Done, StringComparison.Ordinal);

    /// <summary>
    /// Asks a node's daemon to stop. It waits for no response, because the daemon may exit before sending one.
    /// </summary>
    public static void Stop(ControlConnection daemon, MemberReport node) =>
        daemon.Call(ControlCommand.Probe, Leave, ("node", $"{node.NodeId}"), ("wait", "false"));

    /// <summary>Handles a request. Called in the daemon, on a separate thread.</summary>
    public static string Serve(string request) => request.Split(' ') switch
    {
        [Servers, var names] => Done + LocalServers.List(names.Split(',', StringSplitOptions.RemoveEmptyEntries)),
        [SetState, var names, var state] => Done + LocalServers.SetState(names.Split(','), state),
        [CheckServers, var names, var ms] when uint.TryParse(ms, out uint length) =>
            Done + LocalServers.Check(names.Split(','), length),
        [Describe] => Done + Backups.NodeDescription.OfThisNode(NodeFiles.Corosync),
        [Disable] => Done + DisableHere(),
        [Leave] => StopHere(),
        [Apply.BackendSurvey.Request, var resource] => Done + Apply.BackendSurvey.Serve(resource),
        _ => Drill.RemoteFrontendCheck.Serve(request),
    };

    /// <summary>Returns what the operator must still do on this node.</summary>
    private static string DisableHere()
    {
        if (!BootUnits.RunsAsDaemon)
        {
            return "systemd does not run its daemon, so keep that from starting again\n";
        }

        Systemctl("disable");
        if (File.Exists(NodeFiles.Key))
        {
            // With its key the machine would count as a member: it could start and serve alone, and not join again.
            File.Move(NodeFiles.Key, Removal.RemovalHost.Marker, overwrite: true);
        }

        return "";
    }

    private static string StopHere()
    {
        if (BootUnits.RunsAsDaemon)
        {
            Systemctl("stop");
        }
        else
        {
            _ = ProcessControl.Kill(Environment.ProcessId, ProcessControl.SigTerm);
        }

        return Done;
    }

    private static void Systemctl(string verb)
    {
        var (code, output) = BlockingRun.Wait(Path.Combine(ControlPaths.RunDirectory, "leave.out"), "/bin/systemctl",
            [verb, "--no-block", BootUnits.Daemon], []);
        if (code != 0)
        {
            throw new IOException($"systemctl {verb} buoy has failed: {output.Trim()}");
        }
    }
}
