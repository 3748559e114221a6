using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux;
using static Buoy.Linux.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>
/// One TLS connection of a thread, of either side. It has no socket and no buffers: it reads the records that stand in
/// the thread's tray, and writes its own into the other (<see cref="TlsShard"/>).
/// </summary>
public sealed unsafe class TlsConnection : IDisposable
{
    private static readonly string[] UsualProtocols = ["h2", "http/1.1", "h3"];
    private readonly TlsShard _shard;
    private nint _ssl;
    private PostHandshakeBudget _late;

    private TlsConnection(nint ssl, TlsShard shard, bool isClient)
    {
        _shard = shard;
        IsClient = isClient;
        Begin(ssl);
    }

    /// <summary>Nothing of the object's previous connection may remain.</summary>
    private void Begin(nint ssl)
    {
        Generation++;
        (_ssl, _late, Hello, Secrets, IsStapled) = (ssl, new(), null, [], null);
        Error = 0;
        RefusedCertificate = 0;
        CertificateError = 0;
        AuthorityError = 0;
        AuthorityDepth = 0;
        _ = BIO_up_ref(_shard.Bio);
        OpenSsl.SSL_set_bio(ssl, _shard.Bio, _shard.Bio);
    }

    /// <summary>Changes when the object is reused. Whoever keeps it beyond its close must compare this.</summary>
    public int Generation { get; private set; }

    /// <summary>We opened it.</summary>
    public bool IsClient { get; }

    /// <summary>Nothing is known of it any more.</summary>
    public bool IsClosed => _ssl == 0;

    /// <summary>What OpenSSL said of the last failure, as its number; 0 = nothing failed.</summary>
    public ulong Error { get; private set; }

    /// <summary>For the error log. OpenSSL keeps only a certificate that it has accepted.</summary>
    internal nint RefusedCertificate { get; private set; }

    /// <summary>The first error in the verification of the peer's certificate; 0 = none.</summary>
    public int CertificateError { get; private set; }

    /// <summary>Likewise of those that signed it, and how far above it that was.</summary>
    public int AuthorityError { get; private set; }

    /// <inheritdoc cref="AuthorityError"/>
    public int AuthorityDepth { get; private set; }

    /// <summary>What both ends agreed to speak; null = nothing.</summary>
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

    /// <summary>The client's first message as its records had it; null = it is not kept.</summary>
    public byte[]? Hello { get; private set; }

    /// <summary>
    /// Lines of a key log, a label first and the secret last; none unless the settings say that they are kept.
    /// </summary>
    public IReadOnlyList<string> Secrets { get; internal set; } = [];

    /// <summary>What the handshake that is under way on this thread has told.</summary>
    [ThreadStatic]
    private static List<string>? _keyLogLines;

    /// <summary>Keeps the first message out of records that are about to be read, as far as it is not whole.</summary>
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

    /// <summary>Was an OCSP response sent? Null: the client did not ask, or the certificate has none.</summary>
    public bool? IsStapled { get; private set; }

    /// <summary>For <see cref="TlsConnectionInfo"/>; the connection must live.</summary>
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

    /// <summary>A client's connection.</summary>
    internal static TlsConnection Accept(TlsServerContext context, TlsShard shard, TlsConnection? closed)
    {
        nint ssl = OpenSsl.SSL_new(context.Pointer);
        GC.KeepAlive(context);
        SSL_set_accept_state(ssl);
        closed?.Begin(ssl);
        return closed ?? new TlsConnection(ssl, shard, isClient: false);
    }

    /// <summary>A connection to a server.</summary>
    /// <param name="context">Its settings.</param>
    /// <param name="shard">The thread's trays.</param>
    /// <param name="serverName">SNI; null = none is sent.</param>
    /// <param name="verifyName">What the certificate must be for, where the context verifies; null = any name.</param>
    /// <param name="protocols">ALPN as the wire has it; empty = none is offered.</param>
    /// <param name="earlier">What a connection to the same server left behind, to go on with its keys.</param>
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

    /// <summary>What the next connection may go on with; null = nothing, or no ticket has come yet.</summary>
    public TlsSession? Session => TlsSession.CopyOf(SSL_get_session(Pointer));

    /// <summary>The handshake failed because the certificate is for another name.</summary>
    public bool IsForAnotherName => OpenSsl.SSL_get_verify_result(Pointer) == OpenSsl.HostNameMismatch;

    /// <summary>Goes on with the handshake.</summary>
    public HandshakeState Handshake()
    {
        var notes = _shard.Notes;
        notes->CertificateError = 0;
        notes->AuthorityError = 0;
        notes->AuthorityDepth = 0;

        // Only a thread that shakes hands here collects secrets, and none of an earlier call's.
        (_keyLogLines ??= []).Clear();
        int result = OpenSsl.SSL_do_handshake(_ssl);
        IsStapled = OcspResponse.TakeResult() ?? IsStapled;
        if (_keyLogLines is { Count: > 0 } told)
        {
            Secrets = [.. Secrets, .. told];
            told.Clear();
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
            if (Why(result) == OpenSsl.ErrorWantRead)
            {
                return HandshakeState.Waiting;
            }

            return HandshakeState.Failed;
        }

        PostHandshakeBudget.Watch(_ssl);
        return HandshakeState.Done;
    }

    /// <summary>
    /// Clear bytes; 0 = the peer ended the session, -1 = more records are needed, -2 = an alert, a bad record or
    /// a flood.
    /// </summary>
    public int Read(byte* into, int length)
    {
        TlsLibrary.ClearErrors();
        _late.Lend(_shard.Notes);
        int count = OpenSsl.SSL_read(_ssl, into, length);
        if (count <= 0)
        {
            count = Why(count) switch { OpenSsl.ErrorWantRead => -1, OpenSsl.ErrorZeroReturn => 0, _ => -2 };
        }

        return _late.TakeBack(_shard.Notes) ? count : -2;
    }

    /// <summary>A read has failed because the peer sent too many key updates or tickets.</summary>
    public bool IsFlooded => _late.IsExceeded;

    /// <summary>Makes records of all of it; false = the session is broken.</summary>
    public bool Write(byte* data, int length)
    {
        // What we say ourselves is no flood, whatever the connection before has left in the tray.
        _shard.Notes->MessagesLeft = int.MaxValue;
        while (length > 0)
        {
            int count = OpenSsl.SSL_write(_ssl, data, length);
            if (count <= 0)
            {
                _ = Why(count);
                return false;
            }

            data += count;
            length -= count;
        }

        return true;
    }

    /// <summary>Tells the peer that nothing more comes.</summary>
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
            RefusedCertificate = 0;
            _ssl = 0;
            Hello = null;
            Secrets = [];
        }
    }

    /// <summary>
    /// What a call's result means. The queue of errors is the thread's: the next connection must not find this one's.
    /// </summary>
    private int Why(int result)
    {
        int meaning = OpenSsl.SSL_get_error(_ssl, result);
        if (meaning == OpenSsl.ErrorWantRead)
        {
            // OpenSSL says so only where the queue is empty.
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
