using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// One TLS connection, as client or server, that belongs to one thread. It has no socket and no buffers: it reads
/// records from the thread's input buffer, and writes its own to the thread's output buffer (<see cref="TlsShard"/>).
/// </summary>
public sealed unsafe class TlsConnection : IDisposable
{
    private static readonly string[] UsualProtocols = ["h2", "http/1.1", "h3"];
    private readonly TlsShard _shard;
    private nint _ssl;
    private PostHandshakeBudget _late;

    /// <summary>It holds a reference, so that no other certificate can get the same address.</summary>
    private (nint Certificate, CertificateInfo? Facts) _peer;

    private TlsConnection(nint ssl, TlsShard shard, bool isClient)
    {
        _shard = shard;
        IsClient = isClient;
        Begin(ssl);
    }

    /// <summary>Initializes the object for a connection. Nothing of its previous connection may remain.</summary>
    private void Begin(nint ssl)
    {
        Generation++;
        _ssl = ssl;
        _late = new();
        Hello = null;
        Secrets = [];
        IsStapled = null;
        Error = 0;
        RefusedCertificate = 0;
        CertificateError = 0;
        AuthorityError = 0;
        AuthorityDepth = 0;
        _ = BIO_up_ref(_shard.Bio);
        OpenSsl.SSL_set_bio(ssl, _shard.Bio, _shard.Bio);
    }

    /// <summary>Rules may read several fields in each request, and parsing the certificate is slow.</summary>
    internal CertificateInfo? FactsOfPeer(nint certificate)
    {
        if (_peer.Certificate != certificate)
        {
            ForgetPeer();
            var facts = TlsCertificate.FactsOf(certificate);
            _ = X509_up_ref(certificate);
            _peer = (certificate, facts);
        }

        return _peer.Facts;
    }

    private void ForgetPeer()
    {
        OpenSsl.X509_free(_peer.Certificate);
        _peer = default;
    }

    /// <summary>Changes when the object is reused. Whoever keeps it beyond its close must compare this.</summary>
    public int Generation { get; private set; }

    /// <summary>Whether we are the client of this connection.</summary>
    public bool IsClient { get; }

    /// <summary>Whether the connection has been disposed, so that its details can no longer be read.</summary>
    public bool IsClosed => _ssl == 0;

    /// <summary>OpenSSL's error code for the last failure, or 0 if nothing failed.</summary>
    public ulong Error { get; private set; }

    /// <summary>
    /// The peer's certificate if it was rejected, for the error log. OpenSSL keeps only a certificate that it has
    /// accepted.
    /// </summary>
    internal nint RefusedCertificate { get; private set; }

    /// <summary>The first error in the verification of the peer's certificate, or 0 if there was none.</summary>
    public int CertificateError { get; private set; }

    /// <summary>The first error in the verification of the CA certificates, and its depth in the chain.</summary>
    public int AuthorityError { get; private set; }

    /// <inheritdoc cref="AuthorityError"/>
    public int AuthorityDepth { get; private set; }

    /// <summary>The protocol that was negotiated by ALPN, or null if there is none.</summary>
    public string? Protocol
    {
        get
        {
            byte* name;
            uint length;
            SSL_get0_alpn_selected(_ssl, &name, &length);
            var chosen = new ReadOnlySpan<byte>(name, (int)length);
            foreach (string usual in UsualProtocols)
            {
                if (Ascii.Equals(chosen, usual))
                {
                    return usual;
                }
            }

            return length == 0 ? null : Encoding.Latin1.GetString(chosen);
        }
    }

    /// <summary>The ClientHello with its record header, or null if it is not captured.</summary>
    public byte[]? Hello { get; private set; }

    /// <summary>
    /// The lines of the key log, each with a label first and the secret last. It is empty unless the settings enable
    /// key logging.
    /// </summary>
    public IReadOnlyList<string> Secrets { get; internal set; } = [];

    /// <summary>The key log lines of the handshake that is in progress on this thread.</summary>
    [ThreadStatic]
    private static List<string>? _keyLogLines;

    /// <summary>
    /// Captures the ClientHello from records that are about to be read, until its record is complete.
    /// </summary>
    public void KeepHello(ReadOnlySpan<byte> records)
    {
        const int Head = 5;
        byte[] before = Hello ?? [];
        byte[] all = [.. before, .. records];
        int whole = all.Length < Head ? Head : Head + ((all[3] << 8) | all[4]);
        if (before.Length == 0 || before.Length < whole)
        {
            Hello = all.Length > whole ? all[..whole] : all;
        }
    }

    [UnmanagedCallersOnly]
    internal static void OnSecret(nint ssl, byte* line) =>
        _keyLogLines?.Add(Marshal.PtrToStringUTF8((nint)line) ?? "");

    /// <summary>
    /// Whether an OCSP response was sent. It is null if the client did not ask, or the certificate has none.
    /// </summary>
    public bool? IsStapled { get; private set; }

    /// <summary>The SSL pointer, for <see cref="TlsConnectionInfo"/>. It throws if the connection is closed.</summary>
    internal nint Pointer
    {
        get
        {
            if (_ssl == 0)
            {
                throw new ObjectDisposedException(nameof(TlsConnection));
            }

            return _ssl;
        }
    }

    /// <summary>
    /// Starts the server side of a client's connection, reusing <paramref name="closed"/> if it is given.
    /// </summary>
    internal static TlsConnection Accept(TlsServerContext context, TlsShard shard, TlsConnection? closed)
    {
        nint ssl = OpenSsl.SSL_new(context.Pointer);
        GC.KeepAlive(context);
        SSL_set_accept_state(ssl);
        closed?.Begin(ssl);
        return closed ?? new TlsConnection(ssl, shard, isClient: false);
    }

    /// <summary>Starts a connection to a server.</summary>
    /// <param name="context">Its settings.</param>
    /// <param name="shard">The thread's record buffers.</param>
    /// <param name="serverName">The SNI name, or null to send none.</param>
    /// <param name="verifyName">
    /// The name that the certificate must match if the context verifies, or null to accept any name.
    /// </param>
    /// <param name="protocols">The ALPN list in wire format. If it is empty, none is offered.</param>
    /// <param name="earlier">The session of an earlier connection to the same server, to be resumed.</param>
    public static TlsConnection Connect(
        TlsClientContext context, TlsShard shard, string? serverName, string? verifyName,
        ReadOnlySpan<byte> protocols, TlsSession? earlier)
    {
        nint ssl = context.Begin(serverName, verifyName, protocols);
        if (earlier is { IsInvalid: false })
        {
            _ = SSL_set_session(ssl, earlier.Pointer);
        }

        return new TlsConnection(ssl, shard, isClient: true);
    }

    /// <summary>
    /// A session that the next connection can resume, or null if there is none or no ticket has arrived yet.
    /// </summary>
    public TlsSession? Session => TlsSession.CopyOf(SSL_get_session(Pointer));

    /// <summary>Whether the handshake failed because the certificate is for another name.</summary>
    public bool IsForAnotherName => OpenSsl.SSL_get_verify_result(Pointer) == OpenSsl.HostNameMismatch;

    /// <summary>Continues the handshake.</summary>
    public HandshakeState Handshake()
    {
        var notes = _shard.Notes;
        notes->CertificateError = 0;
        notes->AuthorityError = 0;
        notes->AuthorityDepth = 0;

        // Only a thread that runs a handshake here collects secrets, and it must not keep those of an earlier call.
        (_keyLogLines ??= []).Clear();
        int result = OpenSsl.SSL_do_handshake(_ssl);
        IsStapled = OcspResponse.TakeResult() ?? IsStapled;
        if (_keyLogLines is { Count: > 0 } newLines)
        {
            Secrets = [.. Secrets, .. newLines];
            newLines.Clear();
        }

        if (notes->Refused != 0)
        {
            RefusedCertificate = notes->Refused;
            notes->Refused = 0;
        }

        if (notes->CertificateError != 0 || notes->AuthorityError != 0)
        {
            CertificateError = notes->CertificateError;
            AuthorityError = notes->AuthorityError;
            AuthorityDepth = notes->AuthorityDepth;
        }

        if (result != 1)
        {
            if (TakeError(result) == OpenSsl.ErrorWantRead)
            {
                return HandshakeState.Waiting;
            }

            return HandshakeState.Failed;
        }

        PostHandshakeBudget.Watch(_ssl);
        return HandshakeState.Done;
    }

    /// <summary>
    /// Reads plaintext. Returns the number of bytes, 0 if the peer closed the session, -1 if more records are needed,
    /// or -2 after an alert, a bad record or a flood of handshake messages.
    /// </summary>
    public int Read(byte* into, int length)
    {
        TlsLibrary.ClearErrors();
        _late.Lend(_shard.Notes);
        int count = OpenSsl.SSL_read(_ssl, into, length);
        if (count <= 0)
        {
            count = TakeError(count) switch { OpenSsl.ErrorWantRead => -1, OpenSsl.ErrorZeroReturn => 0, _ => -2 };
        }

        return _late.TakeBack(_shard.Notes) ? count : -2;
    }

    /// <summary>Whether a read has failed because the peer sent too many key updates or tickets.</summary>
    public bool IsFlooded => _late.IsExceeded;

    /// <summary>Encrypts all the data into records. Returns false if the session is broken.</summary>
    public bool Write(byte* data, int length)
    {
        // Our own messages do not count as a flood, whatever budget the previous connection left in the shared buffers.
        _shard.Notes->MessagesLeft = int.MaxValue;
        while (length > 0)
        {
            int count = OpenSsl.SSL_write(_ssl, data, length);
            if (count <= 0)
            {
                _ = TakeError(count);
                return false;
            }

            data += count;
            length -= count;
        }

        return true;
    }

    /// <summary>Writes a close_notify alert.</summary>
    public void End()
    {
        _ = SSL_shutdown(_ssl);
        OpenSsl.ERR_clear_error();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_ssl != 0)
        {
            OpenSsl.SSL_free(_ssl);
            OpenSsl.X509_free(RefusedCertificate);
            ForgetPeer();
            RefusedCertificate = 0;
            _ssl = 0;
            Hello = null;
            Secrets = [];
        }
    }

    /// <summary>
    /// Returns SSL_get_error for a result, and clears the error queue. The queue belongs to the thread, and the next
    /// connection must not find this one's errors.
    /// </summary>
    private int TakeError(int result)
    {
        int meaning = OpenSsl.SSL_get_error(_ssl, result);
        if (meaning == OpenSsl.ErrorWantRead)
        {
            // OpenSSL returns this only if the error queue is empty, so there is nothing to clear.
            return meaning;
        }

        if (meaning != OpenSsl.ErrorZeroReturn)
        {
            Error = ERR_peek_error();
        }

        OpenSsl.ERR_clear_error();
        return meaning;
    }
}
