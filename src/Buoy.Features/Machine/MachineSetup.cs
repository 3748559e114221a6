using Buoy.Linux.Processes;

namespace Buoy.Features.Machine;

/// <summary>
/// The steps of an installation besides writing files: creating accounts, and having systemd reload its units.
/// </summary>
internal static class MachineSetup
{
    /// <summary>
    /// Returns the installed units of HAProxy, Corosync and Pacemaker. Buoy's aliases of the same names are links, and
    /// do not count.
    /// </summary>
    public static IReadOnlyList<string> ForeignUnits() =>
    [
        .. ServiceUnits.Aliases.Select(static a => a.Name).Where(static name =>
            ((string[])["/etc", "/usr/local/lib", "/usr/lib", "/lib"])
            .Any(root => new FileInfo($"{root}/systemd/system/{name}") is { Exists: true, LinkTarget: null })),
    ];

    /// <summary>
    /// Returns whether the link would add an alias to a running unit. systemd can confuse such a unit with the inactive
    /// unit of that name, and then crashes when the unit's process exits.
    /// </summary>
    public static bool WouldRenameRunningUnit(string link, string target) =>
        target.EndsWith(".service", StringComparison.Ordinal) && new FileInfo(link).LinkTarget != target && HasSystemd
        && ShortCommand.Run(["systemctl", "--quiet", "is-active", target], null, 60_000).Status == 0;

    /// <summary>Sets up what is missing, and prints each step. Returns false if a step failed.</summary>
    /// <param name="unitsChanged">Whether systemd must reload its units.</param>
    public static bool Run(bool unitsChanged)
    {
        bool good = true;
        foreach (var account in SystemPrerequisites.Accounts)
        {
            good &= ProcessAccounts.FindGroup(account.Name) is not null
                || Do("install", $"made group {account.Name}", ["groupadd", "--system", account.Name]);
            good &= !account.IsUser || ProcessAccounts.FindUser(account.Name) is not null
                || Do("install", $"made user {account.Name}",
                    ["useradd", "--system", "--gid", account.Name, "--home-dir", account.Home, "--no-create-home",
                        "--shell", "/usr/sbin/nologin", account.Name]);
        }

        good &= !unitsChanged || ReloadUnits("install");
        string[] enabled =
            [.. ForeignUnits().Where(static u => File.Exists($"/etc/systemd/system/multi-user.target.wants/{u}"))
                .Select(Path.GetFileNameWithoutExtension).OfType<string>()];
        if (enabled.Length > 0)
        {
            Console.WriteLine($"before buoy.service is started: systemctl disable --now {string.Join(' ', enabled)}");
        }

        return good;
    }

    /// <summary>Whether systemd runs this machine.</summary>
    public static bool HasSystemd => Directory.Exists("/run/systemd/system");

    /// <summary>Makes systemd reload its units, if it runs. Returns false if that fails.</summary>
    public static bool ReloadUnits(string word) => !HasSystemd
        || Do(word, "systemctl daemon-reload", ["systemctl", "daemon-reload"]);

    /// <summary>Runs a command, and prints what was done or why it failed. Returns whether it succeeded.</summary>
    public static bool Do(string word, string what, string[] command)
    {
        string problem;
        try
        {
            var r = ShortCommand.Run(command, null, 60_000);
            problem = r.Status == 0 ? "" : (r.Output + r.Errors).Trim();
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            problem = e.Message;
        }

        if (problem.Length == 0)
        {
            Console.WriteLine(what);
            return true;
        }

        Console.Error.WriteLine($"buoy {word}: {string.Join(' ', command)}: {problem}");
        return false;
    }

    /// <summary>Whether Buoy is installed without its balancer, as by the package buoy-cluster.</summary>
    public static bool HasOnlyCluster => HasUnit("buoy.service") && !HasUnit("buoy-balancer.service");

    private static bool HasUnit(string name) => Array.Exists(
        ["/usr", "/usr/local", $"{Path.GetDirectoryName(Environment.ProcessPath)}/.."],
        prefix => File.Exists($"{prefix}/lib/systemd/system/{name}"));
}
