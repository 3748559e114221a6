using System.Buffers.Binary;

namespace Buoy.Membership.Totem;

/// <summary>Receives a complete message from a sender. The span is valid only during the call.</summary>
public delegate void MessageHandler(uint sender, byte kind, ReadOnlySpan<byte> message);

/// <summary>
/// Reassembles the pieces that <see cref="MessagePacker"/> makes, separately for each sender. A sender's buffer is
/// reused up to a size limit, so that a series of large messages creates no garbage, but one huge message does not hold
/// on to its memory.
/// </summary>
public sealed class MessageAssembler
{
    /// <summary>The largest buffer that is kept for reuse, in bytes.</summary>
    private const int KeptBuffer = 128 << 10;

    private readonly Dictionary<uint, PartialMessage> _partialMessages = [];

    /// <summary>The message of one originator that is not complete.</summary>
    private sealed class PartialMessage
    {
        private byte[] _bytes = [];
        private int _length;

        /// <summary>True once its first piece has arrived.</summary>
        public bool Begun { get; private set; }

        public ReadOnlySpan<byte> Message => _bytes.AsSpan(0, _length);

        public void Begin()
        {
            Begun = true;
            _length = 0;
        }

        /// <summary>Appends a piece. Returns false if the message would exceed the maximum size.</summary>
        public bool TryAdd(ReadOnlySpan<byte> piece)
        {
            if (_length + piece.Length > MessagePacker.MaxMessage)
            {
                return false;
            }

            if (_length + piece.Length > _bytes.Length)
            {
                Array.Resize(ref _bytes, Math.Max(_length + piece.Length, Math.Max(4096, 2 * _bytes.Length)));
            }

            piece.CopyTo(_bytes.AsSpan(_length));
            _length += piece.Length;
            return true;
        }

        public void End()
        {
            Begun = false;
            _length = 0;
            if (_bytes.Length > KeptBuffer)
            {
                _bytes = [];
            }
        }
    }

    /// <summary>Processes the contents of one regular message. Returns false if they are malformed.</summary>
    public bool OnContents(uint sender, ReadOnlySpan<byte> contents, MessageHandler handler)
    {
        while (contents.Length > 0)
        {
            if (contents.Length < MessagePacker.PieceHeader)
            {
                return false;
            }

            byte kind = contents[0];
            byte flags = contents[1];
            int length = BinaryPrimitives.ReadUInt16LittleEndian(contents[2..]);
            contents = contents[MessagePacker.PieceHeader..];
            if (length > contents.Length || flags > 3)
            {
                return false;
            }

            var piece = contents[..length];
            contents = contents[length..];
            if (flags == 3)
            {
                handler(sender, kind, piece);
                continue;
            }

            if (!_partialMessages.TryGetValue(sender, out var half))
            {
                half = new PartialMessage();
                _partialMessages[sender] = half;
            }

            if ((flags & 1) != 0)
            {
                half.Begin();
            }

            if (!half.Begun)
            {
                continue; // This is the rest of a message that began in an earlier configuration.
            }

            if (!half.TryAdd(piece))
            {
                half.End();
                return false;
            }

            if ((flags & 2) != 0)
            {
                handler(sender, kind, half.Message);
                half.End();
            }
        }

        return true;
    }

    /// <summary>Discards incomplete messages at a new regular configuration. Their senders start them again.</summary>
    public void Clear() => _partialMessages.Clear();
}
