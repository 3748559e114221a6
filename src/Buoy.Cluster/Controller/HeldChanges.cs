namespace Buoy.Cluster.Controller;

/// <summary>
/// Changes that a daemon is asked for in its first moments. It is alone until the others answer, and then it takes
/// their CIB: what it had changed and acknowledged meanwhile would be lost.
/// </summary>
internal sealed class HeldChanges(ControllerDesk desk)
{
    public const string Deadline = "held-changes";

    /// <summary>Members that are there answer within a tenth of this. After it the node is alone indeed.</summary>
    public const int MostMs = 2000;

    private readonly List<ApplyMessage> _held = [];

    /// <summary>Whether changes wait.</summary>
    public bool Any => _held.Count > 0;

    /// <summary>The change waits for <see cref="Release"/>, which is due at <paramref name="until"/>.</summary>
    public void Hold(ApplyMessage change, long until)
    {
        _held.Add(change);
        desk.Deadlines[Deadline] = until;
    }

    /// <summary>Sends what waits, in the order in which it came.</summary>
    public void Release()
    {
        _held.ForEach(desk.Send);
        _held.Clear();
        desk.Deadlines.Remove(Deadline);
    }
}
