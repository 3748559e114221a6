using Buoy.Cluster.Controller.Validation;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Holds the changes that are requested just after a daemon's start. The daemon is alone until the others respond, and
/// then adopts their CIB, so changes that it had applied and acknowledged meanwhile would be lost.
/// </summary>
internal sealed class DeferredChanges(ControllerContext context, ChangeDryRun trial)
{
    public const string Deadline = "held-changes";

    /// <summary>
    /// The longest wait in ms. Running members respond within a tenth of this, so after it the node really is alone.
    /// </summary>
    public const int MaxMs = 2000;

    /// <summary>
    /// Replaces <see cref="MaxMs"/> while nodes that the CIB names are absent. A busy machine or a switch port that
    /// still blocks can delay them, and they are likely to have the newer CIB.
    /// </summary>
    public const int MaxForKnownMs = 10_000;

    private readonly List<ApplyMessage> _held = [];

    /// <summary>Whether changes wait.</summary>
    public bool Any => _held.Count > 0;

    /// <summary>Holds a change until <see cref="WaitUntil"/> submits it.</summary>
    public void Add(ApplyMessage change) => _held.Add(change);

    /// <summary>Drops a change whose client has disconnected, and so believes that it was not made.</summary>
    public void Forget(long request) => _held.RemoveAll(c => c.RequestId == request);

    /// <summary>Sets the end of the wait. With null the wait is over, and the changes are submitted in order.</summary>
    public void WaitUntil(long? until)
    {
        if (until is not null)
        {
            context.Deadlines[Deadline] = until.Value;
            return;
        }

        _held.ForEach(trial.Submit);
        _held.Clear();
        context.Deadlines.Remove(Deadline);
    }
}
