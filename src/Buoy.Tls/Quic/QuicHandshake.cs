using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Ngtcp2;
using static Buoy.Linux.Crypto.OpenSslQuic;
using static Buoy.Tls.Quic.PacketCipher;

namespace Buoy.Tls.Quic;

/// <summary>
/// Implements RFC 9001 on an OpenSSL without QUIC support, by running an ordinary TLS 1.3 handshake. The key log
/// provides the secrets, the message callback provides what OpenSSL sends, and the client's messages are wrapped into
/// TLS records for OpenSSL.
/// </summary>
/// <param name="quic">The connection in ngtcp2.</param>
/// <param name="keepsHello">Whether the ClientHello is captured for rules and logs.</param>
public sealed unsafe class QuicHandshake(nint quic, ListenerTlsContext entrance, TlsShard trays, bool keepsHello)
    : IDisposable
{
    /// <summary>
    /// The most that a client can make us buffer before its address is validated. It also fits into one record.
    /// </summary>
    private const int MaxHello = 16384;

    private const int InitialLevel = 0, HandshakeLevel = 1, ApplicationLevel = 2;
    private const byte AlertRecord = 21, HandshakeRecord = 22, EncryptedRecord = 23, RecordHead = 5;
    private const int UnexpectedMessage = 10, HandshakeFailure = 40, InternalError = 80, MissingExtension = 109,
        NoProtocol = 120;

    [ThreadStatic]
    private static QuicHandshake? _current;

    [ThreadStatic]
    private static byte[]? _parameters;

    private PacketCipher? _cipher;
    private PacketKeys _recordKeys;
    private List<byte>? _hello = keepsHello ? [] : null;
    private int _records, _helloLength;
    private bool _hasParameters;

    /// <summary>The TLS connection. It is null until a packet could be decrypted.</summary>
    public TlsConnection? Tls { get; private set; }

    public bool IsDone { get; private set; }

    /// <summary>
    /// Whether the client has used keys from our first flight, which proves that it receives packets at its address.
    /// </summary>
    public bool ProvesAddress => _records > 0;

    /// <summary>The TLS alert that closes the connection, or 0 if there is none.</summary>
    public int Alert { get; private set; }

    /// <summary>
    /// Installs the QUIC callbacks in a context. Every context of a QUIC bind needs them, since SNI changes the
    /// context.
    /// </summary>
    internal static void Prepare(nint context, bool keepsSecrets)
    {
        const uint TransportParameters = 57, InHelloAndEncryptedExtensions = 0x80 | 0x400, MiddleboxMode = 1 << 20;
        _ = SSL_CTX_clear_options(context, MiddleboxMode);
        delegate* unmanaged<nint, nint, void> use = &OnSecret, keep = &OnKeptSecret;
        OpenSslRecords.SSL_CTX_set_keylog_callback(context, (nint)(keepsSecrets ? keep : use));
        SSL_CTX_set_msg_callback(context, (delegate* unmanaged<int, int, int, byte*, nint, void>)&OnMessage);
        _ = SSL_CTX_add_custom_ext(
            context, TransportParameters, InHelloAndEncryptedExtensions,
            (delegate* unmanaged<nint, uint, uint, byte**, nint*, int>)&WriteParameters, 0, 0,
            (delegate* unmanaged<nint, uint, uint, byte*, nint, int>)&ReadParameters, 0);
    }

    /// <summary>Installs the keys of Initial packets.</summary>
    public bool Begin(ReadOnlySpan<byte> id)
    {
        PacketKeys rx = InitialKeys(id, sending: false), tx = InitialKeys(id, sending: true);
        var cryptoContext = Initial.CryptoContext;
        ngtcp2_conn_set_initial_crypto_ctx(quic, &cryptoContext);
        if (ngtcp2_conn_install_initial_key(quic, &rx.Aead, rx.Iv, &rx.Mask, &tx.Aead, tx.Iv, &tx.Mask, IvLength) == 0)
        {
            return true;
        }

        rx.Free();
        tx.Free();
        return false;
    }

    /// <summary>Processes the bytes of CRYPTO frames. Returns false if the handshake has failed.</summary>
    public bool Read(int level, ReadOnlySpan<byte> data)
    {
        Tls ??= entrance.Open(trays);
        _parameters ??= GC.AllocateArray<byte>(512, pinned: true);
        if (level == InitialLevel)
        {
            _helloLength += data.Length;
        }

        while (!data.IsEmpty && Alert == 0)
        {
            // A client sends nothing after its Finished: QUIC has its own key update.
            if (IsDone || level != (_recordKeys.Aead == 0 ? InitialLevel : HandshakeLevel)
                || _helloLength > MaxHello)
            {
                Fail(UnexpectedMessage);
                break;
            }

            var piece = data[..Math.Min(data.Length, MaxHello)];
            data = data[piece.Length..];
            KeepHello(piece);
            trays.Fill(Wrap(piece, encrypts: level == HandshakeLevel));
            Step();
        }

        return Alert == 0;
    }

    private void Step()
    {
        _current = this;
        TlsLibrary.ClearErrors();
        var state = Tls!.Handshake();
        _current = null;
        trays.Fill(0);
        trays.Clear();
        if (state == HandshakeState.Failed)
        {
            Fail(HandshakeFailure);
        }
        else if (state == HandshakeState.Done && Alert == 0)
        {
            // No close_notify will come. Without one OpenSSL would drop the session from its cache.
            const int BothWays = 3;
            SSL_set_shutdown(Tls.Pointer, BothWays);
            ngtcp2_conn_tls_handshake_completed(quic);
            IsDone = true;
            _recordKeys.Free();
            _recordKeys = default;
        }
    }

    private void KeepHello(ReadOnlySpan<byte> piece)
    {
        _hello?.AddRange(piece);
        if (_hello is [_, _, var high, var low, ..] && _hello.Count >= 4 + ((high << 8) | low))
        {
            Tls!.KeepHello([HandshakeRecord, 3, 1, (byte)(_hello.Count >> 8), (byte)_hello.Count, .. _hello]);
            _hello = null;
        }
    }

    /// <summary>Writes a record into the shard's input buffer (RFC 8446, 5). Returns its length.</summary>
    private int Wrap(ReadOnlySpan<byte> piece, bool encrypts)
    {
        int length = piece.Length + (encrypts ? 1 + TagLength : 0);
        byte* head = trays.In, body = head + RecordHead;
        head[0] = encrypts ? EncryptedRecord : HandshakeRecord;
        head[1] = 3;
        head[2] = 3;
        head[3] = (byte)(length >> 8);
        head[4] = (byte)length;
        piece.CopyTo(new(body, piece.Length));
        if (encrypts)
        {
            var keys = _recordKeys;
            *(int*)(keys.Iv + IvLength - sizeof(int)) ^= System.Net.IPAddress.HostToNetworkOrder(_records++);
            body[piece.Length] = HandshakeRecord;

            // The result can be ignored: if the encryption fails, OpenSSL rejects the record.
            _ = Encrypt(keys.Aead, body, body, piece.Length + 1, keys.Iv, head, RecordHead);
        }

        return RecordHead + length;
    }

    private void Fail(int alert)
    {
        if (Alert == 0)
        {
            Alert = alert;
        }
    }

    [UnmanagedCallersOnly]
    private static void OnSecret(nint ssl, nint line) => _current?.TakeSecret(line, keeps: false);

    [UnmanagedCallersOnly]
    private static void OnKeptSecret(nint ssl, nint line) => _current?.TakeSecret(line, keeps: true);

    private void TakeSecret(nint text, bool keeps)
    {
        try
        {
            string line = Marshal.PtrToStringUTF8(text)!;
            if (keeps)
            {
                Tls!.Secrets = [.. Tls.Secrets, line];
            }

            bool early = line.Contains("_HANDSHAKE_TRAFFIC_SECRET ", StringComparison.Ordinal);
            if ((early || line.Contains("_TRAFFIC_SECRET_0 ", StringComparison.Ordinal)) && ChooseCipher())
            {
                Install(Convert.FromHexString(line.AsSpan(line.LastIndexOf(' ') + 1)), early, sending: line[0] == 'S');
            }
        }
        catch (Exception)
        {
            // An exception must not unwind through OpenSSL's stack frames.
            Fail(InternalError);
        }
    }

    /// <summary>
    /// Selects the packet cipher once the ClientHello has been read, and returns false if the handshake has failed.
    /// Installing keys without the client's transport parameters would fail an assertion in ngtcp2.
    /// </summary>
    private bool ChooseCipher()
    {
        if (_cipher is null)
        {
            _cipher = Of(SSL_CIPHER_get_protocol_id(SSL_get_pending_cipher(Tls!.Pointer)));
            if (!_hasParameters)
            {
                Fail(MissingExtension);
            }
            else if (Tls.Protocol is null)
            {
                Fail(NoProtocol);
            }
            else if (_cipher is null)
            {
                Fail(HandshakeFailure);
            }

            if (_cipher is { CryptoContext: var cryptoContext })
            {
                ngtcp2_conn_set_crypto_ctx(quic, &cryptoContext);
            }
        }

        return Alert == 0;
    }

    private void Install(byte[] secret, bool ofHandshake, bool sending)
    {
        var k = _cipher!.Derive(secret, sending);
        fixed (byte* p = secret)
        {
            int error = (ofHandshake, sending) switch
            {
                (true, true) => ngtcp2_conn_install_tx_handshake_key(quic, &k.Aead, k.Iv, IvLength, &k.Mask),
                (true, false) => ngtcp2_conn_install_rx_handshake_key(quic, &k.Aead, k.Iv, IvLength, &k.Mask),
                (false, true) => ngtcp2_conn_install_tx_key(quic, p, secret.Length, &k.Aead, k.Iv, IvLength, &k.Mask),
                _ => ngtcp2_conn_install_rx_key(quic, p, secret.Length, &k.Aead, k.Iv, IvLength, &k.Mask),
            };
            Fail(error == 0 ? 0 : InternalError);
        }

        if (ofHandshake && !sending)
        {
            _recordKeys = _cipher.DeriveAead(secret, sending: true, ofRecords: true);
        }
    }

    /// <summary>The next generation of one direction's secret and keys (RFC 9001, 6).</summary>
    public void UpdateKey(ReadOnlySpan<byte> secret, byte* next, nint* aead, byte* iv, bool sending)
    {
        _cipher!.Expand(secret, "quic ku"u8, new(next, secret.Length));
        var keys = _cipher.DeriveAead(new(next, secret.Length), sending);
        *aead = keys.Aead;
        Buffer.MemoryCopy(keys.Iv, iv, IvLength, IvLength);
    }

    [UnmanagedCallersOnly]
    private static void OnMessage(int sending, int version, int record, byte* message, nint length)
    {
        const byte ServerHello = 2, Ticket = 4;
        if (sending == 0 || _current is not { Alert: 0 } me)
        {
            return;
        }

        if (record == HandshakeRecord)
        {
            int level = *message switch
            {
                ServerHello => InitialLevel,
                Ticket => ApplicationLevel,
                _ => HandshakeLevel,
            };
            me.Fail(ngtcp2_conn_submit_crypto_data(me.Quic, level, message, length) == 0 ? 0 : InternalError);
        }
        else if (record == AlertRecord)
        {
            me.Fail(message[1]);
        }
    }

    private nint Quic => quic;

    [UnmanagedCallersOnly]
    private static int WriteParameters(nint ssl, uint type, uint message, byte** data, nint* length)
    {
        *data = (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(_parameters!, 0);
        *length = _current!.Alert != 0
            ? 0
            : ngtcp2_conn_encode_local_transport_params(_current.Quic, *data, _parameters!.Length);
        return *length > 0 ? 1 : -1;
    }

    [UnmanagedCallersOnly]
    private static int ReadParameters(nint ssl, uint type, uint message, byte* data, nint length)
    {
        // After a HelloRetryRequest the parameters arrive a second time.
        var me = _current!;
        me._hasParameters = me._hasParameters
            || ngtcp2_conn_decode_and_set_remote_transport_params(me.Quic, data, length) == 0;
        me.HasBadParameters = !me._hasParameters;
        me.Fail(me.HasBadParameters ? HandshakeFailure : 0);
        return 1;
    }

    /// <summary>
    /// Whether the client's transport parameters were invalid. QUIC has its own error code for this failure.
    /// </summary>
    public bool HasBadParameters { get; private set; }

    /// <inheritdoc/>
    public void Dispose()
    {
        _recordKeys.Free();
        _recordKeys = default;
        Tls?.Dispose();
    }
}
