using System.Runtime.InteropServices;
using Buoy.Linux.Sockets;

namespace Buoy.Linux.Processes;

/// <summary>
/// Starts programs with posix_spawn(3), which does not copy this process's address space. The child gets its own
/// session and process group and default signal handling, and inherits only the descriptors that the caller names.
/// </summary>
public static unsafe partial class SpawnedProcess
{
    private const int AttributeBytes = 512, ActionBytes = 256;
    private const short SetSigDef = 0x04, SetSigMask = 0x08, SetSid = 0x80;
    private const int FDupFdCloexec = 1030, NoKnownFormat = 8, TextBusy = 26;

    /// <summary>
    /// The longest wait, in ms, between attempts to start a program whose file is being written (ETXTBSY). The waits
    /// add up to 31 ms.
    /// </summary>
    private const int MaxWait = 16;

    /// <summary>Held while a child has copies of our descriptors.</summary>
    private static readonly Lock Copies = new();

    /// <summary>
    /// The address of posix_spawn_file_actions_addclosefrom_np, or 0 if it is missing. It is looked up by name, because
    /// glibc has it only from 2.34 on.
    /// </summary>
    private static readonly nint AddCloseFrom = NativeLibrary.TryGetExport(
        NativeLibrary.GetMainProgramHandle(), "posix_spawn_file_actions_addclosefrom_np", out nint found) ? found : 0;

    /// <summary>Waits until no child of <see cref="Start"/> is between its creation and its exec.</summary>
    internal static void WaitForExec()
    {
        lock (Copies)
        {
        }
    }

    /// <summary>
    /// Starts the program at the absolute <paramref name="path"/> in the current working directory, and returns the
    /// child. Standard input is <paramref name="stdin"/>, or /dev/null if that is null. <paramref name="stdout"/> and
    /// <paramref name="stderr"/> are descriptors of this process, and <paramref name="extra"/>[i] becomes descriptor 3
    /// + i of the child. <paramref name="name"/> is argv[0] and defaults to the path. If the program cannot be started,
    /// throws <see cref="LinuxException"/> with the errno of the exec (ENOENT, EACCES, ENOEXEC).
    /// </summary>
    /// <param name="setsOwnLimit">
    /// True if the child sets its own limit of open files, which a change by this process could undo.
    /// </param>
    public static PidFd Start(
        string path, IReadOnlyList<string> arguments, IReadOnlyList<string> environment, int stdout, int stderr,
        IReadOnlyList<int>? extra = null, int? stdin = null, string? name = null, bool setsOwnLimit = false)
    {
        byte* attributes = stackalloc byte[AttributeBytes];
        byte* actions = stackalloc byte[ActionBytes];
        byte* signals = stackalloc byte[128];
        var moved = new List<int>();
        var strings = new List<nint>();
        int attributesMade = posix_spawnattr_init(attributes);
        int actionsMade = posix_spawn_file_actions_init(actions);
        try
        {
            ThrowOnError(attributesMade, "posix_spawnattr_init");
            ThrowOnError(actionsMade, "posix_spawn_file_actions_init");
            _ = sigemptyset(signals);
            ThrowOnError(posix_spawnattr_setsigmask(attributes, signals), "posix_spawnattr_setsigmask");
            _ = sigfillset(signals);
            ThrowOnError(posix_spawnattr_setsigdefault(attributes, signals), "posix_spawnattr_setsigdefault");
            ThrowOnError(
                posix_spawnattr_setflags(attributes, SetSigDef | SetSigMask | SetSid), "posix_spawnattr_setflags");

            if (stdin is { } input)
            {
                Duplicate(actions, moved, input, 0);
            }
            else
            {
                ThrowOnError(posix_spawn_file_actions_addopen(actions, 0, "/dev/null", 0, 0),
                    "posix_spawn_file_actions_addopen");
            }

            Duplicate(actions, moved, stdout, 1);
            Duplicate(actions, moved, stderr, 2);
            for (int i = 0; extra is not null && i < extra.Count; i++)
            {
                Duplicate(actions, moved, extra[i], 3 + i);
            }

            CloseFrom(actions, 3 + (extra?.Count ?? 0));

            nint[] argv = Vector(arguments, strings, name ?? path);
            nint[] envp = Vector(environment, strings, null);
            int pid;
            fixed (nint* a = argv)
            fixed (nint* e = envp)
            {
                int error, wait = 0;
                do
                {
                    if (wait > 0)
                    {
                        // The program's file is being written. Retry, because an agent that is being edited has not
                        // failed.
                        Thread.Sleep(wait);
                    }

                    wait = Math.Max(1, 2 * wait);
                    lock (Copies)
                    {
                        error = posix_spawn(&pid, path, actions, attributes, a, e);
                    }
                }
                while (error == TextBusy && wait <= MaxWait);

                if (error == NoKnownFormat)
                {
                    // A script without "#!" is run by the shell, as execvp does.
                    fixed (nint* script = Vector([path, .. arguments], strings, "sh"))
                    {
                        lock (Copies)
                        {
                            error = posix_spawn(&pid, "/bin/sh", actions, attributes, script, e);
                        }
                    }
                }

                ThrowOnError(error, $"posix_spawn {path}");
            }

            if (!setsOwnLimit)
            {
                DescriptorBudget.Restore(pid);
            }

            ProcessControl.MakeOrdinary(pid);
            return PidFd.Open(pid) ?? throw new LinuxException("pidfd_open", 3);
        }
        finally
        {
            moved.ForEach(static fd => _ = close(fd));
            strings.ForEach(Marshal.FreeCoTaskMem);
            if (actionsMade == 0)
            {
                _ = posix_spawn_file_actions_destroy(actions);
            }

            if (attributesMade == 0)
            {
                _ = posix_spawnattr_destroy(attributes);
            }
        }
    }

    private static void CloseFrom(byte* actions, int first)
    {
        if (AddCloseFrom != 0)
        {
            ThrowOnError(((delegate* unmanaged<byte*, int, int>)AddCloseFrom)(actions, first),
                "posix_spawn_file_actions_addclosefrom_np");
            return;
        }

        // It is no error if a listed descriptor is closed before the spawn. Descriptors that are opened after the
        // listing are closed on exec.
        foreach (string name in ProcSelf.List("fd"))
        {
            if (int.TryParse(name, out int fd) && fd >= first)
            {
                ThrowOnError(posix_spawn_file_actions_addclose(actions, fd), "posix_spawn_file_actions_addclose");
            }
        }
    }

    private static void Duplicate(byte* actions, List<int> moved, int fd, int target)
    {
        // Targets ascend, so no earlier dup2 overwrites a source above its target. Only the others need a copy.
        int copy = fd > target ? fd : fcntl(fd, FDupFdCloexec, target + 1);
        if (copy < 0)
        {
            throw new LinuxException("fcntl(F_DUPFD_CLOEXEC)", Marshal.GetLastPInvokeError());
        }

        if (copy != fd)
        {
            moved.Add(copy);
        }

        ThrowOnError(posix_spawn_file_actions_adddup2(actions, copy, target), "posix_spawn_file_actions_adddup2");
    }

    private static nint[] Vector(IReadOnlyList<string> values, List<nint> strings, string? zero)
    {
        int shift = zero is null ? 0 : 1;
        var vector = new nint[values.Count + shift + 1];
        for (int i = 0; i < vector.Length - 1; i++)
        {
            vector[i] = Marshal.StringToCoTaskMemUTF8(i < shift ? zero! : values[i - shift]);
            strings.Add(vector[i]);
        }

        return vector;
    }

    private static void ThrowOnError(int error, string call)
    {
        if (error != 0)
        {
            bool isShortage = error == ControlSocket.EAgain;
            throw new LinuxException(isShortage ? $"{call}, in a shortage of threads and processes" : call, error);
        }
    }

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_init(byte* a);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_destroy(byte* a);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_setflags(byte* a, short flags);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_setsigmask(byte* a, byte* signals);

    [LibraryImport("libc")]
    private static partial int posix_spawnattr_setsigdefault(byte* a, byte* signals);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_init(byte* f);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_destroy(byte* f);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int posix_spawn_file_actions_addopen(byte* f, int fd, string path, int flags, uint mode);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_adddup2(byte* f, int fd, int target);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_addclose(byte* f, int fd);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int posix_spawn(
        int* pid, string path, byte* actions, byte* attributes, nint* argv, nint* envp);

    [LibraryImport("libc")]
    private static partial int sigemptyset(byte* set);

    [LibraryImport("libc")]
    private static partial int sigfillset(byte* set);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(int fd, int command, int value);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int close(int fd);
}
