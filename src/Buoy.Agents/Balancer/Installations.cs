using Buoy.Linux;

namespace Buoy.Agents.Balancer;

/// <summary>
/// The resources whose files an apply is installing and loading on this node. That load judges the files, so those who
/// follow the disk wait for it, and do not each run a check of their own. For the loop's thread.
/// </summary>
public sealed class Installations
{
    private readonly Dictionary<string, long> _until = [], _expectedUntil = [];
    private readonly HashSet<string> _checked = [];

    /// <summary>An apply is checking the files, and may install them within this time. 0: it will not.</summary>
    public void Expect(string resource, int withinMs) => _expectedUntil[resource] = EventLoop.Now + withinMs;

    /// <param name="limitMs">An installation that never ends must not stop the checks for ever.</param>
    public void Begin(string resource, int limitMs)
    {
        _until[resource] = EventLoop.Now + limitMs;
        _expectedUntil.Remove(resource);
        _checked.Remove(resource);
    }

    /// <summary>The installed files have just passed the check of a start.</summary>
    public void NoteChecked(string resource) => _checked.Add(resource);

    public void End(string resource) => _until.Remove(resource);

    public bool IsUnderWay(string resource) => EventLoop.Now < _until.GetValueOrDefault(resource);

    public bool IsExpectedOrUnderWay(string resource) =>
        EventLoop.Now < _expectedUntil.GetValueOrDefault(resource) || IsUnderWay(resource);

    public bool IsChecked(string resource) => IsUnderWay(resource) && _checked.Contains(resource);
}
