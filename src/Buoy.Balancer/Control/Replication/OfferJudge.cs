using Buoy.Linux.Files;
using Buoy.Replication;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Adds the result of a handshake to each certificate that a commit would change.</summary>
/// <param name="servedTree">The index of the files that serve now, or null if there are none.</param>
internal sealed class OfferJudge(CertificateStore store, string? servedTree) : IDisposable
{
    /// <summary>A handshake takes milliseconds, but a commit fails if the whole check takes 30 s.</summary>
    private const int MaxHandshakes = 1000, PatienceMs = 10_000;

    private readonly long _end = Environment.TickCount64 + PatienceMs;
    private readonly Dictionary<string, HandshakeVerdict> _verdicts = [];
    private TrialHandshake? _client;

    private TrialHandshake Client => _client ??= new();

    public List<TlsOffer> Judge(List<TlsOffer> offers) => ReferencedFiles.Record(null, servedTree,
        () => offers.ConvertAll(offer => offer with { Certificates = [.. offer.Certificates.Select(Judge)] }));

    public void Dispose() => _client?.Dispose();

    private OfferedCertificate Judge(OfferedCertificate offered)
    {
        if (offered.IsManaged || VerdictOn(offered.File) is not { } verdict)
        {
            return offered;
        }

        bool needsNoChain = offered.Chain == ChainKind.Missing && verdict.UnknownIssuer is null;
        return offered with
        {
            Refusal = verdict.Refusal ?? "", UnknownIssuer = verdict.UnknownIssuer ?? "",
            Chain = needsNoChain ? ChainKind.Root : offered.Chain,
        };
    }

    private HandshakeVerdict? VerdictOn(string name)
    {
        bool isEnough = _verdicts.Count >= MaxHandshakes || Environment.TickCount64 > _end;
        if (_verdicts.TryGetValue(name, out var known) || isEnough)
        {
            return known;
        }

        var certificate = store.Certificates[name];
        byte[]? served = ServedText(certificate.Texts.File);
        bool isSame = served is not null && certificate.Texts.Pem.AsSpan().StartsWith(served)
            && (certificate.Texts.ChainFile is not null || certificate.Texts.Pem.Length == served.Length);
        if (isSame)
        {
            return null;
        }

        var verdict = Client.Judge(certificate);
        bool losesTrust = verdict is { Refusal: null, UnknownIssuer: not null } && WasTrusted(certificate, served);
        if (losesTrust)
        {
            verdict = verdict with { Refusal = $"its chain ends at {verdict.UnknownIssuer}, which is not trusted" };
        }

        return _verdicts[name] = verdict;
    }

    private bool WasTrusted(TlsCertificate certificate, byte[]? served)
    {
        if (served is null)
        {
            return false;
        }

        var texts = certificate.Texts with { Pem = served, Key = ServedText(certificate.Texts.KeyFile), Status = null };
        using var previous = TlsCertificate.Read(texts, out _);
        return previous is not null && Client.Judge(previous) is { Refusal: null, UnknownIssuer: null };
    }

    /// <summary>Returns null for a file that is new. One that the tree leaves to the disk counts as new too.</summary>
    private byte[]? ServedText(string? path)
    {
        if (path is null || !ReferencedFiles.IsStored(path))
        {
            return null;
        }

        try
        {
            return ReferencedFiles.ReadUtf8(path);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
