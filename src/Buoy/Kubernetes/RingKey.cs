using System.Security.Cryptography;
using Buoy.Setup;

namespace Buoy.Kubernetes;

/// <summary>
/// The cluster's key, derived from a secret that all control-plane nodes have already. The key of a changed secret
/// waits beside the one in use, so a rotation, which reaches one node at a time, does not split the cluster.
/// </summary>
internal sealed class RingKey(string stateDirectory)
{
    private const int KeyBytes = 256, MinSecretBytes = 32;

    private readonly string _current = Path.Combine(stateDirectory, "authkey"),
        _next = Path.Combine(stateDirectory, "authkey.next");

    public byte[] Current => File.ReadAllBytes(_current);

    /// <summary>Null: the secret has not changed.</summary>
    public byte[]? Next => File.Exists(_next) ? File.ReadAllBytes(_next) : null;

    /// <summary>Without the secret, as in the pod's main container, the stored keys stay as they are.</summary>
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

    /// <summary>The ring has changed to <see cref="Next"/>.</summary>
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
