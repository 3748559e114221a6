using System.Collections;
using System.Globalization;
using Buoy.Linux.Files;

namespace Buoy.Agents;

/// <summary>
/// The environment of script agents: OCF Resource Agent API 1.1 section 3, plus the variables that the ocf:heartbeat
/// agents use.
/// </summary>
internal static class AgentEnvironment
{
    private const string FeatureSet = "3.19.0";
    private static readonly string[] DaemonOnlyVariables =
        ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES"];

    /// <summary>The variable through which the tools that agents call find this daemon.</summary>
    private const string RunDirectoryVariable = "BUOY_RUN";

    /// <summary>
    /// The balancer's variables that the operator may set. The daemon sets its other BUOY_ variables.
    /// </summary>
    private static readonly string[] BalancerSettings =
        ["BUOY_COUNTERS", "BUOY_HEDGE", "BUOY_SAMPLE", "BUOY_STATS_CLUSTER"];

    private const string SystemPath = "/usr/sbin:/usr/bin:/sbin:/bin";

    /// <summary>
    /// Returns the daemon's environment without the OCF_ and HA_ variables, and without those meant only for the
    /// daemon.
    /// </summary>
    public static Dictionary<string, string> Inherited()
    {
        var result = new Dictionary<string, string>();
        foreach (DictionaryEntry e in Environment.GetEnvironmentVariables())
        {
            string name = (string)e.Key;
            bool isForAgents = name.StartsWith("OCF_", StringComparison.Ordinal)
                || name.StartsWith("HA_", StringComparison.Ordinal);
            bool isForBuoy = name.StartsWith("BUOY_", StringComparison.Ordinal) && name != RunDirectoryVariable;
            if (!isForAgents && !isForBuoy && !DaemonOnlyVariables.Contains(name))
            {
                result[name] = (string?)e.Value ?? "";
            }
        }

        return result;
    }

    /// <summary>
    /// Returns the balancer's environment, including the variables that haproxy.service would add. They are read on
    /// each call, so a reload applies a change.
    /// </summary>
    public static Dictionary<string, string> ForBalancer()
    {
        var env = Inherited().UnionBy(UnitVariables.OfBalancer(), static v => v.Key).ToDictionary();
        foreach (string name in BalancerSettings)
        {
            if (Environment.GetEnvironmentVariable(name) is { Length: > 0 } value)
            {
                _ = env.TryAdd(name, value);
            }
        }

        return env;
    }

    /// <summary>
    /// Returns the inherited environment with a PATH that includes this cluster's tools and the system directories.
    /// </summary>
    public static Dictionary<string, string> WithPath(AgentExecutorOptions options)
    {
        var env = Inherited();
        env["PATH"] = env.TryGetValue("PATH", out string? path) && path.Length > 0 ? $"{path}:{SystemPath}"
            : SystemPath;
        if (options.ToolDirectory is { } tools)
        {
            env["PATH"] = $"{tools}:{env["PATH"]}";
        }

        return env;
    }

    /// <summary>The environment of one operation of an OCF agent.</summary>
    public static Dictionary<string, string> ForOcf(AgentRequest request, AgentExecutorOptions options)
    {
        var env = ForAnyAgent(options);
        env["OCF_ROOT"] = options.OcfRoot;
        env["OCF_RA_VERSION_MAJOR"] = "1";
        env["OCF_RA_VERSION_MINOR"] = "1";
        env["OCF_RESOURCE_INSTANCE"] = request.ResourceId;
        env["OCF_RESOURCE_TYPE"] = request.Agent.Type;
        env["OCF_RESOURCE_PROVIDER"] = request.Agent.Provider ?? "";
        env["OCF_CHECK_LEVEL"] = "0";
        env["OCF_RESKEY_crm_feature_set"] = FeatureSet;
        env["OCF_RESKEY_CRM_meta_interval"] = request.IntervalMs.ToString(CultureInfo.InvariantCulture);
        env["OCF_RESKEY_CRM_meta_timeout"] = request.TimeoutMs.ToString(CultureInfo.InvariantCulture);
        env["OCF_RESKEY_CRM_meta_name"] = request.Task;
        foreach (var (name, value) in request.Attributes)
        {
            // Shell variable names cannot contain hyphens. The check level is not a parameter of the agent.
            string key = name.StartsWith("CRM_meta_", StringComparison.Ordinal) ? name.Replace('-', '_') : name;
            env["OCF_RESKEY_" + key] = value;
            if (key is "OCF_CHECK_LEVEL" or "CRM_meta_OCF_CHECK_LEVEL")
            {
                env["OCF_CHECK_LEVEL"] = value;
            }
        }

        env.Remove("OCF_RESKEY_OCF_CHECK_LEVEL");
        env["HA_SBIN_DIR"] = options.ToolDirectory ?? "/usr/sbin";
        env["HA_RSCTMP"] = options.AgentStateDirectory;
        env["HA_VARRUN"] = "/var/run/";
        env["HA_quorum_type"] = "corosync";
        env["OCF_OUTPUT_FORMAT"] = "text";
        env["OCF_EXIT_REASON_PREFIX"] = "ocf-exit-reason:";
        if (options.DebugLog is { } log)
        {
            env["HA_DEBUGLOG"] = log;
        }

        return env;
    }

    /// <summary>The environment of a fence agent.</summary>
    public static Dictionary<string, string> ForFencing(AgentExecutorOptions options)
    {
        var env = ForAnyAgent(options);

        // The usual fence agents disable their own timeouts only with this value. That lets pcmk_reboot_timeout and the
        // like take effect.
        env["PCMK_service"] = "pacemaker-fenced";
        env["OCF_OUTPUT_FORMAT"] = "log";
        return env;
    }

    /// <summary>Formats an environment as NAME=VALUE strings for exec.</summary>
    public static List<string> Lines(Dictionary<string, string> environment) =>
        [.. environment.Select(static e => $"{e.Key}={e.Value}")];

    private static Dictionary<string, string> ForAnyAgent(AgentExecutorOptions options)
    {
        var env = WithPath(options);
        env["HA_LOGFACILITY"] = "daemon";
        env["HA_logfacility"] = "daemon";
        env["HA_debug"] = "0";
        env["HA_cluster_type"] = "corosync";
        return env;
    }
}
