using System.Text.Json;
using Buoy.Balancer.Configuration;
using Buoy.Cluster.Controller;
using Buoy.Control;
using Buoy.Shell.Status;

namespace Buoy.Features.Check;

/// <summary>Warns of connections that could be protected against the death of their node, but are not.</summary>
internal static class SpliceWarnings
{
    /// <param name="daemon">
    /// The daemon's report, with the cluster's default and the requirements that nodes fail. If it is null, a new
    /// cluster is assumed.
    /// </param>
    public static IEnumerable<ConfigWarning> Of(CheckedFiles f, MembershipReport? daemon)
    {
        if (f.Cib is not { } cib)
        {
            return [];
        }

        var settings = ProtectionSetting.Of(cib.Root, DefaultOf(daemon)).DistinctBy(static s => s.Resource).ToList();
        List<ProxyConfig> sections = [.. (f.Balancer?.Proxies ?? [])
            .Where(static p => p is { Disabled: false, Mode: ProxyMode.Tcp, Udp: null })];
        var plain = sections.FindAll(static p => p.Servers.Count > 0 && ProtectionBlockers.Of(p).Count == 0);
        string backends = string.Join(", ", plain.Select(static p => p.Name));
        string? ending = backends.Length == 0 ? null
            : $"open connections through {backends} end when their node or its balancer dies";
        var others = plain.FindAll(p => !SourceSensitivity.IsKubernetes(f.Balancer!, p));

        // The configuration file is examined only if no balancer has reported: with --files, or before the resources
        // have started.
        bool isWanted = settings.Exists(static s => s.Mode != ProtectionMode.Off);
        var found = daemon?.ProtectionDetails?.Backends ?? (isWanted ? [.. sections.SelectMany(Keywords)] : []);
        return
        [
            .. OfSettings(settings, ending), .. daemon is null ? [] : OfNodes(daemon, ending),
            .. OfDefault(f.Balancer!, others, settings), .. plain.SelectMany(p => OfAuto(f.Balancer!, p, settings)),
            .. OfFindings(f, settings, found), .. OfConnections(daemon),
        ];
    }

    /// <summary>Returns null if no daemon responds.</summary>
    public static MembershipReport? AskDaemon()
    {
        using var client = ControlClient.TryConnect();
        if (client?.Call(ControlCommand.Membership).Output is not { Length: > 0 } json)
        {
            return null;
        }

        return JsonSerializer.Deserialize(json, ControlJson.Default.MembershipReport);
    }

    public static bool ProtectsOnlyKubernetes() => DefaultOf(AskDaemon()) == ProtectionMode.Kubernetes;

    private static ProtectionMode DefaultOf(MembershipReport? daemon)
    {
        if (daemon is null)
        {
            return ProtectionMode.Kubernetes;
        }

        return ProtectionSetting.Parse(daemon.ProtectionDetails?.Default ?? "") ?? ProtectionMode.Off;
    }

    private static IEnumerable<ConfigWarning> OfSettings(List<ProtectionSetting> settings, string? ending)
    {
        foreach (var s in settings)
        {
            if (s.Problem is not null)
            {
                yield return new ConfigWarning(
                    s.Resource, $"{s.Problem}; connection protection is off", Set(s, "auto"));
            }
            else if (s is { Mode: ProtectionMode.Off, IsGiven: false } && ending is not null)
            {
                yield return new ConfigWarning(
                    s.Resource, $"{ending}: the cluster is older than the default protection=auto",
                    $"{Set(s, "auto")}. Servers then see {s.Address} as their client: add it to their allow lists "
                    + "first");
            }
        }
    }

    /// <param name="others">The plain backends that are no Kubernetes API servers.</param>
    private static IEnumerable<ConfigWarning> OfDefault(
        BalancerConfig config, List<ProxyConfig> others, List<ProtectionSetting> settings)
    {
        var narrow = settings.FindAll(static s => s is { Mode: ProtectionMode.Kubernetes, IsGiven: false });
        if (narrow is [var first, ..] && others.Count > 0)
        {
            string mode = others.Exists(p => SourceSensitivity.Of(config, p.Index) is not null) ? "on" : "auto";
            yield return new ConfigWarning(first.Resource,
                $"open connections through {string.Join(", ", others.Select(static p => p.Name))} end when their node "
                + "dies: by default only those to Kubernetes API servers are protected",
                $"if their servers accept {string.Join(" and ", narrow.Select(static s => s.Address))} as a client: "
                + string.Join(" and ", narrow.Select(s => Set(s, mode))));
        }
    }

    private static IEnumerable<ConfigWarning> OfNodes(MembershipReport daemon, string? ending) =>
        from impairment in daemon.ProtectionDetails?.Lacks ?? []
        where ending is not null || !daemon.ProtectionDetails!.IsQuiet
        let endsConnectionsHere = impairment.Node == daemon.NodeName && ending is not null
        select new ConfigWarning(impairment.Node,
            endsConnectionsHere ? $"{ending}: {impairment.Lack}" : ProtectionSection.Line(impairment),
            "no node protects new connections until that is fixed. Every node needs this release, Linux 5.10, the "
                + "permission to load BPF programs, and no BUOY_SPLICE=off. To do without, set protection=off");

    private static IEnumerable<BackendReport> Keywords(ProxyConfig p)
    {
        if (ProtectionBlockers.Of(p) is not [_, ..] keywords)
        {
            return [];
        }

        return [new(p.Name, "", "", BackendReport.Keywords, "", string.Join(", ", keywords))];
    }

    private static IEnumerable<ConfigWarning> OfFindings(
        CheckedFiles f, List<ProtectionSetting> settings, IEnumerable<BackendReport> found) =>
        from report in found.DistinctBy(static r => (r.Section, r.Reason))
        let place = f.Balancer?.Proxies.FirstOrDefault(p => p.Name == report.Section)?.Place.ToString()
        let why = Explain(f, settings, report)
        select new ConfigWarning(place ?? report.Section,
            $"connections through {report.Section} are not protected: {why.Text}", why.Advice);

    private static (string Text, string Advice) Explain(
        CheckedFiles f, List<ProtectionSetting> settings, BackendReport report)
    {
        const string End = "they end when their node or its balancer dies";
        return report.Reason switch
        {
            BackendReport.Keywords =>
                ($"it has {report.Subject}", $"{End}; only plain TCP to fixed servers outlives them"),
            "source" => ($"the server {report.Subject} has another address family than {report.Address}", End),
            "no_answer" when ServerSegments.Remedy(f, settings, report) is { } remedy => remedy,
            _ => ($"from {report.Address} on {report.Node} to {report.Subject}, {report.Text}", End),
        };
    }

    /// <summary>Warns of obstacles that can only be seen on live connections.</summary>
    private static IEnumerable<ConfigWarning> OfConnections(MembershipReport? daemon) =>
        from report in daemon?.ProtectionDetails?.Reasons ?? []
        where report.Reason is "tcp_options" or "segment_size" or "unseen" or "interface" or "full" or "marked"
        select new ConfigWarning(report.Node,
            $"{report.Connections} open connections of {report.Address} are not protected: {report.Text}",
            "they end when their node or its balancer dies");

    private static IEnumerable<ConfigWarning> OfAuto(
        BalancerConfig config, ProxyConfig p, List<ProtectionSetting> settings)
    {
        if (SourceSensitivity.Of(config, p.Index) is { } why
            && settings.Where(static s => s.Mode == ProtectionMode.Auto).ToList() is { Count: > 0 } auto)
        {
            yield return new ConfigWarning($"{p.Place}",
                $"protection=auto leaves {p.Name} out, because {why}: its connections end when their node dies",
                $"let its servers accept {string.Join(" and ", auto.Select(static s => s.Address))} as a client, then "
                + string.Join(" and ", auto.Select(static s => Set(s, "on"))));
        }
    }

    private static string Set(ProtectionSetting s, string mode) =>
        $"'crm resource param {s.Resource} set {ProtectionSetting.Parameter} {mode}'";
}
