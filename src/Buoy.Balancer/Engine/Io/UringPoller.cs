using System.Runtime.CompilerServices;
using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// Presents io_uring through the same readiness events that shards know from epoll. The kernel receives bytes into
/// provided buffers in advance (one multishot receive per connection), and <see cref="Receive"/> hands them out, so a
/// message costs no system call of its own. Registering, closing and the sends of an event loop iteration cost none
/// either, because they are submitted with the next wait. Sends that cannot wait for that, and splicing, are plain
/// system calls.  These rules keep the behaviour that the shard expects: (1) While the shard waits, every connection
/// has a receive armed or is polled, edge-triggered as with epoll. A connection that has lost its receive, for whatever
/// reason, is called loose, and <see cref="WatchLoose"/> polls it before the next wait. A polled connection stays
/// polled until it closes. (2) A connection whose data is not taken (back-pressure) loses its receive once it holds
/// <see cref="HeldLimit"/> buffers. (3) If all buffers are in use, the kernel reports that, and the connection is read
/// directly. (4) A connection that is spliced from is polled, since its bytes must stay in the socket.  Listeners are
/// watched by a separate epoll, which the ring polls. A socket that a ring polls directly stays open until the kernel
/// has torn the ring down, up to 20 ms after the process was killed. A listener would still accept connections in that
/// time, and lose them.
/// </summary>
internal unsafe struct UringPoller : IPoller
{
    private const int Entries = 1024;
    private const int BufferCount = 128;
    private const int BufferSize = 8192;

    /// <summary>The most buffers that one connection may hold before its receive is cancelled.</summary>
    private const int HeldLimit = 4;

    /// <summary>
    /// The kernel interrupts a receive that has left bytes in the socket more often than this over its whole life. It
    /// may then miss a reset that follows the last byte. So the receive is cancelled at this count, and the socket is
    /// read directly once.
    /// </summary>
    private const int MaxRepeats = 32;

    /// <summary>
    /// A connection that holds this many buffers at once gets no more receives, and is polled instead.
    /// </summary>
    private const int Burst = 16;

    /// <summary>The most listeners that are reported in one event loop iteration.</summary>
    private const int MaxListeners = 32;

    /// <summary>The key of the listeners' epoll. All other keys are addresses of connections.</summary>
    private const nint ListenersKey = 1;

    private const ulong KindReceive = 1;
    private const ulong KindPoll = 2;
    private const ulong KindOut = 3;
    private const ulong KindSend = 4;
    private const uint HangUp = EPOLLRDHUP | EPOLLHUP | EPOLLERR;

    private IoUring? _ring;
    private int* _errno;
    private Entry* _entries;
    private int _capacity;

    /// <summary>Filled buffers that wait to be taken: chain by buffer id, and the bytes in each.</summary>
    private short* _nextHeld;
    private int* _heldLength;

    /// <summary>Descriptors whose receive or poll ended, or whose receive holds data, since the last wait.</summary>
    private int* _loose;
    private int _looseCount;

    /// <summary>
    /// The number of sends to submit with the next wait. The next field holds those of the last wait that did not
    /// complete.
    /// </summary>
    private int _sends;
    private Queue<(int Number, nint Result)>? _unsent;

    /// <summary>The epoll of the listeners and of the shard's eventfd, and whether it has events.</summary>
    private int _listeners;
    private bool _listenersReady;

    /// <summary>What is armed for a descriptor, and what it is doing.</summary>
    [Flags]
    private enum Armed : ushort
    {
        None = 0,

        /// <summary>A multishot receive fills buffers.</summary>
        Receive = 1,

        /// <summary>A multishot poll reports each arrival of data.</summary>
        Poll = 2,

        /// <summary>A one-shot poll reports when the socket is writable.</summary>
        Out = 4,

        /// <summary>A cancel of the receive is on its way.</summary>
        Cancelling = 8,

        /// <summary>The peer ended its side; everything before is in the held buffers.</summary>
        End = 16,

        /// <summary>In the list of loose descriptors.</summary>
        Loose = 32,

        /// <summary>
        /// For the listeners' epoll: a one-shot poll that is armed again before each wait, so that remaining events are
        /// reported again.
        /// </summary>
        Level = 64,

        /// <summary>It gets no receive any more: its bytes are to stay in the socket.</summary>
        Settling = 128,
    }

    /// <summary>The state of one descriptor. It is kept small, because each idle connection has two.</summary>
    private struct Entry
    {
        public nint Key;
        public uint Generation;
        public Armed Armed;
        public short Error;
        public short First;
        public short Last;

        /// <summary>Bytes of the first held buffer that are taken.</summary>
        public ushort Offset;
        public byte Held;

        /// <summary>How often the armed receive has left bytes in the socket.</summary>
        public byte Repeats;
    }

    public void Open()
    {
        _ring = new IoUring(Entries, BufferCount, BufferSize);
        _nextHeld = (short*)NativeMemory.Alloc(BufferCount, sizeof(short));
        _heldLength = (int*)NativeMemory.Alloc(BufferCount, sizeof(int));
        _loose = (int*)NativeMemory.Alloc(LooseSize, sizeof(int));
        Grow(1024);
        _listeners = epoll_create1(SOCK_CLOEXEC);
        if (_listeners < 0)
        {
            int errno = *ErrnoLocation();
            Close();
            throw new LinuxException("epoll_create1", errno);
        }
    }

    public void Begin()
    {
        _errno = ErrnoLocation();
        _ring!.Enable();
        var e = Take(_listeners, ListenersKey);
        e->Armed = Armed.Level;
        ArmPoll(_listeners, e);
    }

    public void Close()
    {
        if (_ring is null)
        {
            return;
        }

        if (_errno != null)
        {
            // The first call submits the queued requests, and the second lets the cancelled ones finish. Only then are
            // the sockets closed.
            _ring.Submit();
            _ring.Wait(0);
        }

        _ring.Dispose();
        _ = close(_listeners);
        NativeMemory.Free(_entries);
        NativeMemory.Free(_nextHeld);
        NativeMemory.Free(_heldLength);
        NativeMemory.Free(_loose);
        _entries = null;
    }

    public int Watch(int fd, nint key, bool connecting)
    {
        var e = Take(fd, key);
        ArmReceive(fd, e, pollFirst: connecting);
        if (connecting)
        {
            ArmOut(fd, e);
        }

        return 0;
    }

    public readonly int WatchReadable(int fd, nint key, WakeMode wakes)
    {
        EpollEvent ev = new() { Events = EPOLLIN | (uint)wakes, Data = (ulong)key };
        return epoll_ctl(_listeners, EPOLL_CTL_ADD, fd, &ev) == 0 ? 0 : -*_errno;
    }

    public readonly void Unwatch(int fd)
    {
        EpollEvent ev = default;
        _ = epoll_ctl(_listeners, EPOLL_CTL_DEL, fd, &ev);
    }

    public bool Release(int fd)
    {
        var e = _entries + fd;
        if (e->First >= 0 || e->Error != 0 || (e->Armed & Armed.End) != 0)
        {
            return false;
        }

        // The receive is cancelled when Submit returns, so later data stays in the socket.
        Forget(fd);
        _ring!.Submit();
        return true;
    }

    public readonly bool Settle(int fd)
    {
        var e = _entries + fd;
        if ((e->Armed & Armed.Receive) == 0)
        {
            return e->First < 0;
        }

        // The receive may have filled buffers whose completions have not been seen yet. They arrive before its final
        // completion.
        e->Armed |= Armed.Settling;
        CancelReceive(fd, e);
        return false;
    }

    public void CloseDescriptor(int fd)
    {
        if (fd < _capacity && _entries[fd].Key != 0)
        {
            Forget(fd);
            var sqe = _ring!.Next();
            sqe->Opcode = IoUring.CloseFd;
            sqe->Flags = IoUring.SkipSuccess;
            sqe->Fd = fd;
            return;
        }

        _ = close(fd);
    }

    public int Wait(Readiness* into, int max, int timeoutMs)
    {
        WatchLoose();
        _ring!.Wait(timeoutMs);
        if (_sends > 0)
        {
            if (_ring.Queued > 0)
            {
                TakeBackSends();
            }

            FinishSends();
        }

        int n = 0;
        while (n < max && _looseCount < LooseSize && _ring.TryTake(out var cqe))
        {
            uint events = Completed(cqe, out nint key);
            if (events != 0)
            {
                into[n].Key = key;
                into[n++].Events = events;
            }
        }

        if (_listenersReady)
        {
            n += TakeListeners(into, n, max - n);
        }

        return n;
    }

    /// <summary>
    /// Inserts the listeners' events before the others, so that the clients that came first are counted first.
    /// Listeners that do not fit are reported by the next poll.
    /// </summary>
    private int TakeListeners(Readiness* into, int others, int room)
    {
        _listenersReady = false;
        var events = stackalloc EpollEvent[MaxListeners];
        int n = room == 0 ? 0 : Math.Max(0, epoll_poll(_listeners, events, Math.Min(room, MaxListeners), 0));
        new Span<Readiness>(into, others).CopyTo(new Span<Readiness>(into + n, others));
        for (int i = 0; i < n; i++)
        {
            into[i] =
                new Readiness { Key = (nint)EpollEvent.At(events, i)->Data, Events = EpollEvent.At(events, i)->Events };
        }

        return n;
    }

    public nint Receive(int fd, byte* buffer, nint length)
    {
        var e = _entries + fd;
        nint taken = 0;
        while (e->First >= 0 && taken < length)
        {
            taken += TakeHeld(e, buffer + taken, (int)Math.Min(length - taken, int.MaxValue));
        }

        if (taken == length)
        {
            return taken;
        }

        if ((e->Armed & Armed.Receive) != 0)
        {
            return taken > 0 ? taken : -EAGAIN;
        }

        if (e->Error != 0 || (e->Armed & Armed.End) != 0)
        {
            return taken > 0 ? taken : -e->Error;
        }

        nint r = recv(fd, buffer + taken, length - taken, 0);
        if (r == length - taken)
        {
            return length;
        }

        int errno = r < 0 ? *_errno : 0;
        if (r > 0 || errno is EAGAIN or EINTR)
        {
            if ((e->Armed & (Armed.Poll | Armed.Settling)) == 0)
            {
                // A receive that polls first misses a reset which is there already, behind bytes.
                ArmReceive(fd, e, pollFirst: false);
            }
            else if ((e->Armed & Armed.Poll) == 0)
            {
                ArmPoll(fd, e);
            }

            taken += Math.Max(0, r);
            return taken > 0 ? taken : -EAGAIN;
        }

        // Return the bytes first, and the end of file or the error at the next call.
        e->Error = (short)errno;
        e->Armed |= Armed.End;
        if (taken == 0)
        {
            return -errno;
        }

        // After a short read the caller waits for an event, and this call has taken the socket's error away.
        ArmPoll(fd, e);
        return taken;
    }

    public nint Send(int fd, byte* buffer, nint length, bool more = false)
    {
        nint r = send(fd, buffer, length, more ? MSG_NOSIGNAL | MSG_MORE : MSG_NOSIGNAL);
        if (r == length)
        {
            return r;
        }

        int errno = r < 0 ? *_errno : EAGAIN;
        if (errno == EAGAIN)
        {
            ArmOut(fd, _entries + fd);
        }

        return r >= 0 ? r : -errno;
    }

    public static bool SendsTogether => true;

    public void SendLater(int fd, byte* data, int length, int number)
    {
        var sqe = _ring!.Next();
        sqe->Opcode = IoUring.Send;
        sqe->Fd = fd;
        sqe->Address = (ulong)data;
        sqe->Length = (uint)length;
        sqe->OpFlags = MSG_NOSIGNAL | MSG_DONTWAIT;
        sqe->UserData = (KindSend << 60) | ((ulong)(uint)length << 32) | (uint)number;
        _sends++;
    }

    public bool TakeUnsent(out int number, out nint result)
    {
        if (_unsent is null || !_unsent.TryDequeue(out var one))
        {
            number = 0;
            result = 0;
            return false;
        }

        (number, result) = one;
        return true;
    }

    /// <summary>
    /// Called when the kernel had no memory for all requests of an event loop iteration. A send's bytes are valid only
    /// until the wait returns, so the unsubmitted sends are removed from the queue and count as not sent.
    /// </summary>
    private void TakeBackSends()
    {
        for (int i = 0; i < _ring!.Queued; i++)
        {
            var sqe = _ring.QueuedAt(i);
            if (sqe->UserData >> 60 == KindSend)
            {
                (_unsent ??= new()).Enqueue(((int)(uint)sqe->UserData, -EAGAIN));
                *sqe = default; // A no-op request, whose completion is ignored.
                _sends--;
            }
        }
    }

    /// <summary>
    /// Collects the completions of all sends. Sends never block, so all are complete when the call that submitted them
    /// returns. But their completions may be behind others that have not been taken yet, or wait for space in the ring.
    /// </summary>
    private void FinishSends()
    {
        int i = 0;
        while (_sends > 0)
        {
            ref var cqe = ref _ring!.Peek(i);
            if (Unsafe.IsNullRef(ref cqe))
            {
                _ring.StashCompletions();
                _ring.Wait(0);
                continue;
            }

            i++;
            if (cqe.UserData >> 60 != KindSend)
            {
                continue;
            }

            int length = (int)((cqe.UserData >> 32) & 0xFFFFFFF);
            if (cqe.Result != length)
            {
                (_unsent ??= new()).Enqueue(((int)(uint)cqe.UserData, cqe.Result));
            }

            cqe.UserData = 0;
            _sends--;
        }
    }

    public nint Splice(int from, int to, nint length)
    {
        bool reading = from < _capacity && _entries[from].Key != 0;
        if (reading && BeforeSplice(from, to, length, out nint done))
        {
            return done;
        }

        nint r = splice(from, null, to, null, length, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
        int errno = r < 0 ? *_errno : 0;
        if (errno == EAGAIN)
        {
            if (reading)
            {
                ArmPoll(from, _entries + from);
            }
            else
            {
                ArmOut(to, _entries + to);
            }
        }

        return r >= 0 ? r : -errno;
    }

    /// <summary>
    /// Before bytes can be spliced, the data already received must be written and the armed receive must be gone.
    /// Returns true if this has produced the call's result.
    /// </summary>
    private bool BeforeSplice(int from, int to, nint length, out nint done)
    {
        var e = _entries + from;
        if (e->First >= 0)
        {
            int id = e->First;
            int want = (int)Math.Min(_heldLength[id] - e->Offset, length);
            nint w = write(to, _ring!.Buffer(id) + e->Offset, want);
            done = w > 0 ? w : -EAGAIN;
            if (w > 0)
            {
                Advance(e, (int)w);
            }

            return true;
        }

        if ((e->Armed & Armed.Receive) != 0)
        {
            CancelReceive(from, e);
            done = -EAGAIN;
            return true;
        }

        done = -e->Error;
        return e->Error != 0 || (e->Armed & Armed.End) != 0;
    }

    private const int LooseSize = 1024;

    private static ulong Name(ulong kind, uint generation, int fd) =>
        (kind << 60) | ((ulong)(generation & 0xFFFFFFF) << 32) | (uint)fd;

    private Entry* Take(int fd, nint key)
    {
        if (fd >= _capacity)
        {
            Grow(Math.Max(fd + 1, _capacity * 2));
        }

        var e = _entries + fd;
        uint generation = e->Generation + 1;
        *e = new Entry { Key = key, Generation = generation, First = -1, Last = -1 };
        return e;
    }

    private void Grow(int capacity)
    {
        // Allocate zeroed memory instead of reallocating, so that unused pages are not touched.
        var larger = (Entry*)NativeMemory.AllocZeroed((nuint)capacity, (nuint)sizeof(Entry));
        NativeMemory.Copy(_entries, larger, (nuint)(_capacity * sizeof(Entry)));
        NativeMemory.Free(_entries);
        _entries = larger;
        _capacity = capacity;
    }

    /// <summary>
    /// Cancels everything that is armed for a descriptor. Completions still in flight are ignored, because the
    /// generation changes.
    /// </summary>
    private void Forget(int fd)
    {
        if (fd >= _capacity || _entries[fd].Key == 0)
        {
            return;
        }

        var e = _entries + fd;
        if ((e->Armed & Armed.Receive) != 0 && (e->Armed & Armed.Cancelling) == 0)
        {
            Cancel(Name(KindReceive, e->Generation, fd));
        }

        if ((e->Armed & Armed.Poll) != 0)
        {
            Cancel(Name(KindPoll, e->Generation, fd));
        }

        if ((e->Armed & Armed.Out) != 0)
        {
            Cancel(Name(KindOut, e->Generation, fd));
        }

        while (e->First >= 0)
        {
            Advance(e, _heldLength[e->First] - e->Offset);
        }

        e->Key = 0;
        e->Generation++;
        e->Armed = Armed.None;
    }

    private readonly void Cancel(ulong name)
    {
        var sqe = _ring!.Next();
        sqe->Opcode = IoUring.AsyncCancel;
        sqe->Flags = IoUring.SkipSuccess;
        sqe->Fd = -1;
        sqe->Address = name;
    }

    private readonly void CancelReceive(int fd, Entry* e)
    {
        if ((e->Armed & Armed.Cancelling) == 0)
        {
            e->Armed |= Armed.Cancelling;
            Cancel(Name(KindReceive, e->Generation, fd));
        }
    }

    private readonly void ArmReceive(int fd, Entry* e, bool pollFirst)
    {
        e->Armed |= Armed.Receive;
        e->Repeats = 0;
        var sqe = _ring!.Next();
        sqe->Opcode = IoUring.Recv;
        sqe->Flags = IoUring.BufferSelect;
        sqe->IoPriority = (ushort)(IoUring.RecvMulti | (pollFirst ? IoUring.RecvPollFirst : 0));
        sqe->Fd = fd;
        sqe->UserData = Name(KindReceive, e->Generation, fd);
    }

    private readonly void ArmPoll(int fd, Entry* e)
    {
        if ((e->Armed & Armed.Poll) == 0)
        {
            // After the end of file only a reset matters, and any poll reports that.
            e->Armed |= Armed.Poll;
            uint events = (e->Armed & Armed.End) != 0 ? 0 : EPOLLIN | EPOLLRDHUP;
            var sqe = Poll(fd, Name(KindPoll, e->Generation, fd), events);
            sqe->Length = (e->Armed & Armed.Level) != 0 ? 0 : IoUring.PollMulti;
        }
    }

    private readonly void ArmOut(int fd, Entry* e, bool stays = false)
    {
        if ((e->Armed & Armed.Out) == 0)
        {
            e->Armed |= Armed.Out;
            var sqe = Poll(fd, Name(KindOut, e->Generation, fd), EPOLLOUT);
            sqe->Length = stays ? IoUring.PollMulti : 0;
        }
    }

    private readonly IoUring.Sqe* Poll(int fd, ulong name, uint events)
    {
        var sqe = _ring!.Next();
        sqe->Opcode = IoUring.PollAdd;
        sqe->Fd = fd;
        sqe->OpFlags = events;
        sqe->UserData = name;
        return sqe;
    }

    /// <summary>
    /// Called before waiting. Polls the connections that have lost their receive, and cancels the receive of those that
    /// hold too many buffers.
    /// </summary>
    private void WatchLoose()
    {
        for (int i = 0; i < _looseCount; i++)
        {
            int fd = _loose[i];
            var e = _entries + fd;
            e->Armed &= ~Armed.Loose;
            if (e->Key == 0)
            {
                continue;
            }

            if ((e->Armed & Armed.Receive) == 0)
            {
                if (e->Error == 0)
                {
                    ArmPoll(fd, e);
                }
            }
            else if (e->Held >= HeldLimit)
            {
                CancelReceive(fd, e);
            }
        }

        _looseCount = 0;
    }

    private void Loosen(int fd, Entry* e)
    {
        if ((e->Armed & Armed.Loose) == 0)
        {
            e->Armed |= Armed.Loose;
            _loose[_looseCount++] = fd;
        }
    }

    private uint Completed(in IoUring.Cqe cqe, out nint key)
    {
        int fd = (int)(uint)cqe.UserData;
        ulong kind = cqe.UserData >> 60;
        key = 0;
        if (kind is 0 or KindSend)
        {
            return 0;
        }

        var e = _entries + fd;
        if (((cqe.UserData >> 32) & 0xFFFFFFF) != (e->Generation & 0xFFFFFFF) || e->Key == 0)
        {
            if ((cqe.Flags & IoUring.CqeBuffer) != 0)
            {
                _ring!.ReturnBuffer((int)(cqe.Flags >> 16));
            }

            return 0;
        }

        key = e->Key;
        if (key == ListenersKey)
        {
            _ = Polled(fd, e, cqe, Armed.Poll);
            _listenersReady = true;
            return 0;
        }

        return kind switch
        {
            KindReceive => Received(fd, e, cqe),
            KindPoll => Polled(fd, e, cqe, Armed.Poll),
            _ => Polled(fd, e, cqe, Armed.Out),
        };
    }

    private uint Received(int fd, Entry* e, in IoUring.Cqe cqe)
    {
        if ((cqe.Flags & IoUring.CqeMore) == 0)
        {
            e->Armed &= ~(Armed.Receive | Armed.Cancelling);
        }

        Loosen(fd, e);
        if (cqe.Result > 0)
        {
            Hold(e, (int)(cqe.Flags >> 16), cqe.Result);
            if ((cqe.Flags & IoUring.CqeSocketNotEmpty) != 0)
            {
                e->Repeats++;
            }

            if ((e->Held >= Burst || e->Repeats >= MaxRepeats) && (e->Armed & Armed.Receive) != 0)
            {
                if (e->Held >= Burst)
                {
                    e->Armed |= Armed.Settling;
                }

                CancelReceive(fd, e);
            }

            return EPOLLIN;
        }

        if ((cqe.Flags & IoUring.CqeBuffer) != 0)
        {
            _ring!.ReturnBuffer((int)(cqe.Flags >> 16));
        }

        switch (-cqe.Result)
        {
            case 0:
                e->Armed |= Armed.End;
                return EPOLLIN | EPOLLRDHUP;
            case ENOBUFS or ECANCELED or EINTR or EAGAIN:
                // These are not errors of the connection. The next read goes to the socket directly, and arms it again.
                return EPOLLIN;
            default:
                e->Error = (short)-cqe.Result;
                return EPOLLIN | HangUp;
        }
    }

    private uint Polled(int fd, Entry* e, in IoUring.Cqe cqe, Armed what)
    {
        if ((cqe.Flags & IoUring.CqeMore) == 0)
        {
            e->Armed &= ~what;
            if (what == Armed.Poll)
            {
                // This is the listeners' one-shot poll, or the kernel has ended it. Arming it again reports whatever is
                // ready by then.
                Loosen(fd, e);
            }
            else if (cqe.Result >= 0 && (cqe.Result & (EPOLLOUT | EPOLLHUP | EPOLLERR)) == 0)
            {
                // The kernel ends any one-shot poll at once if the peer has shut down its side. A multishot poll stays
                // armed, and still reports free send space.
                ArmOut(fd, e, stays: true);
            }
        }

        if (cqe.Result >= 0)
        {
            return (uint)cqe.Result & (EPOLLIN | EPOLLOUT | HangUp);
        }

        return EPOLLIN | EPOLLOUT | HangUp;
    }

    private readonly void Hold(Entry* e, int id, int length)
    {
        _nextHeld[id] = -1;
        _heldLength[id] = length;
        if (e->First < 0)
        {
            e->First = (short)id;
            e->Offset = 0;
        }
        else
        {
            _nextHeld[e->Last] = (short)id;
        }

        e->Last = (short)id;
        e->Held++;
    }

    private readonly int TakeHeld(Entry* e, byte* into, int room)
    {
        int n = Math.Min(room, _heldLength[e->First] - e->Offset);
        Buffer.MemoryCopy(_ring!.Buffer(e->First) + e->Offset, into, room, n);
        Advance(e, n);
        return n;
    }

    private readonly void Advance(Entry* e, int n)
    {
        e->Offset += (ushort)n;
        int id = e->First;
        if (e->Offset < _heldLength[id])
        {
            return;
        }

        e->First = _nextHeld[id];
        e->Offset = 0;
        e->Held--;
        _ring!.ReturnBuffer(id);
    }
}
