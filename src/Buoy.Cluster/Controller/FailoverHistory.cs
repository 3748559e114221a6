using Buoy.Cib;
using Buoy.Control;
using Buoy.Membership;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Controller;

/// <summary>One record per failover: opened by its first sign, closed when the cluster is idle again.</summary>
internal sealed class FailoverHistory(ControllerContext context)
{
    private const int MaxRecords = 64;
    private const int MaxSteps = 64;

    /// <summary>
    /// A step that is seen up to this many ms after the cluster became idle still belongs to the failover.
    /// </summary>
    private const int LateStepMs = 10_000;
    private readonly List<FailoverRecord> _records = [];

    /// <summary>
    /// Outages that wait for their record to be opened, because an early takeover happens before the membership
    /// changes.
    /// </summary>
    private readonly SortedDictionary<string, OutageSeen> _outages = new(StringComparer.Ordinal);
    private long _views;
    private long _failovers;
    private double _failoverMs;
    private OpenedRecord? _open;
    private (string Cause, double AtMs)? _change;

    /// <summary>The record closed last, and until when a client's first response still belongs to it.</summary>
    private (OpenedRecord Record, long Until)? _closed;

    /// <summary>The numbers of views and failovers, and the total failover time, since this daemon started.</summary>
    public IEnumerable<KeyValuePair<string, long>> Counters =>
    [
        new("cluster.views", _views), new("cluster.failovers", _failovers),
        new("cluster.failover-ms", (long)_failoverMs),
    ];

    public FailoverRecord? Last => _records.Count > 0 ? _records[^1] : null;

    /// <summary>Whether a failover is under way, or was just now.</summary>
    public bool IsRecording(long nowMs) => _open is not null || nowMs < _closed?.Until;

    /// <summary>The records, oldest first.</summary>
    public IReadOnlyList<FailoverRecord> All => _records;

    public void NoteOutage(OutageSeen outage) => _outages[outage.Resource] = outage;

    /// <summary>
    /// Records an early takeover that was undone before the token was lost. It changes no view, and would otherwise be
    /// in no record.
    /// </summary>
    public void OnGivenBack(string resource)
    {
        if (_open is not { Tentative: false } && _outages.Remove(resource, out var outage)
            && context.Now.Ms - outage.EndedMs < AddressTimes.DecideMs)
        {
            context.Send(StepOf(outage) with
            {
                Cause = $"the active node was out of contact: {context.NodeName} took over until it returned",
            });
        }
    }

    /// <summary>Opens a record if a member has left the view.</summary>
    public void OnView(ClusterView view)
    {
        _views++;
        if (view.Left.Count == 0 || _views == 1)
        {
            return;
        }

        var causes = view.Left.Select(id =>
        {
            var node = StatusWriter.FindNode(context.Cib.Status, ControllerContext.NodeKey(id));
            bool told = (string?)node?.Attribute("expected") == "down";
            return $"{node?.NodeName ?? ControllerContext.NodeKey(id)} {(told ? "left" : PeerTexts.WasLost)}";
        });
        Open(string.Join(", ", causes), view.FirstSign, tentative: false);
        Step(PeerTexts.ViewInstalled);
    }

    /// <summary>
    /// Opens a record for an event that may start a failover. It is dropped if the scheduler finds nothing to do.
    /// </summary>
    public void OpenTentative(string cause) => Open(cause, context.Now.ExactMs, tentative: true);

    /// <summary>Attributes change often, so one is the cause of a failover only if a resource is stopped.</summary>
    public void OnAttributeChanged(string cause) => _change ??= (cause, context.Now.ExactMs);

    public void OnScheduled(bool isStop)
    {
        if (isStop && _open is null && _change is (string cause, double atMs))
        {
            Open(cause, atMs, tentative: true);
        }

        if (_open is { Scheduled: false } open)
        {
            open.Scheduled = true;
            Add(open, PeerTexts.Scheduled);
        }
    }

    public void Step(string what)
    {
        if (_open is not null)
        {
            Add(_open, what);
        }
    }

    /// <summary>Adds a step that a member reported, unless the record already has it.</summary>
    public void NoteStep(StepMessage step)
    {
        OpenedRecord? record;
        if (step.Cause is { } cause)
        {
            record = Undone(cause, context.Now.ExactMs - (step.AgoMs ?? 0) - (step.OutageMs ?? 0));
        }
        else
        {
            record = _open ?? (context.Now.Ms < _closed?.Until ? _closed.Value.Record : null);
        }

        if (record?.Steps.Exists(s => s.What == step.What) == false)
        {
            Add(record, step.What, step.AgoMs ?? 0, step.OutageMs);
        }
    }

    public void Close()
    {
        if (_open is { } o && (!o.Tentative || o.Scheduled))
        {
            Step(PeerTexts.Idle);
            Keep(o, LateStepMs);
            foreach (var outage in _outages.Values.Where(each => each.EndedMs > o.FirstSignMs - LateStepMs))
            {
                context.Send(StepOf(outage));
            }

            _outages.Clear();
        }

        _open = null;
        _change = null;
    }

    /// <param name="cause">What happened.</param>
    /// <param name="firstSignMs">Monotonic ms of its first sign.</param>
    /// <param name="tentative">The record is dropped if the scheduler finds nothing to do.</param>
    private void Open(string cause, double firstSignMs, bool tentative)
    {
        if (_open is { Tentative: false } || (_open is not null && tentative))
        {
            Step(cause);
            return;
        }

        _open = Begin(cause, firstSignMs, tentative);
    }

    private OpenedRecord Begin(string cause, double firstSignMs, bool tentative) => new(
        context.Now.Wall - TimeSpan.FromMilliseconds(Math.Max(0, context.Now.ExactMs - firstSignMs)), cause,
        firstSignMs,
        tentative);

    private StepMessage StepOf(OutageSeen outage) =>
        new($"{outage.Resource} answered", context.Now.Ms - outage.EndedMs, outage.EndedMs - outage.BeganMs);

    /// <summary>
    /// Returns the record for a takeover that was undone. All floating IPs that were taken over during the same stall
    /// share one record.
    /// </summary>
    private OpenedRecord Undone(string cause, double firstSignMs)
    {
        if (_closed?.Record is { } last && last.Cause == cause
            && firstSignMs < last.FirstSignMs + last.Steps[^1].Milliseconds)
        {
            return last;
        }

        var record = Begin(cause, firstSignMs, tentative: false);
        Add(record, "given back");
        Keep(record, lateMs: 0);
        return record;
    }

    private void Keep(OpenedRecord o, int lateMs)
    {
        _failovers++;
        _failoverMs += context.Now.ExactMs - o.FirstSignMs;
        _closed = (o, context.Now.Ms + lateMs);
        _records.Add(new FailoverRecord { At = o.At, Cause = o.Cause, Steps = o.Steps });
        if (_records.Count > MaxRecords)
        {
            _records.RemoveAt(0);
        }
    }

    private void Add(OpenedRecord record, string what, long agoMs = 0, long? outageMs = null)
    {
        if (record.Steps.Count < MaxSteps)
        {
            double at = Math.Round(Math.Max(0, context.Now.ExactMs - agoMs - record.FirstSignMs), 1);
            record.Steps.Insert(
                record.Steps.FindLastIndex(s => s.Milliseconds <= at) + 1, new FailoverStep(what, at, outageMs));
        }
    }

    private sealed record OpenedRecord(DateTimeOffset At, string Cause, double FirstSignMs, bool Tentative)
    {
        public List<FailoverStep> Steps { get; } = [];
        public bool Scheduled { get; set; }
    }
}
