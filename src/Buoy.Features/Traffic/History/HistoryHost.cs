using System.Text.Json;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Metrics.Traffic;
using Buoy.Replication;

namespace Buoy.Features.Traffic.History;

/// <summary>Keeps what this node's clients have got in each minute, and answers for all nodes.</summary>
internal sealed class HistoryHost : IDaemonPart, IDisposable
{
    private const int TickMs = 1000;

    private readonly DaemonContext _daemon;
    private readonly HistoryWorker _worker;
    private readonly HistoryExchange _exchange;
    private readonly Func<IReadOnlyCollection<string>> _serving;

    /// <summary>Since the daemon's start, for the metrics.</summary>
    private readonly TrafficSummary _totals = new();
    private TrafficSummary _unsaved = new();
    private EventLoop.LoopTimer _timer;
    private long _second = Now;
    private bool _servesHere, _hasServedHere;

    /// <param name="serving">Returns the nodes that have a floating IP and a built-in balancer.</param>
    public HistoryHost(
        DaemonContext daemon, ReplicaHub hub, Func<IReadOnlyCollection<string>> serving, Func<bool> hasBalancer)
    {
        _daemon = daemon;
        _serving = serving;
        string path = Path.Combine(daemon.StateDirectory, "traffic.db");
        _worker = new(daemon.Loop, path, text => Log.Traffic(daemon.Logger, text));
        _exchange = new(daemon.Loop, hub, _worker) { FlushOwn = Flush, IsWanted = hasBalancer };
        _timer = daemon.Loop.ScheduleAligned(TickMs, Tick);
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    public void Add(TrafficSummary counts)
    {
        _unsaved.AddCountsOf(counts);
        _totals.AddCountsOf(counts);
    }

    /// <summary>Calls back with the sum of a time, which is empty if the store fails.</summary>
    public void Sum(TimeRange range, Action<TrafficSummary> done) =>
        _worker.Run(store => new HistoryReader(store, Now).Sum(range, withServers: true), done, _ => done(new()));

    public bool Serve(long id, ControlRequest request)
    {
        switch (request.Command)
        {
            case ControlCommand.Traffic:
                Answer(request, response => _daemon.Respond(id, response));
                return true;
            case ControlCommand.TrafficTotals:
                _daemon.Respond(id, new(ControlStatus.Ok, Convert.ToBase64String(TrafficMetrics.Pack(_totals))));
                return true;
            default:
                return false;
        }
    }

    public void Dispose()
    {
        _timer.Cancel();
        _exchange.Dispose();
        Flush(static () => { });
        _worker.Dispose();
    }

    private void Answer(ControlRequest request, Action<ControlResponse> respond)
    {
        TrafficQuery? query = null;
        try
        {
            query = JsonSerializer.Deserialize(request.Body ?? "", TrafficJson.Default.TrafficQuery);
        }
        catch (JsonException)
        {
            // It is refused below.
        }

        if (query is null)
        {
            respond(new(ControlStatus.Usage, "", "the request has no query"));
            return;
        }

        string Read(TrafficStore store)
        {
            // This fails while records cannot be written. Their time would read as an outage.
            store.Put([]);
            var answer = new HistoryReader(store, Now).Answer(query);
            return JsonSerializer.Serialize(answer, TrafficJson.Default.TrafficAnswer);
        }

        _exchange.FlushAll(() => _worker.Run(Read,
            json => respond(new(ControlStatus.Ok, json)),
            problem => respond(new(ControlStatus.Error, "", $"this node cannot keep its history, {problem}"))));
    }

    private void Tick()
    {
        _timer = _daemon.Loop.ScheduleAligned(TickMs, Tick);
        _daemon.Loop.Contain(HistoryWorker.FaultName, NoteSecond);
    }

    /// <summary>Each node notes that some node serves, or else a crash would look like an outage of a minute.</summary>
    private void NoteSecond()
    {
        long now = Now;
        var serving = _serving();
        if (serving.Count > 0)
        {
            _unsaved.Served.Add(new(_second, now));
        }

        // A node that stops serving may be switched off next.
        bool servedHere = _servesHere;
        _servesHere = serving.Contains(_daemon.Controller.NodeName);
        _hasServedHere |= _servesHere;
        if (now / PeriodRecord.Minute != _second / PeriodRecord.Minute || (servedHere && !_servesHere))
        {
            Flush(static () => { });
        }

        _second = now;
    }

    private void Flush(Action done)
    {
        if (_unsaved is { Counts.Count: 0, Served.All.Count: 0 })
        {
            done();
            return;
        }

        var counts = _unsaved;
        _unsaved = new();
        long minute = _second - (_second % PeriodRecord.Minute);
        long origin = _daemon.Engine.LocalNodeId;
        bool isWitness = !_hasServedHere && counts.Counts.Count == 0;
        PeriodRecord? record = null;

        // The other nodes get it even if this one's store fails.
        void Publish()
        {
            if (Volatile.Read(ref record) is { } made)
            {
                _exchange.Publish(made);
            }

            done();
        }

        _worker.Run(store =>
        {
            // The history begins with a node that counts. One of the last release may still serve, and does not.
            if (isWitness && store.IsEmpty)
            {
                return false;
            }

            // After a damage the work runs again, and must not count twice.
            Volatile.Write(ref record, record ?? store.Extend(minute, origin, counts));
            store.Put([record]);
            store.RollUp(Now);
            return true;
        }, _ => Publish(), _ => Publish());
    }
}
