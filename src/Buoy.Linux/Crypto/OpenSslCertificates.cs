using System.Runtime.InteropServices;

namespace Buoy.Linux.Crypto;

/// <summary>The functions of OpenSSL 3 for certificates and keys, loaded like those of <see cref="OpenSsl"/>.</summary>
internal static unsafe partial class OpenSslCertificates
{
    /// <summary>The names of key types, as <see cref="EVP_PKEY_is_a"/> takes them.</summary>
    public const string Rsa = "RSA", Ec = "EC", Dh = "DH", Dsa = "DSA";

    [LibraryImport(OpenSsl.Ssl)]
    public static partial int SSL_CTX_set_default_verify_paths(nint context);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_STORE_CTX_get_current_cert(nint verification);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_verify_cert_error_string(nint error);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint ERR_reason_error_string(ulong error);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int X509_get_ext_by_NID(nint certificate, int kind, int after);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_get_ext(nint certificate, int at);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int X509V3_EXT_print(nint bio, nint extension, nuint flags, int indent);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint PEM_read_bio_PrivateKey(nint bio, nint into, nint callback, byte* password);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint PEM_read_bio_Parameters(nint bio, nint into);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int X509_check_private_key(nint certificate, nint key);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int X509_check_issued(nint issuer, nint certificate);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int i2d_X509(nint certificate, byte** into);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int i2d_X509_CRL(nint list, byte** into);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint d2i_X509(nint into, byte** data, nint length);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_get_subject_name(nint certificate);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_NAME_dup(nint name);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_get0_pubkey(nint certificate);

    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int EVP_PKEY_is_a(nint key, string name);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int EVP_PKEY_get_bits(nint key);

    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint EVP_PKEY_CTX_new_from_name(nint library, string name, nint properties);

    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int EVP_PKEY_CTX_set_group_name(nint context, string name);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int EVP_PKEY_paramgen_init(nint context);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int EVP_PKEY_paramgen(nint context, nint* made);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void EVP_PKEY_CTX_free(nint context);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void EVP_PKEY_free(nint key);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int EVP_PKEY_up_ref(nint key);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint OPENSSL_sk_new_null();

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int OPENSSL_sk_push(nint stack, nint item);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int OPENSSL_sk_num(nint stack);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint OPENSSL_sk_value(nint stack, int index);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void OPENSSL_sk_free(nint stack);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void X509_NAME_free(nint name);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint d2i_OCSP_RESPONSE(nint into, byte** data, nint length);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int OCSP_RESPONSE_print(nint bio, nint response, nuint flags);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void OCSP_RESPONSE_free(nint response);

    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int EVP_Q_digest(
        nint library, string name, nint properties, ReadOnlySpan<byte> data, nuint length, Span<byte> into,
        out nuint written);
}
