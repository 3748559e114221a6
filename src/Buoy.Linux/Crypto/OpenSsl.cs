using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

[assembly: InternalsVisibleTo("Buoy.Tls")]

namespace Buoy.Linux.Crypto;

/// <summary>
/// The functions of OpenSSL 3 that the project Buoy.Tls is built on. Both libraries are loaded by the first call, so
/// that the program runs without them until a configuration asks for TLS.
/// </summary>
internal static unsafe partial class OpenSsl
{
    /// <summary>The files, which the distributions' packages install under these names.</summary>
    public const string Ssl = "libssl.so.3", Crypto = "libcrypto.so.3";

    /// <summary>
    /// Results of SSL_get_error: more input is needed, and the peer has closed the TLS connection cleanly.
    /// </summary>
    public const int ErrorWantRead = 2, ErrorZeroReturn = 6;

    /// <summary>Commands of SSL_CTX_ctrl and SSL_ctrl that set the lowest and highest protocol version.</summary>
    public const int SetMinVersion = 123, SetMaxVersion = 124;

    /// <summary>
    /// Commands of SSL_CTX_ctrl that set the mode, the session cache, the ticket keys (80 bytes), the groups and the
    /// chain.
    /// </summary>
    public const int SetMode = 33, SetCacheSize = 42, SetCacheMode = 44, SetTicketKeys = 59, SetGroups = 92,
        SetChain = 88;

    /// <summary>SSL_CTX_ctrl: signature algorithms of handshakes, and of clients' certificates.</summary>
    public const int SetSignatures = 98, SetClientSignatures = 102;

    /// <summary>SSL_CTX_callback_ctrl: the callbacks for server names, and for the certificate's status.</summary>
    public const int SetServerNameCallback = 53, SetStatusCallback = 63;

    /// <summary>The command of SSL_ctrl that sets the OCSP response to staple.</summary>
    public const int SetOcspResponse = 71;

    /// <summary>The command of SSL_ctrl that sets the server name to send (SNI).</summary>
    public const int SetServerName = 55;

    /// <summary>X509_V_ERR_HOSTNAME_MISMATCH.</summary>
    public const long HostNameMismatch = 62;

    /// <summary>
    /// An option of OPENSSL_init_ssl that turns off the clean-up at exit, when other threads may still be in a
    /// handshake.
    /// </summary>
    public const ulong InitNoAtExit = 0x80000;

    [LibraryImport(Ssl)]
    public static partial int OPENSSL_init_ssl(ulong options, nint settings);

    /// <param name="what">Selects the text. With 6 it is only the version number.</param>
    [LibraryImport(Crypto)]
    public static partial byte* OpenSSL_version(int what);

    [LibraryImport(Ssl)]
    public static partial nint TLS_client_method();

    [LibraryImport(Ssl)]
    public static partial nint SSL_CTX_new(nint method);

    [LibraryImport(Ssl)]
    public static partial void SSL_CTX_free(nint context);

    [LibraryImport(Ssl)]
    public static partial nint SSL_CTX_ctrl(nint context, int command, nint number, nint pointer);

    [LibraryImport(Ssl, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint SSL_CTX_ctrl(nint context, int command, nint number, string pointer);

    [LibraryImport(Ssl)]
    public static partial void SSL_CTX_set_verify(nint context, int mode, nint callback);

    [LibraryImport(Ssl)]
    public static partial void SSL_CTX_set1_cert_store(nint context, nint store);

    [LibraryImport(Ssl, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int SSL_CTX_set_cipher_list(nint context, string list);

    [LibraryImport(Ssl, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int SSL_CTX_set_ciphersuites(nint context, string list);

    [LibraryImport(Ssl)]
    public static partial nint SSL_new(nint context);

    [LibraryImport(Ssl)]
    public static partial void SSL_free(nint ssl);

    [LibraryImport(Ssl)]
    public static partial void SSL_set_connect_state(nint ssl);

    [LibraryImport(Ssl)]
    public static partial void SSL_set_bio(nint ssl, nint read, nint write);

    [LibraryImport(Ssl, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint SSL_ctrl(nint ssl, int command, nint number, string pointer);

    [LibraryImport(Ssl)]
    public static partial int SSL_set_alpn_protos(nint ssl, byte* protocols, uint length);

    [LibraryImport(Ssl)]
    public static partial nint SSL_get0_param(nint ssl);

    [LibraryImport(Ssl)]
    public static partial int SSL_do_handshake(nint ssl);

    [LibraryImport(Ssl)]
    public static partial int SSL_read(nint ssl, byte* into, int length);

    [LibraryImport(Ssl)]
    public static partial int SSL_write(nint ssl, byte* from, int length);

    [LibraryImport(Ssl)]
    public static partial int SSL_get_error(nint ssl, int result);

    [LibraryImport(Ssl)]
    public static partial nint SSL_get_verify_result(nint ssl);

    [LibraryImport(Crypto)]
    public static partial void ERR_clear_error();

    [LibraryImport(Crypto)]
    public static partial nint BIO_s_mem();

    [LibraryImport(Crypto)]
    public static partial nint BIO_new(nint method);

    [LibraryImport(Crypto)]
    public static partial nint BIO_new_mem_buf(byte* from, int length);

    [LibraryImport(Crypto)]
    public static partial int BIO_free(nint bio);

    [LibraryImport(Crypto)]
    public static partial int BIO_read(nint bio, byte* into, int length);

    [LibraryImport(Crypto)]
    public static partial int BIO_write(nint bio, byte* from, int length);

    [LibraryImport(Crypto)]
    public static partial nuint BIO_ctrl_pending(nint bio);

    [LibraryImport(Crypto)]
    public static partial nint PEM_read_bio_X509_AUX(nint bio, nint into, nint callback, nint argument);

    [LibraryImport(Crypto)]
    public static partial nint PEM_read_bio_X509_CRL(nint bio, nint into, nint callback, nint argument);

    [LibraryImport(Crypto)]
    public static partial void X509_free(nint certificate);

    [LibraryImport(Crypto)]
    public static partial void X509_CRL_free(nint list);

    [LibraryImport(Crypto)]
    public static partial int X509_STORE_add_cert(nint store, nint certificate);

    [LibraryImport(Crypto)]
    public static partial int X509_STORE_add_crl(nint store, nint list);

    [LibraryImport(Crypto)]
    public static partial int X509_STORE_set_flags(nint store, uint flags);

    [LibraryImport(Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int X509_VERIFY_PARAM_set1_host(nint parameters, string name, nuint length);

    [LibraryImport(Crypto)]
    public static partial void X509_VERIFY_PARAM_set_hostflags(nint parameters, uint flags);

    [LibraryImport(Crypto)]
    public static partial nint X509_VERIFY_PARAM_get0_host(nint parameters, int index);

    [LibraryImport(Crypto)]
    public static partial nint X509_STORE_CTX_get0_param(nint verification);
}
