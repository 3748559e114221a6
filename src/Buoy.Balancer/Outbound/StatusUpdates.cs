using Buoy.Balancer.Configuration;
using Buoy.Tls;

namespace Buoy.Balancer.Outbound;

/// <summary>How it stands with one certificate's status.</summary>
/// <param name="question">Null where nobody can be asked.</param>
internal sealed class StatusUpdate(string path, TlsCertificate certificate, StatusQuestion? question)
{
    public string Path => path;
    public TlsCertificate Certificate => certificate;
    public StatusQuestion? Question => question;
    public DateTimeOffset Next { get; set; }
    public DateTimeOffset? Last { get; set; }
    public int Successes { get; set; }
    public int Failures { get; set; }
    public int FailuresInARow { get; set; }

    /// <summary>The numbers and texts are the original's.</summary>
    public (int Code, string Text) Result { get; set; } = (0, "Unknown");
}

/// <summary>
/// <c>ocsp-update</c>: asks issuers for the status of their certificates, on the control thread. After a failure
/// clients get the status that there is, until it expires.
/// </summary>
/// <param name="log">Gets a line for each answer.</param>
internal sealed class StatusUpdates(BalancerConfig config, OwnClient client, Action<string> log) : IDisposable
{
    /// <summary>One responder that is silent must not hold up the others.</summary>
    private const int AtOnce = 8;

    private readonly StatusSettings _settings = new(config.Global.Kept);
    private readonly CertificateStore _store = config.Certificates;
    private readonly Dictionary<string, StatusUpdate> _known = new(StringComparer.Ordinal);
    private readonly Dictionary<StatusUpdate, HttpCall> _open = [];
    private Queue<StatusUpdate> _due = [];

    /// <summary>Does any line ask for it?</summary>
    public bool IsOn => !_settings.IsDisabled && (_settings.IsUsual || _store.UpdatesStatus.ContainsValue(true))
        && _store.Certificates.Count > 0;

    /// <summary>The certificates that are looked after, as the store has them now.</summary>
    public IEnumerable<StatusUpdate> All => !IsOn ? [] : _store.Certificates.Keys
        .Where(path => _store.UpdatesStatus.GetValueOrDefault(path, _settings.IsUsual))
        .Select(Of).Where(static u => u.Question is not null);

    /// <summary>Asks for what is due; to be called again and again.</summary>
    public void Look()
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
        _due = new(All.Where(u => u.Next <= now && !_open.ContainsKey(u)));
        AskDue();
    }

    /// <summary>Asks now for a certificate of the store; else why not.</summary>
    public string? Update(string path)
    {
        if (_settings.IsDisabled)
        {
            return "'ocsp-update.disable' is on";
        }

        if (StatusQuestion.Of(_store.Certificates[path], out string? problem) is not null)
        {
            Ask(Of(path));
        }

        return problem;
    }

    /// <inheritdoc/>
    public void Dispose() => _open.Values.ToList().ForEach(static call => call.Dispose());

    /// <summary>A certificate that took another's place begins anew.</summary>
    private StatusUpdate Of(string path)
    {
        var certificate = _store.Certificates[path];
        if (_known.TryGetValue(path, out var known) && known.Certificate == certificate)
        {
            return known;
        }

        var now = DateTimeOffset.UtcNow;
        var question = StatusQuestion.Of(certificate, out _);
        bool has = certificate.Status?.Until > now && certificate.Status.Certificate.SequenceEqual(question?.Id ?? []);
        return _known[path] = new StatusUpdate(path, certificate, question)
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

    private void Ask(StatusUpdate update)
    {
        if (!_open.ContainsKey(update))
        {
            _open[update] = client.Ask(Request(update.Question!), (answer, problem) => End(update, answer, problem));
        }
    }

    /// <summary>A short one is a GET, which the issuer's caches can answer (RFC 5019, 5).</summary>
    private HttpQuestion Request(StatusQuestion question)
    {
        byte[] der = question.Write();
        string url = $"{question.Url.AbsoluteUri.TrimEnd('/')}/{Uri.EscapeDataString(Convert.ToBase64String(der))}";
        var request = url.Length <= 255 ? new HttpQuestion("GET", new Uri(url), "", null)
            : new HttpQuestion("POST", question.Url, "application/ocsp-request", der);
        return request with { Proxy = _settings.Proxy };
    }

    private void End(StatusUpdate update, HttpAnswer? answer, string problem)
    {
        var now = DateTimeOffset.UtcNow;
        _open.Remove(update);
        var (code, text) = update.Result = answer?.Status != 200
            ? (2, $"HTTP error ({update.Question!.Url}: {(answer is null ? problem : $"status {answer.Status}")})")
            : !answer.Field("content-type").StartsWith("application/ocsp-response", StringComparison.OrdinalIgnoreCase)
            ? (3, "Missing \"ocsp-response\" header")
            : update.Question!.Take(answer.Body, now) is { } wrong ? (4, $"OCSP response check failure ({wrong})")
            : (1, "Update successful");
        if (code == 1)
        {
            (update.Last, update.FailuresInARow) = (now, 0);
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
}
