using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Tls;

namespace Buoy.Balancer.Outbound;

/// <summary>The state of the OCSP updates of one certificate.</summary>
/// <param name="query">The OCSP request, or null if none can be made for this certificate.</param>
internal sealed class OcspUpdateState(string path, TlsCertificate certificate, OcspRequest? query)
{
    public string Path => path;
    public TlsCertificate Certificate => certificate;
    public OcspRequest? Query => query;
    public DateTimeOffset Next { get; set; }
    public DateTimeOffset? Last { get; set; }
    public int Successes { get; set; }
    public int Failures { get; set; }
    public int FailuresInARow { get; set; }

    /// <summary>The result of the last update, with HAProxy's codes and texts.</summary>
    public (int Code, string Text) Result { get; set; } = (0, "Unknown");
}

/// <summary>
/// Implements <c>ocsp-update</c>: fetches OCSP responses for certificates, on the control thread. After a failure,
/// clients get the previous response until it expires.
/// </summary>
/// <param name="log">Receives a log line for each update.</param>
internal sealed class OcspUpdater(BalancerConfig config, OutboundClient client, Action<string> log)
{
    /// <summary>
    /// The number of concurrent requests, so that one unresponsive OCSP responder does not block the others.
    /// </summary>
    private const int AtOnce = 8;

    private readonly OcspUpdateSettings _settings = new(config.Global.Kept);
    private readonly CertificateStore _store = config.Certificates;
    private readonly Dictionary<string, OcspUpdateState> _known = new(StringComparer.Ordinal);
    private readonly HashSet<OcspUpdateState> _open = [];
    private Queue<OcspUpdateState> _due = [];

    /// <summary>True if the configuration enables updates.</summary>
    public bool IsOn => !_settings.IsDisabled && (_settings.IsOnByDefault || _store.UpdatesStatus.ContainsValue(true))
        && _store.Certificates.Count > 0;

    /// <summary>The certificates currently in the store whose OCSP responses are updated.</summary>
    public IEnumerable<OcspUpdateState> All
    {
        get
        {
            if (!IsOn)
            {
                return [];
            }

            return _store.Certificates.Keys
                .Where(path => _store.UpdatesStatus.GetValueOrDefault(path, _settings.IsOnByDefault))
                .Select(Of).Where(static u => u.Query is not null);
        }
    }

    /// <summary>Starts the updates that are due. Must be called periodically.</summary>
    public void Poll()
    {
        if (_due.Count > 0 || !IsOn)
        {
            return;
        }

        foreach (string gone in _known.Keys.Where(path => !_store.Certificates.ContainsKey(path)))
        {
            _known.Remove(gone);
        }

        var now = DateTimeOffset.UtcNow;
        _due = new(All.Where(u => u.Next <= now && !_open.Contains(u)));
        AskDue();
    }

    /// <summary>
    /// Starts an update for a certificate of the store at once. Returns the reason if it cannot, or null.
    /// </summary>
    public string? Update(string path)
    {
        if (_settings.IsDisabled)
        {
            return "'ocsp-update.disable' is on";
        }

        if (OcspRequest.Of(_store.Certificates[path], out string? problem) is not null)
        {
            Ask(Of(path));
        }

        return problem;
    }

    /// <summary>
    /// Returns the update state of a certificate. A certificate that replaced another starts with a new state.
    /// </summary>
    private OcspUpdateState Of(string path)
    {
        var certificate = _store.Certificates[path];
        if (_known.TryGetValue(path, out var known) && known.Certificate == certificate)
        {
            return known;
        }

        var now = DateTimeOffset.UtcNow;
        var query = OcspRequest.Of(certificate, out _);
        bool has = certificate.Status?.Until > now && certificate.Status.Certificate.SequenceEqual(query?.Id ?? []);
        return _known[path] = new OcspUpdateState(path, certificate, query)
        {
            Next = has ? now + _settings.Delay(certificate.Status!.Until - now) : now.AddSeconds(-1),
        };
    }

    private void AskDue()
    {
        while (_open.Count < AtOnce && _due.TryDequeue(out var update))
        {
            Ask(update);
        }
    }

    private void Ask(OcspUpdateState update)
    {
        if (_open.Add(update))
        {
            var http = client.Through(_settings.Proxy is { } proxy ? new System.Net.WebProxy(proxy) : null);
            var request = Request(update.Query!);
            client.Run(() => Fetch(http, request), fetched => End(update, fetched));
        }
    }

    /// <summary>
    /// Builds the HTTP request. A short one uses GET, so that the issuer's caches can answer it (RFC 5019, 5).
    /// </summary>
    private static HttpRequestMessage Request(OcspRequest query)
    {
        byte[] der = query.Write();
        string url = $"{query.Url.AbsoluteUri.TrimEnd('/')}/{Uri.EscapeDataString(Convert.ToBase64String(der))}";
        if (url.Length <= 255)
        {
            return new(HttpMethod.Get, url);
        }

        return new(HttpMethod.Post, query.Url)
        {
            Content = new ByteArrayContent(der) { Headers = { ContentType = new("application/ocsp-request") } },
        };
    }

    /// <summary>The OCSP response; null if the body is of another type.</summary>
    private static async Task<byte[]?> Fetch(HttpClient http, HttpRequestMessage request)
    {
        using var response = await http.SendAsync(request);
        string? type = response.Content.Headers.ContentType?.MediaType;
        if (response.StatusCode != HttpStatusCode.OK)
        {
            throw new IOException($"status {(int)response.StatusCode}");
        }

        if ("application/ocsp-response".Equals(type, StringComparison.OrdinalIgnoreCase))
        {
            return await response.Content.ReadAsByteArrayAsync();
        }

        return null;
    }

    private void End(OcspUpdateState update, Task<byte[]?> fetched)
    {
        var now = DateTimeOffset.UtcNow;
        _open.Remove(update);
        update.Result = ApplyResponse(update, fetched, now);
        var (code, text) = update.Result;
        if (code == 1)
        {
            update.Last = now;
            update.FailuresInARow = 0;
            update.Successes++;
            update.Next = now + _settings.Delay(update.Certificate.Status!.Until - now);
        }
        else
        {
            update.Failures++;
            update.Next = now + _settings.Retry(++update.FailuresInARow);
        }

        log($"<OCSP-UPDATE> {update.Path} {code} \"{text}\" {update.Failures} {update.Successes}");
        AskDue();
    }

    private static (int Code, string Text) ApplyResponse(
        OcspUpdateState update, Task<byte[]?> fetched, DateTimeOffset now)
    {
        if (!fetched.IsCompletedSuccessfully)
        {
            return (2, $"HTTP error ({update.Query!.Url}: {OutboundClient.Problem(fetched.Exception)})");
        }

        if (fetched.Result is not { } body)
        {
            return (3, "Missing \"ocsp-response\" header");
        }

        if (update.Query!.Take(body, now) is { } wrong)
        {
            return (4, $"OCSP response check failure ({wrong})");
        }

        return (1, "Update successful");
    }
}
