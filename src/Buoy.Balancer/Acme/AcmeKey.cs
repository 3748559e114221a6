using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Buoy.Balancer.Acme;

/// <summary>The key of an ACME account, which signs every request to the CA (RFC 8555, 6.2).</summary>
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

    /// <summary>The public key as a JSON web key, with its members sorted (RFC 7638, 3).</summary>
    public string Public { get; }

    /// <summary>The thumbprint that identifies the account in responses to challenges.</summary>
    public string Thumbprint => Encode(SHA256.HashData(Encoding.ASCII.GetBytes(Public)));

    /// <summary>Reads an account's key in PEM; throws as <see cref="Import"/>.</summary>
    public static AcmeKey Read(string pem) => new(Import(pem));

    /// <summary>
    /// Reads the private key from a PEM text that may contain other blocks. Throws <see cref="ArgumentException"/> or a
    /// CryptographicException.
    /// </summary>
    public static AsymmetricAlgorithm Import(string pem)
    {
        // The label of a PKCS #8 key does not name its algorithm, so ECDSA is tried first and then RSA.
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

    /// <summary>Creates a private key of the type that the section configures.</summary>
    public static AsymmetricAlgorithm New(AcmeConfig section)
    {
        if (section.UsesRsa)
        {
            return RSA.Create(section.Bits);
        }

        return ECDsa.Create(CurveOf(section));
    }

    /// <summary>Encodes bytes in base64url, as ACME uses it in JSON.</summary>
    public static string Encode(ReadOnlySpan<byte> bytes) => Base64Url.EncodeToString(bytes);

    /// <summary>Returns the body of a signed request.</summary>
    /// <param name="url">The request's URL.</param>
    /// <param name="nonce">The nonce that the CA issued for this request.</param>
    /// <param name="account">
    /// The account's URL, or null if there is no account yet; the public key is then sent instead.
    /// </param>
    /// <param name="payload">The JSON payload, or an empty string for a POST-as-GET.</param>
    public string Sign(string url, string nonce, string? account, string payload)
    {
        return Jws(_algorithm, WriteSender, url, payload, SignData);

        void WriteSender(Utf8JsonWriter json)
        {
            json.WriteString("nonce", nonce);
            if (account is null)
            {
                json.WriteJson("jwk", Public);
            }
            else
            {
                json.WriteString("kid", account);
            }
        }
    }

    /// <summary>This key, signed with the credentials of an external account (RFC 8555, 7.3.4).</summary>
    public string Bind(ExternalAccount external, string url) => Jws(
        external.Algorithm, json => json.WriteString("kid", external.KeyId), url, Public,
        signed => CryptographicOperations.HmacData(new("SHA" + external.Algorithm[2..]), external.MacKey, signed));

    public void Dispose() => _key.Dispose();

    private byte[] SignData(byte[] data)
    {
        if (_key is ECDsa curve)
        {
            return curve.SignData(data, _hash);
        }

        return ((RSA)_key).SignData(data, _hash, RSASignaturePadding.Pkcs1);
    }

    private static string Jws(
        string algorithm, Action<Utf8JsonWriter> writeSender, string url, string payload, Func<byte[], byte[]> sign)
    {
        string members = AcmeJson.Object(json =>
        {
            json.WriteString("alg", algorithm);
            json.WriteString("url", url);
            writeSender(json);
        });
        string header = Encode(Encoding.UTF8.GetBytes(members));
        string body = Encode(Encoding.UTF8.GetBytes(payload));
        string signature = Encode(sign(Encoding.ASCII.GetBytes($"{header}.{body}")));
        return AcmeJson.Strings(("protected", header), ("payload", body), ("signature", signature));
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
            AcmeJson.Strings(("crv", name), ("kty", "EC"), ("x", Encode(point.X)), ("y", Encode(point.Y))));
    }

    private static string OfRsa(RSA key)
    {
        var half = key.ExportParameters(false);
        return AcmeJson.Strings(("e", Encode(half.Exponent)), ("kty", "RSA"), ("n", Encode(half.Modulus)));
    }
}
