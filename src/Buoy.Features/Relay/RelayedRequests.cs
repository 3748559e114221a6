using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Backups;
using Buoy.Features.Daily;
using Buoy.Features.Drill;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux.Processes;
using static Buoy.Features.Floor.NodeRequests;

namespace Buoy.Features.Relay;

/// <summary>Serves the <see cref="NodeRequests"/> that need no part of the daemon.</summary>
internal static class RelayedRequests
{
    /// <summary>Handles a request. Called in the daemon, on a separate thread.</summary>
    public static string Serve(string request) => request.Split(' ') switch
    {
        [Servers, var names] => Done + LocalServers.List(names.Split(',', StringSplitOptions.RemoveEmptyEntries)),
        [SetState, var names, var state] => Done + LocalServers.SetState(names.Split(','), state),
        [CheckServers, var names, var ms] when uint.TryParse(ms, out uint length) =>
            Done + LocalServers.Check(names.Split(','), length),
        [Describe] => Done + NodeDescription.OfThisNode(NodeFiles.Corosync),
        [Disable] => Done + DisableHere(),
        [Leave] => StopHere(),
        [BackendSurvey.Request, var resource] => Done + BackendSurvey.Serve(resource),
        _ => RemoteFrontendCheck.Serve(request),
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
            File.Move(NodeFiles.Key, NodeFiles.RemovedKey, overwrite: true);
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
