using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Buoy.Cluster.Requests;
using Buoy.Control;
using Buoy.Features.Alerts;
using Buoy.Features.Alerts.Planning;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Tests;

public sealed class AlertCourierTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("alert").FullName;
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly List<string> _request = [];
    private readonly string _server;

    public AlertCourierTests()
    {
        _listener.Start();
        _server = $"{_listener.LocalEndpoint}";
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("HTTP/1.1 204 No Content\r\n\r\n", null)]
    [InlineData("HTTP/1.1 301 Moved\r\nlocation: /secret/\r\n\r\n", "status 301")]
    [InlineData("HTTP/1.1 200 OK\r\n\r\nOK (not found)", "status 200, but its response is a refusal")]
    [InlineData("no route for /secret\r\n\r\n", "no response")]
    public async Task Heartbeat_IsAGet_AndItsErrorHasNoUrl(string response, string? error)
    {
        var result = Deliver(RecipientKind.Heartbeat, $"http://a:b%40@{_server}/secret?status=up");
        using var client = await _listener.AcceptTcpClientAsync(Cancel);
        using var reader = new StreamReader(client.GetStream());
        while (await reader.ReadLineAsync(Cancel) is [_, ..] line)
        {
            _request.Add(line);
        }

        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(response), Cancel);
        client.Close();
        Assert.Equal(error, await result);
        Assert.Equal("GET /secret?status=up HTTP/1.1", _request[0]);
        Assert.Contains("Authorization: Basic YTpiQA==", _request);
    }

    [Fact]
    public async Task Refusal_HasItsWordsAndItsPause()
    {
        var result = Send(RecipientKind.Heartbeat, $"http://{_server}/secret");
        using var client = await _listener.AcceptTcpClientAsync(Cancel);
        await client.GetStream().WriteAsync(
            "HTTP/1.1 429 No\r\nRetry-After: 90\r\nContent-Length: 10\r\n\r\nslow\ndown\n"u8.ToArray(), Cancel);
        var receipt = await result;
        Assert.Equal(("status 429", "slow down", 90), (receipt.Error, receipt.Words, receipt.RetryAfter.TotalSeconds));
    }

    [Fact]
    public async Task Server_ThatIsSilent_IsAFailure() =>
        Assert.Equal("no response within 1 s", await Deliver(RecipientKind.Webhook, $"http://{_server}/secret", 1));

    /// <summary>The family without an address must never give the reason, whichever fails first.</summary>
    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("localhost")]
    public void Server_ThatIsGone_HasRefusedEachTime(string host)
    {
        using var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var url = new Uri($"http://{host}:{((IPEndPoint)closed.LocalEndPoint!).Port}/");
        var errors = Enumerable.Range(0, 200).Select(_ => WebhookClient.Call(url, null, 10).Error);
        Assert.Equal(["no connection (Connection refused)"], errors.Distinct());
    }

    [Fact]
    public async Task Certificate_ThatTheMachineDoesNotTrust_IsRefused()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=127.0.0.1", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(DateTimeOffset.Now.AddDays(-1), DateTimeOffset.Now.AddDays(1));
        var result = Deliver(RecipientKind.Webhook, $"https://{_server}/secret");
        using var client = await _listener.AcceptTcpClientAsync(Cancel);
        using var tls = new SslStream(client.GetStream());
        _ = await Record.ExceptionAsync(() => tls.AuthenticateAsServerAsync(certificate));
        Assert.StartsWith("a certificate ", await result);
    }

    [Theory]
    [InlineData("grep -q '\"sender\":\"lb1\"'", 10, null)]
    [InlineData("echo https://secret >&2; exit 3", 10, "the program exited with 3")]
    [InlineData("sleep 30", 1, "the program did not end within 2 s")]
    public async Task Program_GetsTheJson_AndIsJudgedByItsExit(string script, int limit, string? error)
    {
        string path = Path.Combine(_directory, "notify");
        await File.WriteAllTextAsync(path, $"#!/bin/sh\n{script}\n", Cancel);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Assert.Equal(error, await Deliver(RecipientKind.Command, path, limit));
        Assert.Equal([path], Directory.GetFiles(_directory));
    }

    [Fact]
    public void Store_OfFormat1_Opens_AndLeavesOutWhatItDoesNotKnow()
    {
        static string Line(string name, string text) =>
            $"1 {name} 5 {long.MaxValue} {Convert.ToBase64String(Encoding.UTF8.GetBytes(text))}\n";
        File.WriteAllText(Path.Combine(_directory, AlertStore.FileName),
            Line("recipient:a", """{"Id":"a","Kind":"mail","Target":"ops@example.com","AddedAt":7}""")
            + Line("recipient:b", """{"Id":"b","Kind":"mail","Target":"ops@example.com","AddedAt":8}""")
            + Line("recipient:c", """{"Id":"c","Kind":"pager","Target":"1","AddedAt":9}""")
            + Line("recipient:d", "") + Line("recipient:e", "{") + Line("mute", "99")
            + Line("sent:a:2", """{"Recipient":"a","Serial":3,"Marks":["x"],"Incidents":[],"Sent":[{"At":1}]}"""));
        var store = new AlertStore(_directory);
        var book = store.Read();
        Assert.Equal([new("a", RecipientKind.Mail, "ops@example.com", 7)], book.Recipients);
        Assert.Equal((99, 2u, "x"), (book.MutedUntil, book.Records[0].Node, book.LastOf("a")!.Marks[0]));

        store.Remove(book.Recipients[0]).ForEach(secret => store.Take(secret));
        Assert.Empty(store.Read().Recipients);
    }

    [Theory]
    [InlineData("root", true)]
    [InlineData("hacluster", false)]
    [InlineData("nobody", false)]
    public void Request_IsOnlyForRoot(string user, bool isAllowed)
    {
        var request = new ControlRequest(AlertRequest.Command, new Dictionary<string, string> { ["user"] = "root" });
        Assert.Equal(isAllowed, new Caller(user, "haclient").May(request));
        Assert.False(Caller.Reads(request));
    }

    public void Dispose()
    {
        _listener.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task<string?> Deliver(string kind, string target, int limit = 30) =>
        (await Send(kind, target, limit)).Error;

    private Task<Receipt> Send(string kind, string target, int limit = 30)
    {
        var status = new StatusSample("site", new(ServiceState.Ok, "fine"), ["OK: fine"], static () => "{}");
        return new AlertCourier(_directory) { LimitSeconds = limit }
            .Deliver(new(new("a", kind, target, 0), status, []), "lb1");
    }
}
