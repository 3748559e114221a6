using System.Collections.Concurrent;
using System.Formats.Asn1;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Buoy.Linux.Crypto;

namespace Buoy.Tls;

/// <summary>
/// An OCSP response for a certificate (RFC 6960). It is stapled to the handshake for clients that ask, so that they
/// need not query the issuer.
/// </summary>
public sealed unsafe class OcspResponse
{
    private const int Sent = 0, NotSent = 3;

    /// <summary>
    /// The responses by the certificate's OpenSSL pointer, which is what the callback has when a client asks.
    /// </summary>
    private static readonly ConcurrentDictionary<nint, OcspResponse> Known = new();
    private readonly byte[] _response;

    private OcspResponse(byte[] reply, byte[] certificate, DateTimeOffset until)
    {
        _response = reply;
        Certificate = certificate;
        Until = until;
    }

    /// <summary>The id of the certificate that the response is about (RFC 6960, 4.1.1), in DER.</summary>
    public byte[] Certificate { get; }

    /// <summary>The response exactly as the issuer signed it.</summary>
    public ReadOnlySpan<byte> Der => _response;

    /// <summary>Whether the status is neither "good" nor "revoked".</summary>
    public bool IsUnknown { get; private init; }

    /// <summary>The thisUpdate time, at which the status was known to be correct.</summary>
    public DateTimeOffset From { get; private init; }

    /// <summary>The nextUpdate time, after which the response is no longer stapled.</summary>
    public DateTimeOffset Until { get; }

    /// <summary>Parses a response. Returns null if it is malformed or not successful.</summary>
    public static OcspResponse? Read(byte[] reply)
    {
        const string Basic = "1.3.6.1.5.5.7.48.1.1";
        try
        {
            var context = new Asn1Tag(TagClass.ContextSpecific, 0, true);
            var whole = new AsnReader(reply, AsnEncodingRules.BER).ReadSequence();
            if (whole.ReadEnumeratedBytes().Span is not [0])
            {
                return null;
            }

            var bytes = whole.ReadSequence(context).ReadSequence();
            if (bytes.ReadObjectIdentifier() != Basic)
            {
                return null;
            }

            var data = new AsnReader(bytes.ReadOctetString(), AsnEncodingRules.BER).ReadSequence().ReadSequence();
            while (data.PeekTag().TagClass == TagClass.ContextSpecific)
            {
                // Skip the version and the responder's id.
                data.ReadEncodedValue();
            }

            _ = data.ReadGeneralizedTime();
            var one = data.ReadSequence().ReadSequence();
            byte[] certificate = one.ReadEncodedValue().ToArray();
            bool unknown = one.PeekTag().TagValue == 2;
            one.ReadEncodedValue();
            var from = one.ReadGeneralizedTime();
            bool hasNextUpdate = one.HasData && one.PeekTag() == context;
            var until = hasNextUpdate ? one.ReadSequence(context).ReadGeneralizedTime() : DateTimeOffset.MaxValue;
            return new OcspResponse(reply, certificate, until)
            {
                From = from, IsUnknown = unknown,
            };
        }
        catch (AsnContentException)
        {
            return null;
        }
    }

    /// <summary>Does it name this certificate's serial number and issuer?</summary>
    internal bool IsAbout(CertificateInfo certificate)
    {
        try
        {
            var id = new AsnReader(Certificate, AsnEncodingRules.BER).ReadSequence();
            var hash = HashAlgorithmName.FromOid(id.ReadSequence().ReadObjectIdentifier());
            byte[] issuer = id.ReadOctetString();
            _ = id.ReadOctetString();
            var signed = new AsnReader(certificate.Der, AsnEncodingRules.BER).ReadSequence().ReadSequence();
            if (signed.PeekTag().TagClass == TagClass.ContextSpecific)
            {
                _ = signed.ReadEncodedValue();
            }

            bool hasSerial = signed.ReadEncodedValue().Span.SequenceEqual(id.ReadEncodedValue().Span);
            _ = signed.ReadEncodedValue();
            return hasSerial
                && CryptographicOperations.HashData(hash, signed.ReadEncodedValue().Span).SequenceEqual(issuer);
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException)
        {
            return false;
        }
    }

    /// <summary>Returns the whole response as text, as OpenSSL prints it.</summary>
    public string Print()
    {
        fixed (byte* p = _response)
        {
            byte* at = p;
            nint response = OpenSslCertificates.d2i_OCSP_RESPONSE(0, &at, _response.Length);
            nint bio = OpenSsl.BIO_new(OpenSsl.BIO_s_mem());
            _ = response == 0 ? 0 : OpenSslCertificates.OCSP_RESPONSE_print(bio, response, 0);
            byte[] text = new byte[(int)OpenSsl.BIO_ctrl_pending(bio)];
            fixed (byte* into = text)
            {
                _ = text.Length > 0 ? OpenSsl.BIO_read(bio, into, text.Length) : 0;
            }

            _ = OpenSsl.BIO_free(bio);
            OpenSslCertificates.OCSP_RESPONSE_free(response);
            OpenSsl.ERR_clear_error();
            return System.Text.Encoding.Latin1.GetString(text);
        }
    }

    internal static void Set(nint certificate, OcspResponse status) => Known[certificate] = status;

    internal static void Forget(nint certificate) => Known.TryRemove(certificate, out _);

    /// <summary>Enables OCSP stapling on a context.</summary>
    internal static void Offer(nint context) => _ = OpenSslRecords.SSL_CTX_callback_ctrl(
        context, OpenSsl.SetStatusCallback, (nint)(delegate* unmanaged<nint, nint, int>)&OnAsked);

    [ThreadStatic]
    private static bool? _wasStapled;

    /// <summary>
    /// Returns whether this thread has stapled a response since the last call, or null if no client asked or there was
    /// no response.
    /// </summary>
    internal static bool? TakeResult()
    {
        bool? result = _wasStapled;
        _wasStapled = null;
        return result;
    }

    [UnmanagedCallersOnly]
    private static int OnAsked(nint ssl, nint argument)
    {
        if (!Known.TryGetValue(OpenSslRecords.SSL_get_certificate(ssl), out var status)
            || status.Until <= DateTimeOffset.UtcNow)
        {
            _wasStapled = status is null ? null : false;
            return NotSent;
        }

        // OpenSSL frees it.
        int length = status._response.Length;
        nint copy = OpenSslRecords.CRYPTO_malloc((nuint)length, 0, 0);
        if (copy == 0)
        {
            return NotSent;
        }

        status._response.CopyTo(new Span<byte>((byte*)copy, length));
        _ = OpenSslRecords.SSL_ctrl(ssl, OpenSsl.SetOcspResponse, length, copy);
        _wasStapled = true;
        return Sent;
    }
}
