using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Tls;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Tls;

/// <summary>
/// A link's TLS layer. What it receives is decrypted at once. Records that did not fit into the reader's buffer or into
/// the socket are kept here. Both are rare, and an idle link holds nothing. Each call leaves the thread's shared TLS
/// buffers empty, because the next connection would take leftover bytes for its own.
/// </summary>
internal sealed unsafe class TlsChannel(TlsConnection tls, TlsShard shard, IUnderlyingSocket below) : IChannel
{
    /// <summary>The most plaintext bytes that are encrypted before a send.</summary>
    private const int Portion = 65536;

    /// <summary>
    /// The limit in bytes for records received in a row without any plaintext, and for our records that the peer leaves
    /// unread. More is a flood, for example of renegotiations, each of which is refused with an alert.
    /// </summary>
    private const int MaxRecords = 4 * Portion;

    private readonly TlsConnection _tls = tls;
    private readonly TlsShard _shard = shard;
    private IUnderlyingSocket _below = below;
    private PendingBytes _unread;
    private PendingBytes _unsent;

    /// <summary>
    /// Whether the caller's last byte is already among the unsent records. The caller was told that this byte was not
    /// sent, so that it calls again when the socket is writable.
    /// </summary>
    private bool _holdsOne;

    /// <summary>OpenSSL may have bytes of a record that the last reader had no room for.</summary>
    private bool _isPartlyRead;

    /// <summary>Whether the last read from the socket returned less than was asked for.</summary>
    private bool _isEmpty;
    private bool _hasSent;
    private bool _hasReceived;
    private bool _isAgreed;
    private bool _isOpen;
    private bool _isOver;
    private bool _isBroken;

    /// <summary>A byte queue in native memory of its own.</summary>
    private struct PendingBytes
    {
        private byte* _block;
        private int _at;

        public int Length { get; private set; }

        public readonly byte* Start => _block + _at;

        public void Append(ReadOnlySpan<byte> bytes) => Join(new ReadOnlySpan<byte>(Start, Length), bytes);

        /// <summary>Inserts bytes at the front.</summary>
        public void PutBack(ReadOnlySpan<byte> bytes) => Join(bytes, new ReadOnlySpan<byte>(Start, Length));

        private void Join(ReadOnlySpan<byte> first, ReadOnlySpan<byte> then)
        {
            int all = first.Length + then.Length;
            if (all == Length)
            {
                return;
            }

            var block = (byte*)NativeMemory.Alloc((nuint)all);
            first.CopyTo(new Span<byte>(block, first.Length));
            then.CopyTo(new Span<byte>(block + first.Length, then.Length));
            Drop();
            _block = block;
            Length = all;
        }

        public void Skip(int count)
        {
            _at += count;
            Length -= count;
            if (Length == 0)
            {
                Drop();
            }
        }

        public void Drop()
        {
            NativeMemory.Free(_block);
            this = default;
        }
    }

    /// <inheritdoc/>
    public TlsConnection Tls => _tls;

    /// <summary>Whether the ClientHello is kept (tune.ssl.capture-buffer-size).</summary>
    public bool KeepsHello { get; init; }

    /// <summary>
    /// Receives the session that the next connection to the server may resume. It is called at the server's first
    /// bytes, which TLS 1.3's tickets usually precede, and at the close.
    /// </summary>
    public Action<TlsSession>? Leave { get; init; }

    /// <summary>Called at the close if the connection failed before the server's first bytes.</summary>
    public Action? Rejected { get; init; }

    /// <inheritdoc/>
    public bool MaySplice => false;

    /// <inheritdoc/>
    public string? Protocol => _tls.Protocol;

    /// <inheritdoc/>
    public bool HasMore => _isPartlyRead || _unread.Length > 0 || _isOver || _isBroken;

    /// <inheritdoc/>
    public ConnectionError Failure { get; private set; }

    /// <inheritdoc/>
    public bool IsFlooded { get; private set; }

    /// <inheritdoc/>
    public bool HidesPeersClose { get; private set; }

    /// <summary>The pool that the channel returns to when it is closed, or null if it is not reused.</summary>
    public Stack<TlsChannel>? Pool { get; init; }

    /// <summary>Reuses a closed channel for a new client.</summary>
    public void Reopen(ListenerTlsContext entrance, IUnderlyingSocket socket)
    {
        _ = entrance.Open(_shard, closed: _tls);
        _below = socket;
        Failure = ConnectionError.None;
        IsFlooded = false;
        _holdsOne = _isPartlyRead = _isEmpty = _hasSent = _hasReceived = false;
        _isAgreed = _isOpen = _isOver = _isBroken = HidesPeersClose = false;
    }

    /// <summary>Supplies the bytes that were received before the channel existed.</summary>
    public void Begin(ReadOnlySpan<byte> first) => _unread.PutBack(first);

    /// <inheritdoc/>
    public nint Open()
    {
        if (!SendRest(more: false, out nint result))
        {
            return result == -EAGAIN ? result : Fail(ConnectionError.TlsError);
        }

        while (!_isAgreed)
        {
            // A TLS client sends first, and has nothing to read before that.
            result = !_hasSent && _tls.IsClient ? 1 : Fill(TlsShard.InSize);
            _hasSent = true;
            if (result <= 0)
            {
                if (result == -EAGAIN)
                {
                    return result;
                }

                return Fail(result == 0 ? ConnectionError.TlsAbort : ConnectionError.TlsError);
            }

            if (KeepsHello)
            {
                _tls.KeepHello(_shard.Unread);
            }

            var state = _tls.Handshake();
            if (!Send(more: false))
            {
                return Fail(ConnectionError.TlsError);
            }

            if (state == HandshakeState.Failed)
            {
                return Fail(Reason());
            }

            _isAgreed = state == HandshakeState.Done;
            if (!_isAgreed && _isEmpty)
            {
                return -EAGAIN;
            }
        }

        if (!_isOpen)
        {
            _unread.PutBack(_shard.TakeUnread());
            _isOpen = true;
        }

        // The peer waits for the rest of our handshake messages.
        return _unsent.Length > 0 ? -EAGAIN : 0;
    }

    /// <inheritdoc/>
    public nint Receive(byte* into, nint length)
    {
        if (_isOver || _isBroken)
        {
            return _isOver ? 0 : -ECONNRESET;
        }

        nint got = 0, records = 0, result = 1;
        _isEmpty = false;
        for (bool reads = _isPartlyRead; got < length; reads = true)
        {
            int n = reads ? _tls.Read(into + got, (int)(length - got)) : -1;
            if (n > 0)
            {
                got += n;
                continue;
            }

            if (n != -1)
            {
                _isOver = n == 0;
                _isBroken = n != 0;
                IsFlooded = _tls.IsFlooded;
                result = n == 0 ? 0 : -ECONNRESET;
                break;
            }

            nint room = length - got;
            if ((got == 0 && records >= MaxRecords) || _unsent.Length >= MaxRecords)
            {
                _isBroken = true;
                IsFlooded = true;
                result = -ECONNRESET;
                break;
            }

            if (_isEmpty || (got > 0 && (room < 2 * TlsShard.MaxRecord || records >= 2 * length)))
            {
                // Stop if the socket is empty, the next record might not fit, or other connections should get their
                // turn.
                result = -EAGAIN;
                break;
            }

            result = Fill((int)Math.Clamp(room - TlsShard.MaxRecord, TlsShard.MaxRecord, TlsShard.InSize));
            if (result <= 0)
            {
                break;
            }

            records += result;
        }

        _isPartlyRead = got == length;
        _unread.PutBack(_shard.TakeUnread());
        HidesPeersClose |= _isBroken || !_shard.Out.IsEmpty;
        _ = Send(more: false);
        if (got > 0 && !_hasReceived)
        {
            _hasReceived = true;
            LeaveSession();
        }

        return got > 0 ? got : result;
    }

    /// <inheritdoc/>
    public nint Send(byte* data, nint length, bool more)
    {
        if (_isBroken)
        {
            return -EPIPE;
        }

        if (!SendRest(more, out nint result))
        {
            return result;
        }

        nint taken = _holdsOne ? 1 : 0;
        _holdsOne = HidesPeersClose = false;
        while (taken < length)
        {
            int portion = (int)Math.Min(Portion, length - taken);
            if (!_tls.Write(data + taken, portion) || !Send(more || taken + portion < length))
            {
                _isBroken = true;
                return -EPIPE;
            }

            taken += portion;
            if (_unsent.Length > 0)
            {
                _holdsOne = true;
                return taken > 1 ? taken - 1 : -EAGAIN;
            }
        }

        return taken;
    }

    /// <inheritdoc/>
    public void End()
    {
        SendCloseNotify();
        _below.End();
    }

    /// <inheritdoc/>
    public void Close()
    {
        // If the channel were added to the pool twice, it would serve two clients.
        if (_tls.IsClosed)
        {
            return;
        }

        if (_isBroken && !_hasReceived)
        {
            Rejected?.Invoke();
        }

        LeaveSession();
        SendCloseNotify();
        _tls.Dispose();
        _unread.Drop();
        _unsent.Drop();
        Pool?.Push(this);
    }

    private void LeaveSession()
    {
        if (_isOpen && !_isBroken && Leave is not null && _tls.Session is { } session)
        {
            Leave(session);
        }
    }

    private void SendCloseNotify()
    {
        if (_isOpen && !_isBroken && _unsent.Length == 0)
        {
            HidesPeersClose = true;
            _tls.End();
            _ = Send(more: true);
        }
    }

    private nint Fail(ConnectionError error)
    {
        Failure = error;
        _isBroken = true;
        _ = _shard.TakeUnread();

        // Unread bytes would make the kernel reset the connection at the close, and the alert would be lost.
        _ = _below.Receive(_shard.In, TlsShard.InSize);
        return -ECONNRESET;
    }

    private ConnectionError Reason()
    {
        if (_tls.IsClient && _tls.IsForAnotherName)
        {
            return ConnectionError.TlsOtherName;
        }

        if (_tls.AuthorityError != 0)
        {
            return ConnectionError.TlsAuthority;
        }

        if (_tls.CertificateError != 0)
        {
            return ConnectionError.TlsCertificate;
        }

        return ConnectionError.TlsHandshake;
    }

    /// <summary>
    /// Fills the shard's input buffer with the kept records, or else from the socket. Returns what recv(2) would.
    /// </summary>
    private nint Fill(int max)
    {
        if (_unread.Length > 0)
        {
            int n = Math.Min(max, _unread.Length);
            new ReadOnlySpan<byte>(_unread.Start, n).CopyTo(new Span<byte>(_shard.In, n));
            _unread.Skip(n);
            _shard.Fill(n);
            _isEmpty = false;
            return n;
        }

        nint result = _below.Receive(_shard.In, max);
        _isEmpty = result < max;
        _shard.Fill((int)Math.Max(0, result));
        return result;
    }

    /// <summary>
    /// Sends the shard's output buffer, and keeps what the socket does not accept. Returns false if the connection
    /// failed.
    /// </summary>
    private bool Send(bool more)
    {
        var records = _shard.Out;
        if (records.IsEmpty)
        {
            return true;
        }

        nint sent = 0;
        if (_unsent.Length == 0)
        {
            fixed (byte* p = records)
            {
                sent = _below.Send(p, records.Length, more);
            }

            if (sent < 0 && sent is not (-EAGAIN or -EINTR))
            {
                _shard.Clear();
                return false;
            }
        }

        _unsent.Append(records[(int)Math.Max(0, sent)..]);
        _shard.Clear();
        return true;
    }

    /// <summary>
    /// Sends the records that the socket did not accept before. Returns false, with the error in
    /// <paramref name="result"/>, if some are left.
    /// </summary>
    private bool SendRest(bool more, out nint result)
    {
        result = 0;
        while (_unsent.Length > 0)
        {
            result = _below.Send(_unsent.Start, _unsent.Length, more);
            if (result <= 0)
            {
                if (result == -EINTR)
                {
                    result = -EAGAIN;
                }

                return false;
            }

            _unsent.Skip((int)result);
        }

        return true;
    }
}
