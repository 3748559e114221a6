using System.Runtime.InteropServices;

namespace Buoy.Linux.Processes;

/// <summary>
/// Users and groups through the C library's name services: those of /etc/passwd and /etc/group, and those that
/// nsswitch.conf(5) brings from elsewhere.
/// </summary>
public static unsafe partial class ProcessAccounts
{
    private static readonly Lock Gate = new();

    /// <summary>A user of this system.</summary>
    /// <param name="Name">Login name.</param>
    /// <param name="Id">User id.</param>
    /// <param name="Group">Id of the user's own group.</param>
    public sealed record Account(string Name, int Id, int Group);

    /// <summary>The beginning of struct passwd.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct UserEntry
    {
        public byte* Name;
        public byte* Password;
        public int Id;
        public int Group;
    }

    /// <summary>The beginning of struct group.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct GroupEntry
    {
        public byte* Name;
        public byte* Password;
        public int Id;
    }

    /// <summary>Returns a user's id, or null if there is no user of that name (getpwnam(3)).</summary>
    public static int? FindUser(string name) => FindAccount(name)?.Id;

    /// <summary>Returns the user of that name, or null if there is none (getpwnam(3)).</summary>
    public static Account? FindAccount(string name)
    {
        lock (Gate)
        {
            return Read(getpwnam(name));
        }
    }

    /// <summary>Returns the user with that id, or null if there is none (getpwuid(3)).</summary>
    public static Account? FindAccount(uint id)
    {
        lock (Gate)
        {
            return Read(getpwuid(id));
        }
    }

    /// <summary>Returns a group's id, or null if there is no group of that name (getgrnam(3)).</summary>
    public static int? FindGroup(string name)
    {
        lock (Gate)
        {
            var entry = getgrnam(name);
            return entry is null ? null : entry->Id;
        }
    }

    /// <summary>Returns a group's name, or null if there is no group with that id (getgrgid(3)).</summary>
    public static string? GroupName(uint id)
    {
        lock (Gate)
        {
            var entry = getgrgid(id);
            return entry is null ? null : Marshal.PtrToStringUTF8((nint)entry->Name);
        }
    }

    /// <summary>getgrouplist(3): names of all groups of a user.</summary>
    public static IReadOnlyList<string> GroupsOf(Account user)
    {
        const int MaxCount = 65536; // NGROUPS_MAX
        lock (Gate)
        {
            int count = 64;
            uint[] ids = new uint[count];
            while (true)
            {
                int room = count;
                fixed (uint* into = ids)
                {
                    if (getgrouplist(user.Name, (uint)user.Group, into, &count) >= 0)
                    {
                        break;
                    }
                }

                if (room >= MaxCount)
                {
                    return [];
                }

                count = Math.Max(count, room * 2);
                ids = new uint[count];
            }

            var names = new List<string>();
            foreach (uint id in ids.AsSpan(0, count))
            {
                var entry = getgrgid(id);
                if (entry is not null && Marshal.PtrToStringUTF8((nint)entry->Name) is { } name)
                {
                    names.Add(name);
                }
            }

            return names;
        }
    }

    private static Account? Read(UserEntry* entry)
    {
        if (entry is null)
        {
            return null;
        }

        return new Account(Marshal.PtrToStringUTF8((nint)entry->Name) ?? "", entry->Id, entry->Group);
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial UserEntry* getpwnam(string name);

    [LibraryImport("libc")]
    private static partial UserEntry* getpwuid(uint id);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial GroupEntry* getgrnam(string name);

    [LibraryImport("libc")]
    private static partial GroupEntry* getgrgid(uint id);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int getgrouplist(string user, uint group, uint* groups, int* count);
}
