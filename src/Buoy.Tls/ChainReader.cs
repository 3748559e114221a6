using System.Collections.Concurrent;
using System.Text;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// Reads the certificates of a PEM text one after the other. Thousands of files have the same few issuers, which are
/// decoded and held only once.
/// </summary>
internal unsafe ref struct ChainReader(ReadOnlySpan<byte> pem)
{
    /// <summary>The size of the issuer cache. Cached issuers stay until the process exits.</summary>
    private const int MaxIssuers = 64;
    private static readonly ConcurrentDictionary<string, (nint Certificate, CertificateInfo? Facts)> Issuers = new();
    private ReadOnlySpan<byte> _rest = pem;

    /// <summary>
    /// Returns the next certificate, which the caller must free. Returns 0 if there is none; OpenSSL's error queue then
    /// has the reason.
    /// </summary>
    public nint Next()
    {
        fixed (byte* p = _rest.IsEmpty ? "\n"u8 : _rest)
        {
            nint bio = OpenSsl.BIO_new_mem_buf(p, _rest.Length);
            nint certificate = OpenSsl.PEM_read_bio_X509_AUX(bio, 0, 0, 0);
            _rest = _rest[^(int)OpenSsl.BIO_ctrl_pending(bio)..];
            _ = OpenSsl.BIO_free(bio);
            return certificate;
        }
    }

    /// <summary>As <see cref="Next"/>, but the certificate may be shared, and must not be changed.</summary>
    public (nint Certificate, CertificateInfo? Facts) NextIssuer()
    {
        var end = "-----END CERTIFICATE-----\n"u8;
        bool isNext = _rest.TrimStart((byte)'\n').StartsWith("-----BEGIN CERTIFICATE-----\n"u8);
        int endAt = isNext ? _rest.IndexOf(end) : -1;
        int length = endAt >= 0 ? endAt + end.Length : 0;
        string text = Encoding.Latin1.GetString(_rest[..length]);
        if (Issuers.TryGetValue(text, out var known) && X509_up_ref(known.Certificate) == 1)
        {
            _rest = _rest[length..];
            return known;
        }

        int before = _rest.Length;
        nint certificate = Next();
        var issuer = (certificate, certificate == 0 ? null : TlsCertificate.FactsOf(certificate));
        bool isThatText = certificate != 0 && before - _rest.Length == length;
        if (isThatText && Issuers.Count < MaxIssuers && Issuers.TryAdd(text, issuer))
        {
            _ = X509_up_ref(certificate);
        }

        return issuer;
    }
}
