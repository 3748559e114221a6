using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Metrics;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;
using Buoy.Shell.Top;
using Buoy.Web;

namespace Buoy.Composition;

/// <summary>
/// <c>buoy metrics</c>: the cluster's metrics in Prometheus' text format, once or for whoever asks over HTTP. It is a
/// process of its own: neither scrapes nor its garbage hold the daemon up, and it can say that the daemon is down.
/// </summary>
internal static class MetricsCommand
{
    /// <summary>A daemon that answers no sooner counts as down.</summary>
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
                Console.Write(Text());
                return 0;
            }

            if (!IPEndPoint.TryParse(listen, out var at) || at.Port == 0)
            {
                return Fail($"--listen is '{listen}', expected an address and a port: 127.0.0.1:9664 or [::]:9664",
                    ControlStatus.Usage);
            }

            using var server = new WebServer(at);
            server.Run(new MetricsSite(Text).Respond);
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

    /// <summary>The present values. Throws <see cref="CibException"/> where a daemon runs and refuses.</summary>
    private static string Text()
    {
        // The service may only read. Members of haclient, and daemons up to 0.3.0, have the other socket.
        using var daemon = new ControlConnection(
            ControlClient.Absence(ControlPaths.ReadSocket) is null ? ControlPaths.ReadSocket : null, DaemonTimeout);
        try
        {
            var text = new MetricText();
            var facts = LocalFacts.Ask(daemon);
            new ClusterMetrics(facts, DateTimeOffset.Now) { Rows = BalancerState.ForVerdict(facts) }.Write(text);
            return text.ToString();
        }
        catch (CibException e) when (e.Status == ControlStatus.NotConnected)
        {
            // A daemon that was killed leaves its sockets, and one of them refuses each user.
            if ((!File.Exists(ControlPaths.ReadSocket) || IsDenied(ControlClient.Absence(ControlPaths.ReadSocket)))
                && ControlClient.Absence() is { } why && IsDenied(why))
            {
                throw new CibException(ControlStatus.NoPermission, why);
            }

            return ClusterMetrics.Down;
        }

        static bool IsDenied(string? why) => why?.StartsWith("Permission", StringComparison.Ordinal) == true;
    }
}
