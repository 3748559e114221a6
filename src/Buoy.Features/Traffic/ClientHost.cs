using System.Text.Json;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Traffic.History;
using Buoy.Features.Traffic.Judging;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic;

/// <summary>Takes the counts of this node's balancers, for the history, the status and the judge of a commit.</summary>
/// <param name="isGoingBack">Whether a resource's last commit is being taken back.</param>
internal sealed class ClientHost(DaemonContext daemon, HistoryHost history, Predicate<string> isGoingBack)
{
    /// <summary>The requests of a commit's judge. A resource follows, and for the second one its terms.</summary>
    public const string Mark = "mark-clients", Judge = "judge-clients";

    /// <summary>The last minutes belong to the failure that is being judged.</summary>
    private const int UsualSeconds = 24 * 3600, RecentSeconds = 120, UsualFreshMs = 3_600_000;

    private const int RecentClientsMs = 600_000;

    private readonly Dictionary<string, ClientLedger> _ledgers = [];
    private readonly FailureWatch _watch = new();
    private TrafficSummary? _usual;
    private long? _usualAskedAt;

    public void OnCounts(string resource, long process, ReadOnlyMemory<byte> body) =>
        daemon.Loop.Contain(HistoryWorker.FaultName, () => Add(resource, process, CountsFrame.Read(body)));

    /// <summary>What this node's clients have got in the last ten minutes.</summary>
    public IEnumerable<ClientResult> Recent() =>
        _ledgers.Values.SelectMany(static ledger => ledger.Since(EventLoop.Now - RecentClientsMs));

    /// <summary>Called once a second.</summary>
    public List<FailingTraffic> Failing()
    {
        long now = EventLoop.Now;
        long seconds = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        if (_watch.IsSuspicious && !(now - _usualAskedAt < UsualFreshMs))
        {
            _usualAskedAt = now;
            history.Sum(new(seconds - UsualSeconds, seconds - RecentSeconds), usual => _usual = usual);
        }

        return _watch.Poll(_usual, since => _ledgers.Values.SelectMany(ledger => ledger.Since(since)), now, seconds);
    }

    /// <summary>Returns null if the request is not for this part.</summary>
    public Task<string>? Serve(string request)
    {
        switch (request.Split(' ', 3))
        {
            case [Mark, var resource]:
                LedgerOf(resource).Mark(EventLoop.Now);
                return Task.FromResult(NodeRequests.Done);
            case [Judge, var resource, var json]:
                var comparison = LedgerOf(resource).Compare(EventLoop.Now);
                return Threads.Run("clients", () =>
                {
                    var terms = JsonSerializer.Deserialize(json, TrafficJson.Default.ClientTerms)!;
                    var verdict = comparison?.Judge(terms) ?? new(IsOpen: false);
                    return NodeRequests.Done + JsonSerializer.Serialize(verdict, TrafficJson.Default.ClientVerdict);
                });
            default:
                return null;
        }
    }

    private void Add(string resource, long process, CountsFrame frame)
    {
        history.Add(frame.Summary);
        var ledger = LedgerOf(resource);
        if (ledger.IsNew(process) && isGoingBack(resource) && ledger.TakeBack())
        {
            _watch.ForgetSince(ledger.MarkedAt);
        }

        if (!ledger.IsTakenBack(process))
        {
            ledger.Add(process, frame.Sample, EventLoop.Now);
            _watch.Add(frame, EventLoop.Now);
        }
    }

    private ClientLedger LedgerOf(string resource) =>
        _ledgers.TryGetValue(resource, out var ledger) ? ledger : _ledgers[resource] = new();
}
