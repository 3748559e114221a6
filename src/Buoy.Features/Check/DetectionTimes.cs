using System.Globalization;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Service.Placing;

namespace Buoy.Features.Check;

/// <summary>Computes from the configuration how long each kind of failure goes undetected.</summary>
internal static class DetectionTimes
{
    /// <summary>
    /// The time from a lost node's last datagram to the other node's first response, in addition to the token timeout.
    /// </summary>
    private const int TakeoverMs = 80;

    /// <summary>With a witness the wait counts from the last consent, which may come after the fault.</summary>
    private const int WitnessMs = AddressTimes.SuspectMs;

    /// <summary>
    /// The lifetime of a floating IP in the kernel, and the time for asking whether the address is still in use.
    /// </summary>
    private const int LeaseMs = AddressTimes.LeaseMs, AskMs = 200;

    public static IEnumerable<(string What, string Text)> Of(CheckedFiles f)
    {
        var service = new ServiceDetectionTimes(f);
        int start = service.StartMs;
        yield return ("planned move, cluster stop", service.PlannedMove());
        if (f.Ring is { } ring)
        {
            int token = ring.Totem.Token;
            int? fencing = FenceDelayMs(f);
            int after = start + (fencing ?? 0);
            string agent = fencing is null ? "" : " and the time of the fence agent";
            string fenceDelays = fencing > 0 ? $", fence delays {fencing} ms" : "";
            string balancerStart = start == 0 ? "" : ", and the start of haproxy";
            string parts = fenceDelays + balancerStart;
            yield return ("a node dies", $"{Seconds(token + TakeoverMs + after)}{agent} (token {token} ms{parts})");
            foreach (var early in Early(f, token))
            {
                yield return early;
            }

            int consensus = ring.Totem.Consensus;
            yield return ("a node receives nothing", $"{Seconds(token + consensus + TakeoverMs + after)}{agent} "
                + $"(token, consensus {consensus} ms{parts}); an early takeover applies too");
            int hang = ring.HasHeartbeat ? token + ring.Totem.StallLimit : token;
            string hangReason = ring.HasHeartbeat
                ? "its heartbeat process covers a stall for so long"
                : "token, or the floating IP's lease of 1 s";
            yield return ("a node's cluster daemon hangs",
                $"{Seconds(Math.Max(hang, LeaseMs) + AskMs + after)}{agent} ({hangReason})");
        }

        foreach (var failure in service.Failures())
        {
            yield return failure;
        }

        foreach (var proxy in f.Balancer?.Proxies.Where(p => p.HasBackend && !p.Disabled) ?? [])
        {
            foreach (var kind in proxy.Servers.Where(static s => s.Track is null)
                .GroupBy(s => (s.Check, s.Inter, s.Fall, s.Rise, s.FastInter, s.DownInter)))
            {
                string names = $"a server of {proxy.Name} dies";
                if (!kind.Key.Check)
                {
                    yield return (names, $"for ever: no 'check' on {string.Join(", ", kind.Select(s => s.Name))}");
                    continue;
                }

                int first = kind.Key.Inter;
                int next = kind.Key.FastInter ?? kind.Key.Inter;
                int back = kind.Key.DownInter ?? kind.Key.Inter;
                int refused = first + ((kind.Key.Fall - 1) * next);
                yield return (names, $"{Seconds(refused)} (inter {first} ms, fall {kind.Key.Fall}); "
                    + $"used again {Seconds(kind.Key.Rise * back)} after it is back");
                int wait = proxy.Timeouts is { Check: > 0, Connect: > 0 and int ms } ? Math.Min(ms, first) : first;
                yield return ("  if its machine is silent",
                    $"{Seconds(refused + (kind.Key.Fall * wait))}: each check waits {wait} ms");
            }
        }
    }

    /// <summary>
    /// Predicts the outage after a node's death if the standby takes over before the token timeout. It uses the
    /// daemon's own rules.
    /// </summary>
    private static IEnumerable<(string What, string Text)> Early(CheckedFiles f, int token)
    {
        if (f.Cib?.Root is not { } cib)
        {
            yield break;
        }

        bool hasWitness = ClusterProperties.Value(cib, "quorum-witness") is { Length: > 0 };
        var plans = EarlyTakeoverPolicy.Plans(cib, token, hasWitness);
        foreach (var ip in f.Resources!.Primitives.Where(static p => p.IsBuiltInFloatingIp))
        {
            var plan = plans[ip.Id];
            var kind = AnnounceKinds.Parse(ip.Value(AnnounceKinds.Parameter))
                ?? (plan.HasCloudAgent ? AnnounceKind.Agent : AnnounceKind.Arp);
            int wait = EarlyTakeoverPolicy.WaitMs(ip, hasWitness);
            string time = Seconds(wait + (hasWitness ? WitnessMs : 0) + TakeoverMs);
            if (wait < token)
            {
                string text;
                if (EarlyTakeoverRules.Refusal(cib, ip.Id, out _) is { } refusal)
                {
                    text = $"not possible: {refusal}";
                }
                else if (plan.NoEarly is null)
                {
                    text = $"{time} (its parameter early_takeover), in place of the time above";
                }
                else
                {
                    text = $"{time}, if its parameter early_takeover were not false";
                }

                yield return ($"  with {ip.Id} early", text);
            }

            if (kind != AnnounceKind.Arp)
            {
                yield return ($"  and for {ip.Id}", kind switch
                {
                    AnnounceKind.Route => "nothing more with BIRD, 0.15 s with FRR, and any delay of the router's own "
                        + "updates; the hold time, if the router does not compare the nodes' MED",
                    AnnounceKind.Command => "the time of the provider's API",
                    AnnounceKind.Probe => "the interval of the provider's probe, times its threshold",
                    _ => "the time of the cloud's resource agent",
                });
            }
        }
    }

    /// <summary>Returns the longest configured delay of fencing, or null if fencing is off.</summary>
    private static int? FenceDelayMs(CheckedFiles f)
    {
        if (f.Cib is null || !ClusterProperties.Fences(f.Cib.Root))
        {
            return null;
        }

        // pcmk_delay_base may name nodes: "node1:5s;node2:10s".
        var devices = f.Resources!.Primitives.Where(static p => p.Class == "stonith").ToList();
        var delays = devices.SelectMany(static p => p.Values("pcmk_delay_base").Concat(p.Values("pcmk_delay_max")))
            .SelectMany(static p => p.Value.Split(';', ' '));
        return delays.Select(static d => Ms(d.Split(':')[^1])).DefaultIfEmpty().Max()
            + Ms(f.Cib.Property("priority-fencing-delay"))
            + (devices.Count == 0 ? Ms(f.Cib.Property("stonith-watchdog-timeout")) : 0);

        static int Ms(string? time) => (int)Math.Clamp(Interval.Parse(time ?? "0", 1000) ?? 0, 0, int.MaxValue / 8);
    }

    public static string Seconds(int ms) => string.Create(CultureInfo.InvariantCulture, $"{ms / 1000.0:0.0#} s");
}
