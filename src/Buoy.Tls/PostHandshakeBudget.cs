using System.Runtime.InteropServices;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// Limits how many handshake messages (key updates and tickets) a peer may send after the handshake. A key update costs
/// its sender 27 bytes and us 40 microseconds, and OpenSSL processes any number of them in one call.
/// </summary>
internal unsafe struct PostHandshakeBudget()
{
    /// <summary>
    /// The number of messages that may come at once. One more is allowed for every <see cref="EveryMs"/>.
    /// </summary>
    private const int MaxBurst = 100;
    private const int EveryMs = 20;

    /// <summary>SSL_CB_EXIT: OpenSSL has dealt with a message.</summary>
    private const int Exit = 2;

    private int _left = MaxBurst;
    private long _since;

    public readonly bool IsExceeded => _left < 0;

    /// <summary>Starts counting a connection's messages. Called when its handshake is complete.</summary>
    public static void Watch(nint ssl) =>
        SSL_set_info_callback(ssl, (nint)(delegate* unmanaged<nint, int, int, void>)&OnState);

    /// <summary>Refills the budget and passes it to the callback. Called before a read.</summary>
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

    /// <summary>Takes the remaining budget back after a read. Returns false if there were too many messages.</summary>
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
            // Discard the remaining input, because OpenSSL returns only when it finds no more records.
            trays->InAt = trays->InEnd;
        }
    }
}
