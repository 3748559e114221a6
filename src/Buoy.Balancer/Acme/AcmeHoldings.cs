using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Tls;
using Buoy.Tls.Sharing;

namespace Buoy.Balancer.Acme;

/// <summary>
/// Puts accounts, challenges and certificates to use, whichever balancer of the cluster got them: into listeners, maps
/// and files. Of two certificates for the same line the later one counts.
/// </summary>
internal sealed class AcmeHoldings : IDisposable
{
    /// <summary>Seconds after which no authority asks for a challenge any more.</summary>
    private const int ChallengeLife = 3600;

    private readonly BalancerConfig _config;
    private readonly Action<Severity, string> _tell;
    private readonly AcmeShare _share;
    private readonly ILookup<string, AcmeCertificate> _certificates;

    /// <summary>Keys that this node has in files of its own: no other node's replaces them.</summary>
    private readonly Dictionary<AcmeConfig, string> _accounts = [];

    public AcmeHoldings(EventLoop loop, BalancerConfig config, Action<Severity, string> tell)
    {
        (_config, _tell, _share) = (config, tell, new AcmeShare(loop, Use));
        _certificates = config.Acme.ToLookup(NameOf);
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    /// <summary>Is it for all hosts that the line names?</summary>
    public static bool Covers(CertificateFacts facts, AcmeCertificate wanted) =>
        !wanted.Hosts.Except(facts.HostNames, StringComparer.OrdinalIgnoreCase).Any();

    /// <summary>Brings the files and the cluster's knowledge together, before the first client and a chroot.</summary>
    public void Prepare()
    {
        if (_config.ClusterSocket is { } socket && _share.Open(socket) is { } problem)
        {
            _tell(Severity.Warning, $"acme: {problem}");
        }

        foreach (var section in _config.AcmeSections.Where(static s => File.Exists(s.AccountKey)))
        {
            // An order says what is wrong with it.
            _ = Attempt(() => Account(section));
        }

        foreach (var wanted in _config.Acme)
        {
            // One that signed itself only holds the place.
            var own = _config.Certificates.Certificates[wanted.Name];
            if (!own.Facts.Subject.SequenceEqual(own.Facts.Issuer) && Covers(own.Facts, wanted))
            {
                Tell(wanted, own, 0);
            }
        }

        _share.Known.All.ToList().ForEach(Use);
    }

    /// <summary>The account's key in PEM: of its file, else the cluster's, else a new one.</summary>
    public string Account(AcmeConfig section)
    {
        string name = AcmeShare.Name("account", section.Directory.AbsoluteUri, section.AccountKey);
        bool filed = File.Exists(section.AccountKey);
        if ((_accounts.GetValueOrDefault(section) ?? (filed ? null : _share.Known[name]?.Text)) is { } known)
        {
            return known;
        }

        string pem = filed ? File.ReadAllText(section.AccountKey) : AcmeKey.Make(section);
        AcmeKey.Read(pem).Dispose();
        if (!filed && Write(section.AccountKey, pem) is { } problem)
        {
            throw new IOException(problem);
        }

        long made = filed ? new DateTimeOffset(File.GetLastWriteTimeUtc(section.AccountKey)).ToUnixTimeSeconds() : Now;
        _share.Tell(new SharedSecret(name, made, long.MaxValue, pem));
        return _accounts[section] = pem;
    }

    /// <summary>Rules find the answer to a challenge in the section's map; with null no longer.</summary>
    public void Show(AcmeConfig section, string token, string? thumbprint)
    {
        string name = AcmeShare.Name("challenge", section.Name, token);
        var secret = new SharedSecret(name, After(name), Now + ChallengeLife, $"{section.Name} {token} {thumbprint}");
        _share.Tell(secret);
        Use(secret);
    }

    /// <summary>The authority gave a certificate. What is wrong with it; null = nothing.</summary>
    public string? Take(AcmeCertificate wanted, string pem)
    {
        if (Read(wanted, pem, out string? problem) is { } certificate)
        {
            Tell(wanted, certificate, After(NameOf(wanted)));
            Serve(wanted, certificate, "Successful update of the certificate");
        }

        return problem;
    }

    /// <inheritdoc/>
    public void Dispose() => _share.Dispose();

    private long After(string name) => (_share.Known[name]?.Version ?? 0) + 1;

    /// <summary>Other hosts or another authority make it another certificate.</summary>
    private string NameOf(AcmeCertificate wanted) => AcmeShare.Name("certificate",
    [
        wanted.Name, _config.AcmeSections.First(s => s.Name == wanted.Section).Directory.AbsoluteUri,
        .. wanted.Hosts.Order(StringComparer.Ordinal),
    ]);

    /// <summary>Its version is the authority's time, so the nodes' clocks decide nothing.</summary>
    private void Tell(AcmeCertificate wanted, TlsCertificate certificate, long least) => _share.Tell(new SharedSecret(
        NameOf(wanted), Math.Max(least, certificate.Facts.NotBefore.ToUnixTimeSeconds()),
        certificate.Facts.NotAfter.ToUnixTimeSeconds(), TextOf(certificate)));

    /// <summary>With its key, wherever that stood.</summary>
    public static string TextOf(TlsCertificate certificate) => Encoding.ASCII.GetString(
        certificate.Texts.Key is { } key ? [.. certificate.Texts.Pem, (byte)'\n', .. key] : certificate.Texts.Pem);

    private void Use(SharedSecret secret)
    {
        if (secret.Name.StartsWith("challenge:", StringComparison.Ordinal)
            && secret.Text.Split(' ') is [var section, var token, var thumbprint]
            && _config.AcmeSections.FirstOrDefault(s => s.Name == section)?.Map is { } name
            && _config.Patterns.Find(name) is { } map)
        {
            _ = map.Delete(token);
            if (thumbprint.Length > 0)
            {
                _ = map.Add(token, thumbprint);
            }
        }

        foreach (var wanted in _certificates[secret.Name])
        {
            var served = _config.Certificates.Certificates.GetValueOrDefault(wanted.Name);
            if (Read(wanted, secret.Text, out string? problem) is not { } certificate)
            {
                _tell(Severity.Warning, $"acme: {wanted.Name}: The cluster's certificate is not taken: {problem}");
            }
            else if (!certificate.Facts.Der.AsSpan().SequenceEqual(served?.Facts.Der))
            {
                Serve(wanted, certificate, "The cluster's certificate is served");
            }
        }
    }

    private TlsCertificate? Read(AcmeCertificate wanted, string pem, out string? problem) => _config.Certificates.Read(
        new CertificateTexts(Encoding.ASCII.GetBytes(pem)), wanted.Name, wanted.Name, out problem);

    private void Serve(AcmeCertificate wanted, TlsCertificate certificate, string news)
    {
        _config.Certificates.Replace(wanted.Name, certificate);
        foreach (var entrance in _config.Binds.Select(static b => b.Tls?.Entrance).OfType<TlsEntrance>()
            .Where(e => e.Entries.Any(x => x.Paths.Contains(wanted.Name))).Distinct())
        {
            _ = entrance.Renew(out _);
        }

        string where = Write(wanted.File, TextOf(certificate)) is not { } problem ? ""
            : $" It could not be written to its file, and the next process will not have it: {problem}";
        _tell(where.Length > 0 ? Severity.Warning : Severity.Notice, string.Create(CultureInfo.InvariantCulture,
            $"acme: {wanted.Name}: {news}, good until {certificate.Facts.NotAfter:yyyy-MM-dd}.{where}"));
    }

    /// <summary>Why the next process will not have it; null = it will.</summary>
    private string? Write(string path, string pem) =>
        Attempt(() => PrivateFile.Write(path, pem)) is { } problem && !_share.IsKept ? problem : null;

    private static string? Attempt(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException
            or System.Security.Cryptography.CryptographicException)
        {
            return e.Message;
        }
    }
}
