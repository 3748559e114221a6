using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Host;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Engine;
using Buoy.Balancer.Tests.Rules;
using Buoy.Metrics.Traffic;
using static Buoy.Metrics.Traffic.RequestOutcome;

namespace Buoy.Balancer.Tests.Control;

/// <summary>What a balancer counts of real requests.</summary>
public sealed class TrafficCounterTests : IDisposable
{
    private const string Refusing = "CLOSED", Silent = "SILENT", Ok = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";

    private readonly Scratch _scratch = new();
    private readonly TcpListener _server = new(IPAddress.Loopback, 0);

    public TrafficCounterTests() => _server.Start();

    public void Dispose()
    {
        _server.Dispose();
        _scratch.Dispose();
    }

    [Theory]
    [InlineData("", Ok, Served, "web/a")]
    [InlineData("", "HTTP/1.1 404 X\r\ncontent-length: 0\r\n\r\n", ClientError, "web/a")]
    [InlineData("", "HTTP/1.1 500 X\r\ncontent-length: 0\r\n\r\n", ServerError, "web/a")]
    [InlineData("", "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nab", ResponseCut, "web/a")]
    [InlineData("", "junk\r\n\r\n", InvalidResponse, "web/a")]
    [InlineData("", "", NoResponse, "web/a")]
    [InlineData("timeout server 50ms", Silent, ResponseTimeout, "web/a")]
    [InlineData("retries 0", Refusing, ConnectFailed, "web/a")]
    [InlineData("http-request deny", Silent, Denied, "")]
    [InlineData("timeout tarpit 1ms\nhttp-request tarpit", Silent, Denied, "")]
    [InlineData("http-request reject", Silent, Denied, "")]
    [InlineData("http-request redirect location /", Silent, Served, "")]
    [InlineData("http-request return status 503", Silent, RuleError, "")]
    [InlineData("mode tcp", Ok, Served, "web/a")]
    [InlineData("mode tcp", "", Cut, "web/a")]
    [InlineData("mode tcp\nretries 0", Refusing, ConnectFailed, "web/a")]
    public void Request_IsCounted_ByWhatItHasGot(string lines, string response, RequestOutcome outcome, string server)
    {
        int port = response == Refusing ? Harness.FreePort() : ((IPEndPoint)_server.LocalEndpoint).Port;
        using var plane = new LoadedPlane(
            _scratch["cfg"], $"listen web\nmode http\nbind @BIND@\n{lines}\nserver a 127.0.0.1:{port}");
        var exchange = Task.Run(() => plane.Exchange("GET /reports/7?token=1 HTTP/1.0\r\n\r\n"));
        if (response is not (Refusing or Silent))
        {
            using var accepted = _server.AcceptSocket();
            _ = accepted.Receive(new byte[4096]);
            accepted.Send(Language.ByteText.Bytes(response));
        }

        Assert.True(SpinWait.SpinUntil(() => exchange.IsCompleted, 30_000));
        var frame = Next(plane);
        var end = Assert.Single(frame.Sample).What;
        Assert.Equal(("frontend web", server, outcome), (end.Site, end.Server, end.Outcome));
        bool hasFailed = outcome.Kind == OutcomeKind.Failed;
        Assert.All(frame.Summary.Counts.Values, c => Assert.Equal((1, hasFailed ? 1 : 0), (c.Total, c.Failed)));
        string example = lines.Contains("tcp") ? "" : "GET /reports/…";
        Assert.Equal(hasFailed ? [example] : [], frame.Summary.Failures.Values.Select(f => f.Example));
    }

    [Theory]
    [InlineData("WWW.example.com.:8080", "www.example.com", NoBackend)]
    [InlineData("a.shop.example", "*.shop.example", Denied)]
    [InlineData("probed", "probed", NoBackend)]
    [InlineData("made-up.example.com", "frontend web", Denied)]
    public void Host_IsASite_OnlyIfTheOperatorHasNamedIt(string host, string site, RequestOutcome outcome)
    {
        using var plane = new LoadedPlane(_scratch["cfg"], "frontend web\nmode http\nbind @BIND@\n"
            + "acl a hdr(host) -i www.example.com\nacl b hdr_end(host) .shop.example");
        plane.Traffic.Sites = plane.Traffic.Sites.With(["probed"]);
        plane.Exchange($"GET / HTTP/1.0\r\nhost: {host}\r\n\r\n");
        var end = Assert.Single(Next(plane).Sample).What;
        Assert.Equal((site, outcome), (end.Site, end.Outcome));
    }

    [Theory]
    [InlineData("/", "GET /")]
    [InlineData("/login?user=ann", "GET /login")]
    [InlineData("/cart;jsessionid=1", "GET /cart…")]
    [InlineData("/users/ann", "GET /users/…")]
    [InlineData("/a\u001b[2J", "GET /a…")]
    [InlineData("/0123456789012345678901234567890123456789", "GET /012345678901234567890123456789…")]
    [InlineData("", "GET")]
    public void Example_HasOnlyTheFirstSegment(string path, string example)
    {
        var mark = default(State.RequestMark);
        mark.Set(0, "GET"u8, Language.ByteText.Bytes(path));
        Assert.Equal(example, mark.Example());
    }

    [Theory]
    [InlineData("timeout server 30", "timeout server", "30 ms", true)]
    [InlineData("timeout server 30ms", "timeout server", "30 ms", false)]
    [InlineData("timeout client 50000", "timeout client", "50 s", false)]
    [InlineData("timeout tunnel 1", "timeout tunnel", "1 ms", true)]
    [InlineData("timeout connect 500", "timeout connect", "500 ms", false)]
    [InlineData("default-server send-proxy-v2", "PROXY header", "version 2", false)]
    [InlineData("server b 127.0.0.1:2 weight 3", "share of the clients", "25 %", false)]
    public void Setting_ThatNoReplayShows_IsListed(string line, string name, string value, bool isSuspect)
    {
        File.WriteAllText(_scratch["cfg"], $"listen web\nbind 127.0.0.1:1\n{line}\nserver a 127.0.0.1:1\n");
        var setting = UnseenSettings.Of(ConfigurationLoader.Load([_scratch["cfg"]]).Config!).Last(s => s.Name == name);
        Assert.Equal((value, isSuspect), (setting.Value, setting.IsSuspect));
    }

    private static CountsFrame Next(LoadedPlane plane)
    {
        CountsFrame? frame = null;
        Assert.True(SpinWait.SpinUntil(() => !(frame = plane.Traffic.Take()).IsEmpty, 30_000));
        return CountsFrame.Read(frame!.Write());
    }
}
