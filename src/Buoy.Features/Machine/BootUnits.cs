using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux;

namespace Buoy.Features.Machine;

/// <summary>
/// Finds out whether systemd starts a unit at boot. It runs systemctl only if the units' symbolic links suggest a
/// problem.
/// </summary>
internal static class BootUnits
{
    public const string Daemon = "buoy.service";
    private const string Links = "/etc/systemd/system", OwnGroups = "/proc/self/cgroup",
        RuntimeLinks = "/run/systemd/system", Invocations = "/run/systemd/units";

    /// <summary>Whether systemd has started this process as <see cref="Daemon"/>.</summary>
    public static bool RunsAsDaemon =>
        File.Exists(OwnGroups) && File.ReadLines(OwnGroups).Any(static line => line.Split('/').Contains(Daemon));

    public static bool HasLink(string unit) => !IsMasked(unit) && HasLinkIn(Links, unit);

    /// <summary>
    /// Returns true if the systemd unit will not start at boot. A unit that is not enabled itself may still be started
    /// by a socket or another unit. The state enabled-runtime counts as disabled only with a link in
    /// <see cref="RuntimeLinks"/>, because a generator's link has that state too, and each boot creates it again (as
    /// for Debian's postgresql@.service).
    /// </summary>
    public static bool IsDisabled(string unit)
    {
        if (IsMasked(unit))
        {
            return true;
        }

        if (HasLink(unit))
        {
            return false;
        }

        string state = Show(unit, "UnitFileState,WantedBy,RequiredBy,TriggeredBy");
        return state is "disabled" or "masked"
            || (state.Split().Contains("enabled-runtime") && HasLinkIn(RuntimeLinks, unit));
    }

    private static bool HasLinkIn(string directory, string unit) => Directory.Exists(directory)
        && Directory.EnumerateDirectories(directory).Any(wanter => File.Exists(Path.Combine(wanter, unit)));

    /// <summary>Masking needs its own test, because it does not remove the link that enabled the unit.</summary>
    public static bool IsMasked(string unit) => new FileInfo(Path.Combine(Links, unit)).LinkTarget == "/dev/null";

    public static bool IsEnabled(string unit) => HasLink(unit) && Show(unit, "UnitFileState") == "enabled";

    /// <summary>
    /// Returns true if the unit has failed or is inactive. It is false for a unit that a socket starts on demand, that
    /// no longer exists, or that is a finished oneshot.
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

    /// <summary>
    /// Returns the values that <c>systemctl show</c> prints, or an empty string if systemd does not run or respond.
    /// </summary>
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
