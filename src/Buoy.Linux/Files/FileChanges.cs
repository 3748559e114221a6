using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux;

/// <summary>Tells what changes in folders (inotify(7)), on the loop's thread.</summary>
public sealed unsafe partial class FileChanges : IDisposable
{
    /// <summary>
    /// IN_MODIFY, IN_ATTRIB, IN_CLOSE_WRITE, IN_MOVED_FROM, IN_MOVED_TO, IN_CREATE, IN_DELETE, IN_DELETE_SELF,
    /// IN_MOVE_SELF; IN_ONLYDIR.
    /// </summary>
    private const uint Mask = 0x2 | 0x4 | 0x8 | 0x40 | 0x80 | 0x100 | 0x200 | 0x400 | 0x800 | 0x01000000;
    private const int NonBlocking = 0x800, CloseOnExec = 0x80000, Head = 16, Room = 16384;
    private readonly EventLoop _loop;
    private readonly Action<string> _changed;
    private readonly Dictionary<int, string> _folders = [];
    private readonly int _fd;

    /// <summary>In place of inotify, whose instances other programs may have used up.</summary>
    private readonly FolderPoll? _poll;

    /// <param name="loop">Where changes are told.</param>
    /// <param name="changed"> Gets the path of what was written, made, renamed or removed; the folder's own path when
    /// it is gone itself; an empty text when changes were lost. </param>
    public FileChanges(EventLoop loop, Action<string> changed)
    {
        (_loop, _changed) = (loop, changed);
        _fd = inotify_init1(NonBlocking | CloseOnExec);
        if (_fd < 0)
        {
            _poll = new FolderPoll(loop, changed);
            return;
        }

        _loop.Add(_fd, PollEvents.Readable, _ => Read());
    }

    /// <summary>
    /// Watches a folder; a second time changes nothing. False: there is none, or no more can be watched.
    /// </summary>
    public bool Add(string folder)
    {
        if (_poll is not null)
        {
            return _poll.Add(folder);
        }

        int id = inotify_add_watch(_fd, folder, Mask);
        if (id >= 0)
        {
            _folders[id] = folder;
        }

        return id >= 0;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_poll is not null)
        {
            _poll.Dispose();
            return;
        }

        _loop.Remove(_fd);
        ProcessControl.Close(_fd);
    }

    private void Read()
    {
        byte* buffer = stackalloc byte[Room];
        nint n = read(_fd, buffer, Room);
        var told = new List<string>();
        for (nint at = 0; at + Head <= n;)
        {
            // struct inotify_event: wd, mask, cookie, length of the name, the name filled up with zeros.
            int id = *(int*)(buffer + at);
            uint what = *(uint*)(buffer + at + 4);
            int length = *(int*)(buffer + at + 12);
            string name = Encoding.UTF8.GetString(buffer + at + Head, length).TrimEnd('\0');
            at += Head + length;
            const uint Overflow = 0x4000, Ignored = 0x8000;
            if ((what & Overflow) != 0)
            {
                told.Add("");
            }
            else if (_folders.TryGetValue(id, out string? folder))
            {
                told.Add(name.Length == 0 ? folder : Path.Combine(folder, name));
                if ((what & Ignored) != 0)
                {
                    _folders.Remove(id);
                }
            }
        }

        foreach (string path in told.Distinct())
        {
            _changed(path);
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int inotify_init1(int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int inotify_add_watch(int fd, string path, uint mask);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint read(int fd, byte* data, nint count);
}
