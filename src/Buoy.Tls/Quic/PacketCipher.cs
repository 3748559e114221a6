using System.Security.Cryptography;
using Buoy.Linux;
using static Buoy.Linux.Crypto.OpenSslQuic;

namespace Buoy.Tls.Quic;

/// <summary>OpenSSL's contexts for one direction of one encryption level.</summary>
public unsafe struct PacketKeys
{
    public nint Aead, Mask;
    public fixed byte Iv[PacketCipher.IvLength];

    /// <summary>Frees the contexts. Do not call it once ngtcp2 has taken them.</summary>
    public readonly void Free()
    {
        PacketCipher.Free(Aead);
        PacketCipher.Free(Mask);
    }
}

/// <summary>A cipher suite as QUIC uses it: its keys, and the protection of packets (RFC 9001, 5).</summary>
public sealed unsafe class PacketCipher
{
    public const int IvLength = 12, TagLength = 16;

    /// <summary>The kinds of header protection. ngtcp2 passes the value back to <see cref="Mask"/>.</summary>
    public const nint AesMask = 1, ChaChaMask = 2;

    /// <summary>The cipher suites in the order of their TLS numbers, from 0x1301. AES-CCM is left out.</summary>
    private static readonly PacketCipher[] Suites =
    [
        new("AES-128-GCM", "AES-128-ECB", 16, HashAlgorithmName.SHA256),
        new("AES-256-GCM", "AES-256-ECB", 32, HashAlgorithmName.SHA384),
        new("ChaCha20-Poly1305", "ChaCha20", 32, HashAlgorithmName.SHA256),
    ];

    private static readonly byte[] InitialSalt = Convert.FromHexString("38762cf7f55934b34d179ae6a4c80cadccbb7f0a"),
        RetryKey = Convert.FromHexString("be0c690b9f66575a1d766b54e368c84e"),
        RetryNonce = Convert.FromHexString("461599d35d632bf2239825bb");

    private readonly nint _aead, _mask;
    private readonly int _keyLength;
    private readonly HashAlgorithmName _hash;

    private PacketCipher(string aead, string mask, int keyLength, HashAlgorithmName hash)
    {
        _keyLength = keyLength;
        _hash = hash;
        _aead = EVP_CIPHER_fetch(0, aead, 0);
        _mask = EVP_CIPHER_fetch(0, mask, 0);

        // The lowest limits of the three suites (RFC 9001, 6.6).
        CryptoContext = new()
        {
            Aead = 1, Overhead = TagLength, Mask = mask == "ChaCha20" ? ChaChaMask : AesMask,
            MaxEncrypted = 1 << 23, MaxFailed = 1UL << 36,
        };
    }

    internal static PacketCipher Initial => Suites[0];

    internal Ngtcp2.CryptoContext CryptoContext { get; }

    internal static PacketCipher? Of(int suite) => Suites.ElementAtOrDefault(suite - 0x1301);

    /// <summary>
    /// Derives the keys of Initial packets from the destination connection ID of the client's first packet.
    /// </summary>
    public static PacketKeys InitialKeys(ReadOnlySpan<byte> id, bool sending)
    {
        Span<byte> secret = stackalloc byte[32];
        _ = HMACSHA256.HashData(InitialSalt, id, secret);
        Initial.Expand(secret, sending ? "server in"u8 : "client in"u8, secret);
        return Initial.Derive(secret, sending);
    }

    /// <summary>HKDF-Expand-Label, for at most one block.</summary>
    internal void Expand(ReadOnlySpan<byte> secret, ReadOnlySpan<byte> label, Span<byte> into)
    {
        Span<byte> block = stackalloc byte[48];
        Span<byte> info = stackalloc byte[11 + label.Length];
        info[0] = 0;
        info[1] = (byte)into.Length;
        info[2] = (byte)(6 + label.Length);
        info[^2] = 0;
        info[^1] = 1;
        "tls13 "u8.CopyTo(info[3..]);
        label.CopyTo(info[9..]);
        _ = CryptographicOperations.HmacData(_hash, secret, info, block);
        block[..into.Length].CopyTo(into);
    }

    internal PacketKeys Derive(ReadOnlySpan<byte> secret, bool sending)
    {
        Span<byte> key = stackalloc byte[_keyLength];
        Expand(secret, "quic hp"u8, key);
        return DeriveAead(secret, sending) with { Mask = Keyed(_mask, key, true) };
    }

    /// <param name="ofRecords">True to derive the keys for TLS records instead of QUIC packets.</param>
    internal PacketKeys DeriveAead(ReadOnlySpan<byte> secret, bool sending, bool ofRecords = false)
    {
        Span<byte> key = stackalloc byte[_keyLength];
        Expand(secret, ofRecords ? "key"u8 : "quic key"u8, key);
        var keys = new PacketKeys { Aead = Keyed(_aead, key, sending) };
        Expand(secret, ofRecords ? "iv"u8 : "quic iv"u8, new(keys.Iv, IvLength));
        return keys;
    }

    private static nint Keyed(nint cipher, ReadOnlySpan<byte> key, bool encrypts)
    {
        nint context = EVP_CIPHER_CTX_new();
        fixed (byte* p = key)
        {
            if (context != 0 && EVP_CipherInit_ex2(context, cipher, p, null, encrypts ? 1 : 0, 0) == 1)
            {
                return context;
            }
        }

        Free(context);
        throw new CryptographicException("OpenSSL does not provide a cipher that QUIC needs");
    }

    public static void Free(nint context) => EVP_CIPHER_CTX_free(context);

    /// <summary>Writes the encrypted bytes, then the tag.</summary>
    public static bool Encrypt(nint aead, byte* into, byte* data, int length, byte* nonce, byte* head, int headLength)
    {
        int written;
        return EVP_CipherInit_ex2(aead, 0, null, nonce, 1, 0) == 1
            && EVP_CipherUpdate(aead, null, &written, head, headLength) == 1
            && EVP_CipherUpdate(aead, into, &written, data, length) == 1
            && EVP_CipherFinal_ex(aead, into + length, &written) == 1
            && EVP_CIPHER_CTX_ctrl(aead, GetTag, TagLength, into + length) == 1;
    }

    /// <summary>Decrypts data and verifies its tag. The length includes the tag.</summary>
    public static bool Decrypt(nint aead, byte* into, byte* data, int length, byte* nonce, byte* head, int headLength)
    {
        int written;
        length -= TagLength;
        if (length < 0)
        {
            return false;
        }

        return EVP_CipherInit_ex2(aead, 0, null, nonce, 0, 0) == 1
            && EVP_CipherUpdate(aead, null, &written, head, headLength) == 1
            && EVP_CipherUpdate(aead, into, &written, data, length) == 1
            && EVP_CIPHER_CTX_ctrl(aead, SetTag, TagLength, data + length) == 1
            && EVP_CipherFinal_ex(aead, into + length, &written) == 1;
    }

    /// <summary>The mask for a packet's header. Both buffers have 16 bytes.</summary>
    public static bool Mask(nint kind, nint context, byte* into, byte* sample)
    {
        int written;
        long zero = 0;
        if (kind == AesMask)
        {
            return EVP_CipherUpdate(context, into, &written, sample, 16) == 1;
        }

        return EVP_CipherInit_ex2(context, 0, null, sample, 1, 0) == 1
            && EVP_CipherUpdate(context, into, &written, (byte*)&zero, 5) == 1;
    }

    /// <summary>The integrity tag of a Retry pseudo-packet (RFC 9001, 5.8).</summary>
    public static byte[] RetryTag(ReadOnlySpan<byte> packet)
    {
        byte[] tag = new byte[TagLength];
        using var aead = new AesGcm(RetryKey, TagLength);
        aead.Encrypt(RetryNonce, [], [], tag, packet);
        return tag;
    }
}
