using System.Text;
using Buoy.Linux;

namespace Buoy.Tls;

/// <summary>How far a handshake is.</summary>
public enum HandshakeState
{
    /// <summary>Records must come from the server.</summary>
    Waiting,
    Done,
    Failed,
}

/// <summary>
/// The client's side of one TLS connection. It has no socket: records that arrived are put in, records to send are
/// taken out, and the owner's event loop moves them.
/// <code>
///   socket ─▶ Put ─▶ Handshake, Read ─▶ clear bytes
///   socket ◀─ Take ◀─ Handshake, Write ◀─ clear bytes
/// </code>
/// After each call of Handshake, Read and Write there may be something to take.
/// </summary>
public sealed unsafe class TlsClientSession : IDisposable
{
    private readonly nint _received, _toSend;
    private nint _ssl;

    /// <summary>Begins a session.</summary>
    /// <param name="context">Its settings.</param>
    /// <param name="serverName">SNI; null = none is sent.</param>
    /// <param name="verifyName">What the certificate must be for, where the context verifies; null = any name.</param>
    /// <param name="protocols">ALPN as the wire has it: each name behind its length. Empty = none is offered.</param>
    public TlsClientSession(
        TlsClientContext context, string? serverName, string? verifyName, ReadOnlySpan<byte> protocols)
    {
        _ssl = context.Begin(serverName, verifyName, protocols);
        _received = OpenSsl.BIO_new(OpenSsl.BIO_s_mem());
        _toSend = OpenSsl.BIO_new(OpenSsl.BIO_s_mem());
        OpenSsl.SSL_set_bio(_ssl, _received, _toSend);
    }

    /// <summary>The handshake failed because the certificate is for another name.</summary>
    public bool IsForAnotherName => OpenSsl.SSL_get_verify_result(_ssl) == OpenSsl.HostNameMismatch;

    /// <summary>What both ends agreed to speak (ALPN); empty = they said nothing of it.</summary>
    public string Protocol
    {
        get
        {
            byte* name;
            uint length;
            OpenSslRecords.SSL_get0_alpn_selected(_ssl, &name, &length);
            return Encoding.Latin1.GetString(new ReadOnlySpan<byte>(name, (int)length));
        }
    }

    /// <summary>Gives it records that arrived.</summary>
    public void Put(ReadOnlySpan<byte> records)
    {
        fixed (byte* p = records)
        {
            _ = OpenSsl.BIO_write(_received, p, records.Length);
        }
    }

    /// <summary>All that is to be sent.</summary>
    public byte[] Take()
    {
        var records = new byte[(int)OpenSsl.BIO_ctrl_pending(_toSend)];
        fixed (byte* p = records)
        {
            _ = records.Length > 0 ? OpenSsl.BIO_read(_toSend, p, records.Length) : 0;
        }

        return records;
    }

    /// <summary>Goes on with the handshake.</summary>
    public HandshakeState Handshake()
    {
        int result = OpenSsl.SSL_do_handshake(_ssl);
        if (result == 1)
        {
            return HandshakeState.Done;
        }

        if (Error(result) == OpenSsl.ErrorWantRead)
        {
            return HandshakeState.Waiting;
        }

        return HandshakeState.Failed;
    }

    /// <summary>
    /// Clear bytes; 0 = the server ended the session, -1 = more records are needed, -2 = an alert or a bad record.
    /// </summary>
    public int Read(Span<byte> into)
    {
        TlsLibrary.ClearErrors();
        int count;
        fixed (byte* p = into)
        {
            count = OpenSsl.SSL_read(_ssl, p, into.Length);
        }

        if (count > 0)
        {
            return count;
        }

        return Error(count) switch { OpenSsl.ErrorWantRead => -1, OpenSsl.ErrorZeroReturn => 0, _ => -2 };
    }

    /// <summary>Encrypts; false = the session is broken.</summary>
    public bool Write(ReadOnlySpan<byte> data)
    {
        fixed (byte* p = data)
        {
            return data.Length == 0 || OpenSsl.SSL_write(_ssl, p, data.Length) == data.Length || Error(0) < 0;
        }
    }

    /// <summary>Writes close_notify. Call it only after the handshake.</summary>
    public void Shutdown()
    {
        _ = OpenSslRecords.SSL_shutdown(_ssl);
        OpenSsl.ERR_clear_error();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_ssl != 0)
        {
            OpenSsl.SSL_free(_ssl);
            _ssl = 0;
        }
    }

    /// <summary>
    /// What a call's result means. The queue of errors is the thread's: the next session must not find this one's.
    /// </summary>
    private int Error(int result)
    {
        int error = OpenSsl.SSL_get_error(_ssl, result);
        OpenSsl.ERR_clear_error();
        return error;
    }
}
