using System.Text.Json;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Daemon;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Service.Verdicts;

namespace Buoy.Cluster.Host;

// The requests on the control socket that the daemon answers without the controller.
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
        switch (r.Command)
        {
            case ControlCommand.Membership:
                _control.Respond(id, new ControlResponse(ControlStatus.Ok,
                    JsonSerializer.Serialize(Membership(), ControlJson.Default.MembershipReport)));
                break;
            case var _ when _services.Handle(r) is { } reply:
                _control.Respond(id, reply);
                break;
            case var _ when _sharing?.Handle(r, response => _control.Respond(id, response)) == true:
                break;
            case ControlCommand.History when Try(FaultReport.History, () => _sharing?.History.Json) is { } history:
                _control.Respond(id, new ControlResponse(ControlStatus.Ok, history));
                break;
            case ControlCommand.HoldServers when _sharing is not null && r.Body is [_, ..] servers
                && r.Arguments.GetValueOrDefault("state") is { } state && state is "ready" or "drain" or "maint":
                _sharing.HoldServers(servers.Split('\n'), state, () => Answer(null));
                break;
            case ControlCommand.Drain:
                _control.Respond(id, Drain(r));
                break;
            case ControlCommand.Disconnect when _splice is not null:
                _splice.Disconnect(r, node => NameOf(node, null), response => _control.Respond(id, response));
                break;
            case ControlCommand.ReloadResource:
                _reload.Ask(id, r);
                break;
            case ControlCommand.Probe:
                _relay.Ask(id, r);
                break;
            case AlertRequest.Command:
                _alerts.Serve(r, response => _control.Respond(id, response));
                break;
            case ControlCommand.Reload:
                Answer(Reload());
                break;
            case ControlCommand.ReopenLogs:
                _options.Reloaded?.Invoke();
                Answer(null);
                break;
            case ControlCommand.SetExpectedVotes:
                Answer(int.TryParse(r.Arguments.GetValueOrDefault("votes"), out int votes) && votes > 0
                    ? _engine.SetExpectedVotes(votes)
                    : $"votes is '{r.Arguments.GetValueOrDefault("votes")}', expected a number above 0");
                break;
            case ControlCommand.CibApply:
                _evidence.Changes.OnRequest(id);
                goto default;
            default:
                Feed(new ControlRequested(id, r));
                break;
        }

        void Answer(string? error) => _control.Respond(id,
            error is null ? new ControlResponse(ControlStatus.Ok) : new ControlResponse(ControlStatus.Error, "",
                error));
    }

    private Task<string> ServeRelayed(string text)
    {
        // The commands that send this request print the status last. After an apply it must show the new certificates.
        _evidence.Refresh();
        if (text.StartsWith(ProbeRequest.Prefix, StringComparison.Ordinal))
        {
            return _probes.Serve(text[ProbeRequest.Prefix.Length..]);
        }

        if (text == AlertRequest.Test)
        {
            return _alerts.Test();
        }

        return Threads.Run("request", () => _options.Probe(text));
    }

    private ControlResponse Drain(ControlRequest r)
    {
        if (r.Arguments.GetValueOrDefault("limit") is { } text)
        {
            string? resource = r.Arguments.GetValueOrDefault("resource");
            if (!long.TryParse(text, out long ms) || ms < 0)
            {
                return new ControlResponse(ControlStatus.Usage, "", $"limit is '{text}', expected milliseconds");
            }

            if (_options.Addresses?.NotifyDraining(resource, new LimitChanged(ms)) != true)
            {
                return NothingIsDraining(resource);
            }
        }

        if (r.Arguments.ContainsKey("idle")
            && _options.Addresses?.NotifyDraining(
                r.Arguments.GetValueOrDefault("resource"), new CloseIdleRequested()) != true)
        {
            return NothingIsDraining(r.Arguments.GetValueOrDefault("resource"));
        }

        var drains = _options.Addresses?.Draining().Select(d =>
            new DrainReport(d.Resource, NameOf(d.Node, null), d.Connections, d.LeftMs, d.Answers,
                [.. d.Clients.Select(static c => c.ToString())])).ToList() ?? [];
        return new ControlResponse(ControlStatus.Ok,
            JsonSerializer.Serialize(drains, ControlJson.Default.ListDrainReport));

        static ControlResponse NothingIsDraining(string? resource) => new(ControlStatus.NoSuchObject, "",
            $"this node has no draining connections{(resource is null ? "" : $" of {resource}")}");
    }

    private MembershipReport Membership()
    {
        var ring = RingReport.Of(_engine, _core, _options.Addresses, NameOf);
        var report = ring with
        {
            Counters = ring.Counters.Concat(_controller.Counters).Concat(_options.Addresses?.Counters ?? [])
                .Concat(_splice?.Counters ?? []).Append(new("loop.longest-turn-ms", _loop.MaxTurnMs))
                .ToDictionary(static c => c.Key, static c => c.Value),
            Protection = _splice?.Protection(id => NameOf(id, null)),
            ProtectionDetails = _splice?.Details(id => NameOf(id, null)),
            Traffic = _traffic?.Reports.ToList(),
            Sharing = Try(FaultReport.Files, () => _sharing?.Report()),
            Evidence = [.. _evidence.Reports],
            Probes = [.. _probes.Reports],
            Alerts = _alerts.Report(id => NameOf(id, null)),
            Faults = [.. _faults.Reports],
            Conflicts = [.. _controller.Conflicts.Select(static c =>
                new ConflictReport(c.Id, c.Subject, c.Xml == "", c.Change.Node, c.Change.User, c.Change.At))],
        };

        // The fencing previews use the scheduler's reading of the CIB. If that fails, the status reports it anyway.
        IReadOnlyList<FencingPreview>? fencing = null;
        _ = FaultFindings.SchedulerFailure(report, () => fencing = _controller.FencingOutlooks());
        return report with { Fencing = fencing };
    }
}
