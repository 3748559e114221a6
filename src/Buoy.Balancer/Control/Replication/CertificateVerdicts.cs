using System.Runtime.CompilerServices;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Remembers whether clients refuse the certificates that a balancer has loaded. Control thread only.
/// </summary>
internal sealed class CertificateVerdicts
{
    /// <summary>Health checks wait meanwhile, so many certificates take several rounds.</summary>
    private const int RoundMs = 30;

    /// <summary>A certificate that the runtime API or ACME has replaced is a new object, and is judged again.</summary>
    private readonly ConditionalWeakTable<TlsCertificate, string> _refusals = [];

    /// <summary>Whether the last round has left some certificates without a verdict.</summary>
    public bool IsBehind { get; private set; } = true;

    /// <inheritdoc cref="Buoy.Replication.LoadedCertificate.Refusal"/>
    public string? RefusalOf(TlsCertificate certificate) =>
        _refusals.TryGetValue(certificate, out string? refusal) ? refusal : null;

    /// <summary>Judges some of those that have no verdict yet. It begins with those that clients get.</summary>
    /// <param name="securityLevel">Who lowers <c>ssl-security-level</c> has clients that accept that.</param>
    public void JudgeSome(IEnumerable<TlsCertificate> loaded, int? securityLevel)
    {
        var open = loaded.Where(c => RefusalOf(c) is null)
            .OrderByDescending(static c => c.WasRequested || c.WasDefault).ToList();
        IsBehind = false;
        if (open.Count == 0)
        {
            return;
        }

        using var client = new TrialHandshake(hasAuthorities: false, securityLevel);
        long end = EventLoop.Now + RoundMs;
        foreach (var certificate in open)
        {
            _refusals.AddOrUpdate(certificate, client.Judge(certificate).Refusal ?? "");
            if (EventLoop.Now > end)
            {
                IsBehind = true;
                return;
            }
        }
    }
}
