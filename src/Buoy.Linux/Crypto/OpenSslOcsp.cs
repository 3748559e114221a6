using System.Runtime.InteropServices;

namespace Buoy.Linux.Crypto;

/// <summary>The functions of OpenSSL 3 that build an OCSP request and verify the response.</summary>
internal static unsafe partial class OpenSslOcsp
{
    /// <summary>
    /// OCSP_TRUSTOTHER and OCSP_NOEXPLICIT: the response must be signed by the issuer, or by a responder that it has
    /// delegated to.
    /// </summary>
    public const nuint OfIssuer = 0x200 | 0x20;

    /// <summary>X509_V_FLAG_PARTIAL_CHAIN: the issuer need not be a root.</summary>
    public const uint PartialChain = 0x80000;

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_get1_ocsp(nint certificate);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void X509_email_free(nint texts);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint OCSP_cert_to_id(nint digest, nint certificate, nint issuer);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int i2d_OCSP_CERTID(nint id, byte** into);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void OCSP_CERTID_free(nint id);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint OCSP_response_get1_basic(nint response);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int OCSP_basic_verify(nint basic, nint certificates, nint store, nuint flags);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void OCSP_BASICRESP_free(nint basic);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint X509_STORE_new();

    [LibraryImport(OpenSsl.Crypto)]
    public static partial void X509_STORE_free(nint store);
}
