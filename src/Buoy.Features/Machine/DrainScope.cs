using System.Diagnostics;
using Buoy.Agents;
using Buoy.Control;

namespace Buoy.Features.Machine;

/// <summary>
/// The last step of stopping buoy.service. Processes that stay on purpose, for draining connections or in maintenance
/// mode, move to a scope of their own (systemd.scope(5)). At the next start systemd would otherwise report them as left
/// over from an unclean termination.
/// </summary>
internal static class DrainScope
{
    public const string Subcommand = "drain-scope";

    private const int Attempts = 3, TimeoutMs = 1000;

    /// <summary>The time that requests in progress get when the machine shuts down.</summary>
    private const int ShutdownMs = 1500;

    public static int Run()
    {
        // After a crash the processes stay where they are, because systemd is then right to report them.
        if (Environment.GetEnvironmentVariable("SERVICE_RESULT") != "success" || MembersFile() is null)
        {
            return 0;
        }

        if (IsShuttingDown())
        {
            EndDrains();
            return 0;
        }

        return MoveOthers();
    }

    /// <summary>Moves the other processes of the calling service to a new scope.</summary>
    public static int MoveOthers()
    {
        if (MembersFile() is not { } file)
        {
            return 0;
        }

        // systemd refuses the whole list if one of its processes has just exited, hence the retries.
        string refusal = "";
        for (int attempt = 0; attempt < Attempts && Others(file) is [_, ..] pids; attempt++)
        {
            refusal = Move($"buoy-drain-{Environment.ProcessId}-{attempt}.scope", pids);
            _ = SpinWait.SpinUntil(() => refusal != "" || Others(file) is [], TimeoutMs);
        }

        if (Others(file) is [_, ..] left)
        {
            Console.WriteLine($"processes {string.Join(", ", left)} go on in this unit's control group. {refusal}");
        }

        return 0;
    }

    private static bool IsShuttingDown()
    {
        using var call = Process.Start(
            new ProcessStartInfo("systemctl", "is-system-running") { RedirectStandardOutput = true })!;
        return call.StandardOutput.ReadToEnd().Trim() == "stopping";
    }

    /// <summary>
    /// Closes the draining connections. This unit stops before the network does, so this is the last moment at which
    /// the clients can be notified.
    /// </summary>
    private static void EndDrains()
    {
        var drains = DetachedDrain.All(ControlPaths.RunDirectory).ToList();
        drains.ForEach(static d => d.Shorten(null, idle: true));
        _ = SpinWait.SpinUntil(() => !DetachedDrain.All(ControlPaths.RunDirectory).Any(), ShutdownMs);
        drains.ForEach(static d => d.End());
    }

    /// <summary>Returns the path of the file that lists the service's processes, or null without cgroup2.</summary>
    private static string? MembersFile() => File.ReadLines("/proc/self/cgroup")
        .Where(static l => l.StartsWith("0::", StringComparison.Ordinal))
        .SelectMany(static l => (string[])[$"/sys/fs/cgroup{l[3..]}", $"/sys/fs/cgroup/unified{l[3..]}"])
        .Where(static group => Path.GetExtension(group) == ".service")
        .Select(static group => group + "/cgroup.procs").FirstOrDefault(File.Exists);

    private static string[] Others(string file) => [.. File.ReadLines(file).Except([$"{Environment.ProcessId}"])];

    /// <summary>Moves the processes to a new scope. Returns why systemd refused, or an empty string.</summary>
    private static string Move(string scope, string[] pids)
    {
        string[][] properties =
        [
            ["Description", "s", "Buoy's processes that outlive the cluster daemon"],
            ["PIDs", "au", $"{pids.Length}", .. pids],
            ["TasksMax", "t", $"{ulong.MaxValue}"],
            // At a shutdown they close their connections while the network is still up.
            ["After", "as", "1", "network.target"],
            ["CollectMode", "s", "inactive-or-failed"],
        ];
        using var call = Process.Start(new ProcessStartInfo("busctl",
        [
            "--quiet", "--timeout=2", "call", "org.freedesktop.systemd1", "/org/freedesktop/systemd1",
            "org.freedesktop.systemd1.Manager", "StartTransientUnit", "ssa(sv)a(sa(sv))", scope, "fail",
            $"{properties.Length}", .. properties.SelectMany(static p => p), "0",
        ]) { RedirectStandardError = true })!;
        string errors = call.StandardError.ReadToEnd();
        call.WaitForExit();
        return errors.Trim();
    }
}
