using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace Buoy.Balancer.Acme;

/// <summary>The key of an account: it signs all that is asked of the authority (RFC 8555, 6.2).</summary>
internal sealed class AcmeKey : IDisposable
{
    private readonly AsymmetricAlgorithm _key;
    private readonly HashAlgorithmName _hash;
    private readonly string _algorithm;

    private AcmeKey(AsymmetricAlgorithm key)
    {
        _key = key;
        (_algorithm, _hash, Public) = key switch
        {
            ECDsa curve => OfCurve(curve),
            _ => ("RS256", HashAlgorithmName.SHA256, OfRsa((RSA)key)),
        };
    }

    /// <summary>The public half as a JSON web key, its members in order (RFC 7638, 3).</summary>
    public string Public { get; }

    /// <summary>Stands for the account in answers to challenges.</summary>
    public string Thumbprint => Encode(SHA256.HashData(Encoding.ASCII.GetBytes(Public)));

    /// <summary>Reads an account's key in PEM; throws as <see cref="Import"/>.</summary>
    public static AcmeKey Read(string pem) => new(Import(pem));

    /// <summary>
    /// The private key among texts in PEM; throws <see cref="ArgumentException"/> or a CryptographicException.
    /// </summary>
    public static AsymmetricAlgorithm Import(string pem)
    {
        // A key in PKCS #8 does not say in its label what it is.
        AsymmetricAlgorithm key = ECDsa.Create();
        try
        {
            key.ImportFromPem(pem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            key.Dispose();
            key = RSA.Create();
            key.ImportFromPem(pem);
        }

        return key;
    }

    /// <summary>A new private key in PEM.</summary>
    public static string Make(AcmeConfig section)
    {
        using var key = New(section);
        return key.ExportPkcs8PrivateKeyPem() + "\n";
    }

    /// <summary>A new private key as the section wants it.</summary>
    public static AsymmetricAlgorithm New(AcmeConfig section)
    {
        if (section.UsesRsa)
        {
            return RSA.Create(section.Bits);
        }

        return ECDsa.Create(CurveOf(section));
    }

    /// <summary>Bytes as JSON has them in this protocol.</summary>
    public static string Encode(ReadOnlySpan<byte> bytes) => Base64Url.EncodeToString(bytes);

    /// <summary>A signed request.</summary>
    /// <param name="url">Where it goes to.</param>
    /// <param name="nonce">What the authority gave for this one request.</param>
    /// <param name="account">The account's address; null = there is none yet, and the key is told.</param>
    /// <param name="payload">JSON; empty = only an answer is wanted.</param>
    public string Sign(string url, string nonce, string? account, string payload)
    {
        string who = account is null ? $"\"jwk\":{Public}" : $"\"kid\":{AcmeJson.Text(account)}";
        return Jws(_algorithm, $"\"nonce\":{AcmeJson.Text(nonce)},{who}", url, payload, signed => _key is ECDsa curve
            ? curve.SignData(signed, _hash) : ((RSA)_key).SignData(signed, _hash, RSASignaturePadding.Pkcs1));
    }

    /// <summary>This key, signed with the credentials of an external account (RFC 8555, 7.3.4).</summary>
    public string Bind(ExternalAccount external, string url) => Jws(
        external.Algorithm, $"\"kid\":{AcmeJson.Text(external.KeyId)}", url, Public,
        signed => CryptographicOperations.HmacData(new("SHA" + external.Algorithm[2..]), external.MacKey, signed));

    public void Dispose() => _key.Dispose();

    private static string Jws(string algorithm, string members, string url, string payload, Func<byte[], byte[]> sign)
    {
        string header = Encode(Encoding.UTF8.GetBytes(
            $"{{\"alg\":\"{algorithm}\",\"url\":{AcmeJson.Text(url)},{members}}}"));
        string body = Encode(Encoding.UTF8.GetBytes(payload));
        string signature = Encode(sign(Encoding.ASCII.GetBytes($"{header}.{body}")));
        return $"{{\"protected\":\"{header}\",\"payload\":\"{body}\",\"signature\":\"{signature}\"}}";
    }

    private static ECCurve CurveOf(AcmeConfig section) => section.Curve switch
    {
        "P-256" => ECCurve.NamedCurves.nistP256, "P-521" => ECCurve.NamedCurves.nistP521,
        _ => ECCurve.NamedCurves.nistP384,
    };

    private static (string, HashAlgorithmName, string) OfCurve(ECDsa key)
    {
        var (name, algorithm, hash) = key.KeySize switch
        {
            256 => ("P-256", "ES256", HashAlgorithmName.SHA256), 384 => ("P-384", "ES384", HashAlgorithmName.SHA384),
            _ => ("P-521", "ES512", HashAlgorithmName.SHA512),
        };
        var point = key.ExportParameters(false).Q;
        return (algorithm, hash,
            $"{{\"crv\":\"{name}\",\"kty\":\"EC\",\"x\":\"{Encode(point.X)}\",\"y\":\"{Encode(point.Y)}\"}}");
    }

    private static string OfRsa(RSA key)
    {
        var half = key.ExportParameters(false);
        return $"{{\"e\":\"{Encode(half.Exponent)}\",\"kty\":\"RSA\",\"n\":\"{Encode(half.Modulus)}\"}}";
    }
}
