using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>Where connections to servers come from, when they are kept; and what went through a pipe.</summary>
public sealed class SourceTests
{
    /// <summary>Answers each request with the address that it came from.</summary>
    private static Backend Mirror() => new(s =>
    {
        while (Harness.ReadUntil(s, "\r\n\r\n").Length > 0)
        {
            string from = s.RemoteEndPoint!.ToString()!;
            s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: {from.Length}\r\n\r\n{from}"));
        }
    });

    private static IPEndPoint Ask(Socket client)
    {
        client.Send("GET / HTTP/1.1\r\nhost: a\r\n\r\n"u8);
        string head = Harness.ReadUntil(client, "\r\n\r\n");
        int length = int.Parse(
            head.Split("content-length: ")[1].Split('\r')[0], System.Globalization.CultureInfo.InvariantCulture);
        return IPEndPoint.Parse(Encoding.ASCII.GetString(Harness.ReadExactly(client, length)));
    }

    [Fact]
    public void TransparentSource_KeepsItsConnection_ForItsClientOnly()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a foreign source address needs root");
        using var server = Mirror();
        using var h = new Harness(
            [server.Port], ProxyMode.Http, backend: b => b with { HttpReuse = HttpReuse.Always },
            server: s => s with { Source = new SourceConfig(IPAddress.Any, 0, 0) { Use = UseSource.ClientIp } });
        using var client = From("127.0.0.2", h.Port);
        var first = Ask(client);
        Assert.Equal("127.0.0.2", first.Address.ToString());
        Assert.Equal(first, Ask(client));
        using var another = From("127.0.0.3", h.Port);
        Assert.Equal("127.0.0.3", Ask(another).Address.ToString());
        Assert.Equal(first, Ask(client));
        Assert.Equal(2, server.Connections);
        Assert.Equal(2, h.Server(0, Counter.Reused));
    }

    private static Socket From(string address, int port)
    {
        var client = new Socket(
            AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 30_000 };
        client.Bind(new IPEndPoint(IPAddress.Parse(address), 0));
        client.Connect(IPAddress.Loopback, port);
        return client;
    }

    [Fact]
    public void Log_OfAKeptConnection_TellsItsSource()
    {
        using var server = Mirror();
        using var h = new Harness(
            [server.Port], ProxyMode.Http,
            frontend: f => f with { LogFormat = LogFormatKind.Custom,
                Formats = new ProxyFormats(LogFormat.BuiltIn("%bi:%bp"), null, null, null) },
            backend: b => b with { HttpReuse = HttpReuse.Always });
        using var client = h.Connect();
        var source = Ask(client);
        Assert.Equal(source?.ToString(), h.Logs.Next().ServerSource?.ToString());
        Assert.Equal(source, Ask(client));
        Assert.Equal(source?.ToString(), h.Logs.Next().ServerSource?.ToString());
        Assert.Equal(1, server.Connections);
    }

    [Theory]
    [InlineData("nosplice")]
    [InlineData("tune.disable-fast-forward")]
    [InlineData("tune.disable-zero-copy-forwarding")]
    public void LargeBody_WithSplicingTurnedOff_IsCopied(string keyword)
    {
        const int Body = 4_000_000;
        using var server = new Backend(s =>
        {
            Harness.ReadUntil(s, "\r\n\r\n");
            s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: {Body}\r\n\r\n"));
            s.Send(new byte[Body]);
        });
        string file = Path.GetTempFileName();
        File.WriteAllText(file, $"global\n {keyword}\nlisten l\n bind 127.0.0.1:1\n");
        var global = Loading.ConfigurationLoader.Load([file], new Loading.LoadOptions()).Config!.Global;
        File.Delete(file);
        using var h = new Harness([server.Port], ProxyMode.Http, global: global);
        using var client = h.Connect();
        client.Send("GET / HTTP/1.1\r\nhost: a\r\n\r\n"u8);
        Harness.ReadUntil(client, "\r\n\r\n");
        Harness.ReadExactly(client, Body);
        _ = h.Logs.Next();
        Assert.Equal(0, h.Frontend(Counter.BytesSpliced));
    }

    [Fact]
    public void SplicedBytes_CountForBothSections_EachWay()
    {
        const int Body = 4_000_000;
        using var server = new Backend(s =>
        {
            Harness.ReadUntil(s, "\r\n\r\n");
            Harness.ReadExactly(s, Body);
            s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: {Body}\r\n\r\n"));
            s.Send(new byte[Body]);
        });
        using var h = new Harness([server.Port], ProxyMode.Http);
        using var client = h.Connect();
        client.Send(Encoding.ASCII.GetBytes($"POST / HTTP/1.1\r\nhost: a\r\ncontent-length: {Body}\r\n\r\n"));
        client.Send(new byte[Body]);
        Harness.ReadUntil(client, "\r\n\r\n");
        Harness.ReadExactly(client, Body);
        var log = h.Logs.Next();
        long up = h.Frontend(Counter.BytesSplicedUp);
        long all = h.Frontend(Counter.BytesSpliced);
        Assert.InRange(up, Body / 2, Body);
        Assert.InRange(all - up, Body / 2, Body);
        Assert.Equal(all, h.Backend(Counter.BytesSpliced));
        Assert.Equal(up, h.Backend(Counter.BytesSplicedUp));

        // What went through a pipe is part of what is counted for all.
        Assert.Equal(log.BytesFromClient, h.Frontend(Counter.BytesIn));
        Assert.Equal(log.BytesToClient, h.Backend(Counter.BytesOut));
    }
}
