using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>A message arrives as it was sent: headers, body, trailers, and its end or reset with the reason.</summary>
public sealed class MessageEndTests : IDisposable
{
    private readonly ScriptedServer _lab = new();

    public void Dispose() => _lab.Dispose();

    /// <summary>RFC 9113, 8.1: so gRPC servers end a stream, and kube-apiserver refuses an upload.</summary>
    [Fact]
    public void Response_FollowedByAReset_ArrivesWhole()
    {
        var client = _lab.Client("HEADERS 1 post", "DATA 1 \"abc\"");
        _lab.Accept().Send(
            "HEADERS 1 :status=200", "DATA 1 \"last\"", "HEADERS 1 END_STREAM grpc-status=0", "RST_STREAM 1 NO_ERROR");
        Assert.Equal([":status: 200", "grpc-status: 0"], client.Answer(1).Heads);
        Assert.Equal(("last", true), (client[1].Text, client[1].Ended));
        Assert.Equal("----", _lab.Balancer.Logs.Next().Termination);
        client.ReadUntil(() => client[1].Reset is not null);
        Assert.Equal(ErrorCode.NoError, client[1].Reset);
    }

    /// <summary>The rest of the body looks like a request, and must not be read as one.</summary>
    [Theory]
    [InlineData("content-length: 100022\r\n\r\n", "")]
    [InlineData("transfer-encoding: chunked\r\n\r\n186b6\r\n", "\r\n0\r\n\r\n")]
    public void Response_FollowedByAReset_ReachesAnHttp1ClientThatStillUploads_WhichMayGoOn(string start, string end)
    {
        var client = _lab.Http1Client($"POST / HTTP/1.1\r\nhost: a\r\n{start}");
        var server = _lab.Accept();
        client.Send(new byte[100_000]);
        server.ReadUntil(() => server[1].Body.Length == 65_535);
        server.Send("HEADERS 1 :status=401", "DATA 1 END_STREAM \"no\"", "RST_STREAM 1 NO_ERROR");
        Assert.Equal(
            "HTTP/1.1 401 Unauthorized\r\ntransfer-encoding: chunked\r\n\r\n2\r\nno\r\n0\r\n\r\n",
            Harness.ReadUntil(client, "0\r\n\r\n"));
        client.Send(Encoding.ASCII.GetBytes($"GET /body HTTP/1.1\r\n\r\n{end}GET /next HTTP/1.1\r\n\r\n"));
        Assert.Contains(":path: /next", server.Answer(3).Heads.Single());
    }

    [Fact]
    public void Response_FollowedByTheEndOfItsConnection_ArrivesWhole()
    {
        var client = _lab.Client("HEADERS 1 post");
        _lab.Accept().Send("HEADERS 1 :status=200", "DATA 1 END_STREAM \"all\"", "DATA 0 \"no stream\"");
        Assert.Equal(("all", true), (client.Answer(1).Text, client[1].Ended));
    }

    /// <summary>curl 7.88 drops a response if its upload is reset, whatever the code.</summary>
    [Fact]
    public void Upload_ThatHasItsResponse_IsReadToItsEnd()
    {
        using var server = new Backend(s =>
        {
            _ = Harness.ReadUntil(s, "\r\n\r\n");
            s.Send("HTTP/1.1 413 Too Large\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"u8);
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = new Http2Client(h.Connect()).Send("HEADERS 1 post");
        Assert.StartsWith(":status: 413", client.Answer(1).Heads.Single());
        client.SendBody(1, new byte[300_000]);
        Assert.Equal("PING the--end ACK", client.Send("DATA 1 END_STREAM", "PING the--end").NextSaid());
        Assert.Null(client[1].Reset);
    }

    [Theory]
    [InlineData("content-length=3", "abc")]
    [InlineData("content-length=0", "")]
    [InlineData("x=y", "abc")]
    [InlineData("x=y", "")]
    public void Trailers_WithOrWithoutALength_PassBothWays(string field, string body)
    {
        string[] data = body.Length > 0 ? [$"DATA 1 \"{body}\""] : [];
        var client = _lab.Client([$"HEADERS 1 post {field}", .. data, "HEADERS 1 END_STREAM x-sum=6"]);
        var server = _lab.Accept();
        Assert.Equal((body, "x-sum: 6"), (server.Answer(1).Text, server[1].Heads[^1]));
        server.Send([$"HEADERS 1 :status=200 {field}", .. data]);
        client.ReadUntil(() => client[1].Heads.Count > 0 && client[1].Text == body);
        server.Send("HEADERS 1 END_STREAM grpc-status=0");
        Assert.Equal([$":status: 200|{field.Replace("=", ": ")}", "grpc-status: 0"], client.Answer(1).Heads);
    }

    [Fact]
    public void Trailers_BehindABodyThatWaitsForTheWindow_ComeLast()
    {
        using var client = new Http2Client(_lab.Balancer.Connect(), "INITIAL_WINDOW_SIZE=2");
        client.Send("HEADERS 1 END_STREAM get");
        _lab.Accept().Send("HEADERS 1 :status=200", "DATA 1 \"1234567\"", "HEADERS 1 END_STREAM grpc-status=0");
        Assert.Equal(("1234567", "grpc-status: 0"), (client.Answer(1).Text, client[1].Heads[^1]));
    }

    /// <summary>Any cut of the body into frames, any window, and an end in any of its three forms.</summary>
    [Fact]
    public void Bodies_InAnyFrames_ArriveWholeBothWays()
    {
        var random = new Random(30);
        for (int round = 0; round < 60; round++)
        {
            using var lab = new ScriptedServer();
            string window = $"INITIAL_WINDOW_SIZE={1 + random.Next(1 << random.Next(4, 15))}";
            using var client = new Http2Client(lab.Balancer.Connect(), window);
            var (request, response) = (Generate(random, "post"), Generate(random, ":status=200"));
            client.Send(request.Frames);
            var server = lab.Accept($"SETTINGS {window}", takes: true);
            Assert.Equal((request.Body, request.Blocks), (server.Answer(1).Text, server[1].Heads.Count));
            server.Send(response.Frames);
            Assert.Equal((response.Body, response.Blocks), (client.Answer(1).Text, client[1].Heads.Count));
            Assert.True(server[1].Ended && client[1].Ended);
        }
    }

    private static (string[] Frames, string Body, int Blocks) Generate(Random random, string start)
    {
        string[] parts = [.. Enumerable.Range(0, random.Next(5))
            .Select(i => new string((char)('a' + i), 1 + random.Next(1 << random.Next(12))))];
        string body = string.Concat(parts), length = random.Next(2) == 0 ? $"content-length={body.Length}" : "";
        List<string> frames = [$"HEADERS 1 {start} {length}", .. parts.Select(part => $"DATA 1 \"{part}\"")];
        int end = random.Next(3);
        frames.AddRange(end == 0 ? ["DATA 1"] : end == 1 ? ["HEADERS 1 x-sum=6"] : []);
        frames[^1] += " END_STREAM";
        return ([.. frames], body, end == 1 ? 2 : 1);
    }

    /// <summary>gRPC's errors are one HEADERS frame that ends the stream.</summary>
    [Fact]
    public void Response_WithoutABody_GetsALengthInHttp1Only()
    {
        var client = _lab.Client("HEADERS 1 END_STREAM get");
        _lab.Accept().Send("HEADERS 1 END_STREAM :status=200 grpc-status=5");
        client.ReadUntil(() => client[1].Heads.Count > 0);
        Assert.Equal((":status: 200|grpc-status: 5", true), (client[1].Heads.Single(), client[1].Ended));
        var old = _lab.Http1Client("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
        _lab.Accept().Send("HEADERS 1 END_STREAM :status=200");
        Assert.Equal("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n", Harness.ReadUntil(old, "\r\n\r\n"));
    }

    [Fact]
    public void Response_WithoutALength_EndsByTheCloseInHttp10()
    {
        var client = _lab.Http1Client("GET / HTTP/1.0\r\nconnection: keep-alive\r\n\r\n");
        _lab.Accept().Send("HEADERS 1 :status=200", "DATA 1 END_STREAM \"all\"");
        Assert.Equal("HTTP/1.1 200 OK\r\nconnection: close\r\n\r\nall", Harness.ReadToEnd(client));
    }

    /// <summary>gRPC makes its status of the code.</summary>
    [Theory]
    [InlineData(ErrorCode.Cancel, ErrorCode.Cancel)]
    [InlineData(ErrorCode.EnhanceYourCalm, ErrorCode.EnhanceYourCalm)]
    [InlineData(ErrorCode.NoError, ErrorCode.Cancel)]
    [InlineData(ErrorCode.RefusedStream, ErrorCode.Cancel)]
    public void Reset_OfAServer_KeepsWhatCameBefore_AndItsCodeWhereThatIsTrue(ErrorCode code, ErrorCode passed)
    {
        var client = _lab.Client("HEADERS 1 END_STREAM get");
        _lab.Accept().Send("HEADERS 1 :status=200", "DATA 1 \"abc\"", $"RST_STREAM 1 {code}");
        Assert.Equal(("abc", passed), (client.Answer(1).Text, client[1].Reset));
    }

    [Theory]
    [InlineData("END_STREAM get", ErrorCode.Cancel)]
    [InlineData("post", ErrorCode.Cancel)]
    [InlineData("post", ErrorCode.InternalError)]
    public void Reset_OfAClient_KeepsItsCode(string request, ErrorCode code)
    {
        var client = _lab.Client($"HEADERS 1 {request}");
        var server = _lab.Accept();
        client.Send($"RST_STREAM 1 {code}");
        server.ReadUntil(() => server[1].Reset is not null);
        Assert.Equal(code, server[1].Reset);
    }

    [Fact]
    public void Reset_OfAClient_ReachesAServerThatTakesNoMoreOfTheUpload()
    {
        var client = _lab.Client("HEADERS 1 post");
        var server = _lab.Accept();
        client.SendBody(1, new byte[66_000]);
        server.ReadUntil(() => server[1].Body.Length == 65_535);
        client.Send("RST_STREAM 1 CANCEL");
        Assert.Equal(ErrorCode.Cancel, server.Answer(1).Reset);
    }

    /// <summary>RFC 9113, 8.7. The body's second part is sent when the first is at the server.</summary>
    [Theory]
    [InlineData("GOAWAY 0", true)]
    [InlineData("GOAWAY 0", false)]
    public void Request_ThatTheServerDidNotProcess_IsSentAgain(string refusal, bool complete)
    {
        string[] rest = ["DATA 1 \"def\"", "HEADERS 1 END_STREAM x-sum=6"];
        var client = _lab.Client("HEADERS 1 post", "DATA 1 \"abc\"");
        var first = _lab.Accept();
        client.Send(complete ? rest : []);
        first.ReadUntil(() => complete ? first[1].Ended : first[1].Text == "abc");
        first.Send(refusal);
        var second = _lab.Accept();
        client.Send(complete ? [] : rest);
        Assert.Equal(("abcdef", "x-sum: 6"), (second.Answer(1).Text, second[1].Heads[^1]));
        second.Send("HEADERS 1 END_STREAM :status=200");
        Assert.Equal([":status: 200"], client.Answer(1).Heads);
    }

    [Fact]
    public void Request_OfAnHttp1Client_ThatTheServerDidNotProcess_IsSentAgain()
    {
        var client = _lab.Http1Client("POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n5\r\nab");
        var first = _lab.Accept();
        client.Send("cde\r\n0\r\n\r\n"u8);
        Assert.Equal("abcde", first.Answer(1).Text);
        first.Send("GOAWAY 0");
        var second = _lab.Accept();
        Assert.Equal("abcde", second.Answer(1).Text);
        second.Send("HEADERS 1 END_STREAM :status=204");
        Assert.StartsWith("HTTP/1.1 204 ", Harness.ReadUntil(client, "\r\n\r\n"));
    }

    [Fact]
    public void Upload_ThatFilledItsFirstWindow_IsSentAgain()
    {
        var client = _lab.Http1Client("POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 100000\r\n\r\n");
        var first = _lab.Accept();
        string body = string.Concat(Enumerable.Range(10_000, 20_000));
        client.Send(Encoding.ASCII.GetBytes(body));
        first.ReadUntil(() => first[1].Body.Length == 65_535);
        first.Send("GOAWAY 0");
        Assert.Equal(body, _lab.Accept(takes: true).Answer(1).Text);
    }

    [Fact]
    public void Request_ThatIsRefusedAtEveryRetry_IsRefusedToItsClient()
    {
        var client = _lab.Client("HEADERS 1 END_STREAM get");
        for (int i = 0; i <= _lab.Balancer.Config.Proxies[1].Retries; i++)
        {
            _lab.Accept().Send("RST_STREAM 1 REFUSED_STREAM");
        }

        Assert.Equal(ErrorCode.RefusedStream, client.Answer(1).Reset);
    }

    /// <summary>The server may be HAProxy or Buoy, which refuse what their own server may have run.</summary>
    [Fact]
    public void Post_WhoseStreamIsRefused_IsLeftToItsClient()
    {
        var client = _lab.Client("HEADERS 1 END_STREAM post");
        _lab.Accept().Send("RST_STREAM 1 REFUSED_STREAM");
        Assert.Equal(ErrorCode.RefusedStream, client.Answer(1).Reset);
    }

    [Fact]
    public void Request_ThatIsTooLongToKeep_IsRefusedToItsClient()
    {
        var client = _lab.Client("HEADERS 1 post");
        var server = _lab.Accept().Send("WINDOW_UPDATE 0 100000", "WINDOW_UPDATE 1 100000");
        client.SendBody(1, new byte[100_000]);
        server.ReadUntil(() => server[1].Body.Length == 100_000);
        server.Send("GOAWAY 0");
        Assert.Equal(ErrorCode.RefusedStream, client.Answer(1).Reset);
    }

    /// <summary>REFUSED_STREAM would promise that nothing was done.</summary>
    [Fact]
    public void Post_ThatTheServerMayHaveProcessed_IsNotRefused()
    {
        var client = _lab.Client("HEADERS 1 END_STREAM post");
        _lab.Accept().Dispose();
        Assert.StartsWith(":status: 502", Assert.Single(client.Answer(1).Heads));
    }

    [Fact]
    public void Values_WithBlanksAround_AreTrimmed_AndUtf8PassesInATarget()
    {
        var client = _lab.Client("HEADERS 1 END_STREAM get -:path :path=/?q=%C3%83%C2%A9 x-a=%20b%09");
        var server = _lab.Accept();
        Assert.EndsWith(":path: /?q=\u00c3\u00a9|:authority: a.test|x-a: b", server[1].Heads[0]);
        server.Send("HEADERS 1 END_STREAM :status=200 x-policy=none;%20");
        Assert.Equal([":status: 200|x-policy: none;"], client.Answer(1).Heads);
    }
}
