using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Buoy.Linux.Processes;

namespace Buoy.Linux.Files;

/// <summary>The one inotify(7) instance of a loop. A user may have only 128, and containers share root's.</summary>
internal sealed unsafe partial class Inotify
{
    /// <summary>
    /// IN_MODIFY, IN_ATTRIB, IN_CLOSE_WRITE, IN_MOVED_FROM, IN_MOVED_TO, IN_CREATE, IN_DELETE, IN_DELETE_SELF,
    /// IN_MOVE_SELF; IN_ONLYDIR.
    /// </summary>
    private const uint Mask = 0x2 | 0x4 | 0x8 | 0x40 | 0x80 | 0x100 | 0x200 | 0x400 | 0x800 | 0x01000000;
    private const int NonBlocking = 0x800, CloseOnExec = 0x80000, HeaderSize = 16, BufferSize = 16384;
    private static readonly ConditionalWeakTable<EventLoop, Inotify> Instances = [];

    private readonly EventLoop _loop;
    private readonly int _fd;
    private readonly List<FileChanges> _users = [];

    private Inotify(EventLoop loop, int fd)
    {
        _loop = loop;
        _fd = fd;
        loop.Add(fd, PollEvents.Readable, _ => Read());
    }

    /// <summary>Adds a user to the loop's instance. Returns null if the kernel allows no more instances.</summary>
    public static Inotify? Join(EventLoop loop, FileChanges user)
    {
        if (!Instances.TryGetValue(loop, out var shared))
        {
            int fd = inotify_init1(NonBlocking | CloseOnExec);
            if (fd >= 0)
            {
                shared = new Inotify(loop, fd);
                Instances.Add(loop, shared);
            }
        }

        shared?._users.Add(user);
        return shared;
    }

    /// <summary>
    /// Returns the watch's id, which is the same for all users of a directory, or a negative number on failure.
    /// </summary>
    public int Watch(string directory) => inotify_add_watch(_fd, directory, Mask);

    public void Leave(FileChanges user)
    {
        if (!_users.Remove(user))
        {
            return;
        }

        foreach (int id in user.Directories.Keys.Except(_users.SelectMany(static u => u.Directories.Keys)))
        {
            _ = inotify_rm_watch(_fd, id);
        }

        if (_users.Count == 0)
        {
            Instances.Remove(_loop);
            _loop.Remove(_fd);
            ProcessControl.Close(_fd);
        }
    }

    private void Read()
    {
        byte* buffer = stackalloc byte[BufferSize];
        nint n = read(_fd, buffer, BufferSize);
        var changes = new List<(FileChanges User, string Path)>();
        for (nint at = 0; at + HeaderSize <= n;)
        {
            // struct inotify_event: wd, mask, cookie, length of the name, the name filled up with zeros.
            int id = *(int*)(buffer + at);
            uint what = *(uint*)(buffer + at + 4);
            int length = *(int*)(buffer + at + 12);
            string name = Encoding.UTF8.GetString(buffer + at + HeaderSize, length).TrimEnd('\0');
            at += HeaderSize + length;
            const uint Overflow = 0x4000, Ignored = 0x8000;
            foreach (var user in _users)
            {
                if ((what & Overflow) != 0)
                {
                    changes.Add((user, ""));
                }
                else if (user.Directories.TryGetValue(id, out string? directory))
                {
                    changes.Add((user, name.Length == 0 ? directory : Path.Combine(directory, name)));
                    if ((what & Ignored) != 0)
                    {
                        user.Directories.Remove(id);
                    }
                }
            }
        }

        foreach (var (user, path) in changes.Distinct().Where(change => _users.Contains(change.User)))
        {
            user.Report(path);
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int inotify_init1(int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int inotify_add_watch(int fd, string path, uint mask);

    [LibraryImport("libc")]
    private static partial int inotify_rm_watch(int fd, int id);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint read(int fd, byte* data, nint count);
}
