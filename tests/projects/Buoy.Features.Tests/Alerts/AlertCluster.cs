using Buoy.Control;
using Buoy.Features.Alerts.Planning;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Tests;

/// <summary>Three nodes' planners and one recipient, on virtual time. Deliveries take no time.</summary>
internal sealed class AlertCluster
{
    public const int Step = 5;

    private const long Epoch = 1_800_000_000;

    private readonly Dictionary<uint, AlertPlanner> _planners = [];
    private readonly Dictionary<uint, Dictionary<uint, NodeAlerts>> _reports = [];
    private uint[][] _partitions = [];

    public AlertCluster(string kind = RecipientKind.Webhook)
    {
        foreach (uint node in (uint[])[1, 2, 3])
        {
            _reports[node] = [];
            _planners[node] = new(node, _reports[node]);
            _planners[node].OnBook(AlertBook.Empty with { Recipients = [new("a", kind, "https://chat.test/", Epoch)] });
        }

        Split([1, 2, 3]);
    }

    public long Seconds { get; private set; }

    public List<(long At, uint Node, AlertDelivery Delivery)> Got { get; } = [];

    public List<Incident> Incidents { get; } = [];

    /// <summary>The nodes whose deliveries fail.</summary>
    public HashSet<uint> Failing { get; } = [];

    public TimeSpan RetryAfter { get; set; }

    public int Attempts { get; private set; }

    public IEnumerable<string> Messages => Got.Select(static got => string.Join(' ', got.Delivery.Status.Marks));

    public AlertReport Report => _planners[_partitions[0][0]].Report(static node => $"lb{node}")!;

    /// <summary>By how much the clock of one member is ahead of the cluster's time.</summary>
    public long OtherClockError { get; set; }

    private long Error { get; set; }

    private AlertTime Now =>
        new(Seconds * 1000, Epoch + Seconds + Error) { OtherClocks = [Epoch + Seconds + Error + OtherClockError] };

    /// <param name="marks">Reasons and "critical", separated by spaces.</param>
    public static StatusSample Status(string marks)
    {
        string[] words = marks.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var state = words.Length == 0 ? ServiceState.Ok : ServiceState.Warning;
        if (words.Contains(StatusSample.CriticalMark))
        {
            state = ServiceState.Critical;
        }

        var reasons = words.Except([StatusSample.CriticalMark]);
        var summary = new ServiceSummary(state, marks)
        {
            Served = state != ServiceState.Critical,
            Problems = [.. reasons.Select(reason => new ServiceProblem(state, reason, null, reason))],
        };
        return new("site", summary, [summary.FirstLine()], static () => "{}");
    }

    /// <summary>A node that is in no partition is off. Each lists its oldest member first.</summary>
    public void Split(params uint[][] partitions)
    {
        foreach (uint[] members in partitions)
        {
            foreach (uint node in members)
            {
                uint[] before = Array.Find(_partitions, other => other.Contains(node)) ?? [];
                before.Except(members).ToList().ForEach(left => _reports[node].Remove(left));
                _planners[node].OnView(members, [.. before.Except(members)], Now);
            }

            var records = members.SelectMany(node => _planners[node].Book.Records).GroupBy(static entry => entry.Node)
                .Select(static same => same.MaxBy(static entry => entry.Record.Serial)).ToList();
            Change(members, book => book with { Records = records });
        }

        _partitions = partitions;
    }

    public void Mute(long seconds) => Change([.. _planners.Keys], b => b with { MutedUntil = Now.Seconds + seconds });

    public void Crash() => Incidents.Add(
        new($"crash {Incidents.Count}", DateTimeOffset.FromUnixTimeSeconds(Now.Seconds + OtherClockError), "a crash"));

    /// <summary>The cluster's time jumps.</summary>
    public AlertCluster Jump(long seconds)
    {
        Error += seconds;
        _planners.Values.ToList().ForEach(planner => planner.OnJump(seconds));
        return this;
    }

    public AlertCluster Run(string marks, int seconds)
    {
        var status = Status(marks) with { Incidents = [.. Incidents] };
        for (long end = Seconds + seconds; Seconds < end; Seconds += Step)
        {
            foreach (uint[] members in _partitions)
            {
                // All decide before any result is known, as they do when a delivery takes time.
                var due = members.SelectMany(n => _planners[n].OnSample(status, Now).Select(d => (n, d))).ToList();
                due.ForEach(entry => Deliver(members, entry.n, entry.d));
            }
        }

        return this;
    }

    private void Deliver(uint[] members, uint node, AlertDelivery delivery)
    {
        Attempts++;
        string? error = Failing.Contains(node) ? "status 500" : null;
        if (error is null)
        {
            Got.Add((Seconds, node, delivery));
        }

        if (_planners[node].OnResult(delivery, error, Now, RetryAfter) is not { } record)
        {
            Change(members, static book => book);
            return;
        }

        Change(members, book => book with { Records = [.. book.Records.Where(e => e.Node != node), (node, record)] });
    }

    private void Change(uint[] members, Func<AlertBook, AlertBook> change)
    {
        Array.ForEach(members, node => _planners[node].OnBook(change(_planners[node].Book)));
        foreach (var (from, to) in members.SelectMany(from => members.Except([from]).Select(to => (from, to))))
        {
            _reports[to][from] = new(_planners[from].Own);
        }
    }
}
