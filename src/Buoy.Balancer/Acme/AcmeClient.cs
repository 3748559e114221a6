using System.Text;
using System.Text.Json;
using Buoy.Balancer.Outbound;

namespace Buoy.Balancer.Acme;

/// <summary>A request to a CA has failed, or a certificate order has failed.</summary>
internal sealed class AcmeException(string message) : Exception(message)
{
    /// <summary>Whether the same order may succeed later, because the CA has not refused anything.</summary>
    public bool IsTransient { get; init; }

    /// <summary>How long the CA asks the client to wait before the next request.</summary>
    public TimeSpan? RetryAfter { get; init; }
}

/// <summary>A CA's response to a request for <paramref name="Url"/>.</summary>
internal sealed record AcmeResponse(Uri Url, int Status, Uri? Location, TimeSpan? RetryAfter, byte[] Body)
{
    public JsonElement Json { get; } = AcmeJson.Read(Body);

    /// <summary>The status of the order or authorization in the body.</summary>
    public string State => Json.Member("status");

    /// <summary>Resolves a URL in this response, which may be relative (RFC 9110, 10.2.2).</summary>
    public Uri Link(string? text, string what)
    {
        if (text is { Length: > 0 } && Uri.TryCreate(Url, text, out var url) && url.Scheme is "http" or "https")
        {
            return url;
        }

        throw new AcmeException($"{Url}: the response has no valid URL for {what}");
    }

    /// <summary>Returns the CA's description of the error (RFC 7807).</summary>
    public string Problem()
    {
        var found = Json.Members("challenges").Prepend(Json).Select(static part => part.Child("error"))
            .FirstOrDefault(static e => e.ValueKind == JsonValueKind.Object, Json);
        if (found.Member("detail") is { Length: > 0 } detail)
        {
            return detail;
        }

        if (found.Member("type") is { Length: > 0 } type)
        {
            return type;
        }

        return "refused";
    }
}

/// <summary>
/// Requests to one CA, with its nonces and its <c>Retry-After</c> (RFC 8555, 6.5 and 6.6). Every failure is an
/// <see cref="AcmeException"/>.
/// </summary>
/// <param name="delay">Waits for the given time.</param>
internal sealed class AcmeClient(HttpClient http, Uri directory, Func<TimeSpan, Task> delay, CancellationToken cancel)
{
    private const int MaxBadNonces = 20, MaxBusyResponses = 5;

    /// <summary>
    /// The limits of a wait. A longer one would delay the other certificates, so the attempt is stopped instead and
    /// resumed later.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1), MinWait = TimeSpan.FromSeconds(1);

    private AcmeResponse? _directory;
    private string? _nonce;

    /// <summary>The URL of the account. While it is null, requests carry the account's public key instead.</summary>
    public string? Account { get; set; }

    public async Task<JsonElement> Directory()
    {
        _directory ??= await Get(directory, "the directory");
        return _directory.Json;
    }

    /// <summary>Returns the URL that the ACME directory lists under this name.</summary>
    public async Task<Uri> Resource(string name)
    {
        if ((await Directory()).Member(name) is not { Length: > 0 } url)
        {
            throw new AcmeException($"{directory} is no ACME directory: it has no \"{name}\"");
        }

        return _directory!.Link(url, name);
    }

    public Task<AcmeResponse> Get(Uri url, string what) =>
        Exchange(what, () => Task.FromResult(new HttpRequestMessage(HttpMethod.Get, url)));

    /// <summary>Sends a signed request. With an empty <paramref name="payload"/> it only reads (POST-as-GET).</summary>
    public Task<AcmeResponse> Post(AcmeKey key, Uri url, string payload, string what) => Exchange(what, async () =>
    {
        if (_nonce is null)
        {
            var source = await Resource("newNonce");
            await Exchange("a nonce", () => Task.FromResult(new HttpRequestMessage(HttpMethod.Head, source)));
        }

        string nonce = _nonce ?? throw new AcmeException("a nonce: the response has no Replay-Nonce");
        byte[] body = Encoding.ASCII.GetBytes(key.Sign(url.OriginalString, nonce, Account, payload));
        _nonce = null;
        return new HttpRequestMessage(HttpMethod.Post, url)
        {
            Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/jose+json") } },
        };
    });

    /// <summary>Waits before something that is under way is polled again.</summary>
    public Task Wait(TimeSpan time, string what)
    {
        if (time <= MaxWait)
        {
            return delay(time < MinWait ? MinWait : time);
        }

        throw new AcmeException($"{what}: the CA needs more time") { IsTransient = true, RetryAfter = time };
    }

    private async Task<AcmeResponse> Exchange(string what, Func<Task<HttpRequestMessage>> make)
    {
        for (int badNonces = 0, busy = 0; ;)
        {
            using var request = await make();
            var response = await Send(request);
            if (response.Status is >= 200 and <= 299)
            {
                return response;
            }

            bool badNonce = response.Json.Member("type").EndsWith(":badNonce", StringComparison.Ordinal);
            bool transient = badNonce || response.Status is 429 or >= 500;
            if (transient && response.RetryAfter <= MaxWait && ++busy <= MaxBusyResponses)
            {
                await Wait(response.RetryAfter.Value, what);
            }
            else if (!badNonce || ++badNonces > MaxBadNonces)
            {
                throw new AcmeException($"{what}: {response.Problem()} (status {response.Status})")
                {
                    IsTransient = transient || response.RetryAfter is not null, RetryAfter = response.RetryAfter,
                };
            }
        }
    }

    private async Task<AcmeResponse> Send(HttpRequestMessage request)
    {
        try
        {
            using var response = await http.SendAsync(request, cancel);
            var headers = response.Headers;
            if (headers.TryGetValues("Replay-Nonce", out var nonces))
            {
                _nonce = nonces.First();
            }

            // An absolute date comes from the CA's clock, so it is compared with the CA's Date header.
            var retryAfter = headers.RetryAfter?.Delta
                ?? headers.RetryAfter?.Date - (headers.Date ?? DateTimeOffset.UtcNow);
            return new AcmeResponse(request.RequestUri!, (int)response.StatusCode, headers.Location, retryAfter,
                await response.Content.ReadAsByteArrayAsync(cancel));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            throw new AcmeException($"{request.RequestUri}: {OutboundClient.Problem(e)}") { IsTransient = true };
        }
    }
}
