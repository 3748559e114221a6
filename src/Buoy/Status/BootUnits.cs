using Buoy.Cluster.Sharing;
using Buoy.Control;
using Buoy.Install;
using Buoy.Linux;

namespace Buoy.Status;

/// <summary>Whether systemd starts a unit at a boot. It is asked only where the links suggest a problem.</summary>
internal static class BootUnits
{
    public const string Daemon = "buoy.service";
    private const string Links = "/etc/systemd/system", OwnGroups = "/proc/self/cgroup",
        RuntimeLinks = "/run/systemd/system", Invocations = "/run/systemd/units";

    /// <summary>systemd has started this process as <see cref="Daemon"/>.</summary>
    public static bool RunsAsDaemon =>
        File.Exists(OwnGroups) && File.ReadLines(OwnGroups).Any(static line => line.Split('/').Contains(Daemon));

    public static bool HasLink(string unit) => !IsMasked(unit) && HasLinkIn(Links, unit);

    /// <summary>
    /// A socket or another unit may start one that is not enabled itself. A generator's link also shows as
    /// enabled-runtime, but each boot makes it again, as for Debian's postgresql@.service.
    /// </summary>
    public static bool IsDisabled(string unit) => IsMasked(unit) || (!HasLink(unit)
        && Show(unit, "UnitFileState,WantedBy,RequiredBy,TriggeredBy") is var state
        && (state is "disabled" or "masked"
            || (state.Split().Contains("enabled-runtime") && HasLinkIn(RuntimeLinks, unit))));

    private static bool HasLinkIn(string directory, string unit) => Directory.Exists(directory)
        && Directory.EnumerateDirectories(directory).Any(wanter => File.Exists(Path.Combine(wanter, unit)));

    /// <summary>Masking leaves the link that has enabled the unit.</summary>
    public static bool IsMasked(string unit) => new FileInfo(Path.Combine(Links, unit)).LinkTarget == "/dev/null";

    public static bool IsEnabled(string unit) => HasLink(unit) && Show(unit, "UnitFileState") == "enabled";

    /// <summary>Not one that a socket starts on demand, that no longer exists, or whose single command has ended.
    /// </summary>
    public static bool IsStopped(string unit) =>
        Show(unit, "LoadState,ActiveState,TriggeredBy").Split('\n', StringSplitOptions.RemoveEmptyEntries) switch
        {
            ["loaded" or "masked", "failed"] => true,
            ["loaded" or "masked", "inactive"] => Show(unit, "Type,RemainAfterExit") != "oneshot\nno",
            _ => false,
        };

    /// <summary>Changes when systemd starts or stops any unit.</summary>
    public static DateTime LastChange => Directory.GetLastWriteTimeUtc(Invocations);

    /// <summary>Empty: systemd does not run, or does not respond.</summary>
    private static string Show(string unit, string properties)
    {
        try
        {
            if (!MachineSetup.HasSystemd)
            {
                return "";
            }

            return BlockingRun.Wait(Path.Combine(ControlPaths.RunDirectory, "units.out"),
                "/bin/systemctl", ["show", "--value", "-p", properties, unit], []).Output.Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            return "";
        }
    }
}
