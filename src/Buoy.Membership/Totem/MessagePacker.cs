using System.Buffers;
using System.Buffers.Binary;

namespace Buoy.Membership.Totem;

/// <summary>
/// Packs application messages into the ring's datagrams: small ones share a datagram, and large ones are fragmented.
/// The contents are a sequence of pieces <c>[kind:1][flags:1][length:2][bytes]</c>, where flag 1 marks the first piece
/// of a message and flag 2 the last. When a new ring is installed, a partly sent message starts again, and only urgent
/// messages (the view's sync records) are sent until <see cref="Open"/> is called.
/// </summary>
public sealed class MessagePacker(int maxContents) : OutgoingQueue
{
    /// <summary>
    /// The maximum size of an application message in bytes, as <see cref="IClusterEngine.TrySend"/> promises.
    /// </summary>
    public const int MaxMessage = 1 << 20;

    /// <summary>
    /// The most bytes that may be queued before the caller must try again later. It holds two of the largest messages
    /// with space to spare.
    /// </summary>
    public const int MaxWaitingBytes = 8 << 20;

    /// <summary>The most messages that may be queued before the caller must try again later.</summary>
    public const int MaxWaitingMessages = 16384;

    internal const int PieceHeader = 4;

    /// <summary>The queued messages, in arrays from the shared pool, so that a burst creates no garbage.</summary>
    private readonly Queue<(byte Kind, byte[] Bytes, int Length)> _ordinary = new();
    private readonly Queue<(byte Kind, byte[] Bytes)> _urgent = new();
    private int _offset;
    private int _maxContents = maxContents;
    private byte[] _datagram = new byte[maxContents];
    private long _waitingBytes;
    private bool _open;

    /// <inheritdoc/>
    public override int Count
    {
        get
        {
            if (!_open || _ordinary.Count == 0)
            {
                return _urgent.Count;
            }

            int ordinaryUnits = 1 + (int)((_waitingBytes - _offset) / Math.Min(_maxContents, TotemLimits.FlowUnit));
            return _urgent.Count + ordinaryUnits;
        }
    }

    /// <summary>The maximum contents of one regular message, in bytes. It is set when the links' MTU changes.</summary>
    public int MaxContents
    {
        get => _maxContents;
        set
        {
            if (value != _maxContents)
            {
                _maxContents = value;
                _datagram = new byte[value];
            }
        }
    }

    /// <summary>Messages that wait, ordinary and urgent.</summary>
    public int Waiting => _ordinary.Count + _urgent.Count;

    /// <summary>Queues a message. Returns false if the queue is full.</summary>
    public bool TryAdd(byte kind, ReadOnlySpan<byte> message)
    {
        if (message.Length > MaxMessage)
        {
            throw new ArgumentException($"a message of {message.Length} bytes is larger than {MaxMessage}",
                nameof(message));
        }

        if (_ordinary.Count >= MaxWaitingMessages || _waitingBytes + message.Length > MaxWaitingBytes)
        {
            return false;
        }

        byte[] bytes = ArrayPool<byte>.Shared.Rent(message.Length);
        message.CopyTo(bytes);
        _ordinary.Enqueue((kind, bytes, message.Length));
        _waitingBytes += message.Length + PieceHeader;
        return true;
    }

    /// <summary>Queues a message that is sent even before <see cref="Open"/>. It must fit into one datagram.</summary>
    public void AddUrgent(byte kind, ReadOnlySpan<byte> message)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(message.Length, _maxContents - PieceHeader);
        _urgent.Enqueue((kind, message.ToArray()));
    }

    /// <summary>Allows ordinary messages to be sent, once the layer above has synchronised.</summary>
    public void Open() => _open = true;

    /// <inheritdoc/>
    public override void OnInstalled()
    {
        _urgent.Clear();
        _open = false;
        _offset = 0;
    }

    /// <inheritdoc/>
    public override bool TryTake(out byte[] contents, out bool safe)
    {
        safe = false;
        contents = [];
        if (_urgent.TryDequeue(out var urgent))
        {
            contents = new byte[PieceHeader + urgent.Bytes.Length];
            WritePiece(contents, urgent.Kind, 3, urgent.Bytes);
            return true;
        }

        if (!_open || _ordinary.Count == 0)
        {
            return false;
        }

        int used = 0;
        Span<byte> buffer = _datagram;
        while (_ordinary.TryPeek(out var next) && used + PieceHeader < _maxContents)
        {
            var (kind, bytes, length) = next;
            int left = length - _offset;
            int room = _maxContents - used - PieceHeader;
            if (left > room && used > 0 && left <= _maxContents - PieceHeader)
            {
                break;
            }

            int take = Math.Min(left, room);
            int firstFlag = _offset == 0 ? 1 : 0;
            int lastFlag = take == left ? 2 : 0;
            byte flags = (byte)(firstFlag | lastFlag);
            used += WritePiece(buffer[used..], kind, flags, bytes.AsSpan(_offset, take));
            if (take < left)
            {
                _offset += take;
                break;
            }

            _offset = 0;
            _waitingBytes -= length + PieceHeader;
            _ordinary.Dequeue();
            ArrayPool<byte>.Shared.Return(bytes);
        }

        contents = buffer[..used].ToArray();
        return true;
    }

    private static int WritePiece(Span<byte> to, byte kind, byte flags, ReadOnlySpan<byte> bytes)
    {
        to[0] = kind;
        to[1] = flags;
        BinaryPrimitives.WriteUInt16LittleEndian(to[2..], (ushort)bytes.Length);
        bytes.CopyTo(to[PieceHeader..]);
        return PieceHeader + bytes.Length;
    }
}
