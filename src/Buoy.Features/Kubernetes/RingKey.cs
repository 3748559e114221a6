using System.Security.Cryptography;
using Buoy.Features.Floor;

namespace Buoy.Features.Kubernetes;

/// <summary>
/// The cluster's key, derived from a secret that all control-plane nodes already have. If the secret changes, the new
/// key is stored beside the one in use, so that a rotation, which reaches one node at a time, does not split the
/// cluster.
/// </summary>
internal sealed class RingKey(string stateDirectory)
{
    private const int KeyBytes = 256, MinSecretBytes = 32;

    private readonly string _current = Path.Combine(stateDirectory, "authkey"),
        _next = Path.Combine(stateDirectory, NodeFiles.NextKey);

    public byte[] Current => File.ReadAllBytes(_current);

    /// <summary>The key of the changed secret, or null if the secret has not changed.</summary>
    public byte[]? Next => File.Exists(_next) ? File.ReadAllBytes(_next) : null;

    /// <summary>
    /// Derives the key from the secret and stores it. If the secret is missing, as in the pod's main container, the
    /// stored keys stay as they are.
    /// </summary>
    /// <exception cref="FormatException">No key is stored, and the secret is missing or too short.</exception>
    public void Derive(string secretPath)
    {
        byte[] secret = File.Exists(secretPath) ? File.ReadAllBytes(secretPath) : [];

        // A copy by hand often gains or loses a line break.
        secret = [.. secret.Where(static b => b is not ((byte)'\r' or (byte)'\n'))];
        if (secret.Length >= MinSecretBytes)
        {
            Store(HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, KeyBytes, info: [.. "buoy ring key 1"u8]));
        }
        else if (!File.Exists(_current))
        {
            throw ControlPlane.Wrong("--key", secretPath, $"a file with a secret of {MinSecretBytes} bytes or more");
        }
    }

    /// <summary>Called when the ring has switched to <see cref="Next"/>, which becomes the current key.</summary>
    public void Advance()
    {
        NodeFiles.Write(_current, File.ReadAllBytes(_next), NodeFiles.Secret);
        File.Delete(_next);
    }

    private void Store(byte[] derived)
    {
        if (!File.Exists(_current))
        {
            NodeFiles.Write(_current, derived, NodeFiles.Secret);
        }

        if (Current.AsSpan().SequenceEqual(derived))
        {
            File.Delete(_next);
        }
        else if (!Next.AsSpan().SequenceEqual(derived))
        {
            NodeFiles.Write(_next, derived, NodeFiles.Secret);
        }
    }
}
