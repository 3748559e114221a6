using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>
/// The machine's Lua 5.4. Lua raises errors by longjmp, which must never cross a managed frame, so no function that
/// runs a metamethod or checks an argument is imported. Only those that never allocate skip the GC transition: an
/// allocation can run a finalizer, which can call back.
/// </summary>
public static unsafe partial class LuaLibrary
{
    public const int Registry = -1001000;
    private const string Library = "liblua5.4.so.0";

    /// <summary>RTLD_NOW and RTLD_GLOBAL: C modules look for Lua's symbols in the process.</summary>
    private static readonly Lazy<nint> Handle = new(static () => dlopen(Library, 0x102));

    /// <summary>Loads the library. Returns null on success, or else a message that says what to install.</summary>
    public static string? Load()
    {
        if (Handle.Value != 0)
        {
            return null;
        }

        return $"scripts need Lua 5.4, and {Library} cannot be loaded on this machine. Install it: package liblua5.4-0";
    }

    /// <summary>The address of lua_error, to be installed as a hook. Managed code must not call it.</summary>
    public static nint ErrorFunction => NativeLibrary.GetExport(Handle.Value, "lua_error");

    /// <summary>CPU time of the calling thread, in microseconds.</summary>
    public static long ThreadMicroseconds()
    {
        const int ThreadClock = 3;
        long* time = stackalloc long[2];
        _ = DataSyscalls.clock_gettime(ThreadClock, (DataSyscalls.Timespec*)time);
        return (time[0] * 1_000_000) + (time[1] / 1000);
    }

    /// <summary>The chunk name of the function at a level of the call stack; empty if there is none.</summary>
    public static ReadOnlySpan<byte> SourceOf(nint l, int level)
    {
        // Indexes into lua_Debug, which consists of 17 machine words.
        const int Source = 4, SourceLength = 5;
        nint* record = stackalloc nint[32];
        if (lua_getstack(l, level, record) != 0 && lua_getinfo(l, "S\0"u8, record) != 0)
        {
            return new((byte*)record[Source], (int)record[SourceLength]);
        }

        return default;
    }

    /// <summary>Copies .NET's own environment into that of libc, which C modules and os.execute read.</summary>
    public static void ExportEnvironment()
    {
        foreach (System.Collections.DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            if (Marshal.PtrToStringUTF8(getenv((string)variable.Key)) != (string?)variable.Value)
            {
                _ = setenv((string)variable.Key, (string)variable.Value!, 1);
            }
        }
    }

    [LibraryImport(Library)]
    public static partial nint luaL_newstate();

    [LibraryImport(Library)]
    public static partial void luaL_openlibs(nint l);

    [LibraryImport(Library)]
    public static partial nint lua_newthread(nint l);

    [LibraryImport(Library)]
    public static partial void lua_setallocf(nint l, delegate* unmanaged<void*, nint, nint, nint, nint> f, void* user);

    [LibraryImport(Library)]
    public static partial int luaL_loadbufferx(nint l, ReadOnlySpan<byte> code, nint size, byte[] name, nint mode);

    [LibraryImport(Library)]
    public static partial int lua_resume(nint l, nint from, int arguments, out int results);

    [LibraryImport(Library)]
    public static partial int lua_yieldk(nint l, int results, nint context, nint k);

    [LibraryImport(Library)]
    public static partial int lua_gc(nint l, int what);

    [LibraryImport(Library)]
    public static partial int lua_checkstack(nint l, int slots);

    [LibraryImport(Library)]
    public static partial void luaL_traceback(nint l, nint of, nint message, int level);

    [LibraryImport(Library)]
    public static partial int luaL_ref(nint l, int table);

    [LibraryImport(Library)]
    public static partial void luaL_unref(nint l, int table, int reference);

    [LibraryImport(Library)]
    public static partial void lua_pushcclosure(nint l, delegate* unmanaged<nint, int> f, int upvalues);

    [LibraryImport(Library)]
    public static partial nint lua_pushlstring(nint l, ReadOnlySpan<byte> text, nint length);

    [LibraryImport(Library)]
    public static partial byte* lua_tolstring(nint l, int at, out nint length);

    [LibraryImport(Library)]
    public static partial void lua_createtable(nint l, int items, int fields);

    [LibraryImport(Library)]
    public static partial void lua_rawset(nint l, int at);

    [LibraryImport(Library)]
    public static partial void lua_rawseti(nint l, int at, long index);

    [LibraryImport(Library)]
    public static partial int lua_setmetatable(nint l, int at);

    [LibraryImport(Library)]
    public static partial void lua_toclose(nint l, int at);

    [LibraryImport(Library)]
    public static partial void lua_settop(nint l, int at);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_sethook(nint l, nint hook, int mask, int count);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_isyieldable(nint l);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_gettop(nint l);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial LuaType lua_type(nint l, int at);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial LuaType lua_rawget(nint l, int at);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial LuaType lua_rawgeti(nint l, int at, long index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial long lua_rawlen(nint l, int at);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial long lua_tointegerx(nint l, int at, int* isInteger);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_toboolean(nint l, int at);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushinteger(nint l, long number);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushboolean(nint l, int value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushnil(nint l);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushvalue(nint l, int at);

    [LibraryImport(Library), SuppressGCTransition]
    private static partial int lua_getstack(nint l, int level, nint* record);

    [LibraryImport(Library), SuppressGCTransition]
    private static partial int lua_getinfo(nint l, ReadOnlySpan<byte> what, nint* record);

    [LibraryImport("libc")]
    public static partial nint realloc(nint block, nint size);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint dlopen(string name, int flags);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint getenv(string name);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int setenv(string name, string value, int overwrite);
}

public enum LuaType { None = -1, Nil, Boolean, LightUserData, Number, String, Table, Function, UserData, Thread }
