using System.Formats.Asn1;
using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslCertificates;
using static Buoy.Linux.Crypto.OpenSslOcsp;

namespace Buoy.Tls;

/// <summary>
/// An OCSP request for a certificate's status (RFC 6960). The response comes over plain HTTP, so nothing in it is
/// trusted before it is verified.
/// </summary>
public sealed unsafe class OcspRequest
{
    private static readonly TimeSpan ClocksDiffer = TimeSpan.FromMinutes(5);
    private readonly TlsCertificate _certificate;

    private OcspRequest(TlsCertificate certificate, Uri url, byte[] id)
    {
        _certificate = certificate;
        Url = url;
        Id = id;
    }

    /// <summary>The URL of the OCSP responder.</summary>
    public Uri Url { get; }

    /// <summary>The certificate's id, in the same form as <see cref="OcspResponse.Certificate"/>.</summary>
    public byte[] Id { get; }

    /// <summary>
    /// Builds the request for a certificate. Returns null and sets <paramref name="problem"/> if that is not possible.
    /// </summary>
    public static OcspRequest? Of(TlsCertificate certificate, out string? problem)
    {
        nint urls = X509_get1_ocsp(certificate.Pointer);
        string? first = urls == 0 ? null : Marshal.PtrToStringUTF8(OPENSSL_sk_value(urls, 0));
        X509_email_free(urls);
        if (!Uri.TryCreate(first, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
        {
            problem = "it names no OCSP responder";
            return null;
        }

        if (certificate.Issuer == 0)
        {
            problem = "its issuer is neither in its chain nor in an '.issuer' file";
            return null;
        }

        problem = null;
        nint id = OCSP_cert_to_id(0, certificate.Pointer, certificate.Issuer);
        if (id == 0)
        {
            OpenSsl.ERR_clear_error();
            problem = "this OpenSSL has no SHA-1, by which OCSP names certificates";
            return null;
        }

        byte[] der = new byte[i2d_OCSP_CERTID(id, null)];
        fixed (byte* p = der)
        {
            byte* into = p;
            _ = i2d_OCSP_CERTID(id, &into);
        }

        OCSP_CERTID_free(id);
        return new OcspRequest(certificate, url, der);
    }

    /// <summary>
    /// Encodes the request in DER. The four nested sequences are the request, its content, its list, and the one entry
    /// (RFC 6960, 4.1.1).
    /// </summary>
    public byte[] Write()
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        using (writer.PushSequence())
        using (writer.PushSequence())
        using (writer.PushSequence())
        {
            writer.WriteEncodedValue(Id);
        }

        return writer.Encode();
    }

    /// <summary>
    /// Verifies a response (RFC 6960, 3.2) and staples it from now on. Returns null on success, or else the reason for
    /// rejecting it.
    /// </summary>
    public string? Take(byte[] reply, DateTimeOffset now)
    {
        if (OcspResponse.Read(reply) is not { } status)
        {
            return "it is no successful response";
        }

        if (!status.Certificate.AsSpan().SequenceEqual(Id))
        {
            return "it is about another certificate";
        }

        if (!IsSigned(reply))
        {
            return "the certificate's issuer did not sign it";
        }

        if (status.IsUnknown)
        {
            return "the responder does not know the certificate";
        }

        if (status.Until <= now)
        {
            return "it has expired";
        }

        if (status.From > now + ClocksDiffer)
        {
            return "it is from the future";
        }

        if (status.From < _certificate.Status?.From)
        {
            return "it is older than the present one";
        }

        _certificate.SetStatus(status);
        return null;
    }

    private bool IsSigned(byte[] reply)
    {
        nint response;
        fixed (byte* p = reply)
        {
            byte* at = p;
            response = d2i_OCSP_RESPONSE(0, &at, reply.Length);
        }

        nint basic = response == 0 ? 0 : OCSP_response_get1_basic(response);
        nint store = X509_STORE_new(), signers = OPENSSL_sk_new_null();
        _ = OpenSsl.X509_STORE_add_cert(store, _certificate.Issuer);
        _ = OpenSsl.X509_STORE_set_flags(store, PartialChain);
        _ = OPENSSL_sk_push(signers, _certificate.Issuer);
        bool signed = basic != 0 && OCSP_basic_verify(basic, signers, store, OfIssuer) == 1;
        OPENSSL_sk_free(signers);
        X509_STORE_free(store);
        OCSP_BASICRESP_free(basic);
        OCSP_RESPONSE_free(response);
        OpenSsl.ERR_clear_error();
        return signed;
    }
}
