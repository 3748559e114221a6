namespace Buoy.Features.Apply.Sharing;

/// <summary>Copies a version of the balancer's files to a machine that is not a member yet.</summary>
/// <param name="state">The daemon's state directory.</param>
public sealed class JoinFiles(string state)
{
    private readonly FileStore _store = new(Path.Combine(state, "files"));

    /// <summary>Reads a version on the member that has packed it. Throws <see cref="IOException"/>.</summary>
    public byte[] Read(string version) => _store.Load(version);

    /// <summary>Installs a version's files, without removing any. Throws <see cref="IOException"/>.</summary>
    /// <param name="directory">The directory of haproxy.cfg. Outside it, only missing files are written.</param>
    public void Install(byte[] version, string directory, Action<string> log)
    {
        var set = FileSet.Read(version);
        var differing = set.Items.Where(static i => i.Kind != FileKind.Absent && !FilePlan.HasContent(i.Path, i));
        var plan = new FilePlan(set, [directory]);
        var items = differing.ToLookup(i => i is not { Kind: FileKind.File, Content: null }
            && (plan.Obstacle(i.Path) is null || !Path.Exists(i.Path)));
        var installer = new FileInstaller(set with { Items = [.. items[true]] },
            [directory, .. items[true].Select(static i => i.Path)], LocalFiles.None, _store, new FileTools(state))
        {
            Log = log,
        };
        _ = installer.KeepEdits(static _ => false);
        _ = installer.Install();
        foreach (var left in items[false])
        {
            log($"{left.Path} is not as on the other node; copy it yourself");
        }
    }
}
