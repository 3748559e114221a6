using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslCertificates;

namespace Buoy.Tls;

/// <summary>The content of a certificate's file and of its extra files.</summary>
/// <param name="Pem">The file itself: certificate, chain, often the key, in any order.</param>
public sealed record CertificateTexts(byte[] Pem)
{
    /// <summary>The paths of <see cref="Pem"/> and <see cref="Key"/>, or null if they come from no file.</summary>
    public string? File { get; init; }

    /// <inheritdoc cref="File"/>
    public string? KeyFile { get; init; }

    /// <summary>The content of the .key file.</summary>
    public byte[]? Key { get; init; }

    /// <summary>Whether the key's file was named explicitly. A key in <see cref="Pem"/> is then ignored.</summary>
    public bool IsKeyNamed { get; init; }

    /// <summary>The file in issuers-chain-path that completed <see cref="Pem"/>, or null if none did.</summary>
    public string? ChainFile { get; init; }

    /// <summary>
    /// Whether the certificate was loaded from a file that the configuration names. Truncated chains and weak keys are
    /// then accepted, so that one such file does not keep a site from starting.
    /// </summary>
    public bool IsFromFile { get; init; }

    /// <summary>The content of the .issuer file.</summary>
    public byte[]? Issuer { get; init; }

    /// <summary>The content of the .ocsp file: an OCSP response in DER. It may be empty.</summary>
    public byte[]? Status { get; init; }

    /// <summary>
    /// The content of the .sctl file: proof that the certificate is listed in Certificate Transparency logs.
    /// </summary>
    public byte[]? Timestamps { get; init; }
}

/// <summary>
/// A server's certificate with its chain and key, as loaded from its files. It is immutable: a new version is a new
/// object, and contexts that use this one hold their own references to what they need.
/// </summary>
public sealed unsafe class TlsCertificate : SafeHandle
{
    private readonly List<nint> _chain = [];
    private nint _key;
    private nint _issuerBeside;
    private nint _parameters;

    private TlsCertificate(CertificateTexts texts)
        : base(0, ownsHandle: true) => Texts = texts;

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    /// <summary>Whether a client has asked for one of its names. Any thread may set it.</summary>
    public bool WasRequested { get; internal set; }

    /// <summary>Whether it was served to a client that asked for no known name. Any thread may set it.</summary>
    public bool WasDefault { get; internal set; }

    /// <summary>The texts that it was parsed from.</summary>
    public CertificateTexts Texts { get; }

    /// <summary>The certificate's parsed fields.</summary>
    public CertificateInfo Facts { get; private set; } = null!;

    /// <summary>The chain, starting with the certificate's issuer.</summary>
    public IReadOnlyList<CertificateInfo> Chain { get; private set; } = [];

    /// <summary>
    /// The issuer's certificate in <see cref="Chain"/>. If there are several, it is the one that expires last.
    /// </summary>
    public CertificateInfo? IssuerInChain =>
        field ??= Chain.Where(c => c.Subject.SequenceEqual(Facts.Issuer)).MaxBy(static c => c.NotAfter);

    /// <summary>
    /// The earlier of the certificate's own expiry and its intermediate's. Certificates further up are ignored: they
    /// can be cross-signed roots, of which clients have their own copy.
    /// </summary>
    public DateTimeOffset End
    {
        get
        {
            if (IssuerInChain is { } issuer && issuer.NotAfter < Facts.NotAfter && !issuer.IsSelfIssued)
            {
                return issuer.NotAfter;
            }

            return Facts.NotAfter;
        }
    }

    /// <summary>The certificate's OCSP response, or null if there is no usable one.</summary>
    public OcspResponse? Status { get; private set; }

    /// <summary>The key's type and size, such as RSA2048 or EC256.</summary>
    public string KeyName { get; private set; } = "";

    /// <summary>The key's type. One context can have one certificate of each type.</summary>
    public string KeyKind { get; private set; } = "";

    internal nint Pointer => handle;

    /// <summary>The issuer's certificate, or 0 if the files do not contain it.</summary>
    internal nint Issuer =>
        _chain.Append(_issuerBeside).FirstOrDefault(c => c != 0 && X509_check_issued(c, handle) == 0);

    /// <summary>The certificate's own parameters for ephemeral Diffie-Hellman, or 0 if it has none.</summary>
    internal nint Parameters => _parameters;

    /// <summary>Whether a certificate after the first is damaged. The chain then ends before it.</summary>
    public bool IsChainCut { get; private set; }

    /// <summary>Whether a context's security level has rejected its key, or a signature in its chain.</summary>
    public bool IsTooWeak { get; private set; }

    /// <summary>A later certificate of the same site in the file, which cannot take this one's place.</summary>
    internal CertificateInfo? UnusedRenewal { get; private set; }

    internal int KeyBits => EVP_PKEY_get_bits(_key);

    /// <summary>
    /// Parses a certificate. On failure it returns null, and <paramref name="result"/> has the reason. Needs
    /// <see cref="TlsLibrary.Problem"/> to be null.
    /// </summary>
    public static TlsCertificate? Read(CertificateTexts texts, out CertificateResult result)
    {
        var made = new TlsCertificate(texts);
        result = made.Load(texts);
        if (made.Rearranged(result) is { } rearranged)
        {
            made.Dispose();
            made = rearranged;
            result = CertificateResult.Loaded;
        }

        OpenSsl.ERR_clear_error();
        if (result == CertificateResult.Loaded)
        {
            return made;
        }

        made.Dispose();
        return null;
    }

    /// <summary>Can a certificate be read from the text, with or without its key?</summary>
    internal static bool HasCertificate(byte[] pem)
    {
        Read(new CertificateTexts(pem), out var result)?.Dispose();
        return result != CertificateResult.NotACertificate;
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        OcspResponse.Forget(handle);
        OpenSsl.X509_free(handle);
        _chain.ForEach(OpenSsl.X509_free);
        OpenSsl.X509_free(_issuerBeside);
        EVP_PKEY_free(_key);
        EVP_PKEY_free(_parameters);
        return true;
    }

    /// <summary>Loads the texts again in the right order. Returns null if they have it, or if no order helps.</summary>
    private TlsCertificate? Rearranged(CertificateResult result)
    {
        if (IsChainCut || result is not (CertificateResult.Loaded or CertificateResult.WrongKey))
        {
            return null;
        }

        List<CertificateInfo> all = [Facts, .. Chain];
        if (result == CertificateResult.Loaded && ChainOrder.IsUsual(all))
        {
            return null;
        }

        List<byte[]> keys = [.. ChainOrder.Keys(Texts.IsKeyNamed ? null : Texts.Pem), .. ChainOrder.Keys(Texts.Key)];
        if (ChainOrder.Leaf(all, HasKey) is not { } leaf)
        {
            return null;
        }

        var made = With(leaf)!;
        made.UnusedRenewal = all.Find(other => ChainOrder.Renews(other, leaf));
        return made;

        bool HasKey(CertificateInfo candidate)
        {
            using var loaded = With(candidate);
            return loaded is not null;
        }

        TlsCertificate? With(CertificateInfo candidate)
        {
            foreach (byte[] key in keys)
            {
                var attempt = new TlsCertificate(Texts);
                var parts = Texts with { Pem = ChainOrder.Pem(candidate, all), Key = key, IsKeyNamed = true };
                if (attempt.Load(parts) == CertificateResult.Loaded)
                {
                    return attempt;
                }

                attempt.Dispose();
            }

            return null;
        }
    }

    private CertificateResult Load(CertificateTexts parts)
    {
        // PEM_R_NO_START_LINE: there is no further certificate.
        const ulong ReasonBits = 0xfff, NoMore = 108;
        byte none = 0;
        fixed (byte* pem = parts.Pem, key = parts.Key, issuer = parts.Issuer)
        {
            var reader = new ChainReader(parts.Pem);
            SetHandle(reader.Next());
            OpenSsl.ERR_clear_error();
            while (handle != 0 && reader.NextIssuer() is { Certificate: not 0 } next)
            {
                _chain.Add(next.Certificate);
                if (next.Facts is not null)
                {
                    Chain = [.. Chain, next.Facts];
                }
            }

            IsChainCut = (OpenSslRecords.ERR_peek_error() & ReasonBits) is not (0 or NoMore);
            if (handle == 0 || FactsOf(handle) is not { } facts)
            {
                return CertificateResult.NotACertificate;
            }

            // With a password given, even an empty one, OpenSSL does not ask for it at the terminal.
            Facts = facts;
            int keyAt = IsChainCut ? 0 : KeyOffset(parts.Pem);
            nint bio = OpenSsl.BIO_new_mem_buf(pem + keyAt, parts.Pem.Length - keyAt);
            _key = parts.IsKeyNamed ? 0 : PEM_read_bio_PrivateKey(bio, 0, 0, &none);
            _ = OpenSsl.BIO_free(bio);
            _parameters = DhParameters.Read(Texts.Pem);
            if (parts.Issuer is { Length: > 0 } beside)
            {
                bio = OpenSsl.BIO_new_mem_buf(issuer, beside.Length);
                _issuerBeside = OpenSsl.PEM_read_bio_X509_AUX(bio, 0, 0, 0);
                _ = OpenSsl.BIO_free(bio);
            }

            if (_key == 0 && parts.Key is { Length: > 0 } apart)
            {
                bio = OpenSsl.BIO_new_mem_buf(key, apart.Length);
                _key = PEM_read_bio_PrivateKey(bio, 0, 0, &none);
                _ = OpenSsl.BIO_free(bio);
            }
        }

        if (_key == 0)
        {
            return CertificateResult.NoKey;
        }

        if (X509_check_private_key(handle, _key) != 1)
        {
            return CertificateResult.WrongKey;
        }

        if (IsChainCut && !parts.IsFromFile)
        {
            return CertificateResult.BrokenChain;
        }

        // After a renewal, the .ocsp file may still be about the previous certificate.
        if (parts.Status is { Length: > 0 } reply && OcspResponse.Read(reply) is { } status
            && !status.IsUnknown && status.IsAbout(Facts))
        {
            SetStatus(status);
        }

        KeyKind = KindOf(_key);
        KeyName = KeyNameOf(_key);
        return CertificateResult.Loaded;
    }

    /// <summary>
    /// Returns the offset of the private key. Starting earlier, OpenSSL would try all its decoders on each certificate
    /// before the key.
    /// </summary>
    private static int KeyOffset(ReadOnlySpan<byte> pem)
    {
        int label = pem.IndexOf("PRIVATE KEY-----"u8);
        return label < 0 ? pem.Length : pem[..label].LastIndexOf((byte)'\n') + 1;
    }

    /// <summary>Sets the OCSP response that is stapled from now on.</summary>
    internal void SetStatus(OcspResponse status)
    {
        Status = status;
        OcspResponse.Set(handle, status);
    }

    /// <summary>
    /// Installs the certificate, its key and its chain in a context. Returns false if OpenSSL rejects one of them.
    /// </summary>
    internal bool ShowIn(nint context, bool skipRoots = false)
    {
        bool isTaken = OpenSslRecords.SSL_CTX_use_certificate(context, handle) == 1
            && OpenSslRecords.SSL_CTX_use_PrivateKey(context, _key) == 1;
        nint chain = OPENSSL_sk_new_null();
        foreach (nint one in _chain.Where(c => !skipRoots || X509_check_issued(c, c) != 0))
        {
            _ = OPENSSL_sk_push(chain, one);
        }

        // The context takes its own references to the chain's certificates.
        isTaken = isTaken && (_chain.Count == 0 || OpenSsl.SSL_CTX_ctrl(context, OpenSsl.SetChain, 1, chain) == 1);
        OPENSSL_sk_free(chain);
        IsTooWeak |= !isTaken;
        return isTaken;
    }

    /// <summary>
    /// Returns the subject of the first certificate in a text, on one line, or an empty string if there is none.
    /// </summary>
    internal static string FirstSubject(byte[] pem)
    {
        fixed (byte* p = pem)
        {
            nint bio = OpenSsl.BIO_new_mem_buf(p, pem.Length);
            nint first = OpenSsl.PEM_read_bio_X509_AUX(bio, 0, 0, 0);
            string subject = first != 0 && FactsOf(first) is { } facts ? CertificateInfo.OnOneLine(facts.Subject) : "";
            OpenSsl.X509_free(first);
            _ = OpenSsl.BIO_free(bio);
            OpenSsl.ERR_clear_error();
            return subject;
        }
    }

    /// <summary>Returns the type and size of the key of a certificate in DER, such as <c>RSA2048</c>.</summary>
    public static string KeyNameOf(byte[] der)
    {
        fixed (byte* p = der)
        {
            byte* at = p;
            nint certificate = d2i_X509(0, &at, der.Length);
            string name = certificate == 0 ? "" : KeyNameOf(X509_get0_pubkey(certificate));
            OpenSsl.X509_free(certificate);
            return name;
        }
    }

    internal static string KeyNameOf(nint key) => $"{KindOf(key)}{EVP_PKEY_get_bits(key)}";

    private static string KindOf(nint key)
    {
        if (EVP_PKEY_is_a(key, Rsa) == 1)
        {
            return Rsa;
        }

        if (EVP_PKEY_is_a(key, Ec) == 1)
        {
            return Ec;
        }

        if (EVP_PKEY_is_a(key, Dsa) == 1)
        {
            return Dsa;
        }

        return "other";
    }

    internal static CertificateInfo? FactsOf(nint certificate)
    {
        byte[] der = new byte[Math.Max(0, i2d_X509(certificate, null))];
        fixed (byte* p = der)
        {
            // i2d_X509 advances the pointer that it is given.
            byte* into = p;
            _ = der.Length > 0 ? i2d_X509(certificate, &into) : 0;
        }

        return CertificateInfo.Read(der);
    }
}
