using Buoy.Balancer.Engine.Io;
using Buoy.Http.Http2;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Tests.Channels;

/// <summary>A poller with one socket for each thread, whose bytes the test supplies.</summary>
internal readonly unsafe struct ScriptedPoller : IPoller
{
    [field: ThreadStatic]
    public static ByteQueue Unread => field ??= new();

    [field: ThreadStatic]
    public static ByteQueue Sent => field ??= new();

    [field: ThreadStatic]
    public static bool HasEnded { get; set; }

    public static bool SendsTogether => true;

    public void Open()
    {
        Unread.Clear();
        Sent.Clear();
        HasEnded = false;
    }

    public nint Receive(int fd, byte* buffer, nint length)
    {
        int given = (int)Math.Min(length, Unread.Length);
        Unread.Bytes[..given].CopyTo(new(buffer, given));
        Unread.Skip(given);
        return given > 0 || HasEnded ? given : -EAGAIN;
    }

    public nint Send(int fd, byte* buffer, nint length, bool more = false)
    {
        Sent.Append(new(buffer, (int)length));
        return length;
    }

    public void Begin() => throw new NotSupportedException();

    public void Close() => throw new NotSupportedException();

    public int Watch(int fd, nint key, bool connecting) => throw new NotSupportedException();

    public int WatchReadable(int fd, nint key, WakeMode wakes) => throw new NotSupportedException();

    public void Unwatch(int fd) => throw new NotSupportedException();

    public bool Release(int fd) => throw new NotSupportedException();

    public bool Settle(int fd) => throw new NotSupportedException();

    public void CloseDescriptor(int fd) => throw new NotSupportedException();

    public int Wait(Readiness* into, int max, int timeoutMs) => throw new NotSupportedException();

    public void SendLater(int fd, byte* data, int length, int number) => Send(fd, data, length);

    public bool TakeUnsent(out int number, out nint result) => throw new NotSupportedException();

    public nint Splice(int from, int to, nint length) => throw new NotSupportedException();
}
