using Buoy.Linux.Sockets;

namespace Buoy.Membership.Transport;

/// <summary>
/// Collects broadcasts, so that they take one system call for each peer instead of one for each datagram. All but the
/// last must have the same size, so a different size ends the batch. Call <see cref="Flush"/> before sending anything
/// else, because a message that was broadcast before a token must be sent before it.
/// </summary>
internal sealed class SendBatch(RingTransport transport)
{
    private readonly byte[] _bytes = new byte[UdpSocket.MaxSegmentBytes + 1000];
    private int _length;
    private int _size;
    private int _count;

    /// <summary>
    /// Returns space for one more datagram of at most <paramref name="max"/> bytes. Write it there, then call
    /// <see cref="Add"/>.
    /// </summary>
    public Span<byte> Reserve(uint self, int max)
    {
        if (_count == UdpSocket.MaxSegments || _length + max > UdpSocket.MaxSegmentBytes)
        {
            Flush(self);
        }

        return _bytes.AsSpan(_length);
    }

    /// <summary>Adds the datagram that was written into the space from <see cref="Reserve"/>.</summary>
    /// <param name="self">This node.</param>
    public void Add(uint self, int length)
    {
        if (_count > 0 && length > _size)
        {
            int at = _length;
            Flush(self);
            _bytes.AsSpan(at, length).CopyTo(_bytes);
        }

        if (_count == 0)
        {
            _size = length;
        }

        _length += length;
        _count++;
        if (length < _size)
        {
            Flush(self);
        }
    }

    /// <summary>Sends the collected datagrams.</summary>
    public void Flush(uint self)
    {
        if (_count > 0)
        {
            transport.Broadcast(self, _bytes.AsSpan(0, _length), _size, everywhere: false);
            _length = 0;
            _size = 0;
            _count = 0;
        }
    }
}
