using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Features.Apply.Sharing;

namespace Buoy.Features.Backups;

/// <summary>
/// The files of a backup that may differ between the nodes on purpose: scripts, and what <c>local-files</c> names.
/// Nothing compares or copies them in a running cluster, and a notify script often names the other node.
/// </summary>
internal sealed class NodeLocalFiles
{
    private readonly Backup _backup;
    private readonly List<LocalFiles> _local;

    /// <summary>
    /// The files that checks and notify scripts name. Such a file can be a script although it has no "#!".
    /// </summary>
    private readonly HashSet<string> _ofCommands;

    public NodeLocalFiles(Backup backup, XElement cib)
    {
        var resources = new CibResources(cib).Primitives.ToList();
        _backup = backup;
        _local = [.. resources.Where(static resource => resource.IsBalancer).Select(NodeDescription.LocalFilesOf)];
        _ofCommands = [.. resources.SelectMany(NamedPaths.OfCommands).Select(backup.Find).OfType<BackupItem>()
            .Select(static item => item.Path)];
        Items = [.. backup.Items.Where(IsOwn)];
    }

    public IReadOnlyList<BackupItem> Items { get; }

    /// <summary>Returns whether <c>local-files</c> matches the path, which need not be in the backup.</summary>
    public bool IsLocal(string path) => _local.Exists(patterns => patterns.Contains(path));

    /// <summary>
    /// Returns the items of which this machine has a different version. A package's unmodified file does not count.
    /// </summary>
    public List<BackupItem> DifferingHere()
    {
        var differing = Items.Where(static item => Path.Exists(item.Path) && !RestorePlan.IsThere(item)).ToList();
        var owners = PackageDatabase.Find(differing.Select(static item => item.Path).Where(File.Exists));
        return differing.FindAll(item => owners.GetValueOrDefault(item.Path)?.IsUnchanged(item.Path) != true);
    }

    private bool IsOwn(BackupItem item) => !item.IsDirectory && (IsLocal(item.Path) || IsScript(item));

    /// <summary>
    /// A link to a script counts as a script. Lua files do not: they belong to the balancer's files, which must be
    /// equal on all nodes.
    /// </summary>
    private bool IsScript(BackupItem item)
    {
        if (_backup.Find(item.Path) is not { Content: { } content } file || Path.GetExtension(file.Path) == ".lua")
        {
            return false;
        }

        bool isText = !content.AsSpan().Contains((byte)0);
        return content.AsSpan().StartsWith("#!"u8) || Path.GetExtension(file.Path) == ".sh"
            || (isText && _ofCommands.Contains(file.Path));
    }
}
