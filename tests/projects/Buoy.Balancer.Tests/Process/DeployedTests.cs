using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Engine;
using Buoy.Balancer.Tests.Engine.Http2;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>
/// Runs each fetch, converter, action and protocol of the registries in an empty chroot, without TLS. A new one is
/// run at once, or fails here until it has its arguments.
/// </summary>
public sealed class DeployedTests : IDisposable
{
    private const string Upgrade = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n"
        + "sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

    /// <summary>Listener 1 passes requests in HTTP/2 to listener 2, and that in HTTP/1.1 to the server.</summary>
    private const string ThroughHttp2 = """
        listen first
          bind @1
          server s @2 proto h2
        frontend second
          bind @2 proto h2
          default_backend b

        """;

    private static readonly Dictionary<string, string> Rules = new[]
    {
        "add-acl(DIR/map) a", "add-header a b", "cache-store c", "cache-use c", "capture str(a) id 0",
        "del-acl(DIR/map) a", "del-header a -m reg", "del-map(DIR/map) a", "do-resolve(txn.a,dns) str(192.0.2.1)",
        "early-hint a b", "expect-netscaler-cip layer4", "expect-proxy layer4", "normalize-uri path-merge-slashes",
        "pause 1", "redirect location /a", "replace-header host (.*) a", "replace-path (.*) /a",
        "replace-pathq (.*) /a", "replace-uri (.*) /a", "replace-value host (.*) a", "sc-add-gpc(0,0) 1",
        "sc-inc-gpc(0,0)", "sc-inc-gpc0(0)", "sc-inc-gpc1(0)", "sc-set-gpt(0,0) 1", "sc-set-gpt0(0) 1",
        "set-bc-mark 1", "set-bc-tos 1", "set-dst src", "set-dst-port int(1)", "set-fc-mark 1", "set-fc-tos 1",
        "set-header a b", "set-log-level info", "set-map(DIR/map) a b", "set-mark 1", "set-method PUT", "set-nice 1",
        "set-path /a", "set-pathq /a", "set-priority-class int(1)", "set-priority-offset int(1)", "set-query a",
        "set-retries 1", "set-src dst", "set-src-port int(1)", "set-status 201", "set-timeout client 60s", "set-tos 1",
        "set-uri /a", "set-var(sess.a) src", "set-var-fmt(sess.a) a", "silent-drop rst-ttl 1", "strict-mode on",
        "switch-mode http", "tarpit deny_status 429", "track-sc0 src table b", "unset-var(sess.a)",
        "use-service prometheus-exporter", "wait-for-body time 60s",
    }.ToDictionary(static rule => rule.Split('(', ' ')[0].Replace("track-sc0", "track-sc"));

    private readonly Backend _server = Backend.Http(static head => head.Contains("websocket")
        ? "HTTP/1.1 101 \r\nconnection: upgrade\r\nupgrade: websocket\r\n"
            + $"sec-websocket-accept: {TunnelTests.AcceptOf(head)}\r\n\r\n"
        : "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncontent-length: 2\r\n\r\nok");

    private string Common => DeployedSamples.Sections(_server.Port);

    public void Dispose() => _server.Dispose();

    [Fact]
    public void Fetches_InEachPhaseThatHasThem_Run() => RequireResponses(
        from fetch in SampleRegistry.AllFetches
        let places = fetch.Source.Places()
        let call = DeployedSamples.Of(fetch)
        select string.Join("\n  ",
            places.HasFlag(SamplePlaces.FrontendHttpRequest) ? $"http-request set-var(txn.a) '{call}'" : "",
            places.HasFlag(SamplePlaces.FrontendHttpResponse) ? $"http-response set-var(txn.a) '{call}'" : "",
            places.HasFlag(SamplePlaces.Log) ? $"log-format '%[{call}]'" : ""),
        status: "HTTP/1.1 200");

    [Fact]
    public void Converters_Run() => RequireResponses(
        SampleRegistry.AllConverters.Select(static c => $"http-request set-var(txn.a) '{DeployedSamples.Of(c)}'"),
        status: "HTTP/1.1 200");

    [Fact]
    public void Actions_InEachRuleset_Run() => RequireResponses(
        from action in ActionTable.Table
        from ruleset in action.Value.Rulesets
        let name = action.Key.TrimEnd('(')
        where IsPossible(ruleset, name)
        select $"{ruleset} {Rules.GetValueOrDefault(name, name)}",
        status: "");

    [Fact]
    public void Protocols_ToAServer_Run()
    {
        using var application = new Backend(ServeFastCgi);
        foreach (string protocol in MuxProtocols.All)
        {
            string target = protocol == "fcgi" ? $"127.0.0.1:{application.Port}" : "@2 send-proxy-v2";
            using var balancer = new DeployedBalancer($"""
                {Common}
                fcgi-app app
                  docroot /
                listen first
                  bind @1
                  mode {(protocol == "none" ? "tcp" : "http")}
                  {(protocol == "fcgi" ? "use-fcgi-app app" : "")}
                  server s {target} proto {protocol}
                frontend second
                  bind @2 accept-proxy
                  compression algo gzip
                  stats uri /stats
                  default_backend b
                """);
            Assert.StartsWith("HTTP/1.1 200", balancer.Ask(1, "accept-encoding: gzip\r\n"));
            Assert.StartsWith("HTTP/1.1 200", balancer.Ask(1, path: "/stats"));
        }
    }

    [Fact]
    public void WebSocket_ToAndFromHttp2_IsOpened()
    {
        using var balancer = new DeployedBalancer(Common + ThroughHttp2);
        string response = balancer.Ask(1, Upgrade);
        balancer.RequireServing("a WebSocket");
        Assert.Contains("sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", response);
        Assert.StartsWith(":status: 200", OpenWebSocketInHttp2(balancer));
    }

    [Fact]
    public void WebSocket_OnAMachineWithoutOpenSsl_GetsAnError()
    {
        using var balancer = new DeployedBalancer(Common + ThroughHttp2,
            "unshare", "-m", "sh", "-c", $"{MachineTests.HideOpenSsl()} && exec \"$@\"", "sh");
        Assert.StartsWith(":status: 502", OpenWebSocketInHttp2(balancer));
        Assert.Contains("sec-websocket-accept: unavailable", balancer.Ask(1, Upgrade));
        Assert.StartsWith("HTTP/1.1 200", balancer.Ask(1));
    }

    private static string OpenWebSocketInHttp2(DeployedBalancer balancer)
    {
        using var client = new Http2Client(balancer.Connect(2)).Send(TunnelTests.Connect + "websocket");
        client.ReadUntil(() => client[1].Heads.Count > 0);
        return client[1].Heads[0];
    }

    /// <summary>The built-in service speaks HTTP, and the table has some actions only to refuse them by name.</summary>
    private static bool IsPossible(string ruleset, string action) => action switch
    {
        "use-service" => ruleset == "http-request",
        "expect-proxy" or "expect-netscaler-cip" => ruleset == "tcp-request connection",
        _ => true,
    };

    private static void ServeFastCgi(Socket socket)
    {
        const byte Output = 6, End = 3, Input = 5;
        byte[] header;
        do
        {
            header = Harness.ReadExactly(socket, 8);
            _ = Harness.ReadExactly(socket, (header[4] << 8) + header[5] + header[6]);
        }
        while (header[1] != Input);

        byte[] text = Encoding.ASCII.GetBytes("status: 200\r\n\r\nok");
        byte[] Record(byte kind, byte[] data) => [1, kind, header[2], header[3], 0, (byte)data.Length, 0, 0, .. data];
        socket.Send([.. Record(Output, text), .. Record(Output, []), .. Record(End, new byte[8])]);
        _ = Harness.ReadToEnd(socket);
    }

    /// <summary>Gives each of the rules a listener of its own, and sends it a request.</summary>
    private void RequireResponses(IEnumerable<string> lines, string status)
    {
        List<string> rules = [.. lines];
        string listeners = string.Concat(rules.Select((rule, i) => $"""
            listen l{i}
              bind @{i + 1}
              log global
              declare capture request len 9
              declare capture response len 9
              tcp-request inspect-delay 1ms
              server s 127.0.0.1:{_server.Port}
              {rule}

            """));
        using var balancer = new DeployedBalancer(
            $"{Common}cache c\n  total-max-size 1\nresolvers dns\n  nameserver a 127.0.0.1:9\n{listeners}");
        foreach (var (i, rule) in rules.Index())
        {
            string response = balancer.Ask(i + 1);
            balancer.RequireServing(rule);
            bool isExpected = response.StartsWith(status, StringComparison.Ordinal) && !response.Contains(" 500 ");
            Assert.True(isExpected, $"{rule}\n{response}");
        }

        // Otherwise a keyword's line may have loaded a library that another keyword would miss on its own.
        using var plain = new DeployedBalancer("");
        Assert.Equal(plain.Libraries, balancer.Libraries);
        Assert.DoesNotContain("internal error", balancer.End(), StringComparison.OrdinalIgnoreCase);
    }
}
