using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Tls;
using Buoy.Tls.Sharing;

namespace Buoy.Balancer.Acme;

/// <summary>
/// Stores accounts, challenges, certificates and notes for the next process: in the cluster, or else in a state file
/// beside the account's key. It installs them into this process's listeners, maps and files, whichever process obtained
/// them. Of two certificates for the same configuration line, the later one is used.
/// </summary>
internal sealed class AcmeStore : IDisposable
{
    private static readonly TimeSpan ChallengeLife = TimeSpan.FromHours(1);

    private readonly BalancerConfig _config;
    private readonly Action<Severity, string> _log;
    private readonly AcmeSharedState _share;
    private readonly ILookup<string, AcmeCertificate> _certificates;

    /// <summary>The account keys that this node has in its own files. Another node's key never replaces them.</summary>
    private readonly Dictionary<AcmeConfig, string> _accounts = [];

    /// <summary>The state files, by the path of the account's key.</summary>
    private readonly Dictionary<string, AcmeStateFile> _stateFiles = [];

    /// <summary>Certificates that are in their own files, so that no state file needs them.</summary>
    private readonly Dictionary<string, string> _filed = [];

    /// <summary>The certificates' own files, by certificate name. It is empty in a cluster.</summary>
    private readonly Dictionary<string, CertificateFile> _files = [];

    /// <summary>Whether paths lead into a chroot, where the next process will not find the files.</summary>
    private bool _confined;

    public AcmeStore(EventLoop loop, BalancerConfig config, Action<Severity, string> log)
    {
        _config = config;
        _log = log;
        _share = new AcmeSharedState(loop, Use);
        _certificates = config.Acme.ToLookup(c => NameOf("certificate", c));
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    /// <summary>
    /// Whether a CA issued the certificate for all hosts of the configuration line. A self-signed one is a placeholder.
    /// </summary>
    public static bool IsIssued(CertificateInfo facts, AcmeCertificate wanted) =>
        !facts.Subject.SequenceEqual(facts.Issuer) && Covers(facts, wanted);

    /// <summary>Whether the certificate covers all hosts that the configuration line names.</summary>
    public static bool Covers(CertificateInfo facts, AcmeCertificate wanted) =>
        !wanted.Hosts.Except(facts.HostNames, StringComparer.OrdinalIgnoreCase).Any();

    /// <summary>Returns the certificate's PEM text including its key, even if the key was in a separate file.</summary>
    public static string TextOf(TlsCertificate certificate) => Encoding.ASCII.GetString(
        certificate.Texts.Key is { } key ? [.. certificate.Texts.Pem, (byte)'\n', .. key] : certificate.Texts.Pem);

    /// <summary>
    /// Does the part of the start that needs privileges, and updates the files before the first client.
    /// </summary>
    public void Prepare()
    {
        if (_config.ClusterSocket is { } socket && _share.Open(socket) is { } problem)
        {
            _log(Severity.Warning, $"acme: {problem}");
        }

        foreach (var section in _config.Acme.Select(SectionOf).Distinct())
        {
            // In a cluster a missing key is created only by the first order, so that all nodes get the same one.
            // An error is ignored here, because an order reports it.
            if (!_share.IsKept || File.Exists(section.AccountKey))
            {
                _ = Attempt(() => Account(section));
            }

            string path = section.AccountKey + ".state";
            if (!_share.IsKept && !_stateFiles.ContainsKey(section.AccountKey)
                && Attempt(() => _stateFiles[section.AccountKey] = new AcmeStateFile(path)) is { } why)
            {
                _log(Severity.Warning, $"acme: cannot open {path}, so a reload may repeat an order: {why}");
            }
        }

        // The notes record whether ACME or the operator wrote a file, so they are read before any stored certificate is
        // used.
        EachStateFile(file => file.ReadIfChanged().ToList().ForEach(_share.Publish));
        foreach (var wanted in _config.Acme)
        {
            if (!_share.IsKept)
            {
                _files[wanted.Name] = new CertificateFile(wanted, this);
            }

            var own = _config.Certificates.Certificates[wanted.Name];
            if (IsIssued(own.Facts, wanted))
            {
                long latest = Math.Max(Now + 1, After(NameOf("certificate", wanted)));
                _share.Publish(SecretOf(wanted, own, IsOperatorsChoice(wanted, own.Facts) ? latest : 0));
                _filed[NameOf("certificate", wanted)] = TextOf(own);
            }
        }

        _share.Known.All.ToList().ForEach(Use);
        Refresh();
        Compact();
        _confined = _config.Global.Chroot is not null;
    }

    public AcmeConfig SectionOf(AcmeCertificate wanted) => _config.AcmeSections.First(s => s.Name == wanted.Section);

    /// <summary>
    /// Loads what another process has written to the state files, such as the process before a reload.
    /// </summary>
    public void Refresh() => EachStateFile(file =>
    {
        foreach (var secret in file.ReadIfChanged().Where(s => _share.Known.Take(s, DateTimeOffset.UtcNow)))
        {
            Use(secret);
        }
    });

    /// <summary>Keeps the state files small.</summary>
    public void Compact() => EachStateFile(file => file.Compact(s =>
        _filed.GetValueOrDefault(s.Name) != s.Text && !(_share.Known[s.Name]?.Version > s.Version)));

    /// <summary>Returns the account's key in PEM: from its file, else from the cluster, else a new one.</summary>
    public string Account(AcmeConfig section)
    {
        string name = AcmeSharedState.Name("account", section.Directory.AbsoluteUri, section.AccountKey);
        bool filed = File.Exists(section.AccountKey);
        if ((_accounts.GetValueOrDefault(section) ?? (filed ? null : _share.Known[name]?.Text)) is { } known)
        {
            return known;
        }

        string pem = filed ? InputFile.ReadText(section.AccountKey) : AcmeKey.Make(section);
        AcmeKey.Read(pem).Dispose();
        if (!filed && Attempt(() => PrivateFile.Write(section.AccountKey, pem)) is { } problem && !_share.IsKept)
        {
            throw new IOException(problem);
        }

        long made = filed ? new DateTimeOffset(File.GetLastWriteTimeUtc(section.AccountKey)).ToUnixTimeSeconds() : Now;
        _share.Publish(new SharedSecret(name, made, long.MaxValue, pem));
        _accounts[section] = pem;
        return pem;
    }

    /// <summary>
    /// Adds the response to a challenge to the section's map, or removes it if the thumbprint is null.
    /// </summary>
    public void Publish(AcmeConfig section, string token, string? thumbprint)
    {
        string name = AcmeSharedState.Name("challenge", section.Name, token);
        if (thumbprint is not null || _share.Known[name] is not null)
        {
            Use(Put(section, name, $"{section.Name} {token} {thumbprint}", ChallengeLife));
        }
    }

    /// <summary>Returns the lines of a note on a certificate, or none if it is missing or has expired.</summary>
    public string[] Note(string kind, AcmeCertificate wanted)
    {
        if (_share.Known[NameOf(kind, wanted)] is { } note && note.Until > Now)
        {
            return note.Text.Split('\n');
        }

        return [];
    }

    public void SetNote(string kind, AcmeCertificate wanted, TimeSpan life, params string[] lines) =>
        Put(SectionOf(wanted), NameOf(kind, wanted), string.Join('\n', lines), life);

    /// <summary>
    /// Stores and serves a certificate that the CA has issued. Returns an error message, or null on success.
    /// </summary>
    public string? Take(AcmeCertificate wanted, string pem)
    {
        if (Read(wanted, pem, out string? problem) is { } certificate)
        {
            var secret = SecretOf(wanted, certificate, After(NameOf("certificate", wanted)));
            _share.Publish(secret);
            _files.GetValueOrDefault(wanted.Name)?.Supersede();
            bool kept = Append(SectionOf(wanted), secret);
            problem = Serve(wanted, certificate, "Successful update of the certificate", kept);
        }

        return problem;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _share.Dispose();
        _stateFiles.Values.ToList().ForEach(static file => file.Dispose());
    }

    /// <summary>
    /// Returns true if the operator has put this certificate into the file on purpose. One that is due for renewal does
    /// not count: it is probably the stored one's predecessor, and would be renewed at once anyway.
    /// </summary>
    private bool IsOperatorsChoice(AcmeCertificate wanted, CertificateInfo own)
    {
        if (!_files.TryGetValue(wanted.Name, out var file) || ManagedCertificate.UsualDue(own) <= DateTimeOffset.UtcNow)
        {
            return false;
        }

        bool isStored = _share.Known[NameOf("certificate", wanted)] is not null;
        if (isStored && file.HasChangedSinceOrder is { } hasChanged)
        {
            return hasChanged;
        }

        // Without a note, only the files' times show which is the newer.
        return File.GetLastWriteTimeUtc(wanted.File)
            > File.GetLastWriteTimeUtc(SectionOf(wanted).AccountKey + ".state");
    }

    private long After(string name) => (_share.Known[name]?.Version ?? 0) + 1;

    /// <summary>
    /// Returns a secret's name. It includes the hosts and the CA, because changing either makes it a different
    /// certificate.
    /// </summary>
    private string NameOf(string kind, AcmeCertificate wanted) => AcmeSharedState.Name(
        kind, [wanted.Name, SectionOf(wanted).Directory.AbsoluteUri, .. wanted.Hosts.Order(StringComparer.Ordinal)]);

    /// <summary>
    /// Returns the secret for a certificate. Its version is the CA's notBefore time, so the nodes' clocks do not
    /// matter.
    /// </summary>
    private SharedSecret SecretOf(AcmeCertificate wanted, TlsCertificate certificate, long min) => new(
        NameOf("certificate", wanted), Math.Max(min, certificate.Facts.NotBefore.ToUnixTimeSeconds()),
        certificate.Facts.NotAfter.ToUnixTimeSeconds(), TextOf(certificate));

    private SharedSecret Put(AcmeConfig section, string name, string text, TimeSpan life)
    {
        // The version is at least the current time. A counter alone would restart after an expiry, below the version
        // that an absent node still has.
        var secret = new SharedSecret(name, Math.Max(After(name), Now), Now + (long)life.TotalSeconds, text);
        _share.Publish(secret);
        _ = Append(section, secret);
        return secret;
    }

    /// <summary>
    /// Appends a secret to the state file, if there is one. Returns whether the next process will have it.
    /// </summary>
    private bool Append(AcmeConfig section, SharedSecret secret)
    {
        if (_stateFiles.TryGetValue(section.AccountKey, out var file))
        {
            return Try(section.AccountKey, () => file.Append(secret));
        }

        return _share.IsKept;
    }

    private void EachStateFile(Action<AcmeStateFile> work)
    {
        foreach (var (key, file) in _stateFiles)
        {
            _ = Try(key, () => work(file));
        }
    }

    private bool Try(string accountKey, Action work)
    {
        if (Attempt(work) is { } problem)
        {
            _log(Severity.Warning, $"acme: cannot update {accountKey}.state: {problem}");
            return false;
        }

        return true;
    }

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

        string whose = _share.IsKept ? "The cluster's" : "The stored";
        foreach (var wanted in _certificates[secret.Name])
        {
            var served = _config.Certificates.Certificates.GetValueOrDefault(wanted.Name);
            if (Read(wanted, secret.Text, out string? problem) is not { } certificate)
            {
                _log(Severity.Warning, $"acme: {wanted.Name}: {whose} certificate is not taken: {problem}");
            }
            else if (!certificate.Facts.Der.AsSpan().SequenceEqual(served?.Facts.Der))
            {
                if (_share.IsKept && served is { Texts.IsFromFile: true } && IsIssued(served.Facts, wanted))
                {
                    // It may be the only copy of a bought certificate's key.
                    _ = Attempt(() => PrivateFile.Write(CertificateFile.CopyOf(wanted.File), TextOf(served)));
                }

                _ = Serve(wanted, certificate, $"{whose} certificate is served", kept: true);
            }
        }
    }

    private TlsCertificate? Read(AcmeCertificate wanted, string pem, out string? problem) => _config.Certificates.Read(
        new CertificateTexts(Encoding.ASCII.GetBytes(pem)), wanted.Name, wanted.Name, out problem);

    /// <returns>Why a listener refuses the certificate, or null if it is served.</returns>
    /// <param name="kept">
    /// Whether the cluster or a state file has it, so that writing its own file can wait for the next start.
    /// </param>
    private string? Serve(AcmeCertificate wanted, TlsCertificate certificate, string news, bool kept)
    {
        if (_config.Certificates.Replace(wanted.Name, certificate) is { } refusal)
        {
            _log(Severity.Warning, $"acme: {wanted.Name}: the previous certificate stays in use: {refusal}");
            return refusal;
        }

        string? problem = Attempt(() =>
        {
            if (!_confined && _files.TryGetValue(wanted.Name, out var file))
            {
                file.Write(TextOf(certificate));
            }
            else
            {
                PrivateFile.Write(wanted.File, TextOf(certificate));
            }

            DirectorySync.Sync(Path.GetDirectoryName(Path.GetFullPath(wanted.File))!);
            if (!_confined)
            {
                _filed[NameOf("certificate", wanted)] = TextOf(certificate);
            }
        });
        string lost = "";
        if (problem is not null && !kept)
        {
            lost = $" It could not be written to its file, and the next process will not have it: {problem}";
        }

        _log(lost.Length > 0 ? Severity.Warning : Severity.Notice, string.Create(CultureInfo.InvariantCulture,
            $"acme: {wanted.Name}: {news}, good until {certificate.Facts.NotAfter:yyyy-MM-dd}.{lost}"));
        return null;
    }

    private static string? Attempt(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or LinuxException
            or NotSupportedException or System.Security.Cryptography.CryptographicException)
        {
            return e.Message;
        }
    }
}
