using Buoy.Network.Floating;
using static Buoy.Features.Migrate.KeepalivedChecks;

namespace Buoy.Features.Migrate;

/// <summary>
/// Decides how soon converted floating IPs are taken over. A keepalived backup waits for three advertisements. Only a
/// stateless service gets a faster takeover, and no client's connection is reset sooner than with keepalived.
/// </summary>
internal sealed class KeepalivedTimers(KeepalivedStatement file)
{
    private const int DefaultTokenMs = 3000, SkewMs = 600;
    private readonly List<(KeepalivedStatement Instance, string? NoData, bool HasScripts)> _units = [];

    /// <summary>What was decided for each floating IP, in whole lines.</summary>
    public string Decisions => string.Concat(_units.Select(u =>
        $"{u.Instance.Value}: {DescribeData(u.NoData)} {Takeover(u.Instance, u.NoData, u.HasScripts)}\n"));

    private int TokenMs => _units.Select(u => LongestWaitMs(u.Instance, u.NoData))
        .Append(DefaultTokenMs).Max();

    /// <summary>Returns the parameters of an instance's floating IPs, each with a leading space.</summary>
    /// <param name="noData">The reason for treating its service as stateless, or null if it may have data.</param>
    /// <param name="hasScripts">
    /// Whether notify scripts or routes are tied to it, which only the cluster can move.
    /// </param>
    public string Parameters(KeepalivedStatement instance, string? noData, bool hasScripts)
    {
        _units.Add((instance, noData, hasScripts));
        if (MayBeEarly(instance, noData))
        {
            return $" reset_delay={Time(WaitMs(instance))}";
        }

        return " early_takeover=false";
    }

    /// <summary>Returns how long a backup receives advertisements of a lower priority before it preempts.</summary>
    /// <param name="own">The file that has the instance.</param>
    public int PreemptMs(KeepalivedStatement own, KeepalivedStatement instance)
    {
        var delay = KeepalivedElection.PreemptDelay(own, instance);
        if (delay?.TryMilliseconds() is null)
        {
            delay?.Refuse("expected a number of seconds");
        }

        return WaitMs(instance) + SkewOf(instance) + (delay?.TryMilliseconds() ?? 0);
    }

    /// <summary>Returns whether the instance uses VRRP version 3, as one with IPv6 always does.</summary>
    public static bool IsVersion3(KeepalivedStatement file, KeepalivedStatement instance) =>
        (instance.Find("version") ?? file.Find("global_defs")?.Find("vrrp_version"))?.Value == "3"
        || KeepalivedResources.FirstAddress(instance)?.Contains(':') == true;

    public string WithToken(string corosyncConf)
    {
        if (TokenMs == DefaultTokenMs)
        {
            return corosyncConf;
        }

        return corosyncConf.Replace("  version: 2\n", $"  version: 2\n  token: {TokenMs}\n", StringComparison.Ordinal);
    }

    public static int WaitMs(KeepalivedStatement instance)
    {
        int intervalMs = instance.Last("advert_int")?.Milliseconds() ?? 0;
        return 3 * (intervalMs is > 0 and <= 255_000 ? intervalMs : 1000);
    }

    private static string DescribeData(string? noData)
    {
        if (noData is not null)
        {
            return $"{noData}. Its connections outlast a planned move.";
        }

        return "its service may have data, so it gets no faster takeover than with keepalived, and a move ends its "
            + "connections. If it has none, add --stateless.";
    }

    /// <summary>
    /// Returns keepalived's wait before a takeover. For a service that may have data, it includes VRRP's skew time.
    /// </summary>
    private int LongestWaitMs(KeepalivedStatement instance, string? noData) =>
        WaitMs(instance) + (noData is null ? SkewOf(instance) : 0);

    /// <summary>
    /// Returns VRRP's skew time, about 0.6 s at the usual priorities. In version 3 it is 0.6 times advert_int (RFC
    /// 5798, 6.1).
    /// </summary>
    private int SkewOf(KeepalivedStatement instance)
    {
        if (IsVersion3(file, instance))
        {
            return WaitMs(instance) / 5;
        }

        return Math.Min(WaitMs(instance) / 5, SkewMs);
    }

    private static bool MayBeEarly(KeepalivedStatement instance, string? noData) =>
        noData is not null || WaitMs(instance) <= AddressTimes.TakeMs;

    private string Takeover(KeepalivedStatement instance, string? noData, bool hasScripts)
    {
        bool isEarly = MayBeEarly(instance, noData) && !hasScripts;
        int ms = isEarly ? AddressTimes.TakeMs : TokenMs;
        string text = $"After a crash it is taken over in about {Time(ms)}"
            + (hasScripts ? ", because its notify scripts or routes wait for the cluster." : ".");
        if (ms > LongestWaitMs(instance, noData))
        {
            text += $" That is slower than the {Time(WaitMs(instance))} of its advert_int"
                + (isEarly ? "." : "; a lower token in corosync.conf shortens it.");
        }

        return text;
    }
}
