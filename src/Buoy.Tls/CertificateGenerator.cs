using System.Collections.Concurrent;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Buoy.Tls;

/// <summary>
/// Generates certificates for names that have none in a file, signed by a CA whose key is available here. They reuse
/// the key of the listener's own certificate, so that each costs only a signature and no new key.
/// </summary>
public sealed class CertificateGenerator : IDisposable
{
    /// <summary>
    /// Clients choose the names, so there may be any number of them. At this size the cache is cleared.
    /// </summary>
    private const int MaxCached = 1000;

    private readonly X509Certificate2 _authority;
    private readonly AsymmetricAlgorithm _key;
    private readonly ConcurrentDictionary<string, TlsServerContext?> _made = new(StringComparer.Ordinal);

    private CertificateGenerator(X509Certificate2 authority, AsymmetricAlgorithm key)
    {
        _authority = authority;
        _key = key;
    }

    /// <summary>
    /// Reads a CA's certificate and key. Returns null if one of them is missing, or if the key cannot be decrypted.
    /// </summary>
    /// <param name="pem">The certificate and the key, in any order.</param>
    /// <param name="password">The key's password, or null if it has none.</param>
    public static CertificateGenerator? Read(byte[] pem, string? password)
    {
        string text = Encoding.Latin1.GetString(pem);
        try
        {
            var authority = X509Certificate2.CreateFromPem(text);
            AsymmetricAlgorithm key = authority.GetECDsaPublicKey() is null ? RSA.Create() : ECDsa.Create();
            if (password is null)
            {
                key.ImportFromPem(text);
            }
            else
            {
                key.ImportFromEncryptedPem(text, password);
            }

            return new CertificateGenerator(authority, key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the context for a client that asks for this name, or null if no certificate can be generated.
    /// </summary>
    /// <param name="name">The SNI name, in lower case.</param>
    /// <param name="own">The listener's own certificate.</param>
    /// <param name="make">Makes the context for a certificate.</param>
    internal TlsServerContext? Find(string name, TlsCertificate own, Func<TlsCertificate, TlsServerContext?> make)
    {
        if (_made.Count >= MaxCached)
        {
            _made.Clear();
        }

        return _made.GetOrAdd(name, n =>
        {
            try
            {
                return TlsCertificate.Read(Make(n, own), out _) is { } made ? make(made) : null;
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                // The name is not a valid host name.
                return null;
            }
        });
    }

    /// <summary>Clears the cache. Called when the listener's own certificate may have changed.</summary>
    internal void Forget() => _made.Clear();

    private CertificateTexts Make(string name, TlsCertificate own)
    {
        using var former = X509CertificateLoader.LoadCertificate(own.Facts.Der);
        var request = new CertificateRequest(Subject(name), former.PublicKey, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, false));
        var signer = _key is RSA rsa
            ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa((ECDsa)_key);

        // The serial number must be positive (RFC 5280, 4.1.2.2).
        byte[] serial = RandomNumberGenerator.GetBytes(16);
        serial[0] = (byte)((serial[0] & 0x7F) | 1);
        lock (_key)
        {
            var now = DateTimeOffset.UtcNow;
            using var made = request.Create(
                _authority.SubjectName, signer, now.AddDays(-1), now.AddDays(365), serial);
            return new CertificateTexts(Encoding.ASCII.GetBytes(made.ExportCertificatePem() + "\n"))
            {
                Key = [.. own.Texts.IsKeyNamed ? [] : own.Texts.Pem, .. own.Texts.Key ?? []],
            };
        }
    }

    /// <summary>
    /// Returns the CA's subject followed by the host name as CN, as in the certificates that HAProxy generates.
    /// </summary>
    private X500DistinguishedName Subject(string name)
    {
        var host = new X500DistinguishedNameBuilder();
        host.AddCommonName(name);
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach (byte[] part in (byte[][])[_authority.SubjectName.RawData, host.Build().RawData])
            {
                for (var parts = new AsnReader(part, AsnEncodingRules.DER).ReadSequence(); parts.HasData;)
                {
                    writer.WriteEncodedValue(parts.ReadEncodedValue().Span);
                }
            }
        }

        return new X500DistinguishedName(writer.Encode());
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _authority.Dispose();
        _key.Dispose();
    }
}
