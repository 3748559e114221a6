using System.Text.Json;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Daemon;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Service.Verdicts;

namespace Buoy.Cluster.Host;

// The requests on the control socket. The daemon answers a few, and gives the others to its parts or the controller.
public sealed partial class ClusterDaemon
{
    private void OnRequest(long id, ControlRequest r)
    {
        if (!_loop.Contain("request", () => Route(id, r)))
        {
            _control.Respond(id, new(ControlStatus.Error, "", "a fault of this program: see the daemon's log"));
        }
    }

    private void Route(long id, ControlRequest r)
    {
        if (OwnResponse(r) is { } response)
        {
            _control.Respond(id, response);
        }
        else if (!_parts.Serve(id, r))
        {
            Feed(new ControlRequested(id, r));
        }
    }

    private ControlResponse? OwnResponse(ControlRequest r)
    {
        switch (r.Command)
        {
            case ControlCommand.Facts:
                return Facts(r);
            case ControlCommand.Membership:
                return new(ControlStatus.Ok,
                    JsonSerializer.Serialize(Membership(), ControlJson.Default.MembershipReport));
            case ControlCommand.Reload:
                return ResponseOf(Reload());
            case ControlCommand.ReopenLogs:
                _options.Reloaded?.Invoke();
                return ResponseOf(null);
            case ControlCommand.SetExpectedVotes:
                return ResponseOf(int.TryParse(r.Arguments.GetValueOrDefault("votes"), out int votes) && votes > 0
                    ? _engine.SetExpectedVotes(votes)
                    : $"votes is '{r.Arguments.GetValueOrDefault("votes")}', expected a number above 0");
            default:
                return null;
        }

        static ControlResponse ResponseOf(string? error) =>
            new(error is null ? ControlStatus.Ok : ControlStatus.Error, "", error);
    }

    /// <summary>The snapshot is built in one turn of the loop, so no change falls between its parts.</summary>
    private ControlResponse Facts(ControlRequest r)
    {
        var cib = _controller.QueryCib(r);
        if (cib.Status != ControlStatus.Ok)
        {
            return cib;
        }

        var facts = new FactsReport(Membership(), cib.Output, _controller.Failovers, [], _controller.FencingHistory);
        return new(ControlStatus.Ok, JsonSerializer.Serialize(_parts.Report(facts), ControlJson.Default.FactsReport));
    }

    private MembershipReport Membership()
    {
        var ring = RingReport.Of(_engine, _core, _options.Addresses, NameOf);
        var report = _parts.Report(ring.WithCounters([.. _controller.Counters, .. _options.Addresses?.Counters ?? []]));

        // The faults come last, so that they include one of a part's report.
        report = report.WithCounters([new("loop.longest-turn-ms", _loop.MaxTurnMs)]) with
        {
            Faults = [.. _faults.Reports],
            Conflicts =
            [
                .. _controller.Conflicts.Select(static c =>
                    new ConflictReport(c.Id, c.Subject, c.Xml == "", c.Change.Node, c.Change.User, c.Change.At)),
                .. report.Conflicts ?? [],
            ],
        };

        // The fencing previews use the scheduler's reading of the CIB. If that fails, the status reports it anyway.
        IReadOnlyList<FencingPreview>? fencing = null;
        _ = FaultFindings.SchedulerFailure(report, () => fencing = _controller.FencingOutlooks());
        return report with { Fencing = fencing };
    }
}
