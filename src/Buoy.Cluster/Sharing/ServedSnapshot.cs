using Buoy.Agents;
using Buoy.Linux;

namespace Buoy.Cluster.Sharing;

/// <summary>
/// Keeps the files that a balancer serves. Without that, an apply could not go back once they are edited on all online
/// nodes. For <see cref="FileWorker"/>'s thread.
/// </summary>
internal sealed class ServedSnapshot(FileStore store)
{
    private FileList? _seen;
    private string? _digest;

    /// <summary>The loop may read it too.</summary>
    public string? Version { get; private set; }

    /// <summary>Null: the files with that digest were not kept.</summary>
    public string? VersionOf(string? digest) => _digest == digest ? Version : null;

    /// <summary>Throws <see cref="IOException"/>.</summary>
    /// <returns>Whether it has kept new files.</returns>
    public bool Follow(BalancerSetup setup, LocalFiles local, bool withKeys)
    {
        if (_seen?.IsCurrent == true)
        {
            return false;
        }

        _seen = new FileList();
        _seen.Add(setup.LoadedList);
        if (FileList.Read(setup.LoadedList) is not { IsCurrent: true } loaded)
        {
            return false;
        }

        var files = local.PackShared(loaded.Paths, withKeys);

        // An edit while they were read would pass for what has served.
        if (!loaded.IsCurrent)
        {
            return false;
        }

        Version = store.Save(files.ToBytes());
        _digest = $"{loaded.Digest(path => !local.Contains(path)):x}";
        return true;
    }
}
