using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Linux;
using Buoy.Splice;

namespace Buoy.Balancer.Engine.Splicing;

/// <summary>
/// Reports to the daemon for which sections no connection would be protected, so that <c>buoy check</c> need not
/// predict it. It runs on the event loop of the probes, and only after a probe or a change of the floating IPs.
/// </summary>
internal sealed class SpliceFindings(
    BalancerConfig config, SpliceSources sources, EventLoop loop, Action<SpliceMessage> send)
{
    /// <summary>A report reads every probe result, so the delay before it grows with the number of probes.</summary>
    private const int MinPauseMs = 100, ProbesPerMs = 100;

    private EventLoop.LoopTimer? _due;

    public void ReportSoon()
    {
        if (_due is not { Pending: true })
        {
            _due = loop.Schedule(MinPauseMs + (config.Servers.Count * sources.Fronts.Count / ProbesPerMs), Report);
        }
    }

    private void Report() => send(new SpliceMessage(SpliceMessageKind.Findings)
    {
        ForServer = BackendFinding.Write(sources.Fronts.Count == 0 ? null : Find()),
    });

    private IEnumerable<BackendFinding> Find()
    {
        var servers = Enumerable.Range(0, config.Servers.Count).ToLookup(server => config.Servers[server].Proxy);
        var frontends = config.Proxies.Where(static p => p is { Disabled: false, Binds.Count: > 0 }).ToList();
        var sections = config.Proxies.Where(static p => p is { Disabled: false, Mode: ProxyMode.Tcp, Udp: null });
        foreach (var section in sections)
        {
            if (ProtectionBlockers.Of(section) is [_, ..] keywords)
            {
                yield return new BackendFinding(section.Name, "", UnprotectedReason.None, string.Join(", ", keywords));
                continue;
            }

            var binds = frontends.Where(f => f.SwitchesBackends || (f.DefaultBackend ?? f.Index) == section.Index)
                .SelectMany(static f => f.Binds).ToList();
            var findings = from front in sources.Fronts
                           where binds.Exists(bind => Accepts(bind.EndPoint?.Address, front))
                           from server in servers[section.Index]
                           let found = sources.ObstacleOf(front, server)
                           where found.Reason != UnprotectedReason.None
                           select new BackendFinding(section.Name, $"{front}", found.Reason, $"{found.Server}");
            foreach (var finding in findings.DistinctBy(static f => f.Reason))
            {
                yield return finding;
            }
        }
    }

    private static bool Accepts(IPAddress? bound, IPAddress front) => front.Equals(bound)
        || IPAddress.IPv6Any.Equals(bound)
        || (IPAddress.Any.Equals(bound) && front.AddressFamily == IPAddress.Any.AddressFamily);
}
