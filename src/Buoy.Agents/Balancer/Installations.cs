using Buoy.Linux;

namespace Buoy.Agents.Balancer;

/// <summary>
/// The resources whose files an apply is installing and loading on this node. Loading validates the files, so the
/// components that watch the disk wait for it instead of each running their own check. Use it only on the event loop's
/// thread.
/// </summary>
public sealed class Installations
{
    private readonly Dictionary<string, long> _until = [];
    private readonly HashSet<string> _checked = [];

    /// <param name="limitMs">
    /// A time limit, so that an installation that never finishes does not block the checks forever.
    /// </param>
    public void Begin(string resource, int limitMs)
    {
        _until[resource] = EventLoop.Now + limitMs;
        _checked.Remove(resource);
    }

    /// <summary>Records that the installed files have just passed the same check as for a start.</summary>
    public void NoteChecked(string resource) => _checked.Add(resource);

    public void End(string resource) => _until.Remove(resource);

    public bool IsUnderWay(string resource) => EventLoop.Now < _until.GetValueOrDefault(resource);

    public bool IsChecked(string resource) => IsUnderWay(resource) && _checked.Contains(resource);
}
