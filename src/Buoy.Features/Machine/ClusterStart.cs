using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Machine;

/// <summary>Starts this node's cluster daemon, and gives a cluster without resources its first ones.</summary>
internal static class ClusterStart
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Enables and starts buoy.service. Without systemd it only prints what to start. Returns false if the start fails.
    /// </summary>
    public static bool Service(string word)
    {
        if (ControlClient.Absence() is null)
        {
            return true;
        }

        if (!MachineSetup.HasSystemd)
        {
            Console.WriteLine("systemd does not run here; start the cluster daemon with: buoy cluster");
            return true;
        }

        return MachineSetup.Do(word, "started buoy.service, also for the next boot",
            ["systemctl", "enable", "--now", "buoy.service"]);
    }

    /// <summary>
    /// Commits lines for <c>crm configure</c> if the cluster has no resources. Several nodes may do that at once with
    /// the same lines. Returns false if the lines were refused.
    /// </summary>
    /// <param name="inProcess">The way to the daemon for one of its own threads.</param>
    public static bool Configure(string word, string lines, bool isQuiet = false, DaemonCall? inProcess = null)
    {
        using var connection = new ControlConnection(null, WaitTimeout) { InProcess = inProcess };
        try
        {
            connection.Call(ControlCommand.WaitIdle, null, ("timeout", "60"));
            if (HasResources(connection))
            {
                Console.Write(isQuiet ? "" : "the cluster has resources already; they are left as they are\n");
                return true;
            }

            using var refusals = new StringWriter();
            int status = Crm.Run(["configure"], new StringReader(lines), Console.Out, refusals,
                new ShellServices { IsTerminal = static () => false, InProcess = inProcess });
            if (status != 0 && !HasResources(connection))
            {
                Console.Error.Write(refusals);
                return false;
            }

            connection.Call(ControlCommand.WaitIdle, null, ("timeout", "60"));
            return true;
        }
        catch (CibException e)
        {
            Console.Error.WriteLine($"buoy {word}: the cluster's resources could not be configured: {e.Message}");
            return false;
        }
    }

    private static bool HasResources(ControlConnection connection) =>
        CibDocument.Parse(connection.Call(ControlCommand.CibQuery)).Section("resources")?.HasElements == true;
}
