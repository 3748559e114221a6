using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux;

/// <summary>bpf(2): maps that programs in the kernel share with this process, and the programs themselves.</summary>
public static unsafe partial class Bpf
{
    /// <summary>Kinds of maps (BPF_MAP_TYPE_*).</summary>
    public const int Hash = 1, Array = 2, RecentHash = 9, ArrayOfMaps = 12, RingBuffer = 27;

    /// <summary>The map's memory can be mapped with <see cref="Map"/> (BPF_F_MMAPABLE).</summary>
    public const uint Mappable = 1 << 10;

    /// <summary>Memory for an entry is allocated only when it is added (BPF_F_NO_PREALLOC).</summary>
    public const uint WithoutReserve = 1;

    /// <summary>An array in a map of maps that may be longer than its template (BPF_F_INNER_MAP).</summary>
    public const uint AnyLength = 1 << 12;

    private const int CreateCommand = 0, LookupCommand = 1, UpdateCommand = 2, DeleteCommand = 3, NextKeyCommand = 4,
        LoadCommand = 5;
    private const int ProgramByIdCommand = 13, MapByIdCommand = 14, InfoCommand = 15;
    private const int AttachCommand = 8, DetachCommand = 9, QueryCommand = 16, BindMapCommand = 35;
    private const uint TcxIngress = 46, TcxEgress = 47, Before = 8;
    private const int ClassifierProgram = 3, NameBytes = 15, LogBytes = 1 << 16, ReadWrite = 3, Shared = 1;
    private const int GlobalBarrier = 1;
    private static readonly bool Arm = RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    /// <summary>Creates a map, and returns its descriptor. Throws <see cref="LinuxException"/>.</summary>
    /// <param name="template">For a map of maps, the descriptor of a map like those that it will hold.</param>
    public static int CreateMap(
        string name, int kind, int keyBytes, int valueBytes, int entries, uint flags = 0, int template = 0)
    {
        var a = new Arguments();
        a.Put(0, (uint)kind);
        a.Put(4, (uint)keyBytes);
        a.Put(8, (uint)valueBytes);
        a.Put(12, (uint)entries);
        a.Put(16, flags);
        a.Put(20, (uint)template);
        a.Put(28, name);
        return Call(CreateCommand, a, $"bpf(BPF_MAP_CREATE, {name})");
    }

    /// <summary>
    /// Loads a program for traffic control (tc-bpf(8)), and returns its descriptor. If the kernel refuses it, the
    /// exception has the end of the verifier's log.
    /// </summary>
    public static int LoadClassifier(string name, ReadOnlySpan<byte> instructions, string license)
    {
        fixed (byte* code = instructions, terms = Encoding.ASCII.GetBytes(license + "\0"))
        {
            var a = new Arguments();
            a.Put(0, ClassifierProgram);
            a.Put(4, (uint)(instructions.Length / 8));
            a.Put(8, code);
            a.Put(16, terms);
            a.Put(48, name);
            nint fd = Try(LoadCommand, a);
            if (fd >= 0)
            {
                return (int)fd;
            }

            int errno = Marshal.GetLastPInvokeError();
            byte[] log = new byte[LogBytes];
            fixed (byte* l = log)
            {
                a.Put(24, 1);
                a.Put(28, LogBytes);
                a.Put(32, l);
                _ = Try(LoadCommand, a);
            }

            string verifierLog = Encoding.ASCII.GetString(log).TrimEnd('\0').Trim();
            verifierLog = verifierLog.Length > 0 ? " " + verifierLog[Math.Max(0, verifierLog.Length - 500)..] : "";
            throw new LinuxException($"bpf(BPF_PROG_LOAD, {name}){verifierLog}", errno);
        }
    }

    /// <summary>Keeps a map alive for as long as the program lives. Throws <see cref="LinuxException"/>.</summary>
    public static void BindMap(int program, int map)
    {
        var a = new Arguments();
        a.Put(0, (uint)program);
        a.Put(4, (uint)map);
        _ = Call(BindMapCommand, a, "bpf(BPF_PROG_BIND_MAP)");
    }

    /// <summary>
    /// Attaches a program before all others of an interface (tcx, Linux 6.6). It stays when this process exits. Returns
    /// 0 or an errno(3).
    /// </summary>
    public static int AttachFirst(int link, bool egress, int program) =>
        Tcx(AttachCommand, link, egress, program, Before);

    /// <summary>Undoes <see cref="AttachFirst"/>. Returns 0 or an errno(3).</summary>
    public static int Detach(int link, bool egress, int program) => Tcx(DetachCommand, link, egress, program, 0);

    /// <summary>
    /// Returns the ids of an interface's tcx programs, or null if there is no such interface or the kernel has no tcx.
    /// </summary>
    public static uint[]? Attached(int link, bool egress)
    {
        const int max = 64;
        uint* ids = stackalloc uint[max];
        var a = new Arguments();
        a.Put(0, (uint)link);
        a.Put(4, egress ? TcxEgress : TcxIngress);
        a.Put(16, ids);
        a.Put(24, max);
        if (Try(QueryCommand, a) < 0)
        {
            return null;
        }

        return new ReadOnlySpan<uint>(ids, (int)a.Get(24)).ToArray();
    }

    /// <summary>
    /// Returns a descriptor of the program with this id, or a negative number if it is gone or access is denied.
    /// </summary>
    public static int OpenProgram(uint id)
    {
        var a = new Arguments();
        a.Put(0, id);
        return (int)Try(ProgramByIdCommand, a);
    }

    /// <summary>Returns a program's id and name. Throws <see cref="LinuxException"/>.</summary>
    public static (uint Id, string Name) Describe(int program)
    {
        const int infoBytes = 80;
        byte* info = stackalloc byte[infoBytes];
        Info(program, info, infoBytes);
        return (*(uint*)(info + 4), Name(info + 64));
    }

    /// <summary>Sets an entry. Returns 0 or an errno(3).</summary>
    public static int Update(int map, void* key, void* value) => Element(UpdateCommand, map, key, value);

    /// <summary>Reads an entry. Returns 0 or an errno(3).</summary>
    public static int Lookup(int map, void* key, void* value) => Element(LookupCommand, map, key, value);

    /// <summary>Removes an entry. Returns 0 or an errno(3).</summary>
    public static int Delete(int map, void* key) => Element(DeleteCommand, map, key, null);

    /// <summary>
    /// Gets the key after <paramref name="key"/>, or the first key if that is null. Returns 0 or an errno(3).
    /// </summary>
    public static int Next(int map, void* key, void* next) => Element(NextKeyCommand, map, key, next);

    /// <summary>
    /// Returns descriptors for the maps of the program with this id, in the order in which it uses them.
    /// </summary>
    public static int[] MapsOf(uint program)
    {
        const int max = 16, infoBytes = 232;
        var a = new Arguments();
        a.Put(0, program);
        int fd = Call(ProgramByIdCommand, a, "bpf(BPF_PROG_GET_FD_BY_ID)");
        try
        {
            byte* info = stackalloc byte[infoBytes];
            new Span<byte>(info, infoBytes).Clear();
            uint* ids = stackalloc uint[max];
            *(uint*)(info + 52) = max;
            *(ulong*)(info + 56) = (ulong)ids;
            a = new Arguments();
            a.Put(0, (uint)fd);
            a.Put(4, infoBytes);
            a.Put(8, info);
            _ = Call(InfoCommand, a, "bpf(BPF_OBJ_GET_INFO_BY_FD)");
            int[] maps = new int[Math.Min(*(uint*)(info + 52), max)];
            for (int i = 0; i < maps.Length; i++)
            {
                maps[i] = OpenMap(ids[i]);
            }

            return maps;
        }
        finally
        {
            _ = DataSyscalls.close(fd);
        }
    }

    /// <summary>Returns a descriptor of the map with this id. Throws <see cref="LinuxException"/>.</summary>
    public static int OpenMap(uint id)
    {
        var a = new Arguments();
        a.Put(0, id);
        return Call(MapByIdCommand, a, "bpf(BPF_MAP_GET_FD_BY_ID)");
    }

    /// <summary>Returns the name that a map was created with. Throws <see cref="LinuxException"/>.</summary>
    public static string NameOf(int map)
    {
        const int infoBytes = 80;
        byte* info = stackalloc byte[infoBytes];
        Info(map, info, infoBytes);
        return Name(info + 24);
    }

    /// <summary>
    /// Maps a BPF map into this process's memory, until <see cref="Unmap"/>. Throws <see cref="LinuxException"/>.
    /// </summary>
    public static byte* Map(int map, nint length, long offset = 0, bool write = true)
    {
        void* p = mmap(null, length, write ? ReadWrite : 1, Shared, map, offset);
        if (p == (void*)-1)
        {
            throw new LinuxException("mmap of a BPF map", Marshal.GetLastPInvokeError());
        }

        return (byte*)p;
    }

    /// <summary>Undoes <see cref="Map"/>.</summary>
    public static void Unmap(byte* memory, nint length) => _ = munmap(memory, length);

    /// <summary>
    /// Waits until no processor is still handling a packet that arrived before this call (membarrier(2), an RCU grace
    /// period). That takes milliseconds, so it must not run on a loop's thread. Kernels with nohz_full refuse the call;
    /// there it sleeps for some thousand times as long as a packet takes.
    /// </summary>
    public static void WaitForPacketsUnderWay()
    {
        if (syscall(Arm ? 283 : 324, GlobalBarrier, 0, 0) < 0)
        {
            Thread.Sleep(50);
        }
    }

    private static void Info(int fd, byte* info, int bytes)
    {
        new Span<byte>(info, bytes).Clear();
        var a = new Arguments();
        a.Put(0, (uint)fd);
        a.Put(4, (uint)bytes);
        a.Put(8, info);
        _ = Call(InfoCommand, a, "bpf(BPF_OBJ_GET_INFO_BY_FD)");
    }

    private static string Name(byte* at) =>
        Encoding.ASCII.GetString(new ReadOnlySpan<byte>(at, NameBytes)).TrimEnd('\0');

    private static int Tcx(int command, int link, bool egress, int program, uint flags)
    {
        var a = new Arguments();
        a.Put(0, (uint)link);
        a.Put(4, (uint)program);
        a.Put(8, egress ? TcxEgress : TcxIngress);
        a.Put(12, flags);
        return Try(command, a) < 0 ? Marshal.GetLastPInvokeError() : 0;
    }

    private static int Element(int command, int map, void* key, void* value)
    {
        var a = new Arguments();
        a.Put(0, (uint)map);
        a.Put(8, key);
        a.Put(16, value);
        return Try(command, a) < 0 ? Marshal.GetLastPInvokeError() : 0;
    }

    private static int Call(int command, in Arguments a, string call)
    {
        nint result = Try(command, a);
        if (result >= 0)
        {
            return (int)result;
        }

        throw new LinuxException(call, Marshal.GetLastPInvokeError());
    }

    private static nint Try(int command, in Arguments a)
    {
        fixed (Arguments* p = &a)
        {
            return syscall(Arm ? 280 : 321, command, (nint)p, sizeof(Arguments));
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, nint a, nint b, nint c);

    [LibraryImport("libc", SetLastError = true)]
    private static partial void* mmap(void* address, nint length, int protection, int flags, int fd, long offset);

    [LibraryImport("libc")]
    private static partial int munmap(void* address, nint length);

    /// <summary>union bpf_attr. The offsets are those of linux/bpf.h.</summary>
    private struct Arguments
    {
        private const int Size = 144;
        private fixed byte _bytes[Size];

        public uint Get(int at) => BinaryPrimitives.ReadUInt32LittleEndian(Bytes[at..]);

        public void Put(int at, uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Bytes[at..], value);

        public void Put(int at, void* value) => BinaryPrimitives.WriteUInt64LittleEndian(Bytes[at..], (ulong)value);

        public void Put(int at, string name) =>
            Encoding.ASCII.GetBytes(name.AsSpan(0, Math.Min(name.Length, NameBytes)), Bytes[at..]);

        private Span<byte> Bytes => MemoryMarshal.CreateSpan(ref _bytes[0], Size);
    }
}
