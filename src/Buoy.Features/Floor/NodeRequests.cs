using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Floor;

/// <summary>
/// The requests that a command sends to another node's daemon. They use the same control command as the probes of a
/// drill.
/// </summary>
internal static class NodeRequests
{
    public const string Servers = "servers", SetState = "set-state", Disable = "disable", Describe = "describe";
    public const string CheckServers = "check-servers", Leave = "leave";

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

    /// <summary>
    /// Asks a node's daemon to stop. It waits for no response, because the daemon may exit before sending one.
    /// </summary>
    public static void Stop(ControlConnection daemon, MemberReport node) =>
        daemon.Call(ControlCommand.Probe, Leave, ("node", $"{node.NodeId}"), ("wait", "false"));
}
