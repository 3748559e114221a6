using Buoy.Linux.Processes;

namespace Buoy.Features.Backups;

/// <summary>The commands that bring a backup's configuration back on a cluster that keeps running.</summary>
internal static class UndoAdvice
{
    private const string BalancerDirectory = "/etc/haproxy";

    /// <param name="differences">
    /// The parts that differ from the backup. Files that <c>buoy apply</c> does not copy get a separate command.
    /// </param>
    public static string For(Backup backup, string path, IEnumerable<string> differences)
    {
        var local = backup.Items.Select(static item => item.Path).Where(backup.NodeLocal.IsLocal)
            .Union(backup.NodeLocal.Items.Select(static item => item.Path)).ToList();

        // Corosync's files are left out: they need a restart, and therefore a restore of the whole backup.
        var outside = differences.Where(Path.IsPathRooted).Except(local).Select(backup.Find)
            .Where(static item => item?.Content is not null).Select(static item => item!.Path)
            .Where(static file => !LinkPath.IsWithin(file, BalancerDirectory))
            .Where(static file => !LinkPath.IsWithin(file, "/etc/corosync")).Select(Member).ToList();

        // In an archive that was packed again, the names begin with "./".
        string archive = path == BackupCommand.StandardStream ? "FILE" : ShellWord.Quote(path);
        string unpack = $"tar -xzf {archive} -C / --no-anchored --no-overwrite-dir";
        string first = outside is [] ? "" : $" run this on every node:\n    {unpack} {string.Join(' ', outside)}\nThen";
        string excluded = string.Concat(local.Where(static file => LinkPath.IsWithin(file, BalancerDirectory))
            .Select(static file => $" --exclude {Member(file)}"));
        string own = string.Join(' ', differences.Intersect(local).Select(Member));
        string onOrigin = "";
        if (own != "")
        {
            string origin = backup.Origin?.Name ?? "the node that made the backup";
            onOrigin = $"\nOnly on {origin}, for its own files: {unpack} {own}";
        }

        return $"""
            To undo a mistake on the running cluster,{first} run these on a node that serves:
                buoy restore --print-cib {archive} >earlier.xml
                cibadmin --replace --scope configuration --xml-file earlier.xml
                {unpack}{excluded} {Member(BalancerDirectory)} && buoy apply{onOrigin}
            To return to the whole backup, stop the daemons of all nodes, and then restore each with --force.
            If the nodes' files differ on purpose, keep the other daemons stopped during each restore.
            """;
    }

    private static string Member(string path) => ShellWord.Quote(path.TrimStart('/'));
}
