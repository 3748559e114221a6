using System.Buffers.Text;
using System.Net;
using System.Text;
using System.Text.Json;
using Buoy.Balancer.Acme;

namespace Buoy.Balancer.Tests.Acme;

/// <summary>An ACME server without a network: one order of one host, relative URLs, single-use nonces.</summary>
internal sealed class MockCa : HttpMessageHandler
{
    public const string Chain = "the chain";
    public static readonly DateTimeOffset Now = new(2040, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly List<(string Path, JsonElement Payload)> _posted = [];
    private readonly HashSet<string> _nonces = [];
    private int _requests;
    private bool _authorized, _issued;

    /// <summary>Responses that take the place of the usual ones, in this order.</summary>
    public Queue<(string Path, Func<HttpResponseMessage> Make)> Overrides { get; } = [];

    public static HttpResponseMessage Response(int status, string body, string? retryAfter = null)
    {
        var response = new HttpResponseMessage((HttpStatusCode)status)
        {
            Content = new ByteArrayContent(Encoding.Latin1.GetBytes(body)), Headers = { Date = Now },
        };
        _ = retryAfter is not null && response.Headers.TryAddWithoutValidation("Retry-After", retryAfter);
        return response;
    }

    public static JsonElement Decode(JsonElement jws, string part) =>
        AcmeJson.Read(Base64Url.DecodeFromChars(jws.Member(part)));

    public void Refuse(string path, int times, int status, string error, string? retryAfter = null)
    {
        for (int i = 0; i < times; i++)
        {
            Overrides.Enqueue(
                (path, () => Response(status, $$"""{"type":"urn:ietf:params:acme:error:{{error}}"}""", retryAfter)));
        }
    }

    public IEnumerable<JsonElement> Payloads(string path) =>
        _posted.Where(p => p.Path == path).Select(static p => p.Payload);

    public HttpResponseMessage Handle(string path)
    {
        _authorized = path == "/challenge" || (_authorized && path != "/new-order");
        _issued = (path == "/finalize" && _authorized) || (_issued && path != "/new-order");
        var response = Response(200, path switch
        {
            "/directory" => """
                {"newNonce":"nonce","newAccount":"new-account","newOrder":"new-order","renewalInfo":"renewal",
                 "meta":{"profiles":{"classic":"","short":""}}}
                """,
            "/new-order" or "/order" or "/finalize" => $$"""
                {"status":"{{(_issued ? "valid" : _authorized ? "ready" : "pending")}}",
                 "authorizations":["host"],"finalize":"finalize","certificate":"chain"}
                """,
            "/host" => $$"""
                {"status":"{{(_authorized ? "valid" : "pending")}}","identifier":{"value":"a.test"},
                 "challenges":[{"type":"dns-01"},{"type":"http-01","url":"challenge","token":"token"}]}
                """,
            "/chain" => Chain,
            _ => "{}",
        });
        response.Headers.Location = new Uri(path == "/new-account" ? "/me" : "/order", UriKind.Relative);
        return response;
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancel)
    {
        string path = request.RequestUri!.AbsolutePath, nonce = $"n{_requests++}";
        if (request.Content is { } content)
        {
            var jws = AcmeJson.Read(await content.ReadAsByteArrayAsync(cancel));
            var header = Decode(jws, "protected");
            Assert.True(_nonces.Remove(header.Member("nonce")));
            Assert.Equal(request.RequestUri.AbsoluteUri, header.Member("url"));
            Assert.Equal(path == "/new-account" ? "" : "http://a.test/me", header.Member("kid"));
            _posted.Add((path, Decode(jws, "payload")));
        }

        var response = Overrides.TryPeek(out var next) && next.Path == path ? Overrides.Dequeue().Make() : Handle(path);
        if (request.Method != HttpMethod.Get)
        {
            _nonces.Add(nonce);
            response.Headers.Add("Replay-Nonce", nonce);
        }

        return response;
    }
}
