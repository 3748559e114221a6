using System.Security.Cryptography;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Outbound;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Acme;

/// <summary>
/// Orders certificates when they are due, one at a time. Its state belongs to the control thread; requests run on the
/// thread pool. A balancer on standby begins no order, and one that stops leaves its order to the next process.
/// </summary>
internal sealed class AcmeService(EventLoop loop, BalancerState balancer, OutboundClient client) : IDisposable
{
    private const int PollIntervalMs = 5000;

    /// <summary>The status has 200 characters for a cause and the time of the next order.</summary>
    private const int MaxCause = 165;

    /// <summary>If no node is active for this long, each started balancer orders its own certificates.</summary>
    private const int NoCoordinatorMs = 30_000;

    private readonly BalancerConfig _config = balancer.Config;
    private readonly CancellationTokenSource _stop = new();
    private List<ManagedCertificate> _all = [];
    private AcmeStore? _store;
    private EventLoop.LoopTimer? _next;
    private bool _busy;
    private long _ordersFrom;

    /// <summary>
    /// Whether this balancer may order certificates. Of several balancers that serve, only one does, because CAs limit
    /// duplicate certificates.
    /// </summary>
    public bool MayOrder => !balancer.StandsBy && !balancer.Stopping && EventLoop.Now >= _ordersFrom;

    private static DateTimeOffset Now => DateTimeOffset.UtcNow;

    private IEnumerable<ManagedCertificate> Present => _all.Where(static c => c.Served is not null);

    /// <summary>Does the part of the start that needs privileges.</summary>
    public void Prepare()
    {
        if (_config.Acme.Count > 0)
        {
            var store = new AcmeStore(loop, _config, Log);
            _store = store;
            store.Prepare();
            _all = [.. _config.Acme.DistinctBy(static c => c.Name)
                .Select(c => new ManagedCertificate(c, store, _config.Certificates))];
        }
    }

    /// <summary>Starts checking periodically whether a certificate is due.</summary>
    public void Start() => Poll();

    /// <summary>
    /// Called in a cluster, to postpone orders until <see cref="Follow"/> reports this balancer's roles.
    /// </summary>
    public void AwaitCoordinator() => _ordersFrom = EventLoop.Now + NoCoordinatorMs;

    public void Follow(BalancerRoles roles)
    {
        if ((roles & (BalancerRoles.Coordinator | BalancerRoles.NoSecrets)) != 0)
        {
            _ordersFrom = 0;
        }
        else if (roles.HasFlag(BalancerRoles.OtherIsActive))
        {
            _ordersFrom = long.MaxValue;
        }
        else
        {
            _ordersFrom = EventLoop.Now + NoCoordinatorMs;
        }

        Poll();
    }

    /// <summary>Sends no more requests.</summary>
    public void Stop()
    {
        _next?.Cancel();
        _stop.Cancel();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Stop();
        _store?.Dispose();
    }

    /// <summary>
    /// Orders a certificate at once, regardless of its remaining lifetime. Returns false if ACME manages none with this
    /// name.
    /// </summary>
    public bool Renew(string name)
    {
        if (Present.FirstOrDefault(c => c.Line.Name == name) is not { } certificate)
        {
            return false;
        }

        certificate.IsRequested = true;
        Poll();
        return true;
    }

    /// <summary>Each certificate with its state, and when it is renewed.</summary>
    public IEnumerable<(AcmeCertificate Line, string State, DateTimeOffset Expires, DateTimeOffset Due)> Status() =>
        Present.Select(static c =>
            (c.Line, c.State, c.Served!.Facts.NotAfter, c.PausedUntil > c.DueAt ? c.PausedUntil : c.DueAt));

    /// <summary>Returns why each failing renewal fails, by the certificate's name.</summary>
    public Dictionary<string, string> RenewalErrors() => (
        from certificate in Present
        let error = certificate.RenewalError(Now)
        where error is not null
        let why = string.Concat(Printable(error.Value.Why).Take(MaxCause))
        select (certificate.Line.Name, $"{why} (next order: {error.Value.Next:yyyy-MM-dd HH:mm} UTC)")).ToDictionary();

    private void Poll()
    {
        if (_busy || _store is null || _stop.IsCancellationRequested)
        {
            return;
        }

        _next?.Cancel();
        _next = loop.Schedule(PollIntervalMs, Poll);
        _store.Refresh();
        var now = Now;
        var scheduled = MayOrder && _config.Global.Kept.GetValueOrDefault("acme.scheduler") != "off" ? Present : [];

        // The CA's renewal information may postpone a certificate that is due, so it is fetched before an order.
        var next = Present.FirstOrDefault(static c => c.IsRequested)
            ?? scheduled.FirstOrDefault(c => c.IsDue(now)) ?? scheduled.FirstOrDefault(c => c.NeedsRenewalInfo(now));
        if (next is { IsRequested: false } && next.NeedsRenewalInfo(now))
        {
            FetchRenewalInfo(next);
        }
        else if (next is not null)
        {
            Order(next, _store);
        }
    }

    private void FetchRenewalInfo(ManagedCertificate certificate)
    {
        var ca = ClientOf(certificate);
        string id = certificate.Id!;
        Run(certificate, () => RenewalInfo.Fetch(ca, id, Now), info => certificate.SetRenewal(id, info), why =>
        {
            certificate.RenewalInfoFailed(id, why, Now);
            Log(Severity.Warning,
                $"acme: {certificate.Line.Name}: cannot ask when to renew: {Printable(why.Message)}.");
        });
    }

    private void Order(ManagedCertificate certificate, AcmeStore store)
    {
        var line = certificate.Line;
        var section = certificate.Section;
        var served = certificate.Served!;
        certificate.State = "Running";
        certificate.IsRequested = false;
        Log(Severity.Notice, $"acme: {line.Name}: ordering a new certificate.");
        AcmeKey account;
        string? key = null;
        try
        {
            bool isPlaceholder = !File.Exists(line.File) && served.Facts.Subject.SequenceEqual(served.Facts.Issuer);
            if (section.ReusesKey && !isPlaceholder)
            {
                using var reused = AcmeKey.Import(AcmeStore.TextOf(served));
                key = reused.ExportPkcs8PrivateKeyPem() + "\n";
            }

            account = AcmeKey.Read(store.Account(section));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException
            or ArgumentException)
        {
            Fail(certificate, new($"a key could not be had ('{section.AccountKey}' is the account's): {e.Message}"));
            return;
        }

        var order = new AcmeOrder(ClientOf(certificate), section, account, line.Hosts)
        {
            Earlier = certificate.Order, Replaces = certificate.Id, Key = key,
            Placed = placed => client.OnControlThread(() => certificate.Placed(placed)),
            Publish = token => client.OnControlThread(() => store.Publish(section, token, account.Thumbprint)),
        };
        Run(certificate, order.Run, pem => End(store.Take(line, pem) is { } wrong ? new(wrong) : null), End);

        void End(AcmeException? why)
        {
            account.Dispose();
            if (why is not { IsTransient: true })
            {
                order.Tokens.ForEach(token => store.Publish(section, token, null));
            }

            if (why is null)
            {
                certificate.Succeeded(Now);
            }
            else
            {
                Fail(certificate, why);
            }
        }
    }

    /// <summary>Runs a job on the thread pool. Any exception fails only this job.</summary>
    private void Run<T>(ManagedCertificate certificate, Func<Task<T>> job, Action<T> done, Action<AcmeException> failed)
    {
        _busy = true;
        client.Run(job, task =>
        {
            _busy = false;
            loop.Post(Poll);
            if (certificate.Served is null)
            {
                return;
            }

            if (task.IsCompletedSuccessfully)
            {
                done(task.Result);
            }
            else if (!_stop.IsCancellationRequested)
            {
                failed(task.Exception?.InnerException as AcmeException ?? new(OutboundClient.Problem(task.Exception)));
            }

            _store!.Compact();
        });
    }

    private AcmeClient ClientOf(ManagedCertificate certificate)
    {
        var url = certificate.Section.Directory;
        var http = client.Through(url.IsLoopback ? null : HttpClient.DefaultProxy);
        return new(http, url, time => Task.Delay(time, _stop.Token), _stop.Token);
    }

    private void Fail(ManagedCertificate certificate, AcmeException why) => Log(Severity.Warning,
        $"acme: {certificate.Line.Name}: {Printable(why.Message)}. "
        + $"It is tried again in {(int)certificate.Failed(why, Now).TotalMinutes} min.");

    /// <summary>Replaces unprintable characters, so that the CA's text cannot break the log line.</summary>
    private static string Printable(string why) =>
        string.Concat(why.TrimEnd('.').Select(static c => c is >= ' ' and <= '~' ? c : '?'));

    private void Log(Severity severity, string text) => balancer.Console?.Invoke(severity, text);
}
