using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Service;
using Buoy.Service.Guessing;
using static Buoy.Features.Check.DetectionTimes;

namespace Buoy.Features.Check;

/// <summary>
/// The lines of the <see cref="DetectionTimes"/> that depend on how the service behind the floating IPs is run.
/// </summary>
internal sealed class ServiceDetectionTimes(CheckedFiles f)
{
    /// <summary>
    /// The time to stop and start HAProxy as a system service. The promise matrix (a test suite) measures 0.6 to 1.2 s.
    /// </summary>
    private const int UnitMs = 1500;

    /// <summary>From a check's result until the other node serves.</summary>
    private const int MoveMs = 500;

    /// <summary>
    /// The time that an unresponsive balancer gets beyond its hang_timeout while the machine is short of CPU time.
    /// </summary>
    private const int HeldUpMs = 9000;

    private const string NoLoss = "nothing: open connections continue, new ones are never refused";
    private readonly IReadOnlyList<CibPrimitive> _all = f.Resources?.Primitives ?? [];

    /// <summary>
    /// How long a failover waits for HAProxy's unit to start. It is 0 for a clone, which is already running.
    /// </summary>
    public int StartMs => Unit is { } unit && !IsCloned(unit) ? UnitMs : 0;

    private CibPrimitive? Unit => _all.FirstOrDefault(static p =>
        p is { Class: "systemd" or "service" or "lsb", Type: "haproxy" or "haproxy.service" });

    /// <summary>
    /// The resources that move with a floating IP, and cannot keep serving connections once they are stopped.
    /// </summary>
    private List<CibPrimitive> Tied => field ??= FindTiedResources();

    private IEnumerable<CibPrimitive> Addresses => _all.Where(static p => p.IsBuiltInFloatingIp);

    public string PlannedMove()
    {
        if (StartMs > 0)
        {
            return $"about {Seconds(StartMs)}: the service haproxy is stopped and started, and its connections end";
        }

        if (Tied.FindAll(static p => !IsCloned(p)) is [_, ..] moved)
        {
            return $"the time to stop and start {Names(moved)}, whose connections end";
        }

        var plans = f.Cib is null ? [] : EarlyTakeoverPolicy.Plans(f.Cib.Root, int.MaxValue, hasWitness: false);
        var closing = Addresses.Where(ClosesConnections).ToList();
        if (closing.Count > 0)
        {
            return $"open connections of {Names(closing)} end. For a service without data, drain_limit keeps them";
        }

        string kept = NoLoss;
        if (f.Published is [var first, ..])
        {
            string ports = string.Join(", ", f.Published.Select(static p => p.Port).Distinct());
            kept = $"open connections to port {ports} end, "
                + $"because NAT leads them to {first.To}, as into a container. Others continue";
        }

        return kept + (Tied is [] ? "" : $"; but standby or a cluster stop ends those of {Names(Tied)}");

        bool ClosesConnections(CibPrimitive ip)
        {
            if (CibBoolean.IsFalse(ip.Value("guard")))
            {
                return true;
            }

            return Ms(ip.Value("drain_limit")) is { } limit ? limit == 0 : !plans[ip.Id].Drains;
        }
    }

    public IEnumerable<(string What, string Text)> Failures()
    {
        if (Unit is { } unit)
        {
            string outage = MonitorMs(unit) is { } every
                ? $"{Seconds(every + UnitMs)}: its next monitor, and its restart"
                : "until systemd restarts it: the resource has no monitor";
            yield return ("the balancer dies", outage);
            yield return ("the balancer hangs", "for ever: a monitor only sees whether the service runs");
            yield break;
        }

        var balancer = _all.FirstOrDefault(static p => p.IsBalancer);
        if (balancer != null || _all is [])
        {
            int ms = BalancerTuning.Read(name => balancer?.Value(name)).HangTimeoutMs
                ?? BalancerTuning.DefaultHangTimeoutMs;
            yield return ("the balancer dies", "its restart, up to 0.3 s: its death is seen at once");
            string outage = balancer?.Value("binpath") is null
                ? $"{Seconds(ms)} and its restart; up to {Seconds(ms + HeldUpMs)} on a machine without free CPU time"
                : "for ever, unless statusurl names a page for the monitor";
            yield return ("the balancer hangs", outage);
        }
        else
        {
            yield return ("the service dies", OutageOfOtherService());
        }
    }

    private string OutageOfOtherService()
    {
        var checks = _all.Where(p => p.IsCheck && !IsPreference(p)).ToList();
        if (checks.Max(CheckMs) is { } ms)
        {
            return $"{Seconds(ms + MoveMs)}: the floating IP moves when {Names(checks)} has failed";
        }

        if (Tied.Max(MonitorMs) is { } every)
        {
            return $"{Seconds(every)} until its next monitor, and its restart";
        }

        return "for ever: no check watches it, so the floating IP stays";
    }

    private List<CibPrimitive> FindTiedResources()
    {
        if (f.Cib is not { } cib)
        {
            return [];
        }

        var dependencies = new ResourceDependencies(cib.Root);
        return Addresses.SelectMany(ip => dependencies.Of(ip.Id)).Distinct()
            .Select(f.Resources!.Find).OfType<CibPrimitive>()
            .Where(static p => !p.IsFloatingIp && !p.IsBalancer && !p.IsCloudAgent && p.Provider != "buoy")
            .ToList();
    }

    private bool IsPreference(CibPrimitive check)
    {
        if (CheckKinds.Declared(f.Resources!, check) is { } kind)
        {
            return kind == CheckKind.Preference;
        }

        return check.Value("script") is { } script && ScriptHeuristics.AsksNoService(script);
    }

    private static bool IsCloned(CibPrimitive p) =>
        p.Element.Ancestors().Any(static a => a.Name.LocalName is "clone" or "master");

    private static string Names(List<CibPrimitive> all) => string.Join(", ", all.Select(static p => p.Id));

    private static int? CheckMs(CibPrimitive check)
    {
        if (MonitorMs(check) is not { } every)
        {
            return null;
        }

        return (int)Math.Min(int.MaxValue / 2, (Ms(check.Value("dampen")) ?? 0)
            + ((long)every * (int.TryParse(check.Value("fall"), out int fall) ? fall : 1)));
    }

    private static int? MonitorMs(CibPrimitive p) => p.MonitorIntervals.Select(Ms).Where(static ms => ms > 0).Min();

    private static int? Ms(string? time)
    {
        if (Interval.Parse(time ?? "", 1000) is not { } ms)
        {
            return null;
        }

        return (int)Math.Clamp(ms, 0, int.MaxValue / 2);
    }
}
