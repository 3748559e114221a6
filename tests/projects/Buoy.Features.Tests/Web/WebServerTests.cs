using System.Net;
using System.Net.Sockets;
using Buoy.Features.Web;

namespace Buoy.Features.Tests;

public sealed class WebServerTests
{
    /// <summary>Each silent client could hold its place for 5 s, so without the limit this would take 75 s.</summary>
    [Fact]
    public async Task Request_BesideAThousandSilentClients_IsAnswered()
    {
        // A socket that does not listen reserves the port, and still lets the server bind it.
        using var reserved = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        reserved.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var at = (IPEndPoint)reserved.LocalEndPoint!;
        using var server = new WebServer(at);
        new Thread(() => server.Run(static _ => new WebReply("200 OK", "here"))) { IsBackground = true }.Start();
        var clients = Enumerable.Range(0, 1000).Select(_ => new TcpClient("127.0.0.1", at.Port)).ToList();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.Timeout = TimeSpan.FromMinutes(1);
        Assert.Equal("here",
            await http.GetStringAsync($"http://{at}/", TestContext.Current.CancellationToken));
        clients.ForEach(static c => c.Dispose());
    }
}
