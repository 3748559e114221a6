using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux.Files;

namespace Buoy.Linux.Processes;

/// <summary>
/// Operations on the daemon's own process. Failures throw <see cref="LinuxException"/> unless a method says otherwise.
/// </summary>
public static unsafe partial class ProcessControl
{
    /// <summary>Signal numbers, signal(7).</summary>
    public const int SigHup = 1, SigInt = 2, SigQuit = 3, SigKill = 9, SigUsr1 = 10, SigUsr2 = 12, SigPipe = 13,
        SigAlrm = 14, SigTerm = 15;
    public const int SigTtin = 21, SigTtou = 22;

    private const int Nofile = 7, Memlock = 8;
    private const int CloseOnExec = 0x80000;
    private const int NonBlocking = 0x800;
    private const int GetFlags = 3;
    private const int SetFlags = 4;
    private const short SpawnSetSignalDefault = 0x04;
    private const short SpawnSetSignalMask = 0x08;
    private const short SpawnSetSession = 0x80;

    /// <summary>A size that is enough for glibc's posix_spawnattr_t, posix_spawn_file_actions_t and sigset_t.</summary>
    private const int Opaque = 512;

    /// <summary>Calls chroot(2), and changes to the new root directory.</summary>
    public static void ChangeRoot(string path)
    {
        Check(chroot(path), "chroot");
        Check(chdir("/"), "chdir");
    }

    /// <summary>Sets the group of all threads, and drops the supplementary groups.</summary>
    public static void SetGroup(int gid)
    {
        _ = setgroups(0, null);
        Check(setgid((uint)gid), "setgid");
    }

    /// <summary>Sets the user of all threads; glibc's setuid applies it to every thread.</summary>
    public static void SetUser(int uid) => Check(setuid((uint)uid), "setuid");

    /// <summary>Enables core dumps again, which a change of user turns off.</summary>
    public static void SetDumpable()
    {
        const int PrSetDumpable = 4;
        Check(prctl(PrSetDumpable, 1, 0, 0, 0), "prctl");
    }

    /// <summary>The effective user.</summary>
    public static int EffectiveUser => (int)geteuid();

    /// <summary>Returns the hard limit of open files.</summary>
    public static long OpenFilesHardLimit()
    {
        Limit l;
        Check(getrlimit(Nofile, &l), "getrlimit");
        return l.Hard > long.MaxValue ? long.MaxValue : (long)l.Hard;
    }

    /// <summary>Raises the limit of open files, at most to the hard one unless privileged.</summary>
    public static void SetOpenFiles(long count)
    {
        Limit l;
        Check(getrlimit(Nofile, &l), "getrlimit");
        l.Soft = (ulong)count;
        l.Hard = Math.Max(l.Hard, l.Soft);
        Check(setrlimit(Nofile, &l), "setrlimit");
    }

    /// <summary>
    /// Removes the limit of locked memory, which up to Linux 5.10 also bounds BPF maps. Without the permission to do
    /// so, the limit stays, and the error comes when more memory is needed.
    /// </summary>
    public static void RaiseMemlockLimit()
    {
        var l = new Limit { Soft = ulong.MaxValue, Hard = ulong.MaxValue };
        _ = setrlimit(Memlock, &l);
    }

    /// <summary>Sends a signal. Returns false if the process does not exist or may not be signalled.</summary>
    public static bool Kill(int pid, int signal) => kill(pid, signal) == 0;

    /// <summary>
    /// Kills this process with a signal, as if no handler were installed, so that its parent sees that signal.
    /// </summary>
    public static void DieBy(int signal)
    {
        _ = SignalHandler(signal, 0);
        byte* set = stackalloc byte[Opaque];
        _ = sigemptyset(set);
        _ = sigaddset(set, signal);
        _ = pthread_sigmask(1, set, null);
        _ = kill(Environment.ProcessId, signal);
        _ = pthread_sigmask(1, set, null);
    }

    /// <summary>A signal's name, strsignal(3): "Killed".</summary>
    public static string SignalText(int signal) => Marshal.PtrToStringUTF8(strsignal(signal)) ?? "";

    /// <summary>Ignores a signal.</summary>
    public static void Ignore(int signal) => _ = SignalHandler(signal, 1);

    /// <summary>A pipe that children do not inherit: (read end, write end).</summary>
    public static (int Read, int Write) Pipe()
    {
        int* ends = stackalloc int[2];
        Check(pipe2(ends, CloseOnExec), "pipe2");
        return (ends[0], ends[1]);
    }

    /// <summary>Makes reads and writes of a descriptor never block. False when it is not open.</summary>
    public static bool MakeNonBlocking(int fd)
    {
        int flags = fcntl(fd, GetFlags, 0);
        return flags >= 0 && fcntl(fd, SetFlags, flags | NonBlocking) >= 0;
    }

    /// <summary>Writes one byte. Returns 0, or errno.</summary>
    public static int WriteByte(int fd, byte value) => write(fd, &value, 1) == 1 ? 0 : Marshal.GetLastPInvokeError();

    /// <summary>Writes all bytes as far as the other side takes them; a broken descriptor drops the rest.</summary>
    public static void Write(int fd, ReadOnlySpan<byte> data)
    {
        while (data.Length > 0)
        {
            nint n;
            fixed (byte* p = data)
            {
                n = write(fd, p, data.Length);
            }

            if (n > 0)
            {
                data = data[(int)n..];
            }
            else if (Marshal.GetLastPInvokeError() != 4)
            {
                return;
            }
        }
    }

    /// <summary>Reads one byte, and blocks until it comes. Returns -1 at the end of the input.</summary>
    public static int ReadByte(int fd)
    {
        byte value;
        nint n;
        do
        {
            n = read(fd, &value, 1);
        }
        while (n < 0 && Marshal.GetLastPInvokeError() == 4);

        return n == 1 ? value : -1;
    }

    /// <summary>Closes a descriptor.</summary>
    public static void Close(int fd) => _ = close(fd);

    /// <summary>Makes standard output and standard error copies of a descriptor.</summary>
    public static void RedirectOutput(int fd) => _ = dup2(fd, 1) | dup2(fd, 2);
    /// <summary>Opens /dev/null. Call it before chroot(2) puts that out of reach.</summary>
    public static int OpenNull() => Check(open("/dev/null", 2 | CloseOnExec), "open");

    /// <summary>
    /// Lets the three standard descriptors, and copies of them that a runtime may have made, point to /dev/null.
    /// </summary>
    /// <param name="fd">The descriptor from <see cref="OpenNull"/>, which this method closes.</param>
    public static void DetachStandardStreams(int fd)
    {
        const int Searched = 1024;
        var files = new List<FileIdentity>();
        for (int i = 0; i < 3; i++)
        {
            if (FileIdentity.Of(i) is { } file)
            {
                files.Add(file);
            }

            Check(dup2(fd, i), "dup2");
        }

        for (int i = 3; i < Searched; i++)
        {
            if (i != fd && FileIdentity.Of(i) is { } file && files.Contains(file))
            {
                Check(dup3(fd, i, CloseOnExec), "dup3");
            }
        }

        _ = close(fd);
    }

    /// <summary>
    /// Starts a program in a session of its own, with the default signals. Only <paramref name="keep"/> and descriptors
    /// that are inheritable anyway stay open in it. Returns its pid.
    /// </summary>
    public static int Spawn(string path, IReadOnlyList<string> arguments, IReadOnlyList<string> environment,
        int keep) =>
        Spawn(path, arguments, environment, [keep], ownSession: true);

    /// <summary>
    /// Starts a program that keeps several descriptors, either in a session of its own or in this process's.
    /// </summary>
    public static int Spawn(
        string path, IReadOnlyList<string> arguments, IReadOnlyList<string> environment, IReadOnlyList<int> keep,
        bool ownSession)
    {
        byte* actions = stackalloc byte[Opaque];
        byte* attributes = stackalloc byte[Opaque];
        byte* set = stackalloc byte[Opaque];
        Result(posix_spawn_file_actions_init(actions), "posix_spawn_file_actions_init");
        Result(posix_spawnattr_init(attributes), "posix_spawnattr_init");
        var argv = new Strings(arguments);
        var env = new Strings(environment);
        try
        {
            foreach (int fd in keep)
            {
                Result(posix_spawn_file_actions_adddup2(actions, fd, fd), "posix_spawn_file_actions_adddup2");
            }

            _ = sigemptyset(set);
            Result(posix_spawnattr_setsigmask(attributes, set), "posix_spawnattr_setsigmask");
            _ = sigfillset(set);
            Result(posix_spawnattr_setsigdefault(attributes, set), "posix_spawnattr_setsigdefault");
            Result(
                posix_spawnattr_setflags(attributes, (short)(SpawnSetSignalDefault | SpawnSetSignalMask
                    | (ownSession ? SpawnSetSession : 0))),
                "posix_spawnattr_setflags");
            int pid;
            Result(posix_spawn(&pid, path, actions, attributes, argv.Pointer, env.Pointer), "posix_spawn");
            return pid;
        }
        finally
        {
            argv.Free();
            env.Free();
            _ = posix_spawn_file_actions_destroy(actions);
            _ = posix_spawnattr_destroy(attributes);
        }
    }

    /// <summary>
    /// Replaces this process by another program, searched for in PATH as execvp(3) does. It returns only by throwing.
    /// </summary>
    public static void Execute(IReadOnlyList<string> command, IReadOnlyList<string> environment)
    {
        var argv = new Strings(command);
        var env = new Strings(environment);
        _ = execvpe(argv.Pointer[0], argv.Pointer, env.Pointer);
        int errno = Marshal.GetLastPInvokeError();
        argv.Free();
        env.Free();
        throw new LinuxException("execvpe", errno);
    }

    /// <summary>Waits for a child to exit. Returns its exit code, or 128 plus the signal that killed it.</summary>
    public static int WaitFor(int pid)
    {
        int status;
        while (waitpid(pid, &status, 0) < 0)
        {
            if (Marshal.GetLastPInvokeError() != 4)
            {
                return 1;
            }
        }

        return (status & 0x7f) == 0 ? (status >> 8) & 0xff : 128 + (status & 0x7f);
    }

    private static int Check(int rc, string call)
    {
        if (rc < 0)
        {
            throw new LinuxException(call, Marshal.GetLastPInvokeError());
        }

        return rc;
    }

    private static void Result(int error, string call)
    {
        if (error != 0)
        {
            throw new LinuxException(call, error);
        }
    }

    /// <summary>A null-terminated array of C strings.</summary>
    private readonly struct Strings
    {
        private readonly int _count;

        public Strings(IReadOnlyList<string> texts)
        {
            _count = texts.Count;
            Pointer = (byte**)NativeMemory.AllocZeroed((nuint)(_count + 1), (nuint)sizeof(byte*));
            for (int i = 0; i < _count; i++)
            {
                byte[] bytes = Encoding.UTF8.GetBytes(texts[i]);
                Pointer[i] = (byte*)NativeMemory.AllocZeroed((nuint)bytes.Length + 1);
                bytes.CopyTo(new Span<byte>(Pointer[i], bytes.Length));
            }
        }

        public byte** Pointer { get; }

        public void Free()
        {
            for (int i = 0; i < _count; i++)
            {
                NativeMemory.Free(Pointer[i]);
            }

            NativeMemory.Free(Pointer);
        }
    }

    private struct Limit
    {
        public ulong Soft;
        public ulong Hard;
    }

    /// <summary>The nice value that children get, or null if this process has not changed its own.</summary>
    internal static int? OrdinaryNice { get; private set; }

    /// <summary>
    /// Raises the calling thread's priority (setpriority(2)), as Corosync does, so that a busy machine does not look
    /// like a dead one. Programs that it starts get normal priority. Returns false if that is not allowed.
    /// </summary>
    /// <param name="to">The nice value, from -20 (highest priority) to 19.</param>
    public static bool RaisePriority(int to = -15)
    {
        int nice = getpriority(0, 0);
        if (setpriority(0, 0, to) != 0)
        {
            return false;
        }

        OrdinaryNice ??= nice;
        RaiseSessionPriority(to);
        return true;
    }

    /// <summary>
    /// Sets the session's nice value too. If the kernel schedules sessions as groups (sched(7), autogroup), a thread's
    /// nice value counts only within its session. A session that another process leads is left alone, and programs that
    /// this process starts get a new one.
    /// </summary>
    private static void RaiseSessionPriority(int to)
    {
        const string Group = "/proc/self/autogroup";
        if (getsid(0) != Environment.ProcessId || !File.Exists(Group))
        {
            return;
        }

        try
        {
            File.WriteAllText(Group, to.ToString(System.Globalization.CultureInfo.InvariantCulture));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Autogroups are not in use, or this process may not change them.
        }
    }

    /// <summary>
    /// Returns the calling thread to normal priority, if it has inherited that of <see cref="RaisePriority"/>.
    /// </summary>
    public static void MakeThreadOrdinary() => MakeOrdinary(0);

    /// <summary>Gives a child that was just started normal priority.</summary>
    internal static void MakeOrdinary(int pid)
    {
        if (OrdinaryNice is { } nice)
        {
            _ = setpriority(0, pid, nice);
        }
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int chroot(string path);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int chdir(string path);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setgroups(nuint count, uint* groups);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setgid(uint gid);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setuid(uint uid);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int prctl(int option, nuint a, nuint b, nuint c, nuint d);

    [LibraryImport("libc")]
    private static partial uint geteuid();

    [LibraryImport("libc")]
    private static partial int getsid(int pid);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getrlimit(int resource, Limit* limit);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setrlimit(int resource, Limit* limit);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int kill(int pid, int signal);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SignalHandler(int signal, nint handler);

    [LibraryImport("libc")]
    private static partial nint strsignal(int signal);

    [LibraryImport("libc")]
    private static partial int sigemptyset(byte* set);

    [LibraryImport("libc")]
    private static partial int sigfillset(byte* set);

    [LibraryImport("libc")]
    private static partial int sigaddset(byte* set, int signal);

    [LibraryImport("libc")]
    private static partial int pthread_sigmask(int how, byte* set, byte* old);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int pipe2(int* ends, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(int fd, int command, int argument);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(int fd, byte* data, nint count);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint read(int fd, byte* data, nint count);

    [LibraryImport("libc")]
    private static partial int close(int fd);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int dup2(int from, int to);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int dup3(int from, int to, int flags);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_init(byte* actions);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_destroy(byte* actions);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_adddup2(byte* actions, int from, int to);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_init(byte* attributes);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_destroy(byte* attributes);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_setflags(byte* attributes, short flags);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_setsigmask(byte* attributes, byte* set);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_setsigdefault(byte* attributes, byte* set);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int execvpe(byte* file, byte** argv, byte** environment);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int posix_spawn(
        int* pid, string path, byte* actions, byte* attributes, byte** argv, byte** environment);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int waitpid(int pid, int* status, int options);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getpriority(int which, int who);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setpriority(int which, int who, int nice);
}
