using System.Runtime.InteropServices;
using System.Security.Cryptography;
using static Buoy.Linux.Crypto.OpenSslTickets;

namespace Buoy.Tls;

/// <summary>
/// The keys that protect session tickets. One key encrypts new tickets, while tickets of the others are still accepted.
/// The keys come from a file that several balancers share, or are generated here. A process passes generated keys to
/// its successor, so that clients need no full handshake after a reload.
/// </summary>
public sealed unsafe class TicketKeys
{
    /// <summary>
    /// The sizes of a key in bytes: a name of 16 bytes, then the cipher key and the HMAC key (16 bytes each, or 32).
    /// </summary>
    public const int ShortKey = 48, LongKey = 80;

    public const int MaxKeys = 3;
    private const int NameSize = 16, VectorSize = 16;

    /// <summary>
    /// How long a generated key encrypts new tickets, in milliseconds. This limits how much traffic a stolen key can
    /// decrypt.
    /// </summary>
    private const long Life = 12 * 3600 * 1000L;
    private readonly nint _self;
    private readonly Lock _changing = new();
    private readonly bool _isGiven;

    /// <summary>The first key encrypts new tickets.</summary>
    private byte[][] _keys;
    private long _since;

    /// <summary>Generates a random key.</summary>
    public TicketKeys()
        : this([RandomNumberGenerator.GetBytes(LongKey)]) => _isGiven = false;

    /// <param name="keys">
    /// Three keys in the order of their file. The last but one encrypts new tickets, so that all balancers know a key
    /// before any of them uses it.
    /// </param>
    public TicketKeys(IReadOnlyList<byte[]> keys)
    {
        _self = GCHandle.ToIntPtr(GCHandle.Alloc(this));
        _isGiven = true;
        _keys = keys.Count < MaxKeys ? [.. keys] : [keys[^2], keys[^1], keys[^3]];
        _since = Environment.TickCount64;
    }

    /// <summary>The file that the keys come from, or null if they were generated here.</summary>
    public string? File { get; init; }

    /// <summary>The keys in the order of their file.</summary>
    public IReadOnlyList<byte[]> Keys
    {
        get
        {
            lock (_changing)
            {
                return _isGiven && _keys.Length == MaxKeys ? [_keys[2], _keys[0], _keys[1]] : _keys;
            }
        }
    }

    /// <summary>
    /// Appends a key and drops the oldest. Returns false if its length differs from that of the others, or if there are
    /// fewer than three keys.
    /// </summary>
    public bool Add(byte[] next)
    {
        lock (_changing)
        {
            if (next.Length != _keys[0].Length || _keys.Length < MaxKeys)
            {
                return false;
            }

            _keys = [_keys[1], next, _keys[0]];
            return true;
        }
    }

    /// <summary>A GC handle to this object, for <see cref="TlsCallbackData"/>.</summary>
    internal nint Self => _self;

    /// <summary>Takes over the keys that the previous process has written with <see cref="Export"/>.</summary>
    public void Import(ReadOnlySpan<byte> former)
    {
        if (former.Length < sizeof(long) + LongKey || (former.Length - sizeof(long)) % LongKey != 0)
        {
            return;
        }

        lock (_changing)
        {
            _keys = [.. former[sizeof(long)..].ToArray().Chunk(LongKey).Take(MaxKeys)];
            Volatile.Write(ref _since, Environment.TickCount64 - Math.Clamp(BitConverter.ToInt64(former), 0, Life));
        }
    }

    /// <summary>Returns the newest key's age in milliseconds, followed by the keys.</summary>
    public byte[] Export()
    {
        lock (_changing)
        {
            return [.. BitConverter.GetBytes(Environment.TickCount64 - _since), .. _keys.SelectMany(k => k)];
        }
    }

    /// <summary>Makes a context protect its tickets with the keys in its <see cref="TlsCallbackData"/>.</summary>
    internal static void Use(nint context) => _ = SSL_CTX_set_tlsext_ticket_key_evp_cb(
        context, (nint)(delegate* unmanaged<nint, byte*, byte*, nint, nint, int, int>)&OnTicket);

    /// <summary>Returns the key for new tickets. A generated key is rotated when it is too old.</summary>
    private byte[] Current()
    {
        long now = Environment.TickCount64;
        if (!_isGiven && now - Volatile.Read(ref _since) >= Life)
        {
            lock (_changing)
            {
                if (now - _since >= Life)
                {
                    _keys = [RandomNumberGenerator.GetBytes(LongKey), .. _keys.Take(MaxKeys - 1)];
                    Volatile.Write(ref _since, now);
                }
            }
        }

        return Volatile.Read(ref _keys)[0];
    }

    private static byte[]? Find(byte[][] keys, ReadOnlySpan<byte> name)
    {
        foreach (byte[] key in keys)
        {
            if (key.AsSpan().StartsWith(name))
            {
                return key;
            }
        }

        return null;
    }

    /// <summary>
    /// OpenSSL's ticket key callback. It is called to encrypt a new ticket, or to decrypt one that a client has sent.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int OnTicket(nint ssl, byte* name, byte* vector, nint cipher, nint hash, int makes)
    {
        try
        {
            return SetKey(ssl, name, vector, cipher, hash, makes);
        }
        catch (Exception e)
        {
            return CallbackFaults.Fail(e, result: -1);
        }
    }

    private static int SetKey(nint ssl, byte* name, byte* vector, nint cipher, nint hash, int makes)
    {
        const int Unknown = 0, Good = 1, Renew = 2, Failed = -1;
        var keys = (TicketKeys)GCHandle.FromIntPtr(TlsCallbackData.Of(ssl)->Tickets).Target!;
        byte[]? key;
        int result = Good;
        if (makes == 1)
        {
            key = keys.Current();
            RandomNumberGenerator.Fill(new Span<byte>(vector, VectorSize));
            key.AsSpan(0, NameSize).CopyTo(new Span<byte>(name, NameSize));
        }
        else
        {
            byte[][] all = Volatile.Read(ref keys._keys);
            key = Find(all, new ReadOnlySpan<byte>(name, NameSize));
            if (key is null)
            {
                return Unknown;
            }

            result = key == all[0] ? Good : Renew;
        }

        int half = (key.Length - NameSize) / 2;
        fixed (byte* k = key)
        {
            if (SetHash(hash, k + NameSize + half, half)
                && EVP_CipherInit_ex(
                    cipher, key.Length == LongKey ? EVP_aes_256_cbc() : EVP_aes_128_cbc(), 0, k + NameSize, vector,
                    makes) == 1)
            {
                return result;
            }

            return Failed;
        }
    }
}
