using System.Globalization;
using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>Tools that wait until the cluster is idle, as <c>crm --wait</c> does.</summary>
internal sealed class IdleWaiters(ControllerContext context, ViewState state)
{
    public const string Deadline = "waiters";

    private readonly List<(long RequestId, long DueMs)> _waiters = [];

    public void Ask(long id, ControlRequest r)
    {
        const double DefaultSeconds = 60;
        string? text = r.Arguments.GetValueOrDefault("timeout");
        double seconds = DefaultSeconds;
        if (text is not null && (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out seconds)
            || seconds is < 0 or > 1_000_000 || double.IsNaN(seconds)))
        {
            context.Refuse(id, ControlStatus.Usage, $"timeout is '{text}', expected seconds");
            return;
        }

        if (state.Idle)
        {
            context.Respond(id);
            return;
        }

        _waiters.Add((id, context.Now.Ms + (long)(seconds * 1000)));
        context.SetDeadline(Deadline, _waiters.Min(w => w.DueMs));
    }

    /// <summary>The tool has closed its connection.</summary>
    public void Forget(long request) => _waiters.RemoveAll(w => w.RequestId == request);

    public void OnIdle()
    {
        foreach (var (request, _) in _waiters)
        {
            context.Respond(request);
        }

        _waiters.Clear();
        context.Deadlines.Remove(Deadline);
    }

    public void OnDeadline()
    {
        foreach (var (request, _) in _waiters.Where(w => w.DueMs <= context.Now.Ms))
        {
            context.Refuse(request, ControlStatus.Timeout, "the cluster was not idle in time");
        }

        _waiters.RemoveAll(w => w.DueMs <= context.Now.Ms);
        if (_waiters.Count > 0)
        {
            context.SetDeadline(Deadline, _waiters.Min(w => w.DueMs));
        }
    }
}
