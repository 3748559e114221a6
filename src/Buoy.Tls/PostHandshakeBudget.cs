using System.Runtime.InteropServices;
using static Buoy.Linux.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// How many messages of the handshake protocol a peer may still send behind the handshake: key updates and tickets. A
/// key update costs its sender 27 bytes and us 40 microseconds, and OpenSSL takes any number in one call.
/// </summary>
internal unsafe struct PostHandshakeBudget()
{
    /// <summary>At once; one more is allowed for every <see cref="EveryMs"/>.</summary>
    private const int MaxBurst = 100;
    private const int EveryMs = 20;

    /// <summary>SSL_CB_EXIT: OpenSSL has dealt with a message.</summary>
    private const int Exit = 2;

    private int _left = MaxBurst;
    private long _since;

    public readonly bool IsExceeded => _left < 0;

    /// <summary>The handshake is over.</summary>
    public static void Watch(nint ssl) =>
        SSL_set_info_callback(ssl, (nint)(delegate* unmanaged<nint, int, int, void>)&OnState);

    /// <summary>Before a read.</summary>
    public void Lend(TlsShard.RecordBuffers* trays)
    {
        if (_left < MaxBurst)
        {
            long earned = (Environment.TickCount64 - _since) / EveryMs;
            _left = (int)Math.Min(MaxBurst, _left + earned);
            _since += earned * EveryMs;
        }

        trays->MessagesLeft = _left;
    }

    /// <summary>Behind it. False: there were too many.</summary>
    public bool TakeBack(TlsShard.RecordBuffers* trays)
    {
        if (_left == MaxBurst && trays->MessagesLeft != MaxBurst)
        {
            _since = Environment.TickCount64;
        }

        _left = trays->MessagesLeft;
        return _left >= 0;
    }

    [UnmanagedCallersOnly]
    private static void OnState(nint ssl, int where, int result)
    {
        var trays = (TlsShard.RecordBuffers*)BIO_get_data(SSL_get_rbio(ssl));
        if ((where & Exit) != 0 && --trays->MessagesLeft < 0)
        {
            // OpenSSL returns only when it finds no more records.
            trays->InAt = trays->InEnd;
        }
    }
}
