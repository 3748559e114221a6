using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Engine;

namespace Buoy.Balancer.Tests.Stats;

/// <summary>
/// The exporter's text beside the original's: names, types, help, labels, and values that time does not move.
/// </summary>
public sealed partial class PrometheusTests
{
    [Theory]
    [InlineData("/metrics")]
    [InlineData("/metrics?scope=frontend&scope=backend")]
    [InlineData("/metrics?scope=server&no-maint")]
    [InlineData("/metrics?scope=global")]
    [InlineData("/metrics?scope=")]
    [InlineData("/metrics?scope=*&scope=server")]
    [InlineData("/metrics?scope=server&scope=")]
    [InlineData("/metrics?scope=nonsense")]
    [InlineData("/metrics?other&scope=frontend")]
    [InlineData("/metrics?scope=sticktable")]
    [Long(Tier.Compare)]
    public void Metrics_OfAConfiguration_AreTheOriginals(string target)
    {
        using var scratch = new Scratch();
        int port = Harness.FreePort();
        string text = $"""
            global
             maxconn 100
             nbthread 2
             stats socket {scratch["h.sock"]} mode 600 level admin
            defaults
             mode http
             maxconn 100
             timeout client 3s
             timeout server 3s
             timeout connect 3s
            frontend prom
             bind 127.0.0.1:{port}
             http-request use-service prometheus-exporter
            frontend ft
             mode tcp
             bind 127.0.0.1:{Harness.FreePort()}
             stick-table type ip size 1k
             default_backend bt
            backend bb
             stick-table type string len 6 size 20 store gpc0
             server s1 127.0.0.1:1 check inter 10s fall 1
             server s2 127.0.0.1:1 backup
             server s3 127.0.0.1:1 weight 7 maxconn 30
            backend bt
             mode tcp
             server t1 127.0.0.1:1 disabled weight 10

            """;
        using var original = new HaproxyRig(scratch, scratch["h.sock"], text);
        CliClient.AskUntil(scratch["h.sock"], "show stat bb 4 1", a => a.Contains("DOWN"));
        string file = scratch["ours.cfg"];
        File.WriteAllText(file, text.Replace(" http-request use-service prometheus-exporter\n", "")
            .Replace("h.sock", "o.sock"));
        var config = ConfigurationLoader.Load([file]).Config!;
        using var ours = new ControlRig(config, maxConn: 100).Start();
        CliClient.AskUntil(scratch["o.sock"], "show stat bb 4 1", a => a.Contains("DOWN"));
        KnownDifferences.Require(Comparable(Get(port, target)), Comparable(Ask(ours, target)));
    }

    [Fact]
    public void Metrics_OfOurOwn_AreAddedWhereTheScopeAsks()
    {
        using var scratch = new Scratch();
        string file = scratch["ours.cfg"];
        File.WriteAllText(file, "defaults\n mode http\nlisten l\n bind 127.0.0.1:1\n server s 127.0.0.1:1\n");
        using var ours = new ControlRig(ConfigurationLoader.Load([file]).Config!, maxConn: 100).Start();
        var own = MetricReader.Read(Body(Ask(ours, "/metrics?scope=buoy")));
        MetricReader.CheckNames(own.Values);
        Assert.True(own["buoy_balancer_resident_memory_bytes"].Samples[0].Value > 1_000_000);
        var all = MetricReader.Read(Body(Ask(ours, "/metrics?scope=*&scope=buoy")));
        Assert.Equal(MetricReader.Read(Body(Ask(ours, "/metrics"))).Keys.Concat(own.Keys), all.Keys);
    }

    [Fact]
    public async Task Scrape_OfManyServers_AllocatesAFractionOfItsText()
    {
        using var scratch = new Scratch();
        File.WriteAllText(scratch["cfg"], "backend b\n mode http\n server-template s 2000 127.0.0.1:1\n"
            + "backend c\n server up 127.0.0.1:1\n server off 127.0.0.1:1 disabled\n");
        using var ours = new ControlRig(ConfigurationLoader.Load([scratch["cfg"]]).Config!, maxConn: 100).Start();
        string text = Body(Ask(ours, "/metrics"));
        Assert.Contains("\nhaproxy_backend_agg_server_status{proxy=\"b\",state=\"UP\"} 2000\n", text);
        Assert.Contains("\nhaproxy_backend_agg_server_status{proxy=\"c\",state=\"UP\"} 1\n", text);
        Assert.Contains("\nhaproxy_server_status{proxy=\"c\",server=\"off\",state=\"MAINT\"} 1\n", text);
        Assert.DoesNotContain("haproxy_server_http_responses_total{proxy=\"c\"", text);

        var result = new TaskCompletionSource<double>(TaskCreationOptions.RunContinuationsAsynchronously);
        ours.Plane.Post(() =>
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            double length = new Balancer.Metrics.PrometheusExporter(ours.Plane)
                .Respond(new LocalRequest(0, "GET", "/metrics", [], [], null)).Sum(static part => part.Length);
            result.SetResult((GC.GetAllocatedBytesForCurrentThread() - before) / length);
        });
        Assert.InRange(await result.Task, 0, 0.5);
    }

    private static string Ask(ControlRig ours, string target)
    {
        using var answered = new ManualResetEventSlim();
        string said = "";
        ours.Plane.Local.Scrape(
            new LocalRequest(0, "GET", target, [], [], null),
            parts =>
            {
                said = Plain(Encoding.UTF8.GetString([.. parts.SelectMany(static part => part.ToArray())]));
                answered.Set();
            });
        Assert.True(answered.Wait(TimeSpan.FromSeconds(30)));
        return said;
    }

    private static string Body(string response) =>
        response[(response.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4)..];

    private static string[] Comparable(string response)
    {
        int body = response.IndexOf("\r\n\r\n", StringComparison.Ordinal);
        string[] head =
            [.. response[..body].Split("\r\n").Where(l => l.StartsWith("HTTP/") || l.StartsWith("content-type"))];
        return [.. head, .. response[(body + 4)..].Split('\n').Select(l => Moving().Replace(l, "$1 N"))
            .Select(l => l.Split(' ') is ["#", "HELP", var name, _, ..] ? $"# HELP {name}" : l)];
    }

    private static string Get(int port, string target)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            ReceiveTimeout = 30_000,
        };
        socket.Connect(IPAddress.Loopback, port);
        socket.Send(Encoding.ASCII.GetBytes($"GET {target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"));
        return Plain(CliClient.ReadAll(socket));
    }

    private static string Plain(string all)
    {
        int body = all.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4;
        return all.Contains("chunked") ? all[..body] + Unchunked(all[body..]) : all;
    }

    private static string Unchunked(string body)
    {
        var s = new StringBuilder();
        while (true)
        {
            int line = body.IndexOf("\r\n", StringComparison.Ordinal);
            int length = Convert.ToInt32(body[..line], 16);
            if (length == 0)
            {
                return s.ToString();
            }

            s.Append(body.AsSpan(line + 2, length));
            body = body[(line + 2 + length + 2)..];
        }
    }

    /// <summary>Values of the process, of the asking frontend, and those that time or the platform decides.</summary>
    [GeneratedRegex(
        @"^(haproxy_process_\w+|haproxy_\w+\{proxy=""prom"".*?\}|haproxy_\w+_(?:change|duration|need_connections|downtime)\w*\{.*?\}) .*$"
        + @"|^(haproxy_process_build_info).*$")]
    private static partial Regex Moving();
}
