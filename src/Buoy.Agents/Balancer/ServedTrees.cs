using System.Collections.Concurrent;
using System.Globalization;
using Buoy.Linux.Files;

namespace Buoy.Agents.Balancer;

/// <param name="Commit">The id of the commit that it belongs to, or 0 for what a first start has loaded.</param>
/// <param name="Tree">The name of a <see cref="FileTree"/>.</param>
public sealed record ServedPointer(long Commit, string Tree);

/// <summary>
/// Knows which <see cref="FileTree"/> each resource's balancers load on this node. On the disk that is the name of an
/// empty file, because a rename works on a full disk. The value in memory counts, so a way back waits for no disk.
/// </summary>
/// <param name="directory">Has a directory for each resource.</param>
public sealed class ServedTrees(string directory)
{
    public const string IndexEnd = ".tree";

    private const string PointerStart = "at.", NamesFile = "names-1";

    private readonly ConcurrentDictionary<string, ServedPointer?> _pointers = [];

    /// <summary>Null if the resource has never started here, so that its balancer loads the disk.</summary>
    public ServedPointer? this[string resource]
    {
        get => _pointers.GetOrAdd(BalancerContext.NameOf(resource), Read);
        set => _pointers[BalancerContext.NameOf(resource)] = value;
    }

    public static ServedTrees In(string stateDirectory) => new(Path.Combine(stateDirectory, "files", "served"));

    /// <summary>Returns the names of the resources that have a directory.</summary>
    public IEnumerable<string> Stored() => (Directory.Exists(directory) ? Directory.GetDirectories(directory) : [])
        .Select(static path => Uri.UnescapeDataString(Path.GetFileName(path)));

    public string DirectoryOf(string resource) =>
        Path.Combine(directory, Uri.EscapeDataString(BalancerContext.NameOf(resource)));

    public string IndexOf(string resource, string tree) =>
        Path.Combine(DirectoryOf(resource), Path.GetFileName(tree) + IndexEnd);

    /// <summary>Returns the index of the tree in use, or null if there is none.</summary>
    public string? IndexOf(string resource) => this[resource] is { } pointer ? IndexOf(resource, pointer.Tree) : null;

    /// <summary>Makes a process that starts with this environment load the resource's tree, if it has one.</summary>
    public void Use(string resource, IDictionary<string, string> environment)
    {
        environment[ReferencedFiles.NamesVariable] = Path.Combine(DirectoryOf(resource), NamesFile);
        if (IndexOf(resource) is { } index)
        {
            environment[ReferencedFiles.StagingVariable] = index;
        }
    }

    /// <summary>Brings the pointer to the disk. It may block, and throws <see cref="IOException"/>.</summary>
    public void Flush(string resource)
    {
        string[] stored = PointerFiles(resource);
        if (this[resource] is not { } pointer)
        {
            Array.ForEach(stored, File.Delete);
            return;
        }

        string path = Path.Combine(DirectoryOf(resource), $"{PointerStart}{pointer.Commit}.{pointer.Tree}");
        if (stored is [])
        {
            File.WriteAllBytes(path, []);
        }
        else if (stored[0] != path)
        {
            File.Move(stored[0], path, overwrite: true);
        }

        DirectorySync.Sync(DirectoryOf(resource));
    }

    private string[] PointerFiles(string resource) =>
        Directory.Exists(DirectoryOf(resource)) ? Directory.GetFiles(DirectoryOf(resource), PointerStart + "*") : [];

    private ServedPointer? Read(string resource)
    {
        if (PointerFiles(resource) is [var path, ..] && Path.GetFileName(path).Split('.') is [_, var number, var tree]
            && long.TryParse(number, CultureInfo.InvariantCulture, out long commit))
        {
            return new(commit, tree);
        }

        return null;
    }
}
