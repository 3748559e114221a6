using System.Net;
using System.Text.Json;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Replication;
using Buoy.Service;
using Microsoft.Extensions.Logging;

namespace Buoy.Features.Probes;

/// <summary>
/// Runs this node's probes, sends their results when they change, and keeps those of every member. Only the tools read
/// the results, so a failed probe never moves a resource.
/// </summary>
/// <param name="balancers">Gets the probes' flows, which do not count as clients.</param>
/// <param name="nodeAddresses">They are known as sources even before a node has sent a probe.</param>
/// <param name="isPaused">Whether a probe's site is paused. It then has no result. Any thread may ask.</param>
internal sealed class ProbeHost(
    EventLoop loop, uint self, ClusterController controller, Action<byte[]> send, ILogger log,
    BalancerContext balancers, Func<IEnumerable<IPAddress>> nodeAddresses, Predicate<Probe> isPaused)
    : IDaemonPart, IDisposable
{
    private const string Part = "probes";
    private const int TickMs = 1000, OptionalMs = 300, MaxSources = 64;

    /// <summary>This limit spreads many probes over their interval.</summary>
    private const int MaxStartsPerTick = 10;

    private readonly NodeReports<NodeProbes> _reports = new(
        self, new(RingMessageKind.ProbeResults, ControlJson.Default.NodeProbes), send, () => controller.HasAgreed);

    private readonly Dictionary<Probe, ProbeWatch> _watches = [];
    private readonly HashSet<string> _ownSources = [];
    private readonly List<Probe> _trials = [];
    private readonly ProbeGate _gate = new();
    private readonly Lock _posting = new();
    private HashSet<IPEndPoint> _targets = [];
    private HashSet<string> _hosts = [];
    private EventLoop.LoopTimer? _timer;
    private CibVersion? _version;
    private bool _isDisposed;

    public IEnumerable<NodeProbes> Reports => _reports.ByNode.Values.Append(Own);

    private NodeProbes Own => new(controller.NodeName,
        [.. _watches.Values.Select(static watch => watch.Report).OfType<ProbeReport>()], [.. _ownSources]);

    public RingMessageKind? Kind => RingMessageKind.ProbeResults;

    public MembershipReport Report(MembershipReport report) => report with { Probes = [.. Reports] };

    public void OnView(ClusterView view)
    {
        _reports.OnView(view);
        balancers.Probes ??= ProbeFlows.None;
        _timer ??= loop.ScheduleAligned(TickMs, Tick);
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (_reports.OnMessage(sender, message) is not null)
        {
            UpdateFlows();
        }
    }

    /// <summary>Serves a <see cref="ProbeRequest"/>. The results of stored probes also count for the status.</summary>
    public async Task<string> Serve(string json)
    {
        var request = JsonSerializer.Deserialize(json, ControlJson.Default.ProbeRequest)!;
        if (request.Requests == 0)
        {
            ExpectTrial(request.Probes);
            return "[]";
        }

        SyncWithCib();
        var results = await Task.WhenAll(request.Probes.Select(RunOrRecall).ToList());
        return JsonSerializer.Serialize([.. results], ControlJson.Default.ListProbeResult);

        async Task<ProbeResult> RunOrRecall(Probe probe)
        {
            var known = _watches.GetValueOrDefault(probe)?.Report?.Result;
            var run = Run(probe, Math.Clamp(request.Requests, 1, ProbeRequest.Tries));
            bool mayRecall = known is { Passed: false } && request.Optional?.Contains(probe) == true;
            if (mayRecall && await Task.WhenAny(run, Task.Delay(OptionalMs)) != run)
            {
                return known!;
            }

            return await run;
        }
    }

    public void Dispose()
    {
        _timer?.Cancel();
        lock (_posting)
        {
            _isDisposed = true;
        }
    }

    private void Tick()
    {
        _timer = loop.ScheduleAligned(TickMs, Tick);
        loop.Contain(Part, () =>
        {
            SyncWithCib();
            var paused = _watches.Keys.Where(probe => isPaused(probe)).ToList();
            paused.ForEach(Forget);
            var due = _watches.Where(static entry => entry.Value.DueAt < EventLoop.Now + (TickMs / 2))
                .ExceptBy(paused, static entry => entry.Key);
            foreach (var (probe, _) in due.OrderBy(static entry => entry.Value.DueAt).Take(MaxStartsPerTick))
            {
                _ = Run(probe, requests: 1);
            }

            Publish();
        });
    }

    private void Forget(Probe probe)
    {
        if (_watches[probe].Report is not null)
        {
            _reports.MarkChanged();
        }

        _watches[probe] = new ProbeWatch(probe);
    }

    private void ExpectTrial(IReadOnlyList<Probe> probes)
    {
        _trials.AddRange(probes);
        _version = null;
        SyncWithCib();
        loop.Schedule((probes.Max(static probe => probe.Timeout) + Probe.DefaultTimeout) * 1000, () =>
        {
            probes.ToList().ForEach(probe => _trials.Remove(probe));
            _version = null;
        });
    }

    private void SyncWithCib()
    {
        var version = CibDocument.Over(controller.Cib).Version;
        if (version == _version)
        {
            return;
        }

        _version = version;
        var stored = new ProbeSettings(controller.Cib).Valid.Values.ToList();
        var own = stored.Count == 0 ? [] : ForThisNode(stored);
        foreach (var gone in _watches.Keys.Except(own).ToList())
        {
            _watches.Remove(gone);
            _reports.MarkChanged();
        }

        foreach (var probe in own)
        {
            _watches.TryAdd(probe, new ProbeWatch(probe));
            _watches[probe].OnClusterChanged();
        }

        var earlier = _targets;
        _targets = stored.Concat(_trials).Select(static probe => probe.Target).ToHashSet();
        _hosts = stored.Where(static probe => !probe.OnlyConnects).Select(static probe => new Uri(probe.Url).IdnHost)
            .ToHashSet();
        UpdateFlows();
        if (!earlier.SetEquals(_targets))
        {
            balancers.ShareProbes();
        }
    }

    /// <summary>
    /// Selects the probes that this node sends. An address that is no longer a floating IP may belong to another host,
    /// so it is not probed.
    /// </summary>
    private List<Probe> ForThisNode(List<Probe> stored)
    {
        var model = new ServiceModel(controller.Cib, static _ => null);
        var node = StatusWriter.FindNode(controller.Cib.Element("status")!, $"{self}");
        bool IsHere(CibPrimitive ip) => node is not null && LrmHistory.RanLast(node, ip.Id);
        return stored.FindAll(probe => model.WithAddress(probe.Address).Any(ip => !probe.IsLocal || IsHere(ip)));
    }

    /// <summary>A process gets the flows again only if they are another object.</summary>
    private void UpdateFlows()
    {
        var sources = Sources();
        bool isSame = balancers.Probes is { } known && known.Targets.SetEquals(_targets)
            && known.Sources.SetEquals(sources) && known.Hosts.SetEquals(_hosts);
        if (!isSame)
        {
            balancers.Probes = new(_targets, sources) { Hosts = _hosts };
        }
    }

    /// <summary>Returns the addresses from which any node's probes may come.</summary>
    private HashSet<IPAddress> Sources()
    {
        if (_targets.Count == 0)
        {
            return [];
        }

        return
        [
            .. nodeAddresses(), .. _targets.Select(static target => target.Address),
            .. Reports.SelectMany(static node => node.Sources).Select(IPAddress.Parse),
        ];
    }

    /// <summary>
    /// Sends a probe and records its result. The method starts on the loop, and finishes on another thread.
    /// </summary>
    private async Task<ProbeResult> Run(Probe probe, int requests)
    {
        long began = EventLoop.Now;
        long seconds = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var watch = _watches.GetValueOrDefault(probe);
        watch?.OnBegin();
        bool wasPaused = isPaused(probe);
        var result = await ProbeClient.Send(probe, requests, source => Post(() => AddSource(source)), _gate);

        // A pause may have begun after a commit's judge has chosen its probes.
        if (!result.Passed && (wasPaused || isPaused(probe)))
        {
            Post(() => watch?.OnSkipped());
            return new(false, "the page of its site's pause") { IsOwnFault = true };
        }

        Post(() =>
        {
            var before = watch?.Report;
            watch?.OnResult(result, requests, began, seconds);
            if (watch?.Report is { } report && report.Result.Passed != (before?.Result.Passed ?? true))
            {
                LogChange(report);
            }

            if (watch?.Report != before)
            {
                _reports.MarkChanged();
            }

            Publish();
        });
        return result;
    }

    private void LogChange(ProbeReport report)
    {
        if (report.Result.Passed)
        {
            ProbeLog.ProbePasses(log, report.Probe.Name, report.Probe.Address);
            return;
        }

        ProbeLog.ProbeFails(log, report.Probe.Name, report.Probe.Address, report.Result.Got);
    }

    private void AddSource(IPAddress source)
    {
        if (_ownSources.Count < MaxSources && _ownSources.Add($"{source}"))
        {
            _reports.MarkChanged();
            UpdateFlows();
        }
    }

    private void Post(Action action)
    {
        lock (_posting)
        {
            if (!_isDisposed)
            {
                loop.Post(() => loop.Contain(Part, action));
            }
        }
    }

    private void Publish() => _reports.Publish(() => Own);
}
