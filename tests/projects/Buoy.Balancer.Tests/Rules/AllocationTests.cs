using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Engine;
using Buoy.Balancer.Tests.Engine.Http2;
using Buoy.Balancer.Tests.Health;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>Once its pools are filled, a shard takes nothing from the managed heap for a request.</summary>
public sealed class AllocationTests
{
    private const int Requests = 50;
    private const string Log = "log @LOG@ local0;";

    /// <summary>Lines of a listen section, with semicolons between them.</summary>
    private static readonly Dictionary<string, string> Features = new()
    {
        ["empty"] = "",
        ["httplog"] = Log + "option httplog",
        ["httpslog"] = "log @LOG@ format rfc5424 sample 1:2 local0;option httpslog",
        ["clf"] = Log + "option httplog clf",
        ["log-format"] = Log + "log-format '%fi:%fp %si:%sp %bi %Tl %HM %HPO %HQ %ts %lc %rt %{+Q,+E}[src] %[be_name]'",
        ["json log"] = Log + "log-format '%{+json}o %(a)ci %(b)ST %(c)r %(d)[src] %(e)[txn.timer.total]'",
        ["captures"] = Log + "option httplog;capture request header host len 9;capture cookie id len 20;"
            + "capture response header server len 9;http-request capture path len 9",
        ["unique id"] = Log + "log-format %ID;unique-id-format %{+X}o%ci:%Ts:%rt:%[uuid];unique-id-header X-Id;"
            + "http-response set-header x-id %[unique-id]",
        ["acls"] = string.Concat(Enumerable.Range(0, 9).Select(i => $"http-request deny if {{ path_beg /p{i} }};"))
            + "http-request deny if { hdr(host) -i a } || { src 192.0.2.0/24 } || METH_POST || { cook(id) 9 } || "
            + "{ urlp(q) 9 } || { hdr_ip(x) ::1 } || { nbsrv(l) eq 0 } || { base_dir x }",
        ["regexes"] = "http-request deny if { path_reg ^/x[0-9]+$ } || { hdr_sub(cookie) -i k l m n o p q r s }",
        ["maps"] = "http-request set-header a %[path,lower,map(@MAP@)]%[path,map_beg(@MAP@)]%[path,map_regm(@MAP@)];"
            + "use_backend %[path,map_reg(@MAP@)]",
        ["rewrites"] = @"option forwardfor except 10.0.0.0/8;http-request replace-path ^/(.*) /v1/\1;"
            + @"http-request replace-header cookie (.*) \1x;http-request add-header a %ci:%[dst_port]:%HM;"
            + "http-request set-query %[query,regsub(q,r)];http-response del-header server;"
            + "http-after-response set-header a b",
        ["tls samples"] = "http-request set-header a %[ssl_fc]%[ssl_fc_sni]%[ssl_fc_protocol]%[ssl_fc_cipher]",
        ["redirect"] = Log + "option httplog;http-request redirect scheme https",
        ["deny"] = Log + "option httplog;http-request deny",
        ["return"] = "http-request return status 200 hdr a b content-type text/plain lf-string %[path]",
        ["variables"] = "http-request set-var(txn.a) path;http-request set-var-fmt(sess.b,ifnotempty) %[var(txn.a)]x;"
            + "http-response set-header a %[var(sess.b),concat(-,txn.a),field(1,-)]",
        ["track-sc"] = "stick-table type ip size 1k expire 1m store http_req_rate(10s);http-request track-sc0 src;"
            + "http-request deny if { sc_http_req_rate(0) gt 99999 }",
        ["cookie"] = Log + "option httplog;cookie S insert indirect nocache",
        ["stats uri"] = "stats uri /stats;monitor-uri /up",
        ["gzip"] = "compression algo gzip;compression type text/html",
    };

    public static MatrixTheoryData<string, string> Cases() => new(Features.Keys, ["plain", "close", "tls", "h2"]);

    [Theory]
    [MemberData(nameof(Cases))]
    public void Request_WithAFeature_AllocatesNothing(string feature, string transport) =>
        Assert.Equal(0, BytesPerRequest("mode http;" + Features[feature], transport));

    [Fact]
    public void NewTlsConnection_WithLogAndTable_AllocatesNothing() =>
        Assert.Equal(0, BytesPerRequest($"mode http;{Features["httpslog"]};{Features["track-sc"]}", "tls close"));

    [Fact]
    public void TcpSession_WithLogAndRules_AllocatesNothing() => Assert.Equal(
        0, BytesPerRequest(Log + "option tcplog;tcp-request content reject if { src 192.0.2.1 }", "close"));

    /// <summary>HttpClient sends these two every two seconds, so only a slow round of requests has them.</summary>
    [Fact]
    public void WindowUpdateAndPing_OfAnHttp2Connection_AllocateNothing()
    {
        using var d = new Scratch();
        using var plane = new LoadedPlane(d["cfg"], "listen l\nmode http\nbind @BIND@ proto h2");
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, 0) { ReceiveTimeout = 30_000 };
        socket.Connect(IPAddress.Loopback, plane.Port);
        using var client = new Http2Client(socket);
        long least = long.MaxValue;
        for (int round = 0; round < 8 && least > 0; round++)
        {
            long before = plane.Allocated();
            Assert.Equal("PING 12345678 ACK", client.Send("WINDOW_UPDATE 0 1", "PING 12345678").NextSaid());
            least = Math.Min(least, plane.Allocated() - before);
        }

        Assert.Equal(0, least);
    }

    /// <summary>The least of some rounds: a pool may still grow in one, but a request's garbage is in all.</summary>
    private static double BytesPerRequest(string lines, string transport)
    {
        using var d = new Scratch();
        using var log = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        using var server = Backend.Http(static _ => "HTTP/1.1 200 OK\r\nserver: s\r\ncontent-type: text/html\r\n"
            + "transfer-encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n");
        bool tls = transport is "tls" or "tls close" or "h2";
        File.WriteAllText(d["map"], "/page l\n");
        using var plane = new LoadedPlane(d["cfg"], $"""
            listen l
            bind @BIND@ {(tls ? $"ssl crt {new TestAuthority(Path.GetDirectoryName(d["cfg"])!).Client}" : "")}
            {lines.Replace(';', '\n').Replace("@LOG@", $"{log.Client.LocalEndPoint}").Replace("@MAP@", d["map"])}
            server s 127.0.0.1:{server.Port} cookie s
            """);
        using var client = new HttpClient(new SocketsHttpHandler
        {
            AllowAutoRedirect = false, UseProxy = false, UseCookies = false,
            PooledConnectionLifetime = transport.EndsWith("close") ? TimeSpan.Zero : Timeout.InfiniteTimeSpan,
            SslOptions = { RemoteCertificateValidationCallback = static (_, _, _, _) => true },
        })
        {
            DefaultRequestVersion = transport == "h2" ? HttpVersion.Version20 : HttpVersion.Version11,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { { "accept-encoding", "gzip" }, { "cookie", "id=1" }, { "host", "site.test" } },
        };
        long least = long.MaxValue;
        for (int round = 0; round < 8 && least > 0; round++)
        {
            long before = plane.Allocated();
            for (int i = 0; i < Requests; i++)
            {
                using var response =
                    client.GetAsync($"http{(tls ? "s" : "")}://127.0.0.1:{plane.Port}/page?q=1").Result;
                Assert.Equal(
                    lines.EndsWith("deny") ? 403 : lines.EndsWith("https") ? 302 : 200, (int)response.StatusCode);
            }

            least = Math.Min(least, plane.Allocated() - before);
        }

        Assert.Equal(lines.Contains("@LOG@"), log.Available > 0);
        return (double)least / Requests;
    }
}
