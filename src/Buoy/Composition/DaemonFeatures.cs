using Buoy.Agents;
using Buoy.Cluster.Addresses;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Acme;
using Buoy.Features.Alerts;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Clocks;
using Buoy.Features.Draining;
using Buoy.Features.Evidence;
using Buoy.Features.Floor;
using Buoy.Features.Holds;
using Buoy.Features.Kubernetes;
using Buoy.Features.Probes;
using Buoy.Features.Protection;
using Buoy.Features.Quic;
using Buoy.Features.Relay;
using Buoy.Features.Removal;
using Buoy.Features.Traffic;
using Buoy.Features.Traffic.History;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;

namespace Buoy.Composition;

/// <summary>The features that run inside the cluster daemon, and what they get from each other.</summary>
/// <param name="Splice">What the executor's agents report about protected connections.</param>
/// <param name="Balancers">The state that the executor's balancers share with the other nodes.</param>
/// <param name="Writable">The files and directories in which an apply may write, besides the balancers' own.</param>
/// <param name="InspectMachine">Finds what the next boot would run into. It may wait for the disk.</param>
internal sealed record DaemonFeatures(
    SpliceContext Splice, BalancerContext Balancers, IReadOnlyList<string> Writable,
    Func<MachineDiagnostics?> InspectMachine)
{
    /// <summary>Returns the parts in the order in which they get events. One that fails to start is null.</summary>
    public IEnumerable<IDaemonPart?> Create(DaemonContext daemon)
    {
        var loop = daemon.Loop;
        var agent = ((AgentExecutor)daemon.Executor).Balancers;
        var protection = new SpliceHost(daemon, Splice);
        var acme = loop.Try(FaultReport.Acme, () => new AcmeHost(daemon));
        var quic = loop.Try(FaultReport.Quic, () => new QuicHost(daemon));
        Balancers.Quic = quic?.Links;
        var replica = new ReplicaHost(loop, daemon.Engine, Balancers.Hub, daemon.Send);

        // The balancers get a new time before the ends that move with it.
        var clocks = new ClockHost(daemon);
        clocks.Jumped += _ => Balancers.ShareClock(clocks.Current.BaseMs);
        clocks.Ticked += clock => Balancers.ShareClock(clock.BaseMs);
        var paused = new PausedSites(clocks);
        var nodeAddresses = new NodeAddresses(daemon.Engine, daemon.ReportedAddresses);
        var probes = new ProbeHost(loop, daemon.Engine.LocalNodeId, daemon.Controller, daemon.Send, daemon.Logger,
            Balancers, nodeAddresses.All, paused.Pauses);
        var counted = new TrafficReports(daemon.Controller, daemon.Send);
        var sharing = loop.Try(FaultReport.Files, () => new SharingHost(
            daemon, Balancers, agent, probes, counted, new DaemonTrials(daemon.Call), Writable, Pod.GetsFilesAtStart));

        // Only the sharing reads the journal from the disk, and writes it there.
        var holds = sharing is null ? null : new HoldHost(daemon, Balancers.Hub, clocks, paused);
        var history = new HistoryHost(daemon, Balancers.Hub, () => counted.Serving, () => Balancers.Setups.Count > 0);
        var clients = new ClientHost(daemon, history, resource => sharing?.IsGoingBack(resource) == true);
        var traffic = new TrafficHost(loop, daemon.Addresses!, Balancers, daemon.Controller, counted, clients.Failing,
            text => Log.Guard(daemon.Logger, text));
        var survey = new HoldSurvey(Balancers, daemon.RunDirectory, clients.Recent, nodeAddresses.All,
            () => sharing?.AwaitSave() ?? Task.FromResult<string?>(null));
        var evidence = new EvidenceHost(daemon, Balancers, agent, InspectMachine, ScriptFiles.TryText);
        var alerts = new AlertHost(daemon, clocks, () => StatusSampler.Sample(daemon.Call));
        var removal = new RemovalHost(daemon);
        var relay = new ProbeRelay(loop, daemon.Engine.LocalNodeId, ServeRelayed, daemon.Send, daemon.Respond);
        var reload = new ReloadHost(daemon, Balancers, sharing is null ? CannotCommit : sharing.Commit);
        Balancers.Counted += clients.OnCounts;
        protection.Disconnects.Requested += traffic.OnDisconnected;

        // The protection comes last, because the other parts' messages after a change of membership must not wait
        // behind its records.
        return
        [
            acme, quic, replica, sharing, clocks, holds, reload, traffic, history, evidence, probes, alerts, relay,
            new DrainHost(daemon), removal, protection,
        ];

        void CannotCommit(string resource, string? user, bool mayBeSkipped, Action<ReloadResult?> done) =>
            done(Balancers.Served![resource] is null ? null : new(resource, 1, SharingHost.IsOffText, ""));

        Task<string> ServeRelayed(string text)
        {
            if ((clients.Serve(text) ?? survey.Serve(text) ?? removal.Serve(text)) is { } response)
            {
                return response;
            }

            // The commands that send such a request print the status last, which must show an apply's certificates.
            evidence.Refresh();
            if (text.StartsWith(ProbeRequest.Prefix, StringComparison.Ordinal))
            {
                return probes.Serve(text[ProbeRequest.Prefix.Length..]);
            }

            if (text == AlertRequest.Test)
            {
                return alerts.Test();
            }

            return Threads.Run("request", () => RelayedRequests.Serve(text));
        }
    }
}
