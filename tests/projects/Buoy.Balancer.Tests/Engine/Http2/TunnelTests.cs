using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.Configuration;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>WebSockets and other upgrades where one side or both speak HTTP/2 (RFC 8441).</summary>
public sealed partial class TunnelTests
{
    internal const string Connect = "HEADERS 1 get -:method :method=CONNECT :protocol=";
    private const string TakesThem = "SETTINGS ENABLE_CONNECT_PROTOCOL=1";

    /// <summary>RFC 6455, 4.2.2: the Sec-WebSocket-Accept for a request.</summary>
    internal static string AcceptOf(string request) => Convert.ToBase64String(SHA1.HashData(
        Encoding.ASCII.GetBytes(Key().Match(request).Groups[1].Value + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")));

    private static void Switch(Socket s, string protocol, string accept) => s.Send(Encoding.ASCII.GetBytes(
        $"HTTP/1.1 101 \r\nconnection: upgrade\r\nupgrade: {protocol}\r\nsec-websocket-accept: {accept}\r\n\r\n"));

    /// <summary>Chromium sends its last frame and END_STREAM together, and calls a reset unclean.</summary>
    [Fact]
    public void WebSocket_ThatTheClientClosesFirst_EndsWithoutAReset()
    {
        using var server = new Backend(s =>
        {
            Switch(s, "websocket", AcceptOf(Harness.ReadUntil(s, "\r\n\r\n")));
            s.Send(Encoding.ASCII.GetBytes(Harness.ReadToEnd(s)));
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = new Http2Client(h.Connect()).Send(Connect + "websocket");
        client.ReadUntil(() => client[1].Heads.Count > 0);
        var answer = client.Send("DATA 1 END_STREAM \"bye\"").Answer(1);
        Assert.Equal(("bye", true, null), (answer.Text, answer.Ended, answer.Reset));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void WebSocket_BetweenTwoStreams_EndsWithoutAReset(bool clientFirst)
    {
        using var lab = new ScriptedServer();
        var client = lab.Client(Connect + "websocket");
        var server = lab.Accept(TakesThem).Send("HEADERS 1 :status=200");
        client.ReadUntil(() => client[1].Heads.Count > 0);
        foreach (var (from, to) in (IEnumerable<(Http2Client, Http2Client)>)
            (clientFirst ? [(client, server), (server, client)] : [(server, client), (client, server)]))
        {
            from.Send("DATA 1 \"bye\"");
            to.ReadUntil(() => to[1].Text == "bye");
            from.Send("DATA 1 END_STREAM");
            Assert.Equal((true, null), (to.Answer(1).Ended, to[1].Reset));
        }
    }

    /// <summary>RFC 6455, 4.1: whoever made the key checks the response.</summary>
    [Fact]
    public void WebSocket_WithAWrongAccept_IsAnError()
    {
        using var server = new Backend(s => Switch(s, "websocket", AcceptOf(Harness.ReadUntil(s, "\r\n\r\n")[..20])));
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = new Http2Client(h.Connect()).Send(Connect + "websocket");
        Assert.StartsWith(":status: 502", client.Answer(1).Heads.Single());
    }

    [Fact]
    public void Upgrade_ToAnotherProtocol_ReachesAnHttp1Server()
    {
        using var server = new Backend(s =>
        {
            string request = Harness.ReadUntil(s, "\r\n\r\n");
            Switch(s, "chat", "");
            s.Send(Encoding.ASCII.GetBytes(request));
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = new Http2Client(h.Connect()).Send(Connect + "chat");
        Assert.Equal(
            "GET / HTTP/1.1\r\nhost: a.test\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\n", client.Answer(1).Text);
    }

    /// <summary>An upgrade is an offer, so a server that cannot take it gets the request without.</summary>
    [Theory]
    [InlineData("chat", TakesThem, "CONNECT", "101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: chat\r\n")]
    [InlineData("chat", "SETTINGS", "GET", "200 OK\r\n")]
    [InlineData("h2c", TakesThem, "GET", "200 OK\r\n")]
    public void Upgrade_ToAnotherProtocol_ReachesAnHttp2Server(
        string protocol, string settings, string method, string response)
    {
        using var lab = new ScriptedServer();
        var client = lab.Http1Client(
            $"GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: {protocol}\r\n\r\n");
        var server = lab.Accept(settings);
        Assert.StartsWith($":method: {method}|", server[1].Heads[0]);
        Assert.Equal(method == "CONNECT", server[1].Heads[0].Contains($":protocol: {protocol}"));
        server.Send("HEADERS 1 :status=200");
        Assert.StartsWith($"HTTP/1.1 {response}", Harness.ReadUntil(client, "\r\n\r\n"));
    }

    /// <summary>Requests inside such a tunnel would pass no rule.</summary>
    [Fact]
    public void Upgrade_ToHttp2_IsRefused()
    {
        using var lab = new ScriptedServer();
        Assert.Equal(ErrorCode.ProtocolError, lab.Client(Connect + "h2c").Answer(1).Reset);
    }

    [GeneratedRegex(@"sec-websocket-key: (\S+)")]
    private static partial Regex Key();
}
