using System.Net;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Floor;
using Buoy.Features.Probes;
using Buoy.Features.Traffic;
using Buoy.Linux;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Apply;

/// <summary>Gives the daemon its trials. They run on a thread that may wait for its loop.</summary>
internal sealed class DaemonTrials(DaemonCall call) : IApplyTrial
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public TrialBaseline? Measure(string resource) => Run(new ProbeJudge(), resource).Measured;

    public TrialResult Judge(string resource, TrialBaseline baseline) => Run(new ProbeJudge(baseline), resource).Result
        ?? throw new CibException(ControlStatus.Error, "the cluster's state is unknown");

    /// <summary>
    /// The addresses that some resource may bring at a failover, and those that the active balancer has bound already.
    /// An old mistake must not block the renewal of a certificate.
    /// </summary>
    public IReadOnlyList<string> ExpectedAddresses()
    {
        using var daemon = new ControlConnection(null, Timeout) { InProcess = call };
        var cib = new LiveCibSource(daemon).Query();
        var ring = daemon.Membership();
        var view = new StatusView(cib, DateTimeOffset.Now);
        var managed = from resource in new CibResources(cib.Root).Primitives
                      from parameter in resource.Parameters.SelectMany(static values => values)
                      from word in parameter.Value.Split(' ', '/')
                      where IPAddress.IsValid(word)
                      select $"{IPAddress.Parse(word)}";
        var bound = from node in ring.Evidence ?? []
                    from balancer in node.Balancers
                    where ResourceQueries.NodesOf(view, balancer.Resource).Contains(node.Node)
                    from bind in balancer.Binds ?? []
                    select bind.Address;
        return [.. managed.Except(ring.Members.SelectMany(static m => m.Addresses)).Union(bound)
            .Except([$"{IPAddress.Any}", $"{IPAddress.IPv6Any}"])];
    }

    public CandidateReport AskCandidates(CandidateJob job) =>
        Trials.TrialProcess.Run(job, Agents.BalancerSetup.Variables);

    /// <summary>Null: the scheduler fails on the CIB. That must not prevent a commit.</summary>
    private static ClusterOverview? ReadOverview(ControlConnection daemon)
    {
        var facts = LocalFacts.Ask(daemon);
        ClusterOverview? overview = null;
        _ = FaultFindings.SchedulerFailure(facts.Membership, () => overview = new(facts, DateTimeOffset.Now));
        return overview;
    }

    private static ClusterGlance GlanceAt(ClusterOverview o)
    {
        var owners = o.Owners.SelectMany(static ip => ip, static (ip, node) => $"{ip.Key}={node}");
        var down = (o.Facts.Membership.Traffic ?? []).SelectMany(static at => at.Down.Keys).Distinct();
        return new($"{o.Facts.Membership.RingSeq} {string.Join(' ', owners)}", [.. o.Probes.All], [.. down]);
    }

    private static void AwaitIdle(ControlConnection daemon, int seconds)
    {
        try
        {
            daemon.Call(ControlCommand.WaitIdle, null, ("timeout", $"{seconds}"));
        }
        catch (CibException e) when (e.Status == ControlStatus.Timeout)
        {
            // The probes decide all the same.
        }
    }

    /// <summary>A node that does not respond is left out.</summary>
    private static List<string> AskActiveNodes(
        ControlConnection daemon, ClusterOverview cluster, string resource, string request)
    {
        List<string> responses = [];
        foreach (var node in BackendSurvey.ActiveNodes(cluster, resource))
        {
            try
            {
                responses.Add(NodeRequests.Ask(daemon, node, request));
            }
            catch (CibException)
            {
                // The probes have judged all the same.
            }
        }

        return responses;
    }

    /// <summary>Carries the judge's steps out until it has ended.</summary>
    private ProbeJudge Run(ProbeJudge judge, string resource)
    {
        using var daemon = new ControlConnection(null, Timeout) { InProcess = call };
        ClusterOverview? cluster = null;
        var seen = new Sighting();
        while (judge.Next(seen, EventLoop.Now) is { } step)
        {
            seen = new();
            switch (step)
            {
                case ReadCluster when ReadOverview(daemon) is { } present:
                    cluster = present;
                    seen = new() { Cluster = GlanceAt(present) };
                    break;
                case CountServers count:
                    Thread.Sleep(count.AfterMs);
                    seen = new() { Backends = BackendSurvey.Ask(daemon, cluster!, resource) };
                    break;
                case SendProbes send:
                    var outcomes = ProbeRound.Run(daemon, cluster!, send.Probes, send.Requests, send.IsOptional);
                    seen = new() { Outcomes = outcomes };
                    break;
                case MarkClients:
                    _ = AskActiveNodes(daemon, cluster!, resource, $"{ClientHost.Mark} {resource}");
                    break;
                case WatchClients watch:
                    Thread.Sleep(watch.AfterMs);
                    string terms = JsonSerializer.Serialize(watch.Terms, TrafficJson.Default.ClientTerms);
                    var verdicts = AskActiveNodes(daemon, cluster!, resource, $"{ClientHost.Judge} {resource} {terms}")
                        .ConvertAll(json => JsonSerializer.Deserialize(json, TrafficJson.Default.ClientVerdict)!);
                    seen = new() { Clients = verdicts };
                    break;
                case AwaitRest rest:
                    AwaitIdle(daemon, rest.Seconds);
                    break;
            }
        }

        return judge;
    }
}
