using System.Text;
using Buoy.Linux.Crypto;

namespace Buoy.Tls;

/// <summary>The progress of a handshake.</summary>
public enum HandshakeState
{
    /// <summary>More records from the peer are needed.</summary>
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
/// After each call of Handshake, Read and Write, <see cref="Take"/> may have records to send.
/// </summary>
public sealed unsafe class TlsClientSession : IDisposable
{
    private readonly nint _received, _toSend;
    private nint _ssl;

    /// <summary>Begins a session.</summary>
    /// <param name="context">Its settings.</param>
    /// <param name="serverName">The SNI name, or null to send none.</param>
    /// <param name="verifyName">
    /// The name that the certificate must match if the context verifies, or null to accept any name.
    /// </param>
    /// <param name="protocols">
    /// The ALPN list in wire format, where each name is preceded by its length. If it is empty, none is offered.
    /// </param>
    public TlsClientSession(
        TlsClientContext context, string? serverName, string? verifyName, ReadOnlySpan<byte> protocols)
    {
        _ssl = context.Begin(serverName, verifyName, protocols);
        _received = OpenSsl.BIO_new(OpenSsl.BIO_s_mem());
        _toSend = OpenSsl.BIO_new(OpenSsl.BIO_s_mem());
        OpenSsl.SSL_set_bio(_ssl, _received, _toSend);
    }

    /// <summary>Whether the handshake failed because the certificate is for another name.</summary>
    public bool IsForAnotherName => OpenSsl.SSL_get_verify_result(_ssl) == OpenSsl.HostNameMismatch;

    /// <summary>The protocol that was negotiated by ALPN, or an empty string if there is none.</summary>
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

    /// <summary>Passes received records to the session.</summary>
    public void Put(ReadOnlySpan<byte> records)
    {
        fixed (byte* p = records)
        {
            _ = OpenSsl.BIO_write(_received, p, records.Length);
        }
    }

    /// <summary>Removes and returns all records that are waiting to be sent.</summary>
    public byte[] Take()
    {
        var records = new byte[(int)OpenSsl.BIO_ctrl_pending(_toSend)];
        fixed (byte* p = records)
        {
            _ = records.Length > 0 ? OpenSsl.BIO_read(_toSend, p, records.Length) : 0;
        }

        return records;
    }

    /// <summary>Continues the handshake.</summary>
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
    /// Reads plaintext. Returns the number of bytes, 0 if the server closed the session, -1 if more records are needed,
    /// or -2 after an alert or a bad record.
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

    /// <summary>The server's certificate, or null if it has sent none.</summary>
    public CertificateInfo? PeerCertificate
    {
        get
        {
            nint certificate = OpenSslRecords.SSL_get1_peer_certificate(_ssl);
            var facts = certificate == 0 ? null : TlsCertificate.FactsOf(certificate);
            OpenSsl.X509_free(certificate);
            return facts;
        }
    }

    /// <summary>Encrypts data. Returns false if the session is broken.</summary>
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
    /// Returns SSL_get_error for a result, and clears the error queue. The queue belongs to the thread, and the next
    /// session must not find this one's errors.
    /// </summary>
    private int Error(int result)
    {
        int error = OpenSsl.SSL_get_error(_ssl, result);
        OpenSsl.ERR_clear_error();
        return error;
    }
}
