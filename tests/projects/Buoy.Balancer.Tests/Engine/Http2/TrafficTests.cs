using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>HTTP/2 clients and HTTP/1.1 servers with the whole engine between them.</summary>
public sealed class TrafficTests
{
    private const int Large = 1_000_000;

    private static Http2Client Connect(Harness h, params string[] settings) => new(h.Connect(), settings);

    private static byte[] Pattern(int length) => [.. Enumerable.Range(0, length).Select(i => (byte)(i % 251))];

    /// <summary>Answers "/size/N" with so many bytes, all else with the request's head.</summary>
    private static Backend Server() => Backend.Http(head =>
    {
        string path = head.Split(' ')[1];
        string body = path.StartsWith("/size/", StringComparison.Ordinal)
            ? Encoding.Latin1.GetString(Pattern(int.Parse(path[6..]))) : head;
        return $"HTTP/1.1 200 OK\r\nServer: x\r\nContent-Length: {body.Length}\r\n\r\n{body}";
    });

    [Fact]
    public void Request_OfAStream_IsOneOfHttp1ForServerAndLog()
    {
        using var server = Server();
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        var answer = client.Send("HEADERS 1 END_STREAM get -:path :path=/a?b cookie=a cookie=b").Answer(1);
        Assert.Equal(":status: 200|server: x|content-length: 49", answer.Heads.Single());
        Assert.Equal("GET /a?b HTTP/1.1\r\nhost: a.test\r\ncookie: a; b\r\n\r\n", answer.Text);
        var log = h.Logs.Next();
        Assert.Equal("GET http://a.test/a?b HTTP/2.0", log.Request?.ToString());
        Assert.Equal((200, "----"), (log.Status, log.Termination));
        Assert.Equal(1, h.Frontend(Counter.Requests));
        Assert.Equal(1, h.Frontend(Counter.Http2Connections));
        Assert.Equal(1, h.Frontend(Counter.SessionsCurrent));
    }

    [Fact]
    public void Stop_WhileAStreamWaitsForItsResponse_ClosesTheConnection()
    {
        using var asked = new ManualResetEventSlim();
        using var server = new Backend(s =>
        {
            _ = Harness.ReadUntil(s, "\r\n\r\n");
            asked.Set();
            _ = s.Receive(new byte[1]);
        });
        var h = new Harness([server.Port], ProxyMode.Http, listener: b => b with { Protocol = "h2" });
        using var client = Connect(h);
        client.Send("HEADERS 1 END_STREAM get");
        asked.Wait(TestContext.Current.CancellationToken);
        h.Dispose();
        client.ReadToEnd();
        Assert.DoesNotContain(client.Said, static s => s.StartsWith("HEADERS", StringComparison.Ordinal));
    }

    /// <summary>The first bytes may come in any pieces.</summary>
    [Fact]
    public void Preface_InAnyPieces_BeginsHttp2()
    {
        using var server = Server();
        using var h = new Harness([server.Port], ProxyMode.Http);
        var text = new FrameText();
        for (int cut = 1; cut <= Http2Connection.Preface.Length; cut++)
        {
            using var socket = h.Connect();
            socket.Send(Http2Connection.Preface[..cut]);
            Thread.Yield();
            socket.Send([.. Http2Connection.Preface[cut..], .. text.Write("SETTINGS"),
                .. new FrameText().Write("HEADERS 1 END_STREAM get")]);
            var first = FrameHeader.Read(Harness.ReadExactly(socket, FrameHeader.Size));
            Assert.Equal(FrameType.Settings, first.Type);
        }
    }

    [Theory]
    [InlineData(null, false, true)]
    [InlineData("h1", false, false)]
    [InlineData("h2", true, true)]
    [InlineData(null, true, false)]
    public void Preface_WhereItIsNotAskedFor_IsTakenUnlessTheSectionSaysNo(string? proto, bool refuses, bool taken)
    {
        using var server = Server();
        using var h = new Harness(
            [server.Port], ProxyMode.Http, frontend: p => p with { RefusesHttp2 = refuses },
            listener: b => b with { Protocol = proto });
        using var socket = h.Connect();
        socket.Send(Http2Connection.Preface);
        byte[] first = Harness.ReadExactly(socket, FrameHeader.Size);
        Assert.Equal(taken, FrameHeader.Read(first).Type == FrameType.Settings && first[0] == 0);
        Assert.Equal(!taken, Encoding.ASCII.GetString(first) == "HTTP/1.1 ");
    }

    [Fact]
    public void Streams_OfOneConnection_ComeWholeSideBySide()
    {
        using var server = Server();
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h, "INITIAL_WINDOW_SIZE=20000");
        int[] streams = [.. Enumerable.Range(0, 100).Select(i => (2 * i) + 1)];
        client.Send([.. streams.Select(s => $"HEADERS {s} END_STREAM get -:path :path=/size/{s * 700}")]);
        foreach (int s in streams)
        {
            Assert.Equal(Pattern(s * 700), client.Answer(s).Body.ToArray());
        }

        Assert.Empty(client.Said);
        Assert.Equal(0, h.Frontend(Counter.Http2StreamsOpen));
    }

    [Theory]
    [InlineData("content-length=1000000")]
    [InlineData("")]
    public void Body_OfARequest_ComesWhole(string length)
    {
        using var server = new Backend(s =>
        {
            string head = Harness.ReadUntil(s, "\r\n\r\n");
            int sum = 0;
            if (head.Contains("content-length"))
            {
                sum = Harness.ReadExactly(s, Large).Sum(b => b);
            }

            for (int n = -1; n != 0 && !head.Contains("content-length");)
            {
                n = Convert.ToInt32(Harness.ReadUntil(s, "\r\n").Trim(), 16);
                sum += Harness.ReadExactly(s, n).Sum(b => b);
                _ = n > 0 ? Harness.ReadUntil(s, "\r\n") : null;
            }

            string trailers = head.Contains("content-length") ? "" : Harness.ReadUntil(s, "\r\n\r\n").Trim();
            s.Send(Encoding.ASCII.GetBytes(
                $"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nsum: {sum}\r\nt: {trailers}\r\n\r\n"));
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        client.Send($"HEADERS 1 post {length}");
        byte[] body = Pattern(Large);
        client.SendBody(1, body);
        client.Send("HEADERS 1 END_STREAM x-t=done");
        string head = client.Answer(1).Heads.Single();
        Assert.Contains($"sum: {body.Sum(b => b)}", head);
        Assert.Contains(length.Length > 0 ? "t: " : "t: x-t: done", head);
    }

    /// <summary>Without its last chunk the server would read the next request as a part of the body.</summary>
    [Fact]
    public void Bodies_WithoutALength_AreChunkedOnAReusedConnection()
    {
        using var server = new Backend(s =>
        {
            while (true)
            {
                _ = Harness.ReadUntil(s, "transfer-encoding: chunked\r\n\r\n");
                string body = Harness.ReadUntil(s, "\r\n\r\n");
                s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: {body.Length}\r\n\r\n{body}"));
            }
        });
        using var h = new Harness([server.Port], ProxyMode.Http, server: s => s with { PoolPurgeDelay = 120_000 });
        using var client = Connect(h);
        Assert.Equal("0\r\n\r\n", client.Send("HEADERS 1 post", "DATA 1 END_STREAM").Answer(1).Text);
        client.Send("HEADERS 3 post", "DATA 3 END_STREAM \"abc\"");
        Assert.Equal("3\r\nabc\r\n0\r\n\r\n", client.Answer(3).Text);
        client.Send("HEADERS 5 post", "DATA 5 \"abc\"", "PING 12345678").NextSaid();
        Assert.Equal("3\r\nabc\r\n0\r\nx: y\r\n\r\n", client.Send("HEADERS 5 END_STREAM x=y").Answer(5).Text);
        Assert.Equal(1, server.Connections);
    }

    [Fact]
    public void Trailers_OfAnAnswer_AreASecondHead()
    {
        using var server = Backend.Http(_ =>
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nGrpc-Status: 0\r\n\r\n");
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        var answer = client.Send("HEADERS 1 END_STREAM get te=trailers").Answer(1);
        Assert.Equal([":status: 200", "grpc-status: 0"], answer.Heads);
        Assert.Equal("hello", answer.Text);
    }

    /// <summary>A server that ends in the midst of its answer: the client must not take that for the whole.</summary>
    [Theory]
    [InlineData("content-length: 100", false)]
    [InlineData("transfer-encoding: chunked", false)]
    [InlineData("x: y", true)]
    public void Answer_ThatIsCutShort_IsReset(string framing, bool whole)
    {
        using var server = new Backend(s =>
        {
            _ = Harness.ReadUntil(s, "\r\n\r\n");
            s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\n{framing}\r\n\r\n5\r\nhello\r\n"));
            s.Shutdown(SocketShutdown.Both);
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        var answer = client.Send("HEADERS 1 END_STREAM get").Answer(1);
        Assert.Equal(whole, answer.Ended);
        Assert.Equal(whole ? null : ErrorCode.Cancel, answer.Reset);
        Assert.Equal("PING 12345678 ACK", client.Send("PING 12345678").NextSaid());
    }

    /// <summary>
    /// RFC 8441: the server is asked in HTTP/1.1, and what follows are bytes both ways, with their ends.
    /// </summary>
    [Fact]
    public void WebSocket_OfAStream_IsOneForItsServer()
    {
        using var server = new Backend(s =>
        {
            string head = Harness.ReadUntil(s, "\r\n\r\n");
            Assert.Contains("upgrade: websocket\r\nsec-websocket-key: ", head);
            s.Send("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n"u8);
            s.Send(Encoding.ASCII.GetBytes($"Sec-WebSocket-Accept: {TunnelTests.AcceptOf(head)}\r\n"));
            s.Send("Sec-WebSocket-Protocol: chat\r\n\r\nhello"u8);
            s.Send(Encoding.ASCII.GetBytes(Harness.ReadToEnd(s).ToUpperInvariant()));
            s.Shutdown(SocketShutdown.Send);
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        client.Send("HEADERS 1 get -:method :method=CONNECT :protocol=websocket sec-websocket-version=13");
        client.ReadUntil(() => client[1].Text == "hello");
        Assert.Equal(":status: 200|sec-websocket-protocol: chat", client[1].Heads.Single());
        client.Send("DATA 1 \"bytes\"", "DATA 1 END_STREAM \"%20too\"");
        Assert.Equal("helloBYTES TOO", client.Answer(1).Text);
    }

    /// <summary>In HTTP/2 any 2xx opens a WebSocket; a page of HTTP/1.1 must not.</summary>
    [Theory]
    [InlineData("200 OK", "502")]
    [InlineData("403 Forbidden", "403")]
    public void WebSocket_ThatItsServerRefuses_IsNoneForTheClient(string status, string told)
    {
        using var server = Backend.Http(_ => $"HTTP/1.1 {status}\r\ncontent-length: 2\r\n\r\nno");
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        client.Send("HEADERS 1 get -:method :method=CONNECT :protocol=websocket sec-websocket-version=13");
        Assert.StartsWith($":status: {told}|", client.Answer(1).Heads.Single());
    }

    [Fact]
    public void Client_ThatCancels_FreesItsServer()
    {
        using var asked = new ManualResetEventSlim();
        using var left = new ManualResetEventSlim();
        using var server = new Backend(s =>
        {
            _ = Harness.ReadUntil(s, "\r\n\r\n");
            asked.Set();
            _ = s.Receive(new byte[1], System.Net.Sockets.SocketFlags.None, out _);
            left.Set();
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        client.Send("HEADERS 1 END_STREAM get", "PING 12345678").ReadUntil(() => client.Said.Count > 0);
        Assert.True(asked.Wait(30_000));
        client.Send("RST_STREAM 1 CANCEL");
        Assert.True(left.Wait(30_000), "the server still has its connection");
        var log = h.Logs.Next();
        Assert.Equal("CH--", log.Termination);
    }

    /// <summary>Who takes nothing of one answer gets the others, and its server waits.</summary>
    [Fact]
    public void Stream_ThatIsNotTaken_HoldsUpNoOther()
    {
        using var server = Server();
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h, "INITIAL_WINDOW_SIZE=10000");
        client.Takes = false;
        client.Send("WINDOW_UPDATE 0 10000000", "HEADERS 1 END_STREAM get -:path :path=/size/5000000");
        client.ReadUntil(() => client[1].Body.Length == 10_000);
        for (int s = 3; s < 43; s += 2)
        {
            client.Send($"HEADERS {s} END_STREAM get -:path :path=/size/9000");
            Assert.Equal(9000, client.Answer(s).Body.Length);
        }

        Assert.Equal(10_000, client[1].Body.Length);
        client.Takes = true;
        client.Send("WINDOW_UPDATE 1 20000");
        Assert.Equal(Pattern(5_000_000), client.Answer(1).Body.ToArray());
    }

    /// <summary>RFC 9113, 6.9.2: a window may become negative, and is worked off before more comes.</summary>
    [Fact]
    public void Window_ThatGetsSmaller_HoldsTheAnswerBack()
    {
        using var server = Server();
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h, "INITIAL_WINDOW_SIZE=3");
        client.Takes = false;
        client.Send("HEADERS 1 END_STREAM get -:path :path=/size/20");
        client.ReadUntil(() => client[1].Body.Length == 3);
        client.Send("SETTINGS INITIAL_WINDOW_SIZE=1", "WINDOW_UPDATE 1 2", "PING 12345678");
        Assert.Equal("PING 12345678 ACK", client.NextSaid());
        Assert.Equal(3, client[1].Body.Length);
        client.Send("WINDOW_UPDATE 1 1").ReadUntil(() => client[1].Body.Length == 4);
        client.Send("SETTINGS INITIAL_WINDOW_SIZE=100").ReadUntil(() => client[1].Ended);
        Assert.Equal(Pattern(20), client[1].Body.ToArray());
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void SoftStop_OfAClientWithARequest_IsToldAndAnswered()
    {
        using var asked = new ManualResetEventSlim();
        using var goOn = new ManualResetEventSlim();
        using var server = new Backend(s =>
        {
            _ = Harness.ReadUntil(s, "\r\n\r\n");
            asked.Set();
            goOn.Wait();
            s.Send("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok"u8);
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        using var idle = Connect(h);
        idle.Send("PING 12345678").ReadUntil(() => idle.Said.Count > 0);
        client.Send("HEADERS 1 END_STREAM get");
        Assert.True(asked.Wait(30_000));
        h.Plane.StopListening();
        client.ReadUntil(() => client.Said.Count == 2);
        idle.ReadUntil(() => idle.Said.Count == 3);
        goOn.Set();
        Assert.Equal("ok", client.Answer(1).Text);
        client.Send("PING farewell ACK").ReadToEnd();
        idle.Send("PING farewell ACK").ReadToEnd();
        Assert.Equal(["GOAWAY NO_ERROR", "PING farewell", "GOAWAY NO_ERROR"], client.Said);
    }

    [Fact]
    [Long(Tier.RealTime)]
    public void Client_ThatAsksNothing_IsToldToLeave()
    {
        // The preface must come within it, on a busy machine too: a client without one is told in HTTP/1.
        const int Idle = 1500;
        using var server = Server();
        using var h = new Harness(
            [server.Port], ProxyMode.Http,
            frontend: p => p with { Timeouts = p.Timeouts with { HttpRequest = Idle, HttpKeepAlive = Idle } });
        using var client = Connect(h);
        client.ReadToEnd();
        Assert.Equal(["GOAWAY NO_ERROR"], client.Said);
    }

    /// <summary>A request that is none is refused, counted and logged, and the connection goes on.</summary>
    [Fact]
    public void Request_ThatIsMalformed_IsLoggedAsOne()
    {
        using var server = Server();
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        client.Send("HEADERS 1 END_STREAM get connection=close", "HEADERS 3 END_STREAM get");
        Assert.Equal(ErrorCode.ProtocolError, client.Answer(1).Reset);
        Assert.True(client.Answer(3).Ended);
        var logs = new[] { h.Logs.Next(), h.Logs.Next() };
        Assert.Contains(logs, l => (l.Request?.ToString(), l.Termination) is ("<BADREQ>", "PR--"));
        Assert.Equal(1, h.Frontend(Counter.RequestErrors));
    }

    /// <summary>Its body looks like a request, and must not be read as one.</summary>
    [Fact]
    public void Request_WithHeadersThatAreTooLong_Gets400()
    {
        using var server = Server();
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = Connect(h);
        string field = $"x-a={new string('a', 9000)}";
        client.Send(
            $"HEADERS 1 OPEN post {field}", $"CONTINUATION 1 {field}",
            "DATA 1 END_STREAM \"GET%20/%20HTTP/1.1%0D%0A%0D%0A\"");
        Assert.StartsWith(":status: 400", client.Answer(1).Heads.Single());
        Assert.Equal(0, server.Connections);
    }

    public static TheoryData<string> Cases => [.. ProtocolCase.All()
        .Where(c => !c.Lines.Any(l => l.StartsWith("idle ", StringComparison.Ordinal)
            || l.StartsWith("limit ", StringComparison.Ordinal) || l.StartsWith("window ", StringComparison.Ordinal)))
        .Select(c => c.Name)];

    /// <summary>The rules of RFC 9113 over a socket, with a server that answers where the case says so.</summary>
    [Theory]
    [MemberData(nameof(Cases))]
    public void Client_ThatBreaksARule_IsToldByTheBalancer(string name)
    {
        var one = ProtocolCase.All().Single(c => c.Name == name);
        bool answers = one.Has("answers");
        using var server = new Backend(s =>
        {
            _ = Harness.ReadUntil(s, "\r\n\r\n");
            _ = answers ? s.Send("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n"u8) : s.Receive(new byte[100_000]);
            _ = s.Receive(new byte[1]);
        });
        using var h = new Harness([server.Port], ProxyMode.Http, listener: b => b with { Protocol = "h2" });
        using var client = one.Has("raw") ? new Http2Client(h.Connect(), null) : Connect(h);
        string[] sent = [.. one.Sent];
        client.Send(answers ? sent[..1] : sent);
        if (answers)
        {
            Assert.True(client.Answer(1).Ended);
            client.Send(sent[1..]);
        }

        if (one.Expected.Any(e => e.StartsWith("GOAWAY", StringComparison.Ordinal)))
        {
            client.ReadToEnd();
        }
        else
        {
            client.Send("PING the--end").ReadUntil(() => client.Said.Contains("PING the--end ACK"));
            _ = client.Said.Remove("PING the--end ACK");
        }

        Assert.Equal(one.Expected, client.Said);
    }
}
