using System.Collections.Concurrent;
using Buoy.Linux.Files;

namespace Buoy.Tls;

/// <summary>
/// The certificates and CA files that a configuration names, by their paths. Files are read once, together with the
/// configuration, because the process may lose the permission to read them later.
/// </summary>
public sealed class CertificateStore
{
    private static readonly string[] Extras = [".key", ".issuer", ".ocsp", ".sctl"];
    private static readonly string[] Kinds = [".rsa", ".dsa", ".ecdsa"];
    private readonly Dictionary<string, TlsCertificate> _certificates = new(StringComparer.Ordinal);
    private readonly Dictionary<string, IReadOnlyList<byte[]>> _authorities = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(string?, string?, string?), TrustStore> _trust = new();
    private readonly List<Func<IEnumerable<TlsClient>>> _clients = [];
    private readonly List<(string Path, string File, byte[] Text)> _uninspected = [];
    private readonly Dictionary<string, string> _damage = new(StringComparer.Ordinal);
    private List<(string Subject, string File, byte[] Pem)>? _chains;

    /// <summary>
    /// ssl-load-extra-files: the extra files to look for next to a certificate (bundle, key, issuer, ocsp, sctl).
    /// </summary>
    public HashSet<string> Beside { get; set; } = ["bundle", "key", "issuer", "ocsp", "sctl"];

    /// <summary>ssl-load-extra-del-ext: the files beside <c>a.crt</c> are called <c>a.key</c> and so on.</summary>
    public bool DropsExtension { get; set; }

    /// <summary>Makes a certificate with its key, in PEM, for each one that is missing or lacks its key.</summary>
    public Func<byte[]>? StandIn { get; set; }

    /// <summary>The names of the certificates that <see cref="StandIn"/> has made.</summary>
    public HashSet<string> StoodIn { get; } = [];

    /// <summary>issuers-chain-path: a directory of chains for certificates that come without one.</summary>
    public string? ChainDirectory { get; set; }

    /// <summary>The ocsp-update setting of each certificate for which a configuration line sets it.</summary>
    public Dictionary<string, bool> UpdatesStatus { get; } = new(StringComparer.Ordinal);

    /// <summary>All listeners that use the store's files, including those of peers and log-forward sections.</summary>
    public List<ListenerTlsContext> Listeners { get; } = [];

    /// <summary>All servers that name the store's files.</summary>
    public IEnumerable<TlsClient> Clients => _clients.SelectMany(static find => find());

    /// <summary>
    /// Registers a source of servers. It is queried each time, because the runtime API adds and deletes servers.
    /// </summary>
    public void Register(Func<IEnumerable<TlsClient>> clients) => _clients.Add(clients);

    /// <summary>Returns the number of listener entries and servers that present a certificate.</summary>
    public int UsersOf(string certificate) => Listeners.Sum(e => e.Entries.Count(x => x.Paths.Contains(certificate)))
        + Clients.Count(c => c.Context is not null && c.Certificate == certificate);

    /// <summary>
    /// Resolves the alias of a certificate, or of one of its extra files. Other names are returned unchanged.
    /// </summary>
    public string WithoutAlias(string name)
    {
        if (Aliases.GetValueOrDefault(name) is { } target)
        {
            return target;
        }

        string ending = Path.GetExtension(name);
        if (Extras.Contains(ending) && Aliases.TryGetValue(name[..^ending.Length], out string? real))
        {
            return real + ending;
        }

        return name;
    }

    /// <summary>The runtime API's uncommitted changes.</summary>
    public CertificateChanges Changes => field ??= new CertificateChanges(this);

    /// <summary>
    /// Descriptions of the damage in files that were loaded nevertheless, by the names that configuration lines use.
    /// </summary>
    public IReadOnlyDictionary<string, string> Damage => _damage;

    /// <summary>Notes the damage of a file that belongs to <paramref name="name"/>, if it has any.</summary>
    public void Inspect(string name, string file, byte[]? pem, bool wasRejected = false)
    {
        if (PemDamage.Find(pem, wasRejected) is { } damage)
        {
            _damage.TryAdd(name, damage.Describe(file));
        }
    }

    /// <summary>
    /// Inspects the CA and CRL files for damage. Call it after they have been used, because that shows what OpenSSL
    /// rejects.
    /// </summary>
    public void InspectAuthorities()
    {
        bool wasRejected = _trust.Values.Any(static store => store.IsCut);
        foreach (var (path, file, text) in _uninspected.Where(static f => f.Path != PemFiles.SystemAuthorities))
        {
            Inspect(path, file, text, wasRejected);
        }

        _uninspected.Clear();
    }

    /// <summary>All certificates by their paths.</summary>
    public IReadOnlyDictionary<string, TlsCertificate> Certificates => _certificates;

    /// <summary>
    /// Loads the certificates that <c>crt PATH</c> stands for, and returns their paths: one file, all files of a
    /// directory in the order of their names, or a bundle with one file per key type. Returns null and sets
    /// <paramref name="problem"/> on an error.
    /// </summary>
    /// <param name="path">The path.</param>
    /// <param name="first">
    /// How many of the returned files make up the first certificate. It is more than one for a bundle.
    /// </param>
    public IReadOnlyList<string>? Find(string path, out int first, out string? problem)
    {
        first = 1;
        string[] files = [path];
        if (ReferencedFiles.IsDirectory(path))
        {
            files = [.. ReferencedFiles.GetFiles(path).Where(f => !Path.GetFileName(f).StartsWith('.')
                && !f.EndsWith(".key.state", StringComparison.Ordinal)
                && !Extras.Any(e => f.EndsWith(e, StringComparison.Ordinal))).Order(StringComparer.Ordinal)];
            if (files.Length == 0 && StandIn is not null)
            {
                files = [path];
            }
        }
        else if (!ReferencedFiles.Exists(path) && !_certificates.ContainsKey(path) && Beside.Contains("bundle"))
        {
            string[] bundle = [.. Kinds.Select(k => path + k).Where(ReferencedFiles.Exists)];
            if (bundle.Length > 0)
            {
                files = bundle;
            }

            first = files.Length;
        }

        problem = null;
        foreach (string file in files)
        {
            if (Load(file, out problem) is null)
            {
                return null;
            }
        }

        return files;
    }

    /// <summary>The aliases of certificates, which begin with an @.</summary>
    public Dictionary<string, string> Aliases { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Loads the certificate of a file. Returns null and sets <paramref name="problem"/> on an error.
    /// </summary>
    public TlsCertificate? Load(string path, out string? problem) => Load(path, path, Nothing, out problem);

    private static readonly Dictionary<string, string> Nothing = [];

    /// <summary>
    /// Loads a certificate under a name of its own, optionally with extra files from other places. Returns null on an
    /// error.
    /// </summary>
    /// <param name="name">The name under which the certificate is stored.</param>
    /// <param name="path">Its file.</param>
    /// <param name="others">
    /// The extra files that are not in their usual place, by their extension (such as <c>.key</c>).
    /// </param>
    /// <param name="problem">The error message if null is returned.</param>
    public TlsCertificate? Load(
        string name, string path, IReadOnlyDictionary<string, string> others, out string? problem)
    {
        problem = null;
        if (_certificates.TryGetValue(name, out var known))
        {
            return known;
        }

        if (StandIn is { } make && LacksKey(path, others.GetValueOrDefault(".key") ?? NameBeside(path, ".key")))
        {
            Add(name, new CertificateTexts(make()));
            StoodIn.Add(name);
            return _certificates[name];
        }

        if (!ReferencedFiles.Exists(path))
        {
            problem = $"the certificate file '{path}' does not exist.";
            return null;
        }

        ReferencedFiles.Name(name, path);
        byte[]? pem = ReadFile(path);
        string key = others.TryGetValue(".key", out string? given) ? given : NameBeside(path, ".key");
        if (others.Values.FirstOrDefault(static f => !ReferencedFiles.Exists(f)) is { } missing)
        {
            problem = $"unable to load '{missing}' : No such file or directory.";
            return null;
        }

        if (pem is null)
        {
            problem = $"the file '{path}' has no certificate that can be read.";
            return null;
        }

        var texts = new CertificateTexts(pem)
        {
            Key = Extra(".key"), IsKeyNamed = others.ContainsKey(".key"), Issuer = Extra(".issuer"),
            Status = Extra(".ocsp"), Timestamps = Extra(".sctl"), IsFromFile = true, File = path, KeyFile = key,
        };
        var certificate = Read(texts, path, key, out problem);
        bool wasRejected = certificate is not { IsChainCut: false };
        Inspect(name, path, pem, wasRejected);
        Inspect(name, key, texts.Key, wasRejected);
        if (certificate is null)
        {
            _ = _damage.Remove(name, out string? damage);
            string? cause = ForeignFormats.Describe(path, pem) ?? ForeignFormats.Describe(key, texts.Key) ?? damage
                ?? Encryption(path, pem) ?? Encryption(key, texts.Key);
            if (cause is not null)
            {
                problem = $"the file '{path}' has no certificate that can be read: {cause}.";
            }

            return null;
        }

        Inspect(name, others.GetValueOrDefault(".issuer") ?? NameBeside(path, ".issuer"), texts.Issuer);
        if (certificate.Texts.ChainFile is { } chain)
        {
            Inspect(name, chain, _chains!.Find(c => c.File == chain).Pem, wasRejected);
        }

        if (certificate.IsChainCut)
        {
            _damage.TryAdd(name, $"'{path}' is damaged after certificate number {certificate.Chain.Count + 1}");
        }

        if (certificate.UnusedRenewal is { } renewal)
        {
            _damage.TryAdd(name, $"'{path}' also has a certificate that ends later, at {renewal.NotAfter:u}. That one "
                + "is not served, because it lacks its key or a name, or is not valid yet. Remove one of the two");
        }

        return _certificates[name] = certificate;

        byte[]? Extra(string ending)
        {
            if (others.TryGetValue(ending, out string? file))
            {
                return ReadFile(file);
            }

            if (!Beside.Contains(ending[1..]))
            {
                return null;
            }

            string usual = NameBeside(path, ending);
            return ReferencedFiles.Exists(usual) ? ReadFile(usual) : null;
        }
    }

    private bool LacksKey(string path, string key)
    {
        static bool HasKey(byte[]? pem) => pem.AsSpan().IndexOf("PRIVATE KEY-----"u8) >= 0;
        if (!ReferencedFiles.Exists(path))
        {
            return true;
        }

        return !HasKey(ReadFile(path)) && !(ReferencedFiles.Exists(key) && HasKey(ReadFile(key)));
    }

    private static string? Encryption(string file, ReadOnlySpan<byte> pem)
    {
        if (pem.IndexOf("BEGIN ENCRYPTED PRIVATE KEY"u8) >= 0 || pem.IndexOf("Proc-Type: 4,ENCRYPTED"u8) >= 0)
        {
            return $"the private key in '{file}' is encrypted, expected one without a passphrase "
                + "('openssl pkey' removes it)";
        }

        return null;
    }

    /// <summary>Adds a certificate that no file has yet.</summary>
    public void Add(string name, CertificateTexts texts)
    {
        if (Read(texts, name, name, out _) is { } certificate)
        {
            _certificates[name] = certificate;
        }
    }

    /// <summary>
    /// Parses a certificate, and completes its chain from issuers-chain-path. Returns null and sets
    /// <paramref name="problem"/> on an error.
    /// </summary>
    public TlsCertificate? Read(CertificateTexts texts, string path, string keyPath, out string? problem)
    {
        var certificate = TlsCertificate.Read(texts, out var result);
        problem = result switch
        {
            CertificateResult.Loaded => null,
            CertificateResult.NotACertificate => $"the file '{path}' has no certificate that can be read.",
            CertificateResult.BrokenChain => $"the file '{path}' has a damaged certificate in its chain.",
            CertificateResult.NoKey => $"No Private Key found in '{keyPath}'.",
            _ => $"the private key does not belong to the certificate in the file '{path}'.",
        };
        if (certificate is not { Chain.Count: 0 } || ChainOf(certificate) is not { } chain)
        {
            return certificate;
        }

        certificate.Dispose();
        return TlsCertificate.Read(
            texts with { Pem = [.. texts.Pem, (byte)'\n', .. chain.Pem], ChainFile = chain.File }, out _);
    }

    /// <summary>
    /// Replaces a certificate for all its users, or for none. Returns null on success, or else the error message.
    /// </summary>
    public string? Replace(string path, TlsCertificate certificate)
    {
        var before = _certificates.GetValueOrDefault(path, certificate);
        _certificates[path] = certificate;
        return Renew(
            path, e => e.Paths.Contains(path), c => c.Certificate == path, () => _certificates[path] = before);
    }

    /// <summary>
    /// Replaces a CA or CRL file for all its users, or for none. Returns null on success, or else the error message.
    /// </summary>
    /// <param name="users">The number of listener certificates and servers that verify with the file.</param>
    public string? ReplaceAuthorities(string path, byte[] pem, out int users)
    {
        bool Listens(CertificateEntry e) =>
            e.Settings.Authorities == path || e.Settings.UntoldAuthorities == path || e.Settings.Revocations == path;
        bool Connects(TlsClient c) => c.Context is not null && (c.Authorities == path || c.Revocations == path);
        users = Listeners.Sum(e => e.Entries.Where(Listens).Sum(static x => x.Paths.Count)) + Clients.Count(Connects);
        var before = Authorities(path);
        SetAuthorities(path, [pem]);
        return Renew(path, Listens, Connects, () => SetAuthorities(path, before));
    }

    /// <summary>
    /// Rebuilds the contexts that use a file. Only a listener can reject a file, so the listeners come first.
    /// </summary>
    private string? Renew(
        string path, Func<CertificateEntry, bool> listens, Func<TlsClient, bool> connects, Action undo)
    {
        var listeners = Listeners.FindAll(e => e.Entries.Any(listens));
        foreach (var listener in listeners)
        {
            if (!listener.Renew(out var wrong))
            {
                undo();
                listeners.ForEach(static e => e.Renew(out _));
                if (wrong.Problem == ServerProblem.WeakCertificate)
                {
                    return "its key or a signature in its chain is too weak for 'ssl-security-level'";
                }

                return $"{wrong.Problem}";
            }
        }

        foreach (var sharing in Clients.Where(c => c.Context is not null && connects(c)).GroupBy(static c => c.Context))
        {
            sharing.Key!.Renew();
            sharing.ToList().ForEach(static c => c.Renewed?.Invoke());
        }

        _damage.Remove(path);
        return null;
    }

    /// <summary>
    /// Applies an OCSP response to the certificates that it is about. Returns false if there are none.
    /// </summary>
    public bool SetStatus(byte[] reply)
    {
        if (OcspResponse.Read(reply) is not { } status)
        {
            return false;
        }

        var about = _certificates.Values.Where(
            c => (c.Status is not null || c.Texts.Status is not null) && status.IsAbout(c.Facts)).ToList();
        about.ForEach(c => c.SetStatus(status));
        return about.Count > 0;
    }

    /// <summary>Removes a certificate. Returns false if it does not exist.</summary>
    public bool Remove(string path)
    {
        UpdatesStatus.Remove(path);
        _damage.Remove(path);
        return _certificates.Remove(path);
    }

    /// <summary>Returns the PEM texts of a CA or CRL file.</summary>
    public IReadOnlyList<byte[]> Authorities(string path)
    {
        if (_authorities.TryGetValue(path, out var known))
        {
            return known;
        }

        var files = PemFiles.ReadNamed(path, out _);
        _uninspected.AddRange(files.Select(file => (path, file.Name, file.Text)));
        return _authorities[path] = files.ConvertAll(static file => file.Text);
    }

    /// <summary>Replaces the content of a CA or CRL file.</summary>
    public void SetAuthorities(string path, IReadOnlyList<byte[]> texts)
    {
        _authorities[path] = texts;
        foreach (var files in _trust.Keys.Where(k => k.Item1 == path || k.Item2 == path || k.Item3 == path))
        {
            _ = _trust.TryRemove(files, out _);
        }
    }

    /// <summary>
    /// Returns the trust store parsed from these files. It is the same object until one of the files changes.
    /// </summary>
    public TrustStore TrustOf(string? authorities, string? untold, string? revocations)
    {
        IReadOnlyList<byte[]>? Texts(string? path) => path is null ? null : Authorities(path);
        return _trust.GetOrAdd((authorities, untold, revocations),
            _ => new TrustStore(Texts(authorities), Texts(untold), Texts(revocations)));
    }

    /// <summary>
    /// Returns the validity periods of the CAs and CRLs that verify clients, or null if clients are not verified.
    /// </summary>
    public TrustPeriods? PeriodsOf(TlsServerSettings settings) => TrustOf(settings)?.Periods;

    internal TrustStore? TrustOf(TlsServerSettings s)
    {
        if (s.Verification == ClientVerification.None)
        {
            return null;
        }

        return TrustOf(s.Authorities, s.UntoldAuthorities, s.Revocations);
    }

    /// <summary>Drops a CA or CRL file that is no longer used.</summary>
    public void ForgetAuthorities(string path) => _authorities.Remove(path);

    /// <summary>Returns the path of a certificate's extra file with this extension.</summary>
    public string NameBeside(string path, string ending) =>
        (DropsExtension && path.EndsWith(".crt", StringComparison.Ordinal) ? path[..^4] : path) + ending;

    /// <summary>
    /// Returns the chain that begins with the certificate's issuer, or null if issuers-chain-path has none.
    /// </summary>
    private (string File, byte[] Pem)? ChainOf(TlsCertificate certificate)
    {
        if (ChainDirectory is null)
        {
            return null;
        }

        string issuer = CertificateInfo.OnOneLine(certificate.Facts.Issuer);
        if (issuer == CertificateInfo.OnOneLine(certificate.Facts.Subject))
        {
            return null;
        }

        _chains ??=
        [
            .. from file in ReferencedFiles.GetFiles(ChainDirectory).Order(StringComparer.Ordinal)
            let pem = ReadFile(file)
            where pem is not null
            select (TlsCertificate.FirstSubject(pem), file, pem),
        ];
        if (_chains.Find(c => c.Subject == issuer) is not (_, { } path, var text))
        {
            return null;
        }

        return (path, text);
    }

    private static byte[]? ReadFile(string path)
    {
        try
        {
            return ReferencedFiles.ReadUtf8(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
