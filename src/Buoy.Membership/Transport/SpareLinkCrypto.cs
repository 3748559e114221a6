using System.Security.Cryptography;
using Buoy.Linux.Sockets;

namespace Buoy.Membership.Transport;

/// <summary>
/// Protects the spare link of a ring that has no crypto. Such a ring trusts its own network, but the segment of a
/// floating address also has the cluster's clients on it. Each member has its own key, which it sends to the others
/// over the ring. The format is <c>nonce:12 tag:16 datagram</c>, with AES-256-GCM.
/// </summary>
internal sealed class SpareLinkCrypto : IDisposable
{
    /// <summary>Bytes of a key.</summary>
    public const int KeySize = 32;

    private const int NonceSize = 12, TagSize = 16;
    private readonly AesGcm _own;
    private readonly Dictionary<UdpAddress, AesGcm> _others;

    /// <param name="others">Keys of members by their addresses on the link.</param>
    public SpareLinkCrypto(byte[] own, IEnumerable<(UdpAddress Address, byte[] Key)> others)
    {
        _own = new AesGcm(own, TagSize);
        _others = others.ToDictionary(o => o.Address, o => new AesGcm(o.Key, TagSize));
    }

    /// <summary>A new key.</summary>
    public static byte[] NewKey() => RandomNumberGenerator.GetBytes(KeySize);

    /// <summary>Encrypts and authenticates a datagram.</summary>
    public byte[] Protect(ReadOnlySpan<byte> datagram)
    {
        byte[] whole = new byte[NonceSize + TagSize + datagram.Length];
        RandomNumberGenerator.Fill(whole.AsSpan(0, NonceSize));
        _own.Encrypt(
            whole.AsSpan(0, NonceSize), datagram, whole.AsSpan(NonceSize + TagSize), whole.AsSpan(NonceSize, TagSize));
        return whole;
    }

    /// <summary>Decrypts a datagram. Returns null if it is not from a member.</summary>
    public byte[]? Open(UdpAddress from, ReadOnlySpan<byte> whole)
    {
        if (whole.Length < NonceSize + TagSize || !_others.TryGetValue(from, out var key))
        {
            return null;
        }

        byte[] datagram = new byte[whole.Length - NonceSize - TagSize];
        try
        {
            key.Decrypt(whole[..NonceSize], whole[(NonceSize + TagSize)..], whole.Slice(NonceSize, TagSize), datagram);
            return datagram;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _own.Dispose();
        foreach (var key in _others.Values)
        {
            key.Dispose();
        }
    }
}
