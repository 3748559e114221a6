using System.Runtime.InteropServices;

namespace Buoy.Linux.Crypto;

/// <summary>
/// The functions of OpenSSL 3 for connections whose I/O the caller does itself, and for the server side, loaded like
/// those of <see cref="OpenSsl"/>. Calls that may call back need a GC transition; short ones skip it.
/// </summary>
internal static unsafe partial class OpenSslRecords
{
    /// <summary>
    /// Flags for BIO_set_flags: the read must be retried because no data is there, and the mask of all retry flags.
    /// </summary>
    public const int RetryRead = 1 | 8, RetryAny = 15;

    /// <summary>The type of a custom BIO: BIO_TYPE_SOURCE_SINK and an unused number.</summary>
    public const int OwnType = 0x400 | 100;

    /// <summary>BIO_ctrl: flush.</summary>
    public const int Flush = 11;

    /// <summary>The results of a ClientHello callback: continue the handshake, or abort it with an alert.</summary>
    public const int HelloGoesOn = 1, HelloEnds = 0;

    /// <summary>The types of the ClientHello extensions server_name and signature_algorithms.</summary>
    public const uint ServerNameExtension = 0, SignaturesExtension = 13;

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint TLS_server_method();

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_CTX_callback_ctrl(nint context, int command, nint callback);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial ulong SSL_CTX_set_options(nint context, ulong options);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_set_ex_data(nint context, int index, nint data);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial nint SSL_CTX_get_ex_data(nint context, int index);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_CTX_set_client_hello_cb(nint context, nint callback, nint argument);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_CTX_set_alpn_select_cb(nint context, nint callback, nint argument);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_CTX_set_security_level(nint context, int level);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_CTX_set_keylog_callback(nint context, nint callback);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_CIPHER_find(nint ssl, byte* number);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_use_certificate(nint context, nint certificate);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_use_PrivateKey(nint context, nint key);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_set_session_id_context(nint context, byte* id, uint length);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_CTX_set_client_CA_list(nint context, nint names);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_set0_tmp_dh_pkey(nint context, nint parameters);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_CTX_set_timeout(nint context, nint seconds);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_set_SSL_CTX(nint ssl, nint context);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get_SSL_CTX(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial ulong SSL_set_options(nint ssl, ulong options);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial ulong SSL_clear_options(nint ssl, ulong options);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_set_verify(nint ssl, int mode, nint callback);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_ctrl(nint ssl, int command, nint number, nint pointer);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_client_hello_get0_ext(nint ssl, uint type, byte** content, nuint* length);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_set_accept_state(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_shutdown(nint ssl);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial void SSL_set_info_callback(nint ssl, nint callback);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial nint SSL_get_rbio(nint ssl);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial void SSL_get0_alpn_selected(nint ssl, byte** name, uint* length);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial byte* SSL_get_servername(nint ssl, int type);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial int SSL_version(nint ssl);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial int SSL_session_reused(nint ssl);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial nint SSL_get_current_cipher(nint ssl);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial byte* SSL_CIPHER_get_name(nint cipher);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial int SSL_CIPHER_get_bits(nint cipher, int* algorithm);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get1_peer_certificate(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get_certificate(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get_peer_cert_chain(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get0_verified_chain(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_group_to_name(nint ssl, int group);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get1_session(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get_session(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_set_session(nint ssl, nint session);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_SESSION_free(nint session);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_SESSION_dup(nint session);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_SESSION_is_resumable(nint session);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial byte* SSL_SESSION_get_id(nint session, uint* length);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nuint SSL_SESSION_get_master_key(nint session, byte* into, nuint size);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nuint SSL_get_client_random(nint ssl, byte* into, nuint size);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nuint SSL_get_server_random(nint ssl, byte* into, nuint size);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nuint SSL_get_finished(nint ssl, byte* into, nuint size);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nuint SSL_get_peer_finished(nint ssl, byte* into, nuint size);

    [LibraryImport(OpenSsl.Ssl), SuppressGCTransition]
    public static partial int SSL_get_ex_data_X509_STORE_CTX_idx();

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint BIO_meth_new(int type, byte* name);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int BIO_meth_set_read(nint method, nint function);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int BIO_meth_set_write(nint method, nint function);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int BIO_meth_set_ctrl(nint method, nint function);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void BIO_meth_free(nint method);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void BIO_set_init(nint bio, int ready);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial int BIO_up_ref(nint bio);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial void BIO_set_data(nint bio, nint data);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial nint BIO_get_data(nint bio);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial void BIO_set_flags(nint bio, int flags);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial void BIO_clear_flags(nint bio, int flags);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint CRYPTO_malloc(nuint size, nint file, int line);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial ulong ERR_peek_error();

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void ERR_error_string_n(ulong error, byte* into, nuint size);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial nint X509_STORE_CTX_get_ex_data(nint context, int index);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial int X509_STORE_CTX_get_error(nint context);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial int X509_STORE_CTX_get_error_depth(nint context);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial nint X509_STORE_CTX_get0_cert(nint context);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int X509_up_ref(nint certificate);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial void X509_STORE_CTX_set_error(nint context, int error);
}
