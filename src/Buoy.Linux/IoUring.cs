using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Buoy.Linux.Memory;
using Buoy.Linux.Processes;

namespace Buoy.Linux;

/// <summary>
/// An io_uring with a ring of provided buffers. Any thread may open it, but only the one that calls
/// <see cref="Enable"/> may use and close it (SINGLE_ISSUER, DEFER_TASKRUN; Linux 6.1). See io_uring(7),
/// io_uring_setup(2), io_uring_enter(2) and io_uring_register(2).
/// </summary>
public sealed unsafe partial class IoUring : IDisposable
{
    public const byte PollAdd = 6;
    public const byte AsyncCancel = 14;
    public const byte CloseFd = 19;
    public const byte Send = 26;
    public const byte Recv = 27;

    public const byte BufferSelect = 1 << 5;
    public const byte SkipSuccess = 1 << 6;

    /// <summary>A flag for poll_add: stay armed after an event.</summary>
    public const uint PollMulti = 1;

    /// <summary>A flag in the ioprio of a recv: wait for readiness first, because no data is expected yet.</summary>
    public const ushort RecvPollFirst = 1;

    /// <summary>A flag in the ioprio of a recv: stay armed after a completion.</summary>
    public const ushort RecvMulti = 2;

    public const uint CqeBuffer = 1;
    public const uint CqeMore = 2;
    public const uint CqeSocketNotEmpty = 4;

    private const int SetupCall = 425;
    private const int EnterCall = 426;
    private const int RegisterCall = 427;
    private const uint SetupCqSize = 1 << 3;
    private const uint SetupClamp = 1 << 4;
    private const uint SetupDisabled = 1 << 6;
    private const uint SetupSubmitAll = 1 << 7;
    private const uint SetupSingleIssuer = 1 << 12;
    private const uint SetupDeferTaskRun = 1 << 13;
    private const uint FeatureSingleMmap = 1;
    private const uint FeatureExtArg = 1 << 8;
    private const uint FeatureNoIoWait = 1 << 17;
    private const uint EnterGetEvents = 1;
    private const uint EnterExtArg = 8;
    private const uint EnterNoIoWait = 1 << 7;
    private const long OffsetSqes = 0x10000000;
    private const int RegisterEnable = 12;
    private const int RegisterBufferRing = 22;
    private const int ReadWrite = 3;
    private const int SharedPopulate = 0x8001;

    private readonly int _fd;
    private readonly byte* _rings;
    private readonly nint _ringsSize;
    private readonly Sqe* _sqes;
    private readonly nint _sqesSize;
    private readonly uint* _sqHead;
    private readonly uint* _sqTail;
    private readonly uint* _sqArray;
    private readonly uint _sqMask;
    private readonly uint _sqEntries;
    private readonly uint* _cqHead;
    private readonly uint* _cqTail;
    private readonly uint _cqMask;
    private readonly Cqe* _cqes;
    private readonly ProvidedBuffer* _bufferRing;
    private readonly byte* _buffers;
    private readonly uint _bufferMask;
    private uint _tail;
    private uint _submitted;
    private ushort _bufferTail;

    /// <summary>Completions taken off the ring to make room in it, oldest first.</summary>
    private readonly List<Cqe> _taken = [];
    private int _takenHead;

    /// <summary>
    /// Opens a ring that is not enabled yet. Throws <see cref="LinuxException"/> where the kernel has none or forbids
    /// it. Its memory counts against RLIMIT_MEMLOCK of whoever opens it without CAP_IPC_LOCK.
    /// </summary>
    /// <param name="entries">Submissions that fit between two calls; a power of two.</param>
    /// <param name="bufferCount">Provided buffers of group 0; a power of two.</param>
    /// <param name="bufferSize">Bytes of each.</param>
    public IoUring(int entries, int bufferCount, int bufferSize)
    {
        BufferSize = bufferSize;
        Parameters p = default;
        p.Flags = SetupDisabled | SetupCqSize | SetupClamp | SetupSubmitAll | SetupSingleIssuer | SetupDeferTaskRun;
        p.CqEntries = (uint)entries * 4;
        _fd = (int)syscall2(SetupCall, entries, (nint)(&p));
        if (_fd < 0)
        {
            throw new LinuxException("io_uring_setup", *DataSyscalls.ErrnoLocation());
        }

        WaitsIdly = (p.Features & FeatureNoIoWait) != 0;
        const uint Needed = FeatureSingleMmap | FeatureExtArg;
        if ((p.Features & Needed) != Needed)
        {
            _ = DataSyscalls.close(_fd);
            throw new LinuxException("io_uring_setup", DataSyscalls.EINVAL);
        }

        _ringsSize = (nint)Math.Max(p.SqArray + (p.SqEntries * sizeof(uint)), p.CqCqes
            + (p.CqEntries * (uint)sizeof(Cqe)));
        _rings = Map(_ringsSize, 0);
        _sqesSize = (nint)(p.SqEntries * (uint)sizeof(Sqe));
        _sqes = (Sqe*)Map(_sqesSize, OffsetSqes);
        _sqHead = (uint*)(_rings + p.SqHead);
        _sqTail = (uint*)(_rings + p.SqTail);
        _sqArray = (uint*)(_rings + p.SqArray);
        _sqEntries = p.SqEntries;
        _sqMask = p.SqEntries - 1;
        _cqHead = (uint*)(_rings + p.CqHead);
        _cqTail = (uint*)(_rings + p.CqTail);
        _cqMask = p.CqEntries - 1;
        _cqes = (Cqe*)(_rings + p.CqCqes);
        for (uint i = 0; i < _sqEntries; i++)
        {
            _sqArray[i] = i;
        }

        _bufferMask = (uint)bufferCount - 1;
        _bufferRing = (ProvidedBuffer*)NativeMemory.AlignedAlloc((nuint)(bufferCount * sizeof(ProvidedBuffer)),
            (nuint)Environment.SystemPageSize);
        NativeMemory.Clear(_bufferRing, (nuint)(bufferCount * sizeof(ProvidedBuffer)));
        _buffers = (byte*)NativeHeap.AlignedAlloc((nuint)(bufferCount * bufferSize), 4096);
        var registration = new BufferRegistration { Address = (ulong)_bufferRing, Entries = (uint)bufferCount };
        if (syscall4(RegisterCall, _fd, RegisterBufferRing, (nint)(&registration), 1) < 0)
        {
            int errno = *DataSyscalls.ErrnoLocation();
            Dispose();
            throw new LinuxException("io_uring_register", errno);
        }

        for (int i = 0; i < bufferCount; i++)
        {
            ReturnBuffer(i);
        }
    }

    /// <summary>Bytes of a provided buffer.</summary>
    public int BufferSize { get; }

    /// <summary>
    /// Whether waiting for the ring counts as idle time, as from Linux 6.15. Older kernels count it as I/O wait, and
    /// <c>top</c> shows a processor fully in iowait.
    /// </summary>
    public bool WaitsIdly { get; }

    /// <summary>Enables the ring, and binds it to the calling thread. Throws <see cref="LinuxException"/>.</summary>
    public void Enable()
    {
        if (syscall4(RegisterCall, _fd, RegisterEnable, 0, 0) < 0)
        {
            throw new LinuxException("io_uring_register", *DataSyscalls.ErrnoLocation());
        }
    }

    /// <summary>Whether this process can use such a ring.</summary>
    /// <param name="idly">Whether to require <see cref="WaitsIdly"/> as well.</param>
    public static bool IsAllowed(bool idly = false)
    {
        try
        {
            return Try() || !idly;
        }
        catch (LinuxException)
        {
            return false;
        }
    }

    /// <summary>
    /// Opens a ring, submits a no-op and closes the ring. Returns <see cref="WaitsIdly"/>. Throws
    /// <see cref="LinuxException"/> if any of the three system calls is refused (a seccomp list may allow only some).
    /// It uses a thread of its own, because the kernel tears a ring down later, and then interrupts whatever the
    /// opening thread is waiting for.
    /// </summary>
    public static bool Try()
    {
        bool idly = false;
        LinuxException? refusal = null;
        var thread = Threads.Start("io_uring", () =>
        {
            try
            {
                using var ring = new IoUring(8, 8, 4096);
                ring.Enable();
                _ = ring.Next();
                ring.Submit();
                idly = ring.WaitsIdly;
            }
            catch (LinuxException e)
            {
                refusal = e;
            }
        });
        thread.Join();
        if (refusal is not null)
        {
            throw refusal;
        }

        return idly;
    }

    public byte* Buffer(int id) => _buffers + ((nint)id * BufferSize);

    /// <summary>Gives a provided buffer back to the kernel.</summary>
    public void ReturnBuffer(int id)
    {
        var slot = _bufferRing + (_bufferTail & _bufferMask);
        slot->Address = (ulong)Buffer(id);
        slot->Length = (uint)BufferSize;
        slot->Id = (ushort)id;
        _bufferTail++;
        Volatile.Write(ref _bufferRing->Tail, _bufferTail);
    }

    /// <summary>
    /// Returns the next submission entry, cleared. If the queue is full, it submits the queued ones first.
    /// </summary>
    public Sqe* Next()
    {
        if (_tail - Volatile.Read(ref *_sqHead) == _sqEntries)
        {
            Submit();
        }

        var sqe = _sqes + (_tail++ & _sqMask);
        *sqe = default;
        return sqe;
    }

    /// <summary>Submissions that the kernel has not taken yet.</summary>
    public int Queued => (int)(_tail - _submitted);

    /// <summary>
    /// Returns the queued submission at this position, counted from the oldest one that the kernel has not taken.
    /// </summary>
    public Sqe* QueuedAt(int behind) => _sqes + ((_submitted + (uint)behind) & _sqMask);

    /// <summary>
    /// Submits all queued entries without waiting. Throws <see cref="LinuxException"/> on a permanent error.
    /// </summary>
    public void Submit()
    {
        Volatile.Write(ref *_sqTail, _tail);
        while (_submitted != _tail)
        {
            nint n = syscall6(EnterCall, _fd, (nint)(_tail - _submitted), 0, (nint)EnterGetEvents, 0, 0);
            if (n > 0)
            {
                _submitted += (uint)n;
            }
            else if (n < 0 && ThrowUnlessTransient(*DataSyscalls.ErrnoLocation()) == DataSyscalls.EBUSY)
            {
                // The completion ring has overflowed, and the kernel accepts nothing until there is space in it.
                StashCompletions();
            }
        }
    }

    /// <summary>
    /// Submits the queued entries, and waits for completions for at most this many ms (0 does not wait, -1 waits
    /// forever). If memory is short, the kernel may take only some or none; the rest stays <see cref="Queued"/> for the
    /// next call. Throws <see cref="LinuxException"/> on a permanent error.
    /// </summary>
    public void Wait(int timeoutMs)
    {
        Volatile.Write(ref *_sqTail, _tail);
        nint queued = (nint)(_tail - _submitted);
        nint n;
        int errno = 0;
        if (timeoutMs == 0 || HasCompletions)
        {
            n = syscall6(EnterCall, _fd, queued, 0, (nint)EnterGetEvents, 0, 0);
            errno = n < 0 ? *DataSyscalls.ErrnoLocation() : 0;
        }
        else
        {
            DataSyscalls.Timespec time = new() { Seconds = timeoutMs / 1000, Nanos = timeoutMs % 1000 * 1_000_000L };
            GetEventsArgument argument = new() { Time = timeoutMs < 0 ? 0 : (ulong)&time };
            uint flags = EnterGetEvents | EnterExtArg | (WaitsIdly ? EnterNoIoWait : 0);
            n = syscall_waiting(EnterCall, _fd, queued, 1, (nint)flags, (nint)(&argument), sizeof(GetEventsArgument));
            errno = n < 0 ? Marshal.GetLastPInvokeError() : 0;
        }

        if (n >= 0)
        {
            _submitted += (uint)n;
            return;
        }

        // Nothing was submitted. If something had been, a timeout or a signal would have returned the count instead of
        // an error.
        _ = ThrowUnlessTransient(errno);
    }

    /// <summary>Returns a transient errno, and throws for any other, because retrying would fail forever.</summary>
    private static int ThrowUnlessTransient(int errno)
    {
        if (errno is DataSyscalls.EINTR or DataSyscalls.EAGAIN or DataSyscalls.EBUSY or DataSyscalls.ETIME)
        {
            return errno;
        }

        throw new LinuxException("io_uring_enter", errno);
    }

    /// <summary>
    /// Takes all completions off the ring and keeps them for <see cref="TryTake"/>, so that the kernel can post those
    /// that overflowed at the next call.
    /// </summary>
    public void StashCompletions()
    {
        uint head = *_cqHead;
        for (uint tail = Volatile.Read(ref *_cqTail); head != tail; head++)
        {
            _taken.Add(_cqes[head & _cqMask]);
        }

        Volatile.Write(ref *_cqHead, head);
    }

    private bool HasCompletions => Volatile.Read(ref *_cqTail) != *_cqHead || _taken.Count > 0;

    /// <summary>Takes the next completion; false when there is none.</summary>
    public bool TryTake(out Cqe cqe)
    {
        if (_taken.Count > 0)
        {
            cqe = _taken[_takenHead++];
            if (_takenHead == _taken.Count)
            {
                _taken.Clear();
                _takenHead = 0;
            }

            return true;
        }

        uint head = *_cqHead;
        if (head == Volatile.Read(ref *_cqTail))
        {
            cqe = default;
            return false;
        }

        cqe = _cqes[head & _cqMask];
        Volatile.Write(ref *_cqHead, head + 1);
        return true;
    }

    /// <summary>
    /// Returns a reference to the completion at this position after the next one, without taking it. The reference is
    /// null if there is none.
    /// </summary>
    public ref Cqe Peek(int behind)
    {
        int kept = _taken.Count - _takenHead;
        if (behind < kept)
        {
            return ref CollectionsMarshal.AsSpan(_taken)[_takenHead + behind];
        }

        uint at = *_cqHead + (uint)(behind - kept);
        return ref at == Volatile.Read(ref *_cqTail) ? ref Unsafe.NullRef<Cqe>() : ref _cqes[at & _cqMask];
    }

    public void Dispose()
    {
        _ = DataSyscalls.close(_fd);
        _ = munmap(_sqes, _sqesSize);
        _ = munmap(_rings, _ringsSize);
        NativeMemory.AlignedFree(_bufferRing);
        NativeHeap.AlignedFree(_buffers);
    }

    private byte* Map(nint size, long offset)
    {
        void* p = mmap(null, size, ReadWrite, SharedPopulate, _fd, offset);
        if (p == (void*)-1)
        {
            throw new LinuxException("mmap of io_uring", *DataSyscalls.ErrnoLocation());
        }

        return (byte*)p;
    }

    [LibraryImport("libc", EntryPoint = "syscall"), SuppressGCTransition]
    private static partial nint syscall2(nint number, nint a, nint b);

    [LibraryImport("libc", EntryPoint = "syscall"), SuppressGCTransition]
    private static partial nint syscall4(nint number, nint a, nint b, nint c, nint d);

    [LibraryImport("libc", EntryPoint = "syscall"), SuppressGCTransition]
    private static partial nint syscall6(nint number, nint a, nint b, nint c, nint d, nint e, nint f);

    /// <summary>The only call that blocks, so it has a normal GC transition.</summary>
    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint syscall_waiting(nint number, nint a, nint b, nint c, nint d, nint e, nint f);

    [LibraryImport("libc")]
    private static partial void* mmap(void* address, nint length, int protection, int flags, int fd, long offset);

    [LibraryImport("libc")]
    private static partial int munmap(void* address, nint length);

    /// <summary>struct io_uring_sqe.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 64)]
    public struct Sqe
    {
        public byte Opcode;
        public byte Flags;
        public ushort IoPriority;
        public int Fd;
        public ulong Offset;
        public ulong Address;
        public uint Length;
        public uint OpFlags;
        public ulong UserData;
        public ushort BufferGroup;
    }

    /// <summary>struct io_uring_cqe.</summary>
    public struct Cqe
    {
        public ulong UserData;
        public int Result;
        public uint Flags;
    }

    /// <summary>struct io_uring_buf. The ring's tail is stored in the last field of the first entry.</summary>
    private struct ProvidedBuffer
    {
        public ulong Address;
        public uint Length;
        public ushort Id;
        public ushort Tail;
    }

    private struct BufferRegistration
    {
        public ulong Address;
        public uint Entries;
        public ushort Group;
        public ushort Flags;
        public fixed ulong Reserved[3];
    }

    private struct GetEventsArgument
    {
        public ulong SignalMask;
        public uint SignalMaskSize;
        public uint MinWaitMicroseconds;
        public ulong Time;
    }

    /// <summary>struct io_uring_params.</summary>
    private struct Parameters
    {
        public uint SqEntries;
        public uint CqEntries;
        public uint Flags;
        public uint SqThreadCpu;
        public uint SqThreadIdle;
        public uint Features;
        public uint WqFd;
        public fixed uint Reserved[3];
        public uint SqHead;
        public uint SqTail;
        public uint SqRingMask;
        public uint SqRingEntries;
        public uint SqFlags;
        public uint SqDropped;
        public uint SqArray;
        public uint SqReserved;
        public ulong SqUserAddress;
        public uint CqHead;
        public uint CqTail;
        public uint CqRingMask;
        public uint CqRingEntries;
        public uint CqOverflow;
        public uint CqCqes;
        public uint CqFlags;
        public uint CqReserved;
        public ulong CqUserAddress;
    }
}
