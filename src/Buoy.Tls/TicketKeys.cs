using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Buoy.Linux;
using static Buoy.Linux.OpenSslTickets;

namespace Buoy.Tls;

/// <summary>
/// What session tickets are sealed with: one of a few keys, while tickets of the others are still taken. They come from
/// a file that several balancers share, or are made here; then a process hands them to the next one, so that clients
/// need not shake hands anew after a reload.
/// </summary>
public sealed unsafe class TicketKeys
{
    /// <summary>
    /// Bytes of a key: 16 that name it, as many for the cipher as for the seal's check (16 each, or 32).
    /// </summary>
    public const int ShortKey = 48, LongKey = 80;

    /// <summary>How many there are at most.</summary>
    public const int MaxKeys = 3;
    private const int NameSize = 16, VectorSize = 16;

    /// <summary>A key that was made here seals so long, ms: who learns it can read no more than that.</summary>
    private const long Life = 12 * 3600 * 1000L;
    private readonly nint _self;
    private readonly Lock _changing = new();
    private readonly bool _isGiven;

    /// <summary>The first one seals.</summary>
    private byte[][] _keys;
    private long _since;

    /// <summary>Makes a key.</summary>
    public TicketKeys()
        : this([RandomNumberGenerator.GetBytes(LongKey)]) => _isGiven = false;

    /// <param name="keys">
    /// Three keys in the order of their file: the last but one seals, so that all balancers know a key before one seals
    /// with it.
    /// </param>
    public TicketKeys(IReadOnlyList<byte[]> keys)
    {
        _self = GCHandle.ToIntPtr(GCHandle.Alloc(this));
        _isGiven = true;
        _keys = keys.Count < MaxKeys ? [.. keys] : [keys[^2], keys[^1], keys[^3]];
        _since = Environment.TickCount64;
    }

    /// <summary>The file that they are from; null = they were made here.</summary>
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

    /// <summary>Another key comes last, and the oldest goes. False where its length is not that of others.</summary>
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

    /// <summary>For <see cref="TlsCallbackData"/>.</summary>
    internal nint Self => _self;

    /// <summary>Goes on with the keys of the process before this one, as <see cref="Export"/> gave them.</summary>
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

    /// <summary>The newest key's age in ms, then the keys.</summary>
    public byte[] Export()
    {
        lock (_changing)
        {
            return [.. BitConverter.GetBytes(Environment.TickCount64 - _since), .. _keys.SelectMany(k => k)];
        }
    }

    /// <summary>A context's tickets are sealed with the keys that stand in its notes.</summary>
    internal static void Use(nint context) => _ = SSL_CTX_set_tlsext_ticket_key_evp_cb(
        context, (nint)(delegate* unmanaged<nint, byte*, byte*, nint, nint, int, int>)&OnTicket);

    /// <summary>The key that seals now.</summary>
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

    /// <summary>OpenSSL makes a ticket, or has one that a client brought.</summary>
    [UnmanagedCallersOnly]
    private static int OnTicket(nint ssl, byte* name, byte* vector, nint cipher, nint hash, int makes)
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
