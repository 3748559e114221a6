using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;

namespace Buoy.Tls;

/// <summary>The result of loading a certificate.</summary>
public enum CertificateResult
{
    Loaded,
    NotACertificate,
    NoKey,
    WrongKey,

    /// <summary>A certificate after the first is truncated or damaged.</summary>
    BrokenChain,
}

/// <summary>
/// The settings that similar client sessions share: trusted CAs, client certificate, protocol versions and ciphers. It
/// is created once when the configuration is read, while its files are accessible. Any thread may open sessions with
/// it.
/// </summary>
public sealed unsafe class TlsClientContext : SafeHandle
{
    private const int VerifyPeer = 1;

    /// <summary>
    /// X509_CHECK_FLAG_ALWAYS_CHECK_SUBJECT: HAProxy looks at the common name even where other names are given.
    /// </summary>
    private const uint SubjectCounts = 1;

    /// <summary>
    /// SSL_MODE_ENABLE_PARTIAL_WRITE, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER and SSL_MODE_RELEASE_BUFFERS. The last makes
    /// idle connections give their buffers back.
    /// </summary>
    private const int Modes = 1 | 2 | 16;

    /// <summary>Needs <see cref="TlsLibrary.Problem"/> to be null.</summary>
    public TlsClientContext()
        : base(0, ownsHandle: true)
    {
        SetHandle(OpenSsl.SSL_CTX_new(OpenSsl.TLS_client_method()));
        if (IsInvalid)
        {
            throw new InvalidOperationException("OpenSSL could not make a context");
        }

        _ = OpenSsl.SSL_CTX_ctrl(handle, OpenSsl.SetMode, Modes, 0);
    }

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    /// <summary>
    /// Whether the server's certificate must chain to a trusted CA. <see cref="TlsClientSession"/> may require a name,
    /// too.
    /// </summary>
    public bool Verifies { get; private set; }

    /// <summary>Turns <see cref="Verifies"/> on.</summary>
    public void Verify()
    {
        Verifies = true;
        OpenSsl.SSL_CTX_set_verify(handle, VerifyPeer, (nint)(delegate* unmanaged<int, nint, int>)&OnVerify);
    }

    /// <summary>Makes connections record their secrets in <see cref="TlsConnection.Secrets"/>.</summary>
    public void KeepSecrets() => OpenSslRecords.SSL_CTX_set_keylog_callback(
        handle, (nint)(delegate* unmanaged<nint, byte*, void>)&TlsConnection.OnSecret);

    /// <summary>Sets SSL_OP_NO_TICKET: up to TLS 1.2, sessions are resumed only by their id.</summary>
    public void RefuseTickets() => _ = OpenSslRecords.SSL_CTX_set_options(handle, 1UL << 14);

    /// <summary>Sets SSL_OP_NO_RENEGOTIATION: a server's request for another handshake is declined.</summary>
    public void RefuseRenegotiation() => _ = OpenSslRecords.SSL_CTX_set_options(handle, 1UL << 30);

    /// <summary>Sets the CAs and CRLs that servers are verified with.</summary>
    public void Trust(TrustStore store) => store.UseIn(handle, sendsNames: false);

    /// <summary>Sets the client certificate for servers that ask for one.</summary>
    public void Show(TlsCertificate certificate)
    {
        _ = certificate.ShowIn(handle);
        OpenSsl.ERR_clear_error();
    }

    /// <summary>Sets the ciphers up to TLS 1.2, in OpenSSL's syntax. Returns false if none of them is known.</summary>
    public bool SetCiphers(string list) => Done(OpenSsl.SSL_CTX_set_cipher_list(handle, list));

    /// <summary>Sets the cipher suites of TLS 1.3. Returns false if one is unknown.</summary>
    public bool SetCipherSuites(string list) => Done(OpenSsl.SSL_CTX_set_ciphersuites(handle, list));

    /// <summary>Sets OpenSSL's security level, from 0 to 5.</summary>
    public void SetSecurityLevel(int level) => OpenSslRecords.SSL_CTX_set_security_level(handle, level);

    /// <summary>Sets the elliptic curves and other groups. Returns false if one is unknown.</summary>
    public bool SetCurves(string list) => Done((int)OpenSsl.SSL_CTX_ctrl(handle, OpenSsl.SetGroups, 0, list));

    /// <summary>
    /// Sets the signature algorithms for the handshake or, with <paramref name="own"/>, for our client certificate.
    /// Returns false if one is unknown.
    /// </summary>
    public bool SetSignatures(string list, bool own) => Done((int)OpenSsl.SSL_CTX_ctrl(
        handle, own ? OpenSsl.SetClientSignatures : OpenSsl.SetSignatures, 0, list));

    /// <summary>
    /// Sets the range of protocol versions, as wire values (0x0303 is TLS 1.2). 0 means OpenSSL's default.
    /// </summary>
    public void SetVersions(int lowest, int highest)
    {
        _ = OpenSsl.SSL_CTX_ctrl(handle, OpenSsl.SetMinVersion, lowest, 0);
        _ = OpenSsl.SSL_CTX_ctrl(handle, OpenSsl.SetMaxVersion, highest, 0);
    }

    /// <summary>
    /// Creates an SSL object that is ready to send its ClientHello. The parameters are those of
    /// <see cref="TlsClientSession"/>.
    /// </summary>
    internal nint Begin(string? serverName, string? verifyName, ReadOnlySpan<byte> protocols)
    {
        nint ssl = OpenSsl.SSL_new(handle);
        GC.KeepAlive(this);
        OpenSsl.SSL_set_connect_state(ssl);
        if (serverName is not null)
        {
            _ = OpenSsl.SSL_ctrl(ssl, OpenSsl.SetServerName, 0, serverName);
        }

        if (verifyName is not null && Verifies)
        {
            nint parameters = OpenSsl.SSL_get0_param(ssl);
            OpenSsl.X509_VERIFY_PARAM_set_hostflags(parameters, SubjectCounts);
            _ = OpenSsl.X509_VERIFY_PARAM_set1_host(parameters, verifyName, 0);
        }

        fixed (byte* p = protocols)
        {
            if (protocols.Length > 0)
            {
                _ = OpenSsl.SSL_set_alpn_protos(ssl, p, (uint)protocols.Length);
            }
        }

        return ssl;
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        OpenSsl.SSL_CTX_free(handle);
        return true;
    }

    /// <summary>
    /// Accepts wildcard matches that OpenSSL rejects: <c>*.internal</c>, and labels with an underscore. HAProxy accepts
    /// any label.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int OnVerify(int good, nint verification)
    {
        if (good == 1 || OpenSslRecords.X509_STORE_CTX_get_error(verification) != OpenSsl.HostNameMismatch)
        {
            return good;
        }

        try
        {
            return AcceptWildcard(verification);
        }
        catch (Exception e)
        {
            return CallbackFaults.Fail(e, result: 0);
        }
    }

    private static int AcceptWildcard(nint verification)
    {
        string host = Marshal.PtrToStringUTF8(
            OpenSsl.X509_VERIFY_PARAM_get0_host(OpenSsl.X509_STORE_CTX_get0_param(verification), 0)) ?? "";
        var shown = TlsCertificate.FactsOf(OpenSslRecords.X509_STORE_CTX_get0_cert(verification));
        int dot = host.IndexOf('.');
        if (dot <= 0 || shown?.HostNames.Contains("*" + host[dot..], StringComparer.OrdinalIgnoreCase) != true)
        {
            return 0;
        }

        OpenSslRecords.X509_STORE_CTX_set_error(verification, 0);
        return 1;
    }

    private static bool Done(int result)
    {
        OpenSsl.ERR_clear_error();
        return result == 1;
    }
}
