using System.Text.RegularExpressions;

namespace Buoy.Balancer.Tests;

/// <summary>What HAProxy 3.2 prints and 2.6 does not. The scripts <c>new_*</c> compare that with 3.2.</summary>
internal static class NewerOutput
{
    private const string Fields = "srid|sess_other|req_other|h[123](sess|req)|proto|TotalWarnings|MaxconnReached"
        + "|BootTime_ms|Niced_tasks|CurrStreams|CumStreams|BlockedTrafficWarnings|ssl_(failed_)?ocsp_staple";

    private const string Metrics = @"process_(node|total_warnings)|(frontend|backend|server)_current_session_rate"
        + @"|listener_connections_total|server_(active|backup|http_requests_total|agent_\w+)|resolver_\w+";

    private static readonly Regex Added = new(
        $@" shard=0$|^([FBSL]?[\d.]+)?({Fields})[.:].*\n|^(# \w+ )?haproxy_({Metrics})\b.*\n"
        + "|^(?<kept>([^,\n]*,){104}(?<=,-,)([^,\n]*,){24})([^,\n]*,){12}$"
        + $$""""|,\{[^{}]*\{"pos":\d+,"name":"({{Fields}})".*?\}\}"""", RegexOptions.Multiline);

    /// <summary>Buoy's output without it, for a comparison with 2.6.</summary>
    public static string Removed(string output) => Added.Replace(output, "${kept}");
}
