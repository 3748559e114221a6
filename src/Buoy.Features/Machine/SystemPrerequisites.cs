using System.Text;
using Buoy.Linux.Processes;

namespace Buoy.Features.Machine;

/// <summary>
/// The accounts and directories that the packages of HAProxy, Corosync and Pacemaker create, and that configurations
/// written for them expect. They are available as data and as systemd's configuration files.
/// </summary>
internal static class SystemPrerequisites
{
    private const string Home = "/var/lib/haproxy";

    /// <summary>A system user or group; a user has a group of its own name.</summary>
    public sealed record Account(bool IsUser, string Name, string Description, string Home);

    /// <summary>A directory with its mode and owner (both user and group), and the part that needs it.</summary>
    public sealed record RequiredDirectory(string Path, string Mode, string Owner, InstallPart Part);

    /// <summary>The members of haclient may use the cluster's tools. The balancer runs as the user haproxy.</summary>
    public static IReadOnlyList<Account> Accounts { get; } =
    [
        new(false, "haclient", "", ""),
        new(false, Control.ControlPaths.ReaderGroup, "", ""),
        new(true, "haproxy", "load balancer", Home),
    ];

    private static readonly RequiredDirectory[] AllDirectories =
    [
        new("/etc/corosync", "0755", "root", InstallPart.Cluster),
        new("/etc/corosync/uidgid.d", "0755", "root", InstallPart.Cluster),
        new("/etc/haproxy", "0755", "root", InstallPart.All),
        new(Home, "0755", "root", InstallPart.Balancer),
        new("/var/lib/buoy", "0755", "root", InstallPart.Cluster),
        new("/var/log/corosync", "0755", "root", InstallPart.Cluster),
        new("/run/haproxy", "2775", "haproxy", InstallPart.Balancer),
    ];

    /// <summary>The directories that a part needs.</summary>
    public static IEnumerable<RequiredDirectory> Directories(InstallPart part) =>
        AllDirectories.Where(f => (f.Part & part) != 0);

    /// <summary>The accounts in the format of sysusers.d(5).</summary>
    public static string SysusersText
    {
        get
        {
            var text = new StringBuilder(
                "# haclient: who may use the cluster's tools. haproxy: whom the load balancer runs as.\n");
            foreach (var a in Accounts)
            {
                text.Append(a.IsUser ? $"u {a.Name} - \"{a.Description}\" {a.Home} /usr/sbin/nologin\n"
                    : $"g {a.Name} -\n");
            }

            return text.ToString();
        }
    }

    /// <summary>
    /// The directories in the format of tmpfiles.d(5). It is needed because /run is empty after each boot, and on some
    /// machines /var is too.
    /// </summary>
    public static string TmpfilesText(InstallPart part) => string.Concat(
        Directories(part).Select(f => $"d {f.Path} {f.Mode} {f.Owner} {f.Owner} -\n"));

    /// <summary>The configuration for logrotate(8), which makes the daemon reopen its log.</summary>
    public static string LogrotateText(string prefix) => $$"""
        /var/log/corosync/*.log {
            weekly
            rotate 8
            maxsize 50M
            create 0640
            missingok
            notifempty
            compress
            delaycompress
            postrotate
                {{ShellWord.Quote(prefix)}}/bin/buoy corosync-cfgtool -L >/dev/null 2>&1 || true
            endscript
        }

        """;
}
