using Buoy.Cluster.Controller.Validation;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Changes that a daemon is asked for in its first moments. It is alone until the others answer, and then it takes
/// their CIB: what it had changed and acknowledged meanwhile would be lost.
/// </summary>
internal sealed class DeferredChanges(ControllerContext context, ChangeDryRun trial)
{
    public const string Deadline = "held-changes";

    /// <summary>Members that are there answer within a tenth of this. After it the node is alone indeed.</summary>
    public const int MaxMs = 2000;

    /// <summary>
    /// Instead of <see cref="MaxMs"/> while nodes that the CIB names are away: a busy machine or a port that a switch
    /// still blocks makes them late, and they are likely to have the newer CIB.
    /// </summary>
    public const int MaxForKnownMs = 10_000;

    private readonly List<ApplyMessage> _held = [];
    private int _madeWithoutQuorum;

    /// <summary>Whether changes wait.</summary>
    public bool Any => _held.Count > 0;

    /// <summary>The change goes out with <see cref="WaitUntil"/>.</summary>
    public void Add(ApplyMessage change) => _held.Add(change);

    /// <summary>Who asked has given up, and believes that the change is not made.</summary>
    public void Forget(long request) => _held.RemoveAll(c => c.RequestId == request);

    /// <summary>Sets the end of the wait. Null: it is over, and the changes go out in their order.</summary>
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

    /// <summary>A change that was asked for here has been made, though the quorum is missing.</summary>
    public void MadeWithoutQuorum() => _madeWithoutQuorum++;

    /// <summary>A view is agreed on. If another node's configuration replaces this node's, the log warns.</summary>
    public void Met(string? replacedBy, bool quorate)
    {
        if (replacedBy is not null && _madeWithoutQuorum > 0)
        {
            context.Log(
                LogTopic.Problem, $"the configuration of {replacedBy} replaces this node's, and changes made here "
                + $"without quorum ({_madeWithoutQuorum}) may be lost: look for them in crm configure show");
        }

        if (replacedBy is not null || quorate)
        {
            _madeWithoutQuorum = 0;
        }
    }
}
