using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Buoy.Features.Witness;

/// <summary>Reads and writes one Lease over HTTPS, as a service account.</summary>
public sealed class LeaseApi : IDisposable
{
    private const int MaxResponseBytes = 1 << 20, ConnectSeconds = 10;
    private readonly LeaseAddress _address;
    private readonly HttpClient _http;
    private Uri _quickest;

    /// <summary>
    /// The last few versions of the Lease. More than one is kept because servers may respond out of order.
    /// </summary>
    private JsonObject[] _seen = [];

    /// <param name="authority">Certificates of the cluster's authority: PEM, in Base64.</param>
    /// <exception cref="FormatException">The token or the CA certificate is invalid.</exception>
    public LeaseApi(LeaseAddress address, string token, string authority)
    {
        if (token.Length == 0 || token.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            throw new FormatException("expected the token of a service account");
        }

        _address = address;
        _quickest = address.Servers[0];
        var trust = Trust(authority);
        _http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectTimeout = TimeSpan.FromSeconds(ConnectSeconds),
            SslOptions =
            {
                CertificateChainPolicy = trust,
                RemoteCertificateValidationCallback = (_, _, chain, errors) => errors == SslPolicyErrors.None
                    || (errors == SslPolicyErrors.RemoteCertificateChainErrors && IsAnchored(chain!, trust)),
            },
        })
        {
            MaxResponseContentBufferSize = MaxResponseBytes,
            DefaultRequestHeaders =
            {
                Authorization = new AuthenticationHeaderValue("Bearer", token),
                UserAgent = { new ProductInfoHeaderValue("buoy", null) },
            },
        };
    }

    /// <summary>
    /// Asks the server that answered first last time, and one more whenever one fails or <paramref name="hedgeMs"/>
    /// pass. A patch names the resourceVersion that it applies to, so only one server carries it out.
    /// </summary>
    /// <inheritdoc cref="Ask"/>
    public async Task<JsonObject?> AskAny(string? patch, int hedgeMs, int timeoutMs)
    {
        var rest = new Queue<Uri>(_address.Servers.OrderBy(s => s != _quickest));
        var asked = new Dictionary<Task, Uri>();
        var problems = new SortedSet<string>(StringComparer.Ordinal);
        while (rest.Count + asked.Count > 0)
        {
            if (rest.TryDequeue(out var next))
            {
                asked[Ask(next, patch, timeoutMs)] = next;
            }

            var first = await Task.WhenAny(rest.Count > 0 ? asked.Keys.Append(Task.Delay(hedgeMs)) : asked.Keys);
            if (!asked.Remove(first, out var server))
            {
                continue;
            }

            if (first.IsCompletedSuccessfully)
            {
                _quickest = server;
                return await (Task<JsonObject?>)first;
            }

            problems.Add(first.Exception!.InnerException!.Message);
        }

        throw new IOException(string.Join("; ", problems));
    }

    /// <summary>
    /// Asks one server. A write is a PUT of the whole Lease, because an overloaded API server keeps a queue free for
    /// leader election, and a PATCH does not get into it.
    /// </summary>
    /// <param name="patch">A merge patch, or null to read the Lease.</param>
    /// <returns>The Lease, or null if its resourceVersion is not the one that the patch names.</returns>
    /// <exception cref="IOException">The request failed, timed out or got any other response.</exception>
    public async Task<JsonObject?> Ask(Uri server, string? patch, int timeoutMs)
    {
        using var limit = new CancellationTokenSource(timeoutMs);
        string? whole = patch is null ? null : Patched(patch);
        var writeMethod = whole is null ? HttpMethod.Patch : HttpMethod.Put;
        var method = patch is null ? HttpMethod.Get : writeMethod;
        using var request = new HttpRequestMessage(method, new Uri(server, _address.Path));
        if (patch is not null)
        {
            string mediaType = whole is null ? "application/merge-patch+json" : "application/json";
            request.Content = new StringContent(whole ?? patch, new MediaTypeHeaderValue(mediaType));
        }

        try
        {
            using var response = await _http.SendAsync(request, limit.Token);
            var body = Parse(await response.Content.ReadAsByteArrayAsync(limit.Token));
            return response.StatusCode switch
            {
                HttpStatusCode.OK when body is not null => Remember(body),
                HttpStatusCode.Conflict when patch is not null => null,
                HttpStatusCode.Forbidden when whole is not null => throw new IOException(
                    $"{server.Authority}: 403 the Lease may not be updated. Allow the verb 'update' in its Role"),
                var status => throw new IOException($"{server.Authority}: {(int)status} "
                    + (LeaseJson.Text(body, "message") ?? "and the response is not from an API server")),
            };
        }
        catch (OperationCanceledException)
        {
            throw new IOException($"{server.Authority}: no response within {timeoutMs} ms");
        }
        catch (HttpRequestException e)
        {
            throw new IOException($"{server.Authority}: {e.GetBaseException().Message}");
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private JsonObject Remember(JsonObject lease)
    {
        const int versions = 8;
        lock (_http)
        {
            _seen = [(JsonObject)lease.DeepClone(), .. _seen.Take(versions - 1)];
        }

        return lease;
    }

    /// <summary>
    /// Applies a patch to the version of the Lease that it names. Returns null if that version is not remembered.
    /// </summary>
    private string? Patched(string patch)
    {
        var changes = JsonNode.Parse(patch);
        lock (_http)
        {
            if (Array.Find(_seen, lease => LeaseJson.Version(lease) == LeaseJson.Version(changes)) is not { } named)
            {
                return null;
            }

            return LeaseJson.Merge(named, changes)!.ToJsonString();
        }
    }

    private static JsonObject? Parse(byte[] body)
    {
        try
        {
            return JsonNode.Parse(body, null, new() { AllowDuplicateProperties = false }) as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// Whether the chain reaches any trusted certificate. As in kubectl, that may also be an intermediate one.
    /// </summary>
    internal static bool IsAnchored(X509Chain chain, X509ChainPolicy trust) =>
        chain.ChainStatus.All(static s =>
            s.Status is X509ChainStatusFlags.PartialChain or X509ChainStatusFlags.UntrustedRoot)
        && chain.ChainElements.Any(e =>
            trust.CustomTrustStore.Any(known => known.RawData.AsSpan().SequenceEqual(e.Certificate.RawData)));

    internal static X509ChainPolicy Trust(string authority)
    {
        const string Expected = "expected the certificate of the cluster's authority: PEM, in Base64";
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        try
        {
            policy.CustomTrustStore.ImportFromPem(Encoding.UTF8.GetString(Convert.FromBase64String(authority)));
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            throw new FormatException(Expected, e);
        }

        if (policy.CustomTrustStore.Count <= 0)
        {
            throw new FormatException(Expected);
        }

        return policy;
    }
}
