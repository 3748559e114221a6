using System.Runtime.InteropServices;

namespace Buoy.Linux.Files;

/// <summary>
/// Device and inode of a file. They come from statx(2): glibc before 2.33 exports neither stat nor fstat.
/// </summary>
public readonly unsafe partial record struct FileIdentity(ulong Device, ulong Inode)
{
    private const int WorkingDirectory = -100, EmptyPath = 0x1000, NoFollow = 0x100, WantInode = 0x100,
        WantBasics = 0x7ff;

    /// <summary>
    /// The size of struct statx in 64-bit words, and the word indexes of stx_ino and of stx_dev_major with
    /// stx_dev_minor.
    /// </summary>
    private const int Size = 32, InodeAt = 4, DeviceAt = 17;

    /// <summary>The word indexes of stx_size and stx_ctime.</summary>
    private const int SizeAt = 5, ChangedAt = 12;

    private const int Pipe = 0x1000, CharacterDevice = 0x2000, BlockDevice = 0x6000, Regular = 0x8000;

    /// <summary>Returns null if there is no such file.</summary>
    public static FileIdentity? Of(string path) => Ask(WorkingDirectory, path, 0);

    /// <summary>Returns null if the descriptor is not open.</summary>
    public static FileIdentity? Of(int fd) => Ask(fd, "", EmptyPath);

    /// <summary>
    /// Returns a number that changes with a file's content or mode, or a directory's entries. It is 0 if the path does
    /// not exist.
    /// </summary>
    public static ulong VersionOf(string path)
    {
        ulong* reply = stackalloc ulong[Size];
        if (statx(WorkingDirectory, path, 0, WantBasics, reply) != 0)
        {
            return 0;
        }

        return ChangeTime(reply) + (reply[InodeAt] << 32) + (reply[SizeAt] << 16);
    }

    /// <summary>Returns a file's size, following links. It is 0 for a pipe, a device and a missing file.</summary>
    public static ulong SizeOf(string path)
    {
        ulong* reply = stackalloc ulong[Size];
        if (statx(WorkingDirectory, path, 0, WantBasics, reply) != 0)
        {
            return 0;
        }

        return reply[SizeAt];
    }

    /// <summary>
    /// Returns the ctime of a file or of a link itself, in nanoseconds since 1970, or 0 if there is no such file.
    /// Unlike the mtime, it is updated by mv and cp -p.
    /// </summary>
    public static long ChangeTimeOf(string path) => ChangeTimeOf(path, ofTarget: false);

    internal static long ChangeTimeOf(string path, bool ofTarget)
    {
        ulong* reply = stackalloc ulong[Size];
        if (statx(WorkingDirectory, path, ofTarget ? 0 : NoFollow, WantBasics, reply) != 0)
        {
            return 0;
        }

        return (long)ChangeTime(reply);
    }

    /// <summary>
    /// Whether a path is a regular file, following links. .NET's File.Exists is also true for a pipe, a socket and a
    /// device.
    /// </summary>
    public static bool IsRegular(string path) => TypeOf(path) == Regular;

    internal static bool IsPipeOrDevice(string path) => TypeOf(path) is Pipe or CharacterDevice or BlockDevice;

    internal static bool IsDevice(string path) => TypeOf(path) is CharacterDevice or BlockDevice;

    /// <summary>Whether a path leads to /dev/null, which has the numbers 1 and 3 (null(4)).</summary>
    internal static bool IsNullDevice(string path)
    {
        const int NumbersAt = 16;
        const ulong Null = 1 | (3UL << 32);
        ulong* reply = stackalloc ulong[Size];
        return TypeOf(path) == CharacterDevice && statx(WorkingDirectory, path, 0, WantBasics, reply) == 0
            && reply[NumbersAt] == Null;
    }

    /// <summary>Returns stx_uid and stx_gid, or null if there is no such file.</summary>
    public static (uint User, uint Group)? OwnerOf(string path)
    {
        const int WantOwner = 0x18, UserAt = 5, GroupAt = 6;
        ulong* reply = stackalloc ulong[Size];
        if (statx(WorkingDirectory, path, 0, WantOwner, reply) != 0)
        {
            return null;
        }

        return (((uint*)reply)[UserAt], ((uint*)reply)[GroupAt]);
    }

    /// <summary>Returns the S_IFMT bits of the mode, or 0 if there is no such file.</summary>
    private static int TypeOf(string path)
    {
        const int ModeAt = 14, TypeBits = 0xf000;
        ulong* reply = stackalloc ulong[Size];
        return statx(WorkingDirectory, path, 0, WantBasics, reply) == 0 ? ((ushort*)reply)[ModeAt] & TypeBits : 0;
    }

    private static ulong ChangeTime(ulong* reply) => (reply[ChangedAt] * 1_000_000_000) + (uint)reply[ChangedAt + 1];

    private static FileIdentity? Ask(int fd, string path, int flags)
    {
        ulong* reply = stackalloc ulong[Size];
        if (statx(fd, path, flags, WantInode, reply) != 0)
        {
            return null;
        }

        return new(reply[DeviceAt], reply[InodeAt]);
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int fd, string path, int flags, uint mask, ulong* into);
}
