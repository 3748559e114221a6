namespace Buoy.Tls;

/// <summary>
/// A TLS connection, as client or server, with its own buffers, for the few links outside the data path. It has no
/// socket: the owner passes in the bytes that arrive, and sends <see cref="Records"/>.
/// </summary>
public sealed unsafe class TlsPipe : IDisposable
{
    private readonly TlsShard _trays = new();
    private readonly TlsConnection _connection;
    private bool _ended;

    /// <summary>Begins the handshake of the connection that <paramref name="open"/> makes.</summary>
    public TlsPipe(Func<TlsShard, TlsConnection> open)
    {
        _connection = open(_trays);
        _ = Receive([], []);
    }

    /// <summary>Whether the handshake is complete.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>The records that are waiting to be sent. The owner removes what it has sent.</summary>
    public List<byte> Records { get; } = [];

    /// <summary>
    /// Processes up to <see cref="TlsShard.InSize"/> received bytes, and appends the plaintext to
    /// <paramref name="clear"/>. Returns false if the session is closed or broken.
    /// </summary>
    public bool Receive(ReadOnlySpan<byte> records, List<byte> clear)
    {
        const int Size = 4096, NeedsMore = -1;
        if (_ended)
        {
            return false;
        }

        records.CopyTo(new Span<byte>(_trays.In, TlsShard.InSize));
        _trays.Fill(records.Length);
        var state = IsOpen ? HandshakeState.Done : _connection.Handshake();
        IsOpen = state == HandshakeState.Done;
        byte* buffer = stackalloc byte[Size];
        int count = NeedsMore;
        while (IsOpen && (count = _connection.Read(buffer, Size)) > 0)
        {
            clear.AddRange(new ReadOnlySpan<byte>(buffer, count));
        }

        Collect();
        _ended = state == HandshakeState.Failed || count != NeedsMore;
        return !_ended;
    }

    /// <summary>Encrypts data, once <see cref="IsOpen"/> is true. Returns false if the session is broken.</summary>
    public bool Send(ReadOnlySpan<byte> clear)
    {
        fixed (byte* p = clear)
        {
            bool written = _connection.Write(p, clear.Length);
            Collect();
            return written;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_connection.IsClosed)
        {
            _connection.Dispose();
            _trays.Dispose();
        }
    }

    private void Collect()
    {
        Records.AddRange(_trays.Out);
        _trays.Clear();
    }
}
