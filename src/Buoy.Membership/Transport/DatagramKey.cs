using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Buoy.Membership.Configuration;

namespace Buoy.Membership.Transport;

/// <summary>
/// A key with its algorithms. It uses encrypt-then-MAC: AES-CBC with a random IV, and an HMAC over everything before
/// the tag, compared in constant time. Both keys are derived from the secret and the cluster's name (HKDF). If the
/// configuration asks for it, AES-GCM is used instead (<see cref="GcmDatagramCipher"/>).
/// <para>The cipher is set up only once, because setting it up for each datagram would cost more than the encryption.
/// So the CBC chain continues from one datagram to the next. Each message is preceded by 16 random bytes, whose
/// ciphertext is the first block sent and acts as the message's IV. That makes the IV unpredictable, as CBC requires
/// (NIST SP 800-38A, appendix C). The receiver decrypts that block to garbage and discards it.</para>
/// </summary>
public sealed class DatagramKey : IDisposable
{
    private const int IvSize = 16, BlockSize = 16;

    /// <summary>The code of AES-GCM, which takes the place of the hash's code in <see cref="Protection"/>.</summary>
    private const int GcmCode = 6;

    /// <summary>The number of random bytes fetched from the system at once.</summary>
    private const int RandomSize = 4096;

    private readonly Aes? _aes;
    private readonly ICryptoTransform? _encrypt;
    private readonly ICryptoTransform? _decrypt;
    private readonly byte[] _random = [];
    private byte[] _work = [];
    private int _drawn = RandomSize;
    private readonly IncrementalHash? _mac;
    private readonly GcmDatagramCipher? _gcm;

    /// <summary>Derives the keys. Throws <see cref="ArgumentException"/> for a secret that is too short.</summary>
    /// <param name="secret">Contents of the key file; empty without crypto.</param>
    public DatagramKey(CryptoSettings crypto, ReadOnlySpan<byte> secret, string cluster)
    {
        if (!crypto.Enabled)
        {
            return;
        }

        if (secret.Length < DatagramCrypto.MinKeySize)
        {
            throw new ArgumentException(
                $"the key has {secret.Length} bytes; {DatagramCrypto.MinKeySize} or more are needed", nameof(secret));
        }

        byte[] key = secret.ToArray();
        byte[] salt = Encoding.UTF8.GetBytes(cluster);
        if (crypto.Gcm)
        {
            TagSize = GcmDatagramCipher.TagSize;
            Protection = (byte)((GcmCode << 4) | (crypto.KeyBits / 64));
            Id = IdOf(key, salt);
            _gcm = new GcmDatagramCipher(key, salt, crypto.KeyBits);
            return;
        }

        (HashAlgorithmName hash, TagSize, int code) = crypto.Hash switch
        {
            "md5" => (HashAlgorithmName.MD5, 16, 1),
            "sha1" => (HashAlgorithmName.SHA1, 20, 2),
            "sha384" => (HashAlgorithmName.SHA384, 48, 4),
            "sha512" => (HashAlgorithmName.SHA512, 64, 5),
            _ => (HashAlgorithmName.SHA256, 32, 3),
        };
        Protection = (byte)((code << 4) | (crypto.KeyBits / 64));
        _mac = IncrementalHash.CreateHMAC(
            hash, HKDF.DeriveKey(HashAlgorithmName.SHA256, key, TagSize, salt, "buoy ring authentication"u8.ToArray()));
        Id = IdOf(key, salt);
        if (crypto.KeyBits > 0)
        {
            _aes = Aes.Create();
            _aes.Mode = CipherMode.CBC;
            _aes.Padding = PaddingMode.None;
            _aes.Key = HKDF.DeriveKey(HashAlgorithmName.SHA256, key, crypto.KeyBits / 8, salt,
                "buoy ring encryption"u8.ToArray());
            _aes.GenerateIV();
            _encrypt = _aes.CreateEncryptor();
            _decrypt = _aes.CreateDecryptor();
            _random = new byte[RandomSize];
        }

        CryptographicOperations.ZeroMemory(key);
    }

    /// <summary>Identifies the key and algorithms without revealing them. It is 0 without crypto.</summary>
    public ulong Id { get; }

    /// <summary>Code of the algorithms in the envelope; 0 without crypto.</summary>
    public byte Protection { get; }

    /// <summary>Bytes of the tag; 0 without crypto.</summary>
    public int TagSize { get; }

    /// <summary>Bytes added to a message at most, the envelope's header not counted.</summary>
    public int Overhead => TagSize + (_aes is null ? 0 : IvSize + BlockSize);

    /// <summary>The fewest bytes that are added to a message. A shorter datagram is truncated.</summary>
    internal int MinOverhead => Overhead;

    private ulong IdOf(byte[] secret, byte[] salt) => BinaryPrimitives.ReadUInt64LittleEndian(
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, 8, salt, "buoy ring key id"u8.ToArray())) ^ Protection;

    internal int Protect(ReadOnlySpan<byte> message, Span<byte> to, int header)
    {
        if (_gcm is not null)
        {
            return _gcm.Protect(message, to, header);
        }

        int length = header;
        if (_encrypt is not null)
        {
            length += Encrypt(message, to[length..]);
        }
        else
        {
            message.CopyTo(to[length..]);
            length += message.Length;
        }

        if (_mac is not null)
        {
            _mac.AppendData(to[..length]);
            length += _mac.GetHashAndReset(to[length..]);
        }

        return length;
    }

    /// <summary>
    /// Verifies the tag. The datagram must be at least as long as the header plus <see cref="MinOverhead"/>.
    /// </summary>
    internal bool IsAuthentic(ReadOnlySpan<byte> datagram)
    {
        if (_gcm is not null)
        {
            // GCM authenticates and decrypts in one pass. The plaintext stays in the work buffer for TryOpen.
            int length = datagram.Length - DatagramCrypto.HeaderSize - TagSize;
            return _gcm.TryOpen(datagram, DatagramCrypto.HeaderSize, Work(length).AsSpan(0, length));
        }

        if (_mac is null)
        {
            return true;
        }

        Span<byte> tag = stackalloc byte[64];
        _mac.AppendData(datagram[..^TagSize]);
        int n = _mac.GetHashAndReset(tag);
        return CryptographicOperations.FixedTimeEquals(tag[..n], datagram[^TagSize..]);
    }

    /// <summary>Decrypts what <see cref="IsAuthentic"/> has just found authentic.</summary>
    internal bool TryOpen(ReadOnlySpan<byte> body, Span<byte> plain, out int length)
    {
        if (_gcm is not null)
        {
            length = body.Length;
            _work.AsSpan(0, length).CopyTo(plain);
            return true;
        }

        if (_decrypt is null)
        {
            body.CopyTo(plain);
            length = body.Length;
            return true;
        }

        length = 0;
        if (body.Length % BlockSize != 0 || body.Length < IvSize + BlockSize)
        {
            return false;
        }

        byte[] work = Work(body.Length);
        body.CopyTo(work);
        _decrypt.TransformBlock(work, 0, body.Length, work, 0);

        // Check the PKCS #7 padding. The datagram is already authenticated, so a failure here is no padding oracle.
        int padding = work[body.Length - 1];
        if (padding is < 1 or > BlockSize
            || work.AsSpan(body.Length - padding, padding).ContainsAnyExcept((byte)padding))
        {
            return false;
        }

        length = body.Length - IvSize - padding;
        work.AsSpan(IvSize, length).CopyTo(plain);
        return true;
    }

    /// <summary>Frees the keys.</summary>
    public void Dispose()
    {
        _encrypt?.Dispose();
        _decrypt?.Dispose();
        _aes?.Dispose();
        _mac?.Dispose();
        _gcm?.Dispose();
    }

    /// <summary>Writes the IV and the ciphertext, and returns their length.</summary>
    private int Encrypt(ReadOnlySpan<byte> message, Span<byte> to)
    {
        if (_drawn == RandomSize)
        {
            RandomNumberGenerator.Fill(_random);
            _drawn = 0;
        }

        int padding = BlockSize - (message.Length % BlockSize);
        int length = IvSize + message.Length + padding;
        byte[] work = Work(length);
        _random.AsSpan(_drawn, IvSize).CopyTo(work);
        _drawn += IvSize;
        message.CopyTo(work.AsSpan(IvSize));
        work.AsSpan(IvSize + message.Length, padding).Fill((byte)padding);
        _encrypt!.TransformBlock(work, 0, length, work, 0);
        work.AsSpan(0, length).CopyTo(to);
        return length;
    }

    private byte[] Work(int length)
    {
        if (_work.Length < length)
        {
            _work = new byte[Math.Max(length, 2 * _work.Length)];
        }

        return _work;
    }
}
