using System.Runtime.InteropServices;

namespace Buoy.Linux.Processes;

/// <summary>How a process ended.</summary>
/// <param name="Code">Exit status, or the signal's number.</param>
/// <param name="Signalled">Whether a signal killed it.</param>
public readonly record struct ChildExit(int Code, bool Signalled);

/// <summary>
/// A handle to a process (pidfd_open(2)), which need not be a child. It becomes readable once the process has exited,
/// and a signal sent through it can never reach another process that reuses the pid.
/// </summary>
public sealed unsafe partial class PidFd : IDisposable
{
    private const int SysPidfdSendSignal = 424, SysPidfdOpen = 434, PPidfd = 3;
    private const int Wnohang = 1, Wexited = 4, Esrch = 3, Eintr = 4, Echild = 10, CldExited = 1;

    private PidFd(int fd, int pid)
    {
        Fd = fd;
        Pid = pid;
    }

    /// <summary>The descriptor, for an event loop.</summary>
    public int Fd { get; private set; }

    public int Pid { get; }

    /// <summary>
    /// Opens a process that is running, or has exited and not been reaped. Returns null if there is none with that pid.
    /// </summary>
    public static PidFd? Open(int pid)
    {
        nint fd = syscall(SysPidfdOpen, pid, 0, 0, 0, 0);
        if (fd >= 0)
        {
            return new PidFd((int)fd, pid);
        }

        int errno = Marshal.GetLastPInvokeError();
        if (errno == Esrch)
        {
            return null;
        }

        throw new LinuxException("pidfd_open", errno);
    }

    /// <summary>Sends a signal. Returns false if the process has exited.</summary>
    public bool Signal(int signal)
    {
        if (syscall(SysPidfdSendSignal, Fd, signal, 0, 0, 0) >= 0)
        {
            return true;
        }

        int errno = Marshal.GetLastPInvokeError();
        if (errno == Esrch)
        {
            return false;
        }

        throw new LinuxException("pidfd_send_signal", errno);
    }

    /// <summary>
    /// Sends a signal to the whole process group that <see cref="SpawnedProcess"/> created. Returns false if it is
    /// empty.
    /// </summary>
    public bool SignalGroup(int signal) => kill(-Pid, signal) == 0;

    /// <summary>
    /// Reaps the child if it has exited, or returns null if it still runs. For a process that is not a child, the
    /// descriptor shows only that it has exited and not how, so the exit status is given as -1.
    /// </summary>
    public ChildExit? TryReap()
    {
        SigInfo info = default;
        if (waitid(PPidfd, Fd, &info, Wexited | Wnohang, null) < 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno != Echild)
            {
                throw new LinuxException("waitid", errno);
            }

            return new ChildExit(-1, false);
        }

        if (info.Pid == 0)
        {
            return null;
        }

        return new ChildExit(info.Status, info.Code != CldExited);
    }

    /// <summary>
    /// Waits at most <paramref name="milliseconds"/> for the process to exit. Returns false if it still runs.
    /// </summary>
    public bool WaitForEnd(int milliseconds)
    {
        var end = new PollItem { Fd = Fd, Events = 1 };
        long until = Environment.TickCount64 + milliseconds;
        int n;
        while ((n = poll(&end, 1, (int)Math.Max(0, until - Environment.TickCount64))) < 0
            && Marshal.GetLastPInvokeError() == Eintr)
        {
            // A signal interrupted the wait, so wait again.
        }

        return n > 0;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Fd >= 0)
        {
            _ = close(Fd);
            Fd = -1;
        }
    }

    private struct PollItem
    {
        public int Fd;
        public short Events;
        public short Result;
    }

    [StructLayout(LayoutKind.Sequential, Size = 128)]
    private struct SigInfo
    {
        public int Signo;
        public int Errno;
        public int Code;
        private readonly int _pad;
        public int Pid;
        public uint Uid;
        public int Status;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, nint a, nint b, nint c, nint d, nint e);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int waitid(int kind, int id, SigInfo* info, int options, void* usage);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int kill(int pid, int signal);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int poll(PollItem* items, nuint count, int milliseconds);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
