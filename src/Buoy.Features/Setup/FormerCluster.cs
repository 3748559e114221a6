using Buoy.Cluster.Migrations;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Machine;

namespace Buoy.Features.Setup;

/// <summary>
/// The state that a joining machine has stored for another cluster. It must go, because its CIB would win if it had a
/// higher version.
/// </summary>
internal static class FormerCluster
{
    /// <summary>
    /// Stops the daemon and moves the state aside. Returns null on success, or else what the operator must do.
    /// </summary>
    public static string? SetAside(string word)
    {
        string state = ThisProgram.StateDirectory;
        string aside = Path.Combine(state, $"before-{word}-{DateTime.Now:yyyyMMdd-HHmmss}");
        string byHand = $"Stop the daemon and move {state} away before you start it, or the other cluster's "
            + "resources can replace this one's";
        if (ControlClient.Absence() is null && MachineSetup.HasSystemd)
        {
            _ = MachineSetup.Do(word, "stopped buoy.service", ["systemctl", "stop", "buoy.service"]);
        }

        if (ControlClient.Absence() is null)
        {
            return $"the daemon still runs for another cluster. {byHand}";
        }

        try
        {
            // The number goes too, so that the migrations run on what a restore puts here.
            string[] names =
                ["cib", "journal", "files", "stations", "alerts", NodeFiles.NextKey, StateMigrations.FileName];
            foreach (string name in names)
            {
                if (Path.Exists(Path.Combine(state, name)))
                {
                    Directory.CreateDirectory(aside);
                    Directory.Move(Path.Combine(state, name), Path.Combine(aside, name));
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"{e.Message} {byHand}";
        }

        Console.Write(Path.Exists(aside) ? $"kept the other cluster's resources in {aside}\n" : "");
        return null;
    }
}
