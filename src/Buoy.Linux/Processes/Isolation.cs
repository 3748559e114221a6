using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Buoy.Linux.Netlink;

namespace Buoy.Linux.Processes;

/// <summary>
/// Cuts a thread off from the machine. Namespaces belong to a thread, so each step holds for the calling thread and for
/// the threads and processes that it starts afterwards. The methods throw <see cref="LinuxException"/>.
/// </summary>
public static unsafe partial class Isolation
{
    private const int NewMounts = 0x20000, NewNetwork = 0x40000000, OwnRoot = 0x200;
    private const nuint ReadOnly = 1, Remount = 32, BindMount = 4096, Recursive = 16384, Private = 1 << 18;
    private const ushort NewLink = 16, NewRoute = 24;
    private const int Acknowledge = 4, Create = 0x400, Exists = 17, Loopback = 1;

    /// <summary>Enters a new network namespace, which has only loopback, and no route.</summary>
    public static void LeaveNetwork()
    {
        Check(unshare(NewNetwork), "unshare(CLONE_NEWNET)");

        // This is a struct ifinfomsg with the interface's index, and IFF_UP in its flags and its mask.
        Ask(new NetlinkWriter(NewLink, Acknowledge, 1, MemoryMarshal.AsBytes<int>([0, Loopback, 1, 1])));
    }

    /// <summary>Makes an address one of this namespace's own. A socket needs IP_FREEBIND to bind to it.</summary>
    public static void AddLocalRoute(IPAddress address)
    {
        const byte LocalTable = 255, Boot = 3, HostScope = 254, LocalRoute = 2;
        const ushort Destination = 1, Interface = 4;
        byte[] bytes = address.GetAddressBytes();
        int family = address.AddressFamily == AddressFamily.InterNetwork ? DataSyscalls.AF_INET : DataSyscalls.AF_INET6;
        byte[] route =
            [(byte)family, (byte)(8 * bytes.Length), 0, 0, LocalTable, Boot, HostScope, LocalRoute, 0, 0, 0, 0];
        Ask(new NetlinkWriter(NewRoute, Acknowledge | Create, 1, route)
            .Attribute(Destination, bytes).Number(Interface, Loopback));
    }

    /// <summary>Enters a new mount namespace in which no file can be written.</summary>
    public static void MakeFilesReadOnly()
    {
        const int SetAttributes = 442, WorkingDirectory = -100, WithSubmounts = 0x8000;
        Check(unshare(NewMounts), "unshare(CLONE_NEWNS)");
        Check(mount(null, "/", null, Recursive | Private, null), "mount --make-rprivate /");
        ulong* attributes = stackalloc ulong[] { ReadOnly, 0, 0, 0 };
        if (syscall(SetAttributes, WorkingDirectory, "/", WithSubmounts, attributes, 4 * sizeof(ulong)) == 0)
        {
            return;
        }

        // Linux has mount_setattr from 5.12 on.
        foreach (string line in File.ReadAllLines("/proc/thread-self/mountinfo"))
        {
            string[] fields = line.Split(' ');
            RemountReadOnly(fields[4].Replace("\\040", " "), fields[5].Split(','));
        }
    }

    /// <summary>
    /// Changes the root to a directory without programs or sockets. A read-only mount does not keep a process from
    /// connecting to a Unix socket.
    /// </summary>
    public static void HideFiles()
    {
        Check(unshare(OwnRoot), "unshare(CLONE_FS)");
        ProcessControl.ChangeRoot("/proc/self/fdinfo");
    }

    /// <summary>Keeps the present root when another thread changes it. Returns false if the kernel refuses.</summary>
    public static bool TryKeepRoot() => unshare(OwnRoot) == 0;

    /// <summary>Has the kernel kill this process when the thread that started it ends. A new user cancels it.</summary>
    public static void EndWithParent()
    {
        const int ParentDeathSignal = 1;
        Check(prctl(ParentDeathSignal, ProcessControl.SigKill), "prctl");
    }

    /// <summary>Returns a file that has no name, and is only in memory.</summary>
    public static Microsoft.Win32.SafeHandles.SafeFileHandle CreateMemoryFile()
    {
        const uint CloseOnExec = 1;
        return new(Check(memfd_create("buoy", CloseOnExec), "memfd_create"), ownsHandle: true);
    }

    /// <summary>In a user namespace a remount fails unless it keeps the mount's other options.</summary>
    private static void RemountReadOnly(string directory, string[] options)
    {
        nuint flags = Remount | BindMount | ReadOnly;
        foreach (string option in options)
        {
            flags |= option switch { "nosuid" => 2u, "nodev" => 4u, "noexec" => 8u, _ => 0u };
        }

        // A mount below another one cannot be reached, so it needs no change.
        int result = mount(null, directory, null, flags, null);
        if (directory == "/")
        {
            Check(result, "mount -o remount,ro /");
        }
    }

    private static void Ask(NetlinkWriter request)
    {
        using var socket = NetlinkSocket.Open();
        int error = request.Ask(socket);
        if (error is not (0 or Exists))
        {
            throw new LinuxException("netlink", error);
        }
    }

    private static int Check(int result, string call) =>
        result >= 0 ? result : throw new LinuxException(call, Marshal.GetLastPInvokeError());

    [LibraryImport("libc", SetLastError = true)]
    private static partial int unshare(int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int prctl(int option, nuint argument);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int memfd_create(string name, uint flags);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int mount(string? source, string target, string? type, nuint flags, void* data);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial nint syscall(nint number, nint directory, string path, nint flags, void* data, nint size);
}
