using System.Security.Cryptography;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Outbound;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Acme;

/// <summary>
/// Orders certificates when they are due, one after the other, on the control thread. A balancer that stands by or is
/// on its way out begins no order: the one that serves does.
/// </summary>
internal sealed class AcmeService(EventLoop loop, BalancerState balancer, OwnClient client) : IDisposable
{
    /// <summary>Ms between two looks at what is due, and between two orders of one certificate.</summary>
    private const int LookEvery = 5000, Retry = 3600_000;

    private readonly BalancerConfig _config = balancer.Config;
    private readonly Dictionary<string, (string State, long NotBefore)> _known = new(StringComparer.Ordinal);
    private readonly HashSet<string> _wanted = new(StringComparer.Ordinal);
    private readonly List<(AcmeConfig Section, string Token)> _shown = [];
    private AcmeHoldings? _holdings;
    private AcmeKey? _account;
    private IEnumerator<AcmeStep>? _steps;
    private HttpCall? _call;
    private EventLoop.LoopTimer? _next;

    /// <summary>Does what needs privileges.</summary>
    public void Prepare()
    {
        _holdings = _config.Acme.Count > 0 ? new AcmeHoldings(loop, _config, Tell) : null;
        _holdings?.Prepare();
    }

    /// <summary>Begins to look after the certificates.</summary>
    public void Start() => Look();

    /// <inheritdoc/>
    public void Dispose()
    {
        _next?.Cancel();
        _call?.Dispose();
        _steps?.Dispose();
        _account?.Dispose();
        _holdings?.Dispose();
    }

    /// <summary>When a certificate is renewed: with a third of its time left.</summary>
    public static DateTimeOffset DueAt(CertificateFacts facts) =>
        facts.NotAfter - ((facts.NotAfter - facts.NotBefore) / 3);

    /// <summary>Asks for a certificate now, whatever time it has left. False: it is none of these.</summary>
    public bool Renew(string name)
    {
        if (!_config.Acme.Any(c => c.Name == name))
        {
            return false;
        }

        _wanted.Add(name);
        _known.Remove(name);
        Look();
        return true;
    }

    /// <summary>Each certificate with its state, and when it is renewed.</summary>
    public IEnumerable<(AcmeCertificate Certificate, string State, CertificateFacts Facts)> Status() =>
        _config.Acme.Select(c => (c, _known.TryGetValue(c.Name, out var known) ? known.State : "Scheduled",
            _config.Certificates.Certificates[c.Name].Facts));

    private void Look()
    {
        if (_steps is not null || _holdings is null)
        {
            return;
        }

        _next?.Cancel();
        _next = loop.Schedule(LookEvery, Look);
        var due = _config.Acme.FirstOrDefault(c => _wanted.Contains(c.Name) || IsDue(c));
        if (due is not null)
        {
            _wanted.Remove(due.Name);
            Begin(due);
        }
    }

    private bool IsDue(AcmeCertificate wanted) => !balancer.StandsBy && !balancer.Stopping
        && _config.Global.Kept.GetValueOrDefault("acme.scheduler") != "off"
        && _known.GetValueOrDefault(wanted.Name).NotBefore <= EventLoop.Now
        && _config.Certificates.Certificates.GetValueOrDefault(wanted.Name)?.Facts is { } facts
        && (DueAt(facts) <= DateTimeOffset.UtcNow || !AcmeHoldings.Covers(facts, wanted));

    private void Begin(AcmeCertificate certificate)
    {
        var section = _config.AcmeSections.First(s => s.Name == certificate.Section);
        _known[certificate.Name] = ("Running", 0);
        Tell(Severity.Notice, $"acme: {certificate.Name}: Starting update of the certificate.");
        try
        {
            var account = _account = AcmeKey.Read(_holdings!.Account(section));
            var served = _config.Certificates.Certificates[certificate.Name];
            bool real = File.Exists(certificate.File) || !served.Facts.Subject.SequenceEqual(served.Facts.Issuer);
            using var key = section.ReusesKey && real
                ? AcmeKey.Import(AcmeHoldings.TextOf(served)) : AcmeKey.New(section);
            string pem = key.ExportPkcs8PrivateKeyPem() + "\n";
            byte[] request = CertificateOrders.Request(certificate.Hosts, key);
            var order = new AcmeOrder(section, account, certificate.Hosts, request);
            _steps = order.Steps().GetEnumerator();
            Go(certificate, section, account, order, pem);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException
            or ArgumentException)
        {
            Fail(certificate, $"a key could not be had ('{section.AccountKey}' is the account's): {e.Message}");
        }
    }

    /// <summary>The next steps, up to one that takes time.</summary>
    private void Go(AcmeCertificate certificate, AcmeConfig section, AcmeKey account, AcmeOrder order, string key)
    {
        try
        {
            while (_steps!.MoveNext())
            {
                switch (_steps.Current)
                {
                    case AcmeStep.Ask ask:
                        var question = new HttpQuestion(ask.Method, new(ask.Url), "application/jose+json", ask.Body);
                        _call = client.Ask(question, (reply, problem) =>
                        {
                            if (reply is null)
                            {
                                Fail(certificate, $"{ask.Url}: {problem}");
                                return;
                            }

                            order.Reply = reply;
                            Go(certificate, section, account, order, key);
                        });
                        return;
                    case AcmeStep.Wait wait:
                        loop.Schedule(wait.Seconds * 1000L, () => Go(certificate, section, account, order, key));
                        return;
                    case AcmeStep.Show show:
                        _shown.Add((section, show.Token));
                        _holdings!.Show(section, show.Token, account.Thumbprint);
                        break;
                    case AcmeStep.Done done when _holdings!.Take(certificate, done.Chain + "\n" + key) is { } wrong:
                        Fail(certificate, wrong);
                        return;
                    case AcmeStep.Done:
                        End(certificate, "Scheduled");
                        return;
                }
            }
        }
        catch (AcmeException e)
        {
            Fail(certificate, e.Message);
        }
        catch (UriFormatException e)
        {
            Fail(certificate, $"the authority gave an address that is none: {e.Message}");
        }
    }

    private void Tell(Severity severity, string text) => balancer.Console?.Invoke(severity, text);

    private void Fail(AcmeCertificate certificate, string why)
    {
        Tell(Severity.Warning, $"acme: {certificate.Name}: {why}. It is tried again in an hour.");
        End(certificate, "Failed");
    }

    private void End(AcmeCertificate certificate, string state)
    {
        _shown.ForEach(shown => _holdings!.Show(shown.Section, shown.Token, null));
        _shown.Clear();
        _known[certificate.Name] = (state, EventLoop.Now + Retry);
        _account?.Dispose();
        _account = null;
        _steps?.Dispose();
        _steps = null;
        _call = null;
        Look();
    }
}
