using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>Which request gets which connection to an HTTP/2 server. A new connection begins with stream 1.</summary>
public sealed class ReuseTests
{
    private const string Get = "END_STREAM get", Done = "END_STREAM :status=204";

    [Theory]
    [InlineData(HttpReuse.Never, false, false)]
    [InlineData(HttpReuse.Safe, false, true)]
    [InlineData(HttpReuse.Always, true, true)]
    public void Connection_ServesOtherClients_AsHttpReuseSays(HttpReuse reuse, bool whileBusy, bool whenIdle)
    {
        foreach (bool busy in (bool[])[true, false])
        {
            using var lab = new ScriptedServer(p => p with { HttpReuse = reuse });
            var first = lab.Client($"HEADERS 1 {Get}");
            var server = lab.Accept();
            _ = server.Send("PING settings").NextSaid();
            first.Send($"HEADERS 3 {Get}");
            _ = server.Answer(3);
            server.Send(busy ? [$"HEADERS 3 {Done}"] : [$"HEADERS 1 {Done}", $"HEADERS 3 {Done}"]);
            _ = first.Answer(3);
            _ = lab.Client($"HEADERS 1 {Get}");
            Assert.True((busy ? whileBusy : whenIdle) ? server.Answer(5).Ended : lab.Accept().Answer(1).Ended);
        }
    }

    [Theory]
    [InlineData(1, -1, 2)]
    [InlineData(-1, 0, 1)]
    public void Connection_IsClosed_AsMaxReuseAndPoolMaxConnSay(int maxReuse, int poolMaxConn, int requests)
    {
        using var lab = new ScriptedServer(server: s => s with { MaxReuse = maxReuse, PoolMaxConn = poolMaxConn });
        var client = lab.Client();
        Http2Client? server = null;
        for (int id = 1; id < 2 * requests; id += 2)
        {
            client.Send($"HEADERS {id} {Get}");
            _ = (server ??= lab.Accept()).Answer(id);
            server.Send($"HEADERS {id} {Done}");
            _ = client.Answer(id);
        }

        server!.ReadToEnd();
        Assert.Equal(["GOAWAY NO_ERROR"], server.Said);
    }

    /// <summary>Its limit may be one stream.</summary>
    [Fact]
    public void Server_WhoseSettingsAreUnknown_GetsOneStream()
    {
        using var lab = new ScriptedServer();
        var client = lab.Client($"HEADERS 1 {Get}");
        _ = lab.Accept(settings: null);
        client.Send($"HEADERS 3 {Get}");
        lab.Accept().Send($"HEADERS 1 {Done}");
        Assert.True(client.Answer(3).Ended);
    }
}
