using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Buoy.Tls.Quic;
using static Buoy.Linux.Ngtcp2;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// The callbacks for ngtcp2. Trailing arguments that are not needed are not declared. No exception may escape from a
/// callback.
/// </summary>
internal static unsafe class QuicCallbacks
{
    public static readonly void** Table = Make();

    /// <summary>
    /// Set when a packet has been decrypted and authenticated. ngtcp2's result is not enough, because it also reports
    /// success for a packet that it has discarded.
    /// </summary>
    [ThreadStatic]
    public static bool HasDecrypted;

    private static void** Make()
    {
        var table = (void**)NativeMemory.AllocZeroed((nuint)Callback.Count, (nuint)sizeof(void*));
        Set(Callback.ClientInitial, (delegate* unmanaged<nint, Cid*, nint, int>)&OnInitial);
        Set(Callback.CryptoData, (delegate* unmanaged<nint, int, long, byte*, nint, nint, int>)&OnCrypto);
        delegate* unmanaged<byte*, nint, nint*, byte*, nint, byte*, nint, byte*, nint, int> encrypt = &Encrypt,
            decrypt = &Decrypt;
        Set(Callback.Encrypt, encrypt);
        Set(Callback.Decrypt, decrypt);
        Set(Callback.HeaderMask, (delegate* unmanaged<byte*, nint*, nint*, byte*, int>)&Mask);
        Set(Callback.StreamData, (delegate* unmanaged<nint, uint, long, long, byte*, nint, nint, int>)&OnData);
        Set(Callback.Acknowledged, (delegate* unmanaged<nint, long, long, long, nint, int>)&OnAcknowledged);
        Set(Callback.StreamClosed, (delegate* unmanaged<nint, uint, long, long, nint, int>)&OnStreamClosed);
        Set(Callback.StreamReset, (delegate* unmanaged<nint, long, long, long, nint, int>)&OnReset);
        Set(Callback.StreamCredit, (delegate* unmanaged<nint, long, long, nint, int>)&OnCredit);
        Set(Callback.Random, (delegate* unmanaged<byte*, nint, void>)&Random);
        Set(Callback.PathChallenge, (delegate* unmanaged<nint, byte*, int>)&Challenge);
        Set(Callback.NewId, (delegate* unmanaged<nint, Cid*, byte*, nint, nint, int>)&NewId);
        Set(Callback.RemoveId, (delegate* unmanaged<nint, Cid*, nint, int>)&RemoveId);
        Set(Callback.PathValidated, (delegate* unmanaged<nint, uint, Route*, Route*, int, nint, int>)&OnPath);
        Set(Callback.UpdateKey, (delegate* unmanaged<
            nint, byte*, byte*, nint*, byte*, nint*, byte*, byte*, byte*, nint, nint, int>)&UpdateKeys);
        Set(Callback.DeleteAead, (delegate* unmanaged<nint, nint*, void>)&FreeKey);
        Set(Callback.DeleteCipher, (delegate* unmanaged<nint, nint*, void>)&FreeKey);
        return table;

        void Set(Callback which, void* function) => table[(int)which] = function;
    }

    private static QuicConnection Of(nint user) => (QuicConnection)GCHandle.FromIntPtr(user).Target!;

    /// <summary>Runs work that may throw. The arguments are passed along, so that no closure is allocated.</summary>
    private static int Guard<T>(nint user, T arguments, Func<QuicConnection, T, bool> work)
    {
        try
        {
            return work(Of(user), arguments) ? 0 : CallbackFailed;
        }
        catch (Exception e)
        {
            Of(user).Shard.Report(e);
            return CallbackFailed;
        }
    }

    [UnmanagedCallersOnly]
    private static int OnInitial(nint conn, Cid* id, nint user) =>
        Guard(user, ConnectionId.Of(id), static (c, id) => c.Handshake.Begin(id.Bytes));

    [UnmanagedCallersOnly]
    private static int OnCrypto(nint conn, int level, long offset, byte* data, nint length, nint user)
    {
        if (Guard(user, (level, at: (nint)data, length),
            static (c, a) => c.Handshake.Read(a.level, new((byte*)a.at, (int)a.length))) == 0)
        {
            return 0;
        }

        return CryptoFailed;
    }

    [UnmanagedCallersOnly]
    private static int OnData(nint conn, uint flags, long id, long offset, byte* data, nint length, nint user) =>
        Guard(user, (id, at: (nint)data, length, last: (flags & 1) != 0),
            static (c, a) => c.OnData(a.id, new((byte*)a.at, (int)a.length), a.last));

    [UnmanagedCallersOnly]
    private static int OnAcknowledged(nint conn, long id, long offset, long length, nint user) =>
        Guard(user, (id, length), static (c, a) =>
        {
            c.OnAcknowledged(a.id, (int)a.length);
            return true;
        });

    [UnmanagedCallersOnly]
    private static int OnStreamClosed(nint conn, uint flags, long id, long code, nint user) =>
        Guard(user, (id, code: (flags & 1) != 0 ? code : (long?)null), static (c, a) => c.OnStreamClosed(a.id, a.code));

    [UnmanagedCallersOnly]
    private static int OnReset(nint conn, long id, long size, long code, nint user) =>
        Guard(user, (id, code), static (c, a) => c.OnReset(a.id, a.code));

    [UnmanagedCallersOnly]
    private static int OnCredit(nint conn, long id, long limit, nint user) => Guard(user, id, static (c, id) =>
    {
        c.OnCredit(id);
        return true;
    });

    [UnmanagedCallersOnly]
    private static int NewId(nint conn, Cid* id, byte* token, nint length, nint user) =>
        Guard(user, (id: (nint)id, token: (nint)token), static (c, into) =>
        {
            var made = c.Shard.NewId();
            c.AddId(made);
            *(Cid*)into.id = made.ToNative();
            c.Shard.Service.Tokens.WriteResetToken(c.Local, made, new((byte*)into.token, QuicTokens.Length));
            return true;
        });

    [UnmanagedCallersOnly]
    private static int RemoveId(nint conn, Cid* id, nint user) => Guard(user, ConnectionId.Of(id), static (c, id) =>
    {
        c.RemoveId(id);
        return true;
    });

    [UnmanagedCallersOnly]
    private static int OnPath(nint conn, uint flags, Route* route, Route* former, int failure, nint user)
    {
        if (failure == 0)
        {
            Of(user).OnPathProved(route);
        }

        return 0;
    }

    [UnmanagedCallersOnly]
    private static int UpdateKeys(
        nint conn, byte* rx, byte* tx, nint* rxAead, byte* rxIv, nint* txAead, byte* txIv, byte* rxNow, byte* txNow,
        nint length, nint user) => Guard(user, (int)length, (c, size) =>
        {
            c.Handshake.UpdateKey(new(rxNow, size), rx, rxAead, rxIv, sending: false);
            c.Handshake.UpdateKey(new(txNow, size), tx, txAead, txIv, sending: true);
            return true;
        });

    [UnmanagedCallersOnly]
    private static int Encrypt(
        byte* into, nint kind, nint* key, byte* data, nint length, byte* nonce, nint _, byte* head, nint headLength)
    {
        if (PacketCipher.Encrypt(*key, into, data, (int)length, nonce, head, (int)headLength))
        {
            return 0;
        }

        return CallbackFailed;
    }

    [UnmanagedCallersOnly]
    private static int Decrypt(
        byte* into, nint kind, nint* key, byte* data, nint length, byte* nonce, nint _, byte* head, nint headLength)
    {
        bool isAuthentic = PacketCipher.Decrypt(*key, into, data, (int)length, nonce, head, (int)headLength);
        HasDecrypted |= isAuthentic;
        return isAuthentic ? 0 : DecryptFailed;
    }

    [UnmanagedCallersOnly]
    private static int Mask(byte* into, nint* kind, nint* key, byte* sample) =>
        PacketCipher.Mask(*kind, *key, into, sample) ? 0 : CallbackFailed;

    [UnmanagedCallersOnly]
    private static void FreeKey(nint conn, nint* key) => PacketCipher.Free(*key);

    [UnmanagedCallersOnly]
    private static void Random(byte* into, nint length) => RandomNumberGenerator.Fill(new(into, (int)length));

    [UnmanagedCallersOnly]
    private static int Challenge(nint conn, byte* into)
    {
        RandomNumberGenerator.Fill(new(into, 8));
        return 0;
    }
}
