using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Buoy.Linux.Crypto;
using Buoy.Tls.Quic;
using static Buoy.Linux.Crypto.OpenSslCertificates;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>The part of a listener's TLS settings that OpenSSL has rejected.</summary>
public enum ServerProblem
{
    None, Ciphers, CipherSuites, Curves, Signatures, ClientSignatures, Authorities, Revocations, WeakCertificate,
}

/// <summary>
/// An OpenSSL server context with its settings and certificates (one per key type; OpenSSL picks one that the client
/// supports). All threads share it. Connections hold references to what they use, so it may be disposed while they are
/// open.
/// </summary>
public sealed unsafe class TlsServerContext : SafeHandle
{
    private const int VerifyPeer = 1, FailWithout = 2, VerifyOnce = 4;

    /// <summary>
    /// SSL_MODE_ENABLE_PARTIAL_WRITE, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER, SSL_MODE_NO_AUTO_CHAIN (the chain is given,
    /// and is not built at each handshake) and SSL_MODE_RELEASE_BUFFERS (idle connections give their buffers back).
    /// </summary>
    private const int Modes = 1 | 2 | 8 | 16;

    /// <summary>
    /// SSL_OP_CIPHER_SERVER_PREFERENCE and SSL_OP_PRIORITIZE_CHACHA: the server's cipher order applies, but clients
    /// that prefer ChaCha get it.
    /// </summary>
    private const ulong ServerOrder = (1UL << 22) | (1UL << 21);
    private const ulong NoTicket = 1UL << 14, NoCompression = 1UL << 17, NoRenegotiation = 1UL << 30;

    private TlsServerContext(TlsServerSettings settings)
        : base(0, ownsHandle: true)
    {
        Settings = settings;
        SetHandle(OpenSsl.SSL_CTX_new(TLS_server_method()));
        if (IsInvalid)
        {
            throw new InvalidOperationException("OpenSSL could not make a context");
        }
    }

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    public TlsServerSettings Settings { get; }

    internal nint Pointer => handle;

    /// <summary>The CAs and CRLs that clients are verified with, or null if clients are not verified.</summary>
    internal TrustStore? Trust { get; private init; }

    private TlsCertificate[] Certificates { get; init; } = [];

    private int VerifyMode => Settings.Verification switch
    {
        ClientVerification.Optional => VerifyPeer | VerifyOnce,
        ClientVerification.Required => VerifyPeer | VerifyOnce | FailWithout,
        _ => 0,
    };

    private ulong Options
    {
        get
        {
            ulong cipherOrder = Settings.ClientChooses ? 0 : ServerOrder;
            ulong tickets = Settings.NoTickets ? NoTicket : 0;
            return NoCompression | NoRenegotiation | cipherOrder | tickets;
        }
    }

    /// <summary>
    /// Creates a context. Returns null and sets <paramref name="problem"/> if OpenSSL rejects something.
    /// </summary>
    /// <param name="certificates">At most one certificate for each key type.</param>
    /// <param name="tickets">The keys that protect session tickets, or null for keys that OpenSSL generates.</param>
    /// <param name="store">The store that holds the CA and CRL files.</param>
    public static TlsServerContext? Make(
        TlsServerSettings settings, IEnumerable<TlsCertificate> certificates, TicketKeys? tickets,
        CertificateStore store, out ServerProblem problem)
    {
        var made = new TlsServerContext(settings) { Trust = store.TrustOf(settings), Certificates = [.. certificates] };
        TlsCallbackData.Give(made.handle, tickets, settings.IgnoredErrors, settings.IgnoredAuthorityErrors);
        if (tickets is not null)
        {
            TicketKeys.Use(made.handle);
        }

        problem = made.Apply();
        foreach (var certificate in made.Certificates)
        {
            // Stapling is always enabled, because the OCSP response may arrive later.
            OcspResponse.Offer(made.handle);
            if (!certificate.ShowIn(made.handle, settings.SkipsRoots) && !certificate.Texts.IsFromFile)
            {
                problem = ServerProblem.WeakCertificate;
            }
        }

        OpenSsl.ERR_clear_error();
        if (problem != ServerProblem.None)
        {
            made.Dispose();
            return null;
        }

        made.ChooseDh(made.Certificates);
        OpenSsl.ERR_clear_error();
        return made;
    }

    /// <summary>
    /// Records that a client gets this context's certificates. Each flag is written only once, since all threads read
    /// its cache line.
    /// </summary>
    internal void NoteUse(bool byName)
    {
        foreach (var certificate in Certificates)
        {
            if (byName && !certificate.WasRequested)
            {
                certificate.WasRequested = true;
            }
            else if (!byName && !certificate.WasDefault)
            {
                certificate.WasDefault = true;
            }
        }
    }

    /// <summary>Switches a connection that began with another context to this one.</summary>
    internal void TakeOver(nint ssl, TlsServerContext before)
    {
        _ = SSL_set_SSL_CTX(ssl, handle);
        if (before.Settings == Settings)
        {
            return;
        }

        _ = SSL_clear_options(ssl, before.Options & ~Options);
        _ = SSL_set_options(ssl, Options);
        SSL_set_verify(ssl, VerifyMode, OnVerifyPointer);
        _ = OpenSslRecords.SSL_ctrl(ssl, OpenSsl.SetMinVersion, Settings.Lowest, 0);
        _ = OpenSslRecords.SSL_ctrl(ssl, OpenSsl.SetMaxVersion, Settings.Highest, 0);
        TakeOver(ssl, OpenSsl.SetGroups, Settings.Curves, before.Settings.Curves);
        TakeOver(ssl, OpenSsl.SetSignatures, Settings.Signatures, before.Settings.Signatures);
        TakeOver(ssl, OpenSsl.SetClientSignatures, Settings.ClientSignatures, before.Settings.ClientSignatures);
    }

    private static void TakeOver(nint ssl, int command, string? list, string? before)
    {
        if (list is not null && list != before)
        {
            _ = OpenSsl.SSL_ctrl(ssl, command, 0, list);
        }
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        // The ALPN list is not freed, because open connections may still use it in a handshake.
        OpenSsl.SSL_CTX_free(handle);
        return true;
    }

    private ServerProblem Apply()
    {
        _ = OpenSsl.SSL_CTX_ctrl(handle, OpenSsl.SetMode, Modes, 0);
        _ = SSL_CTX_set_options(handle, Options);
        _ = OpenSsl.SSL_CTX_ctrl(handle, OpenSsl.SetMinVersion, Settings.Lowest, 0);
        _ = OpenSsl.SSL_CTX_ctrl(handle, OpenSsl.SetMaxVersion, Settings.Highest, 0);
        if (Settings.SecurityLevel is { } level)
        {
            SSL_CTX_set_security_level(handle, level);
        }

        LimitSessions();
        if (Settings.IsQuic)
        {
            QuicHandshake.Prepare(handle, Settings.KeepsSecrets);
        }
        else if (Settings.KeepsSecrets)
        {
            SSL_CTX_set_keylog_callback(
                handle, (nint)(delegate* unmanaged<nint, byte*, void>)&TlsConnection.OnSecret);
        }

        _ = SSL_CTX_callback_ctrl(
            handle, OpenSsl.SetServerNameCallback, (nint)(delegate* unmanaged<nint, int*, nint, int>)&OnServerName);
        if (Settings.Ciphers is { } ciphers && OpenSsl.SSL_CTX_set_cipher_list(handle, ciphers) != 1)
        {
            return ServerProblem.Ciphers;
        }

        if (Settings.CipherSuites is { } suites && OpenSsl.SSL_CTX_set_ciphersuites(handle, suites) != 1)
        {
            return ServerProblem.CipherSuites;
        }

        if (!SetList(OpenSsl.SetGroups, Settings.Curves))
        {
            return ServerProblem.Curves;
        }

        if (!SetList(OpenSsl.SetSignatures, Settings.Signatures))
        {
            return ServerProblem.Signatures;
        }

        if (!SetList(OpenSsl.SetClientSignatures, Settings.ClientSignatures))
        {
            return ServerProblem.ClientSignatures;
        }

        if (Settings.Protocols is { Length: > 0 } protocols)
        {
            SSL_CTX_set_alpn_select_cb(
                handle, (nint)(delegate* unmanaged<nint, byte**, byte*, byte*, uint, nint, int>)&ProtocolList.Choose,
                ProtocolList.Of(protocols));
        }

        if (Trust is null)
        {
            return SetSessionContext("");
        }

        OpenSsl.SSL_CTX_set_verify(handle, VerifyMode, OnVerifyPointer);
        Trust.UseIn(handle, !Settings.NoCaNames);

        // Ticket keys outlive a reload, so a session can be resumed only while the CA and CRL files have the content
        // that it was verified with.
        if (Trust.Problem != ServerProblem.None)
        {
            return Trust.Problem;
        }

        return SetSessionContext(
            $"{Settings.Verification}\n{Settings.Authorities}\n{Settings.UntoldAuthorities}\n"
            + $"{Settings.Revocations}\n{Settings.IgnoredErrors}\n{Settings.IgnoredAuthorityErrors}\n{Trust.Digests}");
    }

    private void LimitSessions()
    {
        if (Settings.SessionLifetime > 0)
        {
            _ = SSL_CTX_set_timeout(handle, Settings.SessionLifetime);
        }

        // To OpenSSL a size of 0 is no limit; the mode 0 turns the cache off.
        if (Settings.CachedSessions is { } max)
        {
            _ = OpenSsl.SSL_CTX_ctrl(handle, max == 0 ? OpenSsl.SetCacheMode : OpenSsl.SetCacheSize, max, 0);
        }
    }

    private bool SetList(int command, string? list) =>
        list is null || OpenSsl.SSL_CTX_ctrl(handle, command, 0, list) == 1;

    /// <summary>
    /// Derives the session id context from the verification settings. A session that was created under weaker
    /// requirements must not be resumed under stricter ones, so tickets are valid only for the same settings.
    /// </summary>
    private ServerProblem SetSessionContext(string asked)
    {
        byte[] id = SHA256.HashData(Encoding.UTF8.GetBytes(asked));
        fixed (byte* p = id)
        {
            _ = SSL_CTX_set_session_id_context(handle, p, (uint)id.Length);
        }

        return ServerProblem.None;
    }

    /// <summary>A certificate's own parameters come first, then those of the settings, then a standard group.</summary>
    private void ChooseDh(TlsCertificate[] certificates)
    {
        nint own = certificates.Select(static c => c.Parameters).LastOrDefault(static p => p != 0);
        nint chosen = 0;
        if (own != 0 && EVP_PKEY_up_ref(own) == 1)
        {
            chosen = own;
        }
        else if (Settings.DhParameters is { } pem)
        {
            chosen = DhParameters.Read(Encoding.Latin1.GetBytes(pem));
        }
        else if (Settings.DhBits > 0 && certificates.Length > 0)
        {
            chosen = DhParameters.Standard(Math.Min(Settings.DhBits, certificates.Max(static c => c.KeyBits)));
        }

        if (chosen != 0 && SSL_CTX_set0_tmp_dh_pkey(handle, chosen) != 1)
        {
            EVP_PKEY_free(chosen);
        }
    }

    private static nint OnVerifyPointer => (nint)(delegate* unmanaged<int, nint, int>)&OnVerify;

    /// <summary>
    /// This callback does nothing. Its presence makes OpenSSL acknowledge the client's SNI name, and remember it.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int OnServerName(nint ssl, int* alert, nint argument) => 0;

    /// <summary>
    /// OpenSSL's verify callback for client certificates. It records the first errors, and accepts those that the
    /// settings ignore.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int OnVerify(int good, nint verification)
    {
        if (good == 1)
        {
            return 1;
        }

        nint ssl = X509_STORE_CTX_get_ex_data(verification, SSL_get_ex_data_X509_STORE_CTX_idx());
        var notes = (TlsShard.RecordBuffers*)BIO_get_data(SSL_get_rbio(ssl));
        int error = X509_STORE_CTX_get_error(verification), depth = X509_STORE_CTX_get_error_depth(verification);
        if (depth > 0 && notes->AuthorityError == 0)
        {
            notes->AuthorityError = error;
            notes->AuthorityDepth = depth;
        }
        else if (depth == 0 && notes->CertificateError == 0)
        {
            notes->CertificateError = error;
        }

        if (TlsCallbackData.Of(ssl)->Ignores(error, depth))
        {
            return 1;
        }

        nint refused = X509_STORE_CTX_get0_cert(verification);
        if (notes->Refused == 0 && X509_up_ref(refused) == 1)
        {
            notes->Refused = refused;
        }

        return 0;
    }
}
