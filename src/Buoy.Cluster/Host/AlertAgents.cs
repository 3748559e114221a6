using System.Globalization;
using Buoy.Agents;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Alerts;
using Buoy.Cluster.Logging;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Host;

/// <summary>Runs Pacemaker's alert agents, which the CIB names. They are apart from <c>buoy alert</c>.</summary>
internal static class AlertAgents
{
    public static void Run(RunAlert a, IAgentExecutor executor, ILogger log)
    {
        var at = a.At.ToLocalTime();
        long micros = a.At.UtcTicks / TimeSpan.TicksPerMicrosecond % 1_000_000;
        var environment = new Dictionary<string, string>(a.Call.Environment)
        {
            ["CRM_alert_timestamp"] = DateFormat.Format(a.Call.TimestampFormat, at),
            ["CRM_alert_timestamp_epoch"] = at.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture),
            ["CRM_alert_timestamp_usec"] = micros.ToString("D6", CultureInfo.InvariantCulture),
        };
        string id = $"alert {a.Call.Id} {environment["CRM_alert_node_sequence"]}";
        executor.Execute(
            new AgentRequest(new AgentName("alert", null, a.Call.Path), id, "alert", 0, a.Call.TimeoutMs, 0,
                environment),
            r =>
            {
                if (r.Rc != 0)
                {
                    Log.Alert(log, a.Call.Path, r.Rc, r.ExitReason);
                }
            });
    }
}
