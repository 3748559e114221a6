using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>Servers that are spoken to in HTTP/2 (<c>proto h2</c>), by clients of either version.</summary>
public sealed class ServerTests
{
    private const int Large = 500_000;

    private static Harness Start(Http2Backend server) =>
        new([server.Port], ProxyMode.Http, server: s => s with { Protocol = "h2" });

    private static string Answer(string request) =>
        $"HTTP/1.1 200 OK\r\nX-Seen: {request.Split("\r\n")[0]}\r\nContent-Length: {Large}\r\n\r\n"
        + new string('x', Large);

    [Fact]
    public void Requests_OfClientsOfBothVersions_ShareOneConnection()
    {
        using var server = new Http2Backend(Answer);
        using var h = Start(server);
        using var old = h.Connect();
        for (int i = 0; i < 3; i++)
        {
            old.Send("GET /old HTTP/1.1\r\nHost: b.test\r\n\r\n"u8);
            string head = Harness.ReadUntil(old, "\r\n\r\n");
            Assert.StartsWith("HTTP/1.1 200 ", head);
            Assert.Contains("x-seen: GET http://b.test/old HTTP/1.1", head);
            Assert.Equal(Large, Harness.ReadExactly(old, Large).Length);
            using var client = new Http2Client(h.Connect());
            var answer = client.Send("HEADERS 1 END_STREAM get", "HEADERS 3 END_STREAM get").Answer(1);
            Assert.Contains("x-seen: GET http://a.test/ HTTP/1.1", answer.Heads.Single());
            Assert.Equal(Large, answer.Body.Length);
            Assert.Equal(Large, client.Answer(3).Body.Length);
        }

        Assert.Equal(9, server.Requests);
        Assert.Equal(1, server.Connections);

        // An HTTP/1 client would not repeat its first request, so that gets no idle connection.
        using var fresh = h.Connect();
        fresh.Send("GET / HTTP/1.1\r\nHost: b.test\r\n\r\n"u8);
        Assert.StartsWith("HTTP/1.1 200 ", Harness.ReadUntil(fresh, "\r\n\r\n"));
        Assert.Equal(2, server.Connections);
    }

    /// <summary>Its response may still arrive, and must not cost the other streams their connection.</summary>
    [Fact]
    public void Stream_ThatWeResetLongAgo_StillCountsAsReset()
    {
        var table = new StreamTable();
        for (int id = 1; id < 1000; id += 2)
        {
            table.Use(id);
            table.NoteReset(id, byPeer: false);
        }

        table.Use(1001);
        Assert.Equal((StreamCloseState.ResetByUs, StreamCloseState.Ended), (table.PastOf(1), table.PastOf(1001)));
    }

    [Fact]
    public void Bodies_AndTrailers_GoBothWays()
    {
        using var server = new Http2Backend(request =>
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n"
            + $"Got: {request.Length - request.IndexOf("\r\n\r\n") - 4}\r\n\r\n"
            + $"5\r\nhello\r\n0\r\nGrpc-Status: {(request.EndsWith("x-t: done\r\n") ? 0 : 13)}\r\n\r\n");
        using var h = Start(server);
        using var client = new Http2Client(h.Connect());
        client.Send("HEADERS 1 post te=trailers");
        client.SendBody(1, new byte[Large]);
        var answer = client.Send("HEADERS 1 END_STREAM x-t=done").Answer(1);
        Assert.Contains($"got: {Large + 11}", answer.Heads[0]);
        Assert.Equal("grpc-status: 0", answer.Heads[1]);
        Assert.Equal("hello", answer.Text);
        using var old = h.Connect();
        old.Send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nbytes"u8);
        Assert.Contains("got: 5\r\n", Harness.ReadUntil(old, "\r\n\r\n"));
        Assert.Equal("5\r\nhello\r\n0\r\ngrpc-status: 13\r\n\r\n", Harness.ReadUntil(old, "\r\n\r\n"));
    }

    /// <summary>A server that takes one stream at a time gets a connection for each that runs beside it.</summary>
    [Fact]
    public void Server_WithoutRoom_GetsAnotherConnection()
    {
        using var both = new CountdownEvent(2);
        using var server = new Http2Backend(
            request =>
            {
                _ = both.Signal();
                return both.Wait(30_000) ? "HTTP/1.1 204 None\r\n\r\n" : "HTTP/1.1 500 Alone\r\n\r\n";
            },
            streams: 1);
        using var h = Start(server);
        using var client = new Http2Client(h.Connect());
        client.Send("HEADERS 1 END_STREAM get", "HEADERS 3 END_STREAM get");
        Assert.Equal(":status: 204", client.Answer(1).Heads.Single());
        Assert.Equal(":status: 204", client.Answer(3).Heads.Single());
        Assert.Equal(2, server.Connections);
    }

    public static TheoryData<string> Cases => [.. ProtocolCase.All("answers.txt").Select(c => c.Name)];

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Server_ThatBreaksARule_IsTold_AndItsClientGetsNoneOfIt(string name)
    {
        var one = ProtocolCase.All("answers.txt").Single(c => c.Name == name);
        var said = new TaskCompletionSource<List<string>>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var server = new Backend(s =>
        {
            _ = Harness.ReadExactly(s, 24);
            var peer = new Http2Client(s, null).Send("SETTINGS");
            peer.ReadUntil(() => peer[1].Heads.Count > 0);
            peer.Send(["SETTINGS ACK", .. one.Sent, "PING the--end"]);
            peer.ReadUntil(() => peer.IsClosed || peer.Said.Contains("PING the--end ACK"));
            _ = said.TrySetResult(peer.Said);
            peer.ReadToEnd();
        });
        using var h = new Harness([server.Port], ProxyMode.Http, server: s => s with { Protocol = "h2" });
        using var client = new Http2Client(h.Connect());
        string head = one.Has("head") ? " -:method :method=HEAD" : "";
        var answer = client.Send("HEADERS 1 END_STREAM get" + head).Answer(1);
        Assert.Equal(one.Expected, (await said.Task).Where(x => x != "PING the--end ACK"));
        string got = answer.Reset == ErrorCode.RefusedStream ? "refused"
            : string.Join(' ', answer.Heads.Select(x => x[9..12]));
        foreach (string expected in one.Client)
        {
            Assert.Equal(expected, got + (got.EndsWith("200") && answer.Text.Length > 0 ? $" {answer.Text}" : ""));
        }
    }

    /// <summary>A server that knows HTTP/1.1 only, or leaves in the midst of a request: its client is told.</summary>
    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\n\r\n")]
    [InlineData("")]
    public void Server_ThatSpeaksNoHttp2_IsAnError(string says)
    {
        using var server = new Backend(s =>
        {
            _ = Harness.ReadExactly(s, 24);
            s.Send(Encoding.ASCII.GetBytes(says));
            s.Shutdown(SocketShutdown.Send);
            _ = s.Receive(new byte[10_000]);
        });
        using var h = new Harness([server.Port], ProxyMode.Http, server: s => s with { Protocol = "h2" });
        using var client = h.Connect();
        client.Send("GET / HTTP/1.1\r\nHost: a\r\n\r\n"u8);
        Assert.StartsWith("HTTP/1.1 502 ", Harness.ReadUntil(client, "\r\n\r\n"));
    }
}
