using Buoy.Linux;

namespace Buoy.Agents.Balancer;

/// <summary>
/// The resources whose files an apply is installing and loading on this node. Loading validates the files, so the
/// components that watch the disk wait for it instead of each running their own check. Use it only on the event loop's
/// thread.
/// </summary>
public sealed class Installations
{
    private readonly Dictionary<string, long> _until = [], _expectedUntil = [];
    private readonly HashSet<string> _checked = [];

    /// <summary>
    /// Records that an apply is checking the files, and may install them within this time. A time of 0 means that it
    /// will not.
    /// </summary>
    public void Expect(string resource, int withinMs) => _expectedUntil[resource] = EventLoop.Now + withinMs;

    /// <param name="limitMs">
    /// A time limit, so that an installation that never finishes does not block the checks forever.
    /// </param>
    public void Begin(string resource, int limitMs)
    {
        _until[resource] = EventLoop.Now + limitMs;
        _expectedUntil.Remove(resource);
        _checked.Remove(resource);
    }

    /// <summary>Records that the installed files have just passed the same check as for a start.</summary>
    public void NoteChecked(string resource) => _checked.Add(resource);

    public void End(string resource) => _until.Remove(resource);

    public bool IsUnderWay(string resource) => EventLoop.Now < _until.GetValueOrDefault(resource);

    public bool IsExpectedOrUnderWay(string resource) =>
        EventLoop.Now < _expectedUntil.GetValueOrDefault(resource) || IsUnderWay(resource);

    public bool IsChecked(string resource) => IsUnderWay(resource) && _checked.Contains(resource);
}
