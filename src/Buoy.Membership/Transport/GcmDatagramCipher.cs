using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Buoy.Membership.Transport;

/// <summary>
/// AES-GCM (NIST SP 800-38D) for datagrams: encrypts and authenticates in one pass, the envelope's header included.
/// <para>A nonce must never come twice under one key, and all members share the secret. So each process has a key of
/// its own, derived from the secret, its node id and its incarnation, and the nonce is its datagram counter; all three
/// are in the header.</para>
/// </summary>
internal sealed class GcmDatagramCipher(byte[] secret, byte[] salt, int keyBits) : IDisposable
{
    /// <summary>Bytes of the tag.</summary>
    public const int TagSize = 16;

    private const int NonceSize = 12;

    /// <summary>The offsets in the header of the sender with its incarnation, and of the counter.</summary>
    private const int Process = 16, Counter = 28;

    /// <summary>
    /// The most senders' keys that are cached. It takes hundreds of restarts to reach this, and the cache is then
    /// cleared.
    /// </summary>
    private const int MaxKeys = 1024;

    private readonly Dictionary<(uint Node, ulong Incarnation), AesGcm> _keys = [];
    private AesGcm? _mine;

    /// <summary>
    /// Encrypts a message after the header that is already in <paramref name="to"/>, and returns the datagram's length.
    /// The header must name the same process in every call.
    /// </summary>
    public int Protect(ReadOnlySpan<byte> message, Span<byte> to, int header)
    {
        _mine ??= Derive(to);
        Span<byte> nonce = stackalloc byte[NonceSize];
        WriteNonce(to, nonce);
        _mine.Encrypt(
            nonce, message, to.Slice(header, message.Length), to.Slice(header + message.Length, TagSize), to[..header]);
        return header + message.Length + TagSize;
    }

    /// <summary>Decrypts a datagram. Returns false if it is not authentic.</summary>
    public bool TryOpen(ReadOnlySpan<byte> datagram, int header, Span<byte> plain)
    {
        var process = ProcessOf(datagram);
        bool known = _keys.TryGetValue(process, out var key);
        key ??= Derive(datagram);
        Span<byte> nonce = stackalloc byte[NonceSize];
        WriteNonce(datagram, nonce);
        bool authentic = true;
        try
        {
            key.Decrypt(nonce, datagram[header..^TagSize], datagram[^TagSize..], plain, datagram[..header]);
        }
        catch (AuthenticationTagMismatchException)
        {
            authentic = false;
        }

        if (!known && authentic)
        {
            Remember(process, key); // Only a sender that has the secret gets a cache entry.
        }
        else if (!known)
        {
            key.Dispose();
        }

        return authentic;
    }

    /// <summary>Frees the keys.</summary>
    public void Dispose()
    {
        _mine?.Dispose();
        Forget();
        CryptographicOperations.ZeroMemory(secret);
    }

    private void Remember((uint Node, ulong Incarnation) process, AesGcm key)
    {
        if (_keys.Count == MaxKeys)
        {
            Forget();
        }

        _keys[process] = key;
    }

    private void Forget()
    {
        foreach (var key in _keys.Values)
        {
            key.Dispose();
        }

        _keys.Clear();
    }

    private static (uint Node, ulong Incarnation) ProcessOf(ReadOnlySpan<byte> header) => (
        BinaryPrimitives.ReadUInt32LittleEndian(header[Process..]),
        BinaryPrimitives.ReadUInt64LittleEndian(header[(Process + sizeof(uint))..]));

    private static void WriteNonce(ReadOnlySpan<byte> header, Span<byte> nonce)
    {
        nonce.Clear();
        header.Slice(Counter, sizeof(ulong)).CopyTo(nonce);
    }

    private AesGcm Derive(ReadOnlySpan<byte> header)
    {
        byte[] info = [.. "buoy ring gcm "u8, .. header[Process..Counter]];
        byte[] key = HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, keyBits / 8, salt, info);
        var gcm = new AesGcm(key, TagSize);
        CryptographicOperations.ZeroMemory(key);
        return gcm;
    }
}
