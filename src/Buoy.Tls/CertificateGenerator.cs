using System.Collections.Concurrent;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Buoy.Tls;

/// <summary>
/// Makes certificates for names that no file has one for, signed by an authority whose key is here. They have the key
/// of the listener's own certificate, so that one costs a signature and no new key.
/// </summary>
public sealed class CertificateGenerator : IDisposable
{
    /// <summary>Names are the clients': there may be any number. Beyond this all are made anew.</summary>
    private const int MaxCached = 1000;

    private readonly X509Certificate2 _authority;
    private readonly AsymmetricAlgorithm _key;
    private readonly ConcurrentDictionary<string, TlsServerContext?> _made = new(StringComparer.Ordinal);

    private CertificateGenerator(X509Certificate2 authority, AsymmetricAlgorithm key)
    {
        _authority = authority;
        _key = key;
    }

    /// <summary>Reads an authority's certificate and key; null where one of them is missing or locked.</summary>
    /// <param name="pem">Both, in any order.</param>
    /// <param name="password">Of the key; null = it has none.</param>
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

    /// <summary>What a client gets that asks for a name; null where none can be made.</summary>
    /// <param name="name">In lower case.</param>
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
                // It is no name of a host.
                return null;
            }
        });
    }

    /// <summary>The listener has another certificate of its own.</summary>
    internal void Forget() => _made.Clear();

    private CertificateTexts Make(string name, TlsCertificate own)
    {
        using var former = X509CertificateLoader.LoadCertificate(own.Facts.Der);
        var request = new CertificateRequest(Subject(name), former.PublicKey, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, false));
        var signer = _key is RSA rsa ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa((ECDsa)_key);

        // A positive number (RFC 5280, 4.1.2.2).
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

    /// <summary>The authority's, and the host's name, as the original's.</summary>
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
