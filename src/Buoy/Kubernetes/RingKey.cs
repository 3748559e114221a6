using System.Security.Cryptography;
using Buoy.Setup;

namespace Buoy.Kubernetes;

/// <summary>The cluster's key, derived from a secret that all control-plane nodes have already.</summary>
internal static class RingKey
{
    private const int KeyBytes = 256, LeastSecretBytes = 32;

    /// <summary>The first key is stored and stays, so a rotation of the secret does not split the cluster.</summary>
    /// <exception cref="FormatException">The secret is missing or too short.</exception>
    public static byte[] Load(string secretPath, string storedPath, Action<string> warn)
    {
        byte[] secret = File.Exists(secretPath) ? File.ReadAllBytes(secretPath) : [];

        // A copy by hand often gains or loses a line break.
        secret = [.. secret.Where(static b => b is not ((byte)'\r' or (byte)'\n'))];
        if (secret.Length < LeastSecretBytes && !File.Exists(storedPath))
        {
            throw ControlPlane.Wrong("--key", secretPath, $"a file with a secret of {LeastSecretBytes} bytes or more");
        }

        byte[] derived = HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, KeyBytes, info: [.. "buoy ring key 1"u8]);
        if (!File.Exists(storedPath))
        {
            NodeFiles.Write(storedPath, derived, NodeFiles.Secret);
        }

        byte[] stored = File.ReadAllBytes(storedPath);
        if (!stored.AsSpan().SequenceEqual(derived))
        {
            warn($"{storedPath} is from an earlier service-account key, and stays in use. Copy it to a new node before "
                + $"that joins. After 'kubeadm reset', remove {Path.GetDirectoryName(storedPath)} instead");
        }

        return stored;
    }
}
