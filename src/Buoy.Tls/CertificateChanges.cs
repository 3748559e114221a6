namespace Buoy.Tls;

/// <summary>A transaction of <c>set ssl cert</c>.</summary>
/// <param name="Path">The certificate's name.</param>
/// <param name="Texts">The content that the transaction has received so far.</param>
/// <param name="Certificate">Null while certificate and key do not match.</param>
/// <param name="Problem">Why there is no certificate.</param>
public sealed record PendingCertificate(
    string Path, CertificateTexts Texts, TlsCertificate? Certificate, string? Problem);

/// <summary>
/// The runtime API's uncommitted changes to a store's files (management manual 9.3). There can be one certificate, one
/// CA file and one CRL file at a time.
/// </summary>
public sealed class CertificateChanges(CertificateStore store)
{
    /// <summary>Certificates that were created by name, and have no content yet.</summary>
    public SortedSet<string> Empty { get; } = new(StringComparer.Ordinal);

    /// <summary>CA files and CRL files that no configuration line names (<c>new ssl ca-file</c>).</summary>
    public SortedSet<string> AddedAuthorities { get; } = new(StringComparer.Ordinal);

    /// <inheritdoc cref="AddedAuthorities"/>
    public SortedSet<string> AddedRevocations { get; } = new(StringComparer.Ordinal);

    /// <summary>The certificate transaction in progress, or null if there is none.</summary>
    public PendingCertificate? Pending { get; private set; }

    /// <summary>The CA and CRL transactions in progress, under the keys <c>ca-file</c> and <c>crl-file</c>.</summary>
    public Dictionary<string, (string Path, byte[] Pem)?> PendingAuthorities { get; private set; } = [];

    /// <summary>
    /// Adds new content for a certificate, or for one of its extra files (such as .key), to the transaction. Returns
    /// null on success, or else the error message.
    /// </summary>
    public string? Prepare(string path, string ending, byte[] content)
    {
        CertificateTexts before;
        if (Pending is { } pending && pending.Path == path)
        {
            before = pending.Texts;
        }
        else
        {
            before = store.Certificates.TryGetValue(path, out var known) ? known.Texts : new CertificateTexts([]);
        }

        var texts = ending switch
        {
            ".key" => before with { Key = content, IsKeyNamed = true },
            ".issuer" => before with { Issuer = content },
            ".ocsp" => before with { Status = content },
            ".sctl" => before with { Timestamps = content },

            // A certificate that comes without a key is a renewal of the old one, and keeps the old key.
            _ => before with
            {
                IsFromFile = false,
                Pem = content, Key = !before.IsKeyNamed && HasKey(before.Pem) ? before.Pem : before.Key,
                IsKeyNamed = false,
            },
        };
        var certificate = store.Read(texts, path, path, out string? problem);

        // Certificate and key may come one after the other. They must match only at the commit.
        bool awaitsOther = ending switch
        {
            "" => !HasKey(content) && TlsCertificate.HasCertificate(content),
            ".key" => HasKey(content),
            _ => Pending is { Certificate: null },
        };
        if (certificate is null && !awaitsOther)
        {
            return problem;
        }

        Pending?.Certificate?.Dispose();
        Pending = new PendingCertificate(path, texts, certificate, problem);
        return null;
    }

    /// <summary>Prepares a certificate as another node has committed it.</summary>
    public void Prepare(string path, CertificateTexts texts) =>
        Pending = new PendingCertificate(path, texts, store.Read(texts, path, path, out string? problem), problem);

    /// <summary>Runs another node's transaction, and leaves this node's as they are.</summary>
    public T Aside<T>(Func<T> transaction)
    {
        var own = (Pending, PendingAuthorities);
        Pending = null;
        PendingAuthorities = [];
        try
        {
            return transaction();
        }
        finally
        {
            Abort();
            (Pending, PendingAuthorities) = own;
        }
    }

    private static bool HasKey(ReadOnlySpan<byte> pem) => pem.IndexOf("PRIVATE KEY-----"u8) >= 0;

    /// <summary>
    /// Commits the pending certificate for all its users. Returns null on success, or else the error message.
    /// </summary>
    public string? Commit()
    {
        if (Pending is not { Certificate: { } certificate } pending)
        {
            return null;
        }

        Pending = null;
        Empty.Remove(pending.Path);
        return store.Replace(pending.Path, certificate);
    }

    /// <summary>Discards the pending certificate.</summary>
    public void Abort()
    {
        Pending?.Certificate?.Dispose();
        Pending = null;
    }
}
