using System.Runtime.InteropServices;

namespace Buoy.Linux.Crypto;

/// <summary>The functions of OpenSSL 3 that carry a handshake over QUIC, and encrypt its packets.</summary>
internal static unsafe partial class OpenSslQuic
{
    /// <summary>EVP_CTRL_AEAD_…</summary>
    public const int GetTag = 0x10, SetTag = 0x11;

    [LibraryImport(OpenSsl.Ssl)]
    public static partial ulong SSL_CTX_clear_options(nint context, ulong options);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_CTX_set_msg_callback(nint context, void* callback);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_add_custom_ext(
        nint context, uint type, uint messages, void* add, nint free, nint addArgument, void* parse,
        nint parseArgument);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial void SSL_set_shutdown(nint ssl, int how);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial nint SSL_get_pending_cipher(nint ssl);

    [LibraryImport(OpenSsl.Ssl)]
    public static partial ushort SSL_CIPHER_get_protocol_id(nint cipher);

    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint EVP_CIPHER_fetch(nint library, string name, nint properties);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint EVP_CIPHER_CTX_new();

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void EVP_CIPHER_CTX_free(nint context);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial int EVP_CipherInit_ex2(
        nint context, nint cipher, byte* key, byte* iv, int encrypts, nint parameters);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial int EVP_CipherUpdate(nint context, byte* into, int* written, byte* data, int length);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial int EVP_CipherFinal_ex(nint context, byte* into, int* written);

    [LibraryImport(OpenSsl.Crypto), SuppressGCTransition]
    public static partial int EVP_CIPHER_CTX_ctrl(nint context, int command, int length, byte* data);
}
