using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Metrics;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;
using Buoy.Shell.Top;

namespace Buoy.Features.Web;

/// <summary>
/// <c>buoy metrics</c>: prints the cluster's metrics in Prometheus' text format, or serves them over HTTP. It is a
/// separate process, so that scrapes and their garbage collection do not delay the daemon, and it can report that the
/// daemon is down.
/// </summary>
internal static class MetricsCommand
{
    /// <summary>A daemon that does not respond within this time counts as down.</summary>
    private static readonly TimeSpan DaemonTimeout = TimeSpan.FromSeconds(5);

    public static Command Create()
    {
        var listen = new Option<string?>("--listen")
        {
            Description = "serve http://ADDRESS:PORT/metrics until stopped", HelpName = "ADDRESS:PORT",
        };
        var root = new Command(
            "metrics",
            "Prints the cluster's metrics for Prometheus, as for node_exporter's textfile collector. Where no daemon "
                + "runs: buoy_up 0.")
        {
            listen,
        };
        root.SetAction(p => Run(p.GetValue(listen)));
        return root;
    }

    public static int Run(string? listen)
    {
        try
        {
            if (listen is null)
            {
                Console.Write(Ask().Text);
                return 0;
            }

            if (!IPEndPoint.TryParse(listen, out var at) || at.Port == 0)
            {
                return Fail($"--listen is '{listen}', expected an address and a port: 127.0.0.1:9664 or [::]:9664",
                    ControlStatus.Usage);
            }

            using var server = new WebServer(at);
            server.Run(new MetricsSite(Ask).Respond);
            return 0;
        }
        catch (CibException e)
        {
            return Fail(e.Message, e.Status);
        }
        catch (SocketException e)
        {
            return Fail($"{listen}: {e.Message}", ControlStatus.Error);
        }
    }

    private static int Fail(string why, int status)
    {
        Console.Error.WriteLine($"buoy metrics: {why}");
        return status;
    }

    /// <summary>
    /// Returns the current metrics. Throws <see cref="CibException"/> if a daemon runs but refuses the request.
    /// </summary>
    private static Scrape Ask()
    {
        // The metrics service may use only the read-only socket. Members of haclient use the control socket.
        using var daemon = new ControlConnection(
            ControlClient.Absence(ControlPaths.ReadSocket) is null ? ControlPaths.ReadSocket : null, DaemonTimeout);
        try
        {
            var text = new MetricText();
            var facts = LocalFacts.Ask(daemon);
            new ClusterMetrics(facts, DateTimeOffset.Now) { Rows = BalancerState.ForVerdict(facts) }.Write(text);
            if (daemon.Request(ControlCommand.TrafficTotals) is { Status: ControlStatus.Ok } totals)
            {
                new Traffic.TrafficMetrics(Convert.FromBase64String(totals.Output)).Write(text);
            }

            var addresses = new CibResources(facts.Cib.Root).Primitives.SelectMany(static r => r.Addresses);
            return new(text.ToString(), [.. addresses.Where(static a => IPAddress.IsValid(a)).Select(IPAddress.Parse)]);
        }
        catch (CibException e) when (e.Status == ControlStatus.NotConnected)
        {
            // A killed daemon leaves its sockets behind, and every user is denied access to one of them. So only a
            // denial on both means a missing permission.
            bool mayNotRead = !File.Exists(ControlPaths.ReadSocket) || ControlClient.IsDenied(ControlPaths.ReadSocket);
            if (mayNotRead && ControlClient.IsDenied() && ControlClient.Absence() is { } why)
            {
                throw new CibException(ControlStatus.NoPermission, why);
            }

            return new(ClusterMetrics.Down, FloatingIps: null);
        }
    }
}
