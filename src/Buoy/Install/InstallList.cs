using Buoy.Composition;
using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;
using Buoy.Features.Machine;

namespace Buoy.Install;

/// <summary>
/// Every file, link and directory of an installation. <c>buoy install</c>, <c>buoy uninstall</c> and the packages all
/// use this list.
/// </summary>
internal static class InstallList
{
    /// <summary>The target of the links in sbin. It is relative, so it works wherever the prefix is mounted.</summary>
    public const string LinkTarget = "../bin/buoy";

    /// <summary>The list for one prefix.</summary>
    /// <param name="prefix">Where the program will run from.</param>
    /// <param name="part">The programs that Buoy replaces.</param>
    /// <param name="onCorosync">Whether the daemon's unit uses the corosync that runs on the node.</param>
    /// <param name="rivals">Units of the replaced programs that stay on the machine.</param>
    public static IReadOnlyList<InstallItem> All(
        string prefix, InstallPart part, bool onCorosync, IReadOnlyList<string> rivals) =>
    [
        new($"{prefix}/bin/buoy", ItemKind.Program),
        .. Names(part).Select(n => new InstallItem($"{prefix}/sbin/{n}", ItemKind.Link, LinkTarget)),
        // pcs asks the daemons for their options at this path.
        .. Names(part).Where(static n => n.StartsWith("pacemaker-", StringComparison.Ordinal))
            .Select(n => new InstallItem($"{prefix}/lib/pacemaker/{n}", ItemKind.Link, "../" + LinkTarget)),
        .. ServiceUnits.Aliases.Where(a => (part & a.Part) != 0 && !rivals.Contains(a.Name)
                && !(onCorosync && a.Name == "corosync.service"))
            .Select(a => new InstallItem($"{prefix}/lib/systemd/system/{a.Name}", ItemKind.Link, a.Unit)),
        .. ServiceUnits.All(prefix, onCorosync, rivals).Where(u => (part & u.Part) != 0)
            .Select(u => new InstallItem($"{prefix}/lib/systemd/system/{u.Name}", ItemKind.File, u.Text)),
        new($"{prefix}/lib/sysusers.d/buoy.conf", ItemKind.File, SystemPrerequisites.SysusersText),
        new($"{prefix}/lib/tmpfiles.d/buoy.conf", ItemKind.File, SystemPrerequisites.TmpfilesText(part)),
        .. Completions.All(prefix, part),
        .. ManPages.All($"{prefix}/share/man", part),
        .. ExampleFiles.All().Select(f =>
            new InstallItem($"{prefix}/share/doc/buoy/examples/{f.Name}", ItemKind.File, f.Text)),
        .. ErrorPages($"{prefix}/share/buoy/errors", ItemKind.File),
        .. part.HasFlag(InstallPart.Balancer) ? ErrorPages("/etc/haproxy/errors", ItemKind.Configuration) : [],
        .. LogrotateFiles(prefix, part),
        .. SystemPrerequisites.Directories(part).Where(f => !f.Path.StartsWith("/run/", StringComparison.Ordinal))
            .Select(f => new InstallItem(f.Path, ItemKind.Folder)),
    ];

    /// <summary>The names of the programs of HAProxy, Corosync, Pacemaker and crmsh that a part acts as.</summary>
    public static IEnumerable<string> Names(InstallPart part) => Commands.Names.Where(n =>
        part.HasFlag(n == "haproxy" ? InstallPart.Balancer : InstallPart.Cluster));

    private static InstallItem[] LogrotateFiles(string prefix, InstallPart part)
    {
        if (!part.HasFlag(InstallPart.Cluster))
        {
            return [];
        }

        return [new("/etc/logrotate.d/corosync", ItemKind.Configuration, SystemPrerequisites.LogrotateText(prefix))];
    }

    private static IEnumerable<InstallItem> ErrorPages(string directory, ItemKind kind) =>
        LabErrorPages.All.Select(p => new InstallItem($"{directory}/{p.Code}.http", kind, p.Text));
}
