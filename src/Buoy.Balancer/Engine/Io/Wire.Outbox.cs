using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <content>
/// Small messages are not sent at once, but back to back at the end of the event loop iteration. The receiving process
/// is then woken once for all of them, and waking it costs more than the send itself. A message queued in the outbox (a
/// parcel) counts as sent. Whatever follows it on the same connection (a splice, a shutdown, a close) must first call
/// <see cref="Deliver"/>.
/// </content>
internal sealed unsafe partial class Wire
{
    /// <summary>Largest message that is worth a copy, bytes.</summary>
    public const int PostLimit = 16384;
    private const int OutboxSize = 8 * PostLimit;
    private const int MaxQueuedSends = 512;

    private struct QueuedSend
    {
        /// <summary>The receiving link, or null once the message has been sent.</summary>
        public Link* To;
        public int Offset;
        public int Length;

        /// <summary>
        /// Whether this is a whole request on a reused connection. If that connection turns out to be dead, another one
        /// can send the request.
        /// </summary>
        public bool IsRequest;
    }

    private readonly byte* _outbox = (byte*)NativeMemory.AlignedAlloc(OutboxSize, 4096);
    private readonly QueuedSend* _parcels = (QueuedSend*)NativeMemory.Alloc(MaxQueuedSends, (nuint)sizeof(QueuedSend));
    private int _parcelCount;
    private int _outboxUsed;

    /// <summary>The next parcel that <see cref="DeliverAll"/> looks at.</summary>
    private int _next;

    /// <summary>
    /// Queues a message for the end of the event loop iteration. Returns false if it must be sent at once.
    /// </summary>
    private bool Post(Link* to, byte* data, int length)
    {
        if (length > PostLimit || length > OutboxSize - _outboxUsed)
        {
            return false;
        }

        if (to->Parcel == 0)
        {
            if (_parcelCount == MaxQueuedSends)
            {
                return false;
            }

            _parcels[_parcelCount++] = new QueuedSend { To = to, Offset = _outboxUsed };
            to->Parcel = _parcelCount;
        }
        else if (to->Parcel != _parcelCount)
        {
            return false;
        }

        Buffer.MemoryCopy(data, _outbox + _outboxUsed, length, length);
        _outboxUsed += length;
        _parcels[_parcelCount - 1].Length += length;
        to->LastActivity = _shard.Now;
        return true;
    }

    private bool PostRequest(Link* s, byte* request, int length)
    {
        if (!Post(s, request, length))
        {
            return false;
        }

        _parcels[s->Parcel - 1].IsRequest = true;
        return true;
    }

    /// <summary>
    /// Sends the connection's message from the outbox. What does not fit becomes pending output. Returns false if the
    /// connection failed.
    /// </summary>
    /// <param name="to">The connection.</param>
    /// <param name="last">
    /// Whether a splice or the end of the output follows at once, and should be sent together with these bytes.
    /// </param>
    public bool Deliver(Link* to, bool last = false)
    {
        if (to->Parcel == 0)
        {
            return true;
        }

        var parcel = _parcels + to->Parcel - 1;
        to->Parcel = 0;
        parcel->To = null;
        nint r = Put(to, _outbox + parcel->Offset, parcel->Length, last);
        return r == parcel->Length || IsPending(to, *parcel, r);
    }

    /// <summary>
    /// Keeps the rest of a message that was not sent completely. Returns false if the connection failed.
    /// </summary>
    private bool IsPending(Link* to, in QueuedSend parcel, nint result)
    {
        byte* data = _outbox + parcel.Offset;
        if (result < 0 && result is not (-EAGAIN or -EINTR))
        {
            if (parcel.IsRequest && to->Peer != null)
            {
                // The connection was dead before any byte of the request was sent, so the stream gets the request back.
                Hold((Stream*)to->Peer, data, parcel.Length);
                to->Flags |= LinkFlags.Unheard;
            }

            _ = Break(to);
            return false;
        }

        int sent = (int)Math.Max(0, result);
        to->Flags &= ~LinkFlags.WriteReady;
        Append(to, data + sent, parcel.Length - sent);
        return true;
    }

    private void DropParcel(Link* to)
    {
        if (to->Parcel != 0)
        {
            _parcels[to->Parcel - 1].To = null;
            to->Parcel = 0;
        }
    }

    /// <summary>
    /// Sends the outbox at the end of the event loop iteration. Returns the next connection that turns out to have
    /// failed, and must be called until it returns null. Error responses queued because of such failures are sent as
    /// well.
    /// </summary>
    public Link* DeliverAll()
    {
        while (_next < _parcelCount)
        {
            var to = _parcels[_next++].To;
            if (to != null && !Deliver(to))
            {
                return to;
            }
        }

        _next = 0;
        _parcelCount = 0;
        _outboxUsed = 0;
        return null;
    }

    private void DisposeOutbox()
    {
        NativeMemory.AlignedFree(_outbox);
        NativeMemory.Free(_parcels);
    }
}
