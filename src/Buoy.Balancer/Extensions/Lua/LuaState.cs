using System.Runtime.InteropServices;
using Buoy.Balancer.Language;
using static Buoy.Linux.LuaLibrary;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// One Lua interpreter: the shared one of <c>lua-load</c>, or a shard's own. It is used only inside
/// <see cref="LuaCall.Enter"/>, and lives as long as the process.
/// </summary>
internal sealed unsafe class LuaState
{
    private static readonly (string Name, LuaNative Run)[] Natives =
    [
        .. CoreNatives.All, .. SampleNatives.All, .. MessageNatives.All, .. ControlNatives.All, .. LuaSocket.Natives,
        .. LuaApplet.Natives, .. TableNatives.All, .. LuaRegexes.Natives, .. LuaChange.Natives,
    ];

    private static readonly string[] Api = ["core", "txn", "socket", "httpclient", "applet", "queue", "proxies"];
    private readonly Stack<(LuaStack, int)> _spare = [];
    private readonly Heap* _heap = (Heap*)NativeMemory.AllocZeroed((nuint)sizeof(Heap));

    private struct Heap
    {
        public long Used, Limit;
        public bool IsInScript, WasFull;
    }

    public LuaState(LuaRuntime runtime, int thread)
    {
        Runtime = runtime;
        Thread = thread;
        Samples = new(runtime);
        luaL_openlibs(Main.Handle);
        int natives = KeepNatives();
        foreach (string name in Api)
        {
            using var source = typeof(LuaState).Assembly.GetManifestResourceStream($"{name}.lua")!;
            byte[] code = new byte[source.Length];
            source.ReadExactly(code);
            if (Run(code, $"=buoy:{name}", s => s.PushKept(natives) + s.Push(thread)) is { } error)
            {
                throw new InvalidOperationException(error);
            }
        }
    }

    public LuaRuntime Runtime { get; }

    /// <summary><c>core.thread</c>: 0 for the shared state, else its shard's number from 1 on.</summary>
    public int Thread { get; }

    public Lock Gate { get; } = new();

    public LuaStack Main { get; } = new(luaL_newstate());

    /// <summary>References to what was registered, by kind and name.</summary>
    public Dictionary<string, int> Functions { get; } = [];

    /// <summary>The tasks that were registered before the shards started.</summary>
    public List<int> EarlyTasks { get; } = [];

    public Dictionary<long, LuaSocket> Sockets { get; } = [];

    /// <summary>The calls that wait for an item of any queue. When woken, each checks its own queue.</summary>
    public HashSet<LuaCall> QueueReaders { get; } = [];

    /// <summary>
    /// The last function that a script has looked up and Buoy does not have. The script may keep the nil that it got.
    /// </summary>
    public string? MissingFunction { get; set; }

    public RuntimeVariables Variables { get; } = new();

    public LuaExpressions Samples { get; }

    public LuaRegexes Regexes { get; } = new();

    public int HttpTransactionClass => field != 0 ? field : field = Functions["api HTTP TXN"];

    public int TcpTransactionClass => field != 0 ? field : field = Functions["api TCP TXN"];

    /// <summary>
    /// Whether script code is running. Only its allocations may be refused, because Lua then does a longjmp.
    /// </summary>
    public ref bool IsInScript => ref _heap->IsInScript;

    /// <summary>Runs a chunk to its end. Returns its error, or null.</summary>
    public string? Run(ReadOnlySpan<byte> code, string name, Func<LuaStack, int> pushArguments)
    {
        var call = new LuaCall();
        using var entered = call.Enter(this);
        bool compiles = luaL_loadbufferx(Main.Handle, code, code.Length, [.. ByteText.Bytes(name), 0], 0) == 0;
        string? error = compiles ? null : Main.Text(-1);
        int chunk = luaL_ref(Main.Handle, Registry);
        error ??= Run(chunk, pushArguments);
        Release(chunk);
        return error;
    }

    /// <summary>Runs a function to its end, at start-up. Returns its error, or null.</summary>
    public string? Run(int function, Func<LuaStack, int> pushArguments)
    {
        var call = new LuaCall { IsStartup = true };
        using var entered = call.Enter(this);
        _ = pushArguments(call.Begin(function, limitMs: 0));
        _ = call.Resume();
        call.End();
        return call.Error;
    }

    public (LuaStack Stack, int Reference) TakeCoroutine()
    {
        if (_spare.TryPop(out var spare))
        {
            return spare;
        }

        nint l = lua_newthread(Main.Handle);
        return (new(l), luaL_ref(Main.Handle, Registry));
    }

    public void Return((LuaStack Stack, int Reference) coroutine, bool isReusable)
    {
        if (isReusable && _spare.Count < 256)
        {
            lua_settop(coroutine.Stack.Handle, 0);
            _spare.Push(coroutine);
        }
        else
        {
            Release(coroutine.Reference);
        }
    }

    public void Release(int reference) => luaL_unref(Main.Handle, Registry, reference);

    public void Collect()
    {
        _heap->WasFull = false;
        _ = lua_gc(Main.Handle, 2);
    }

    /// <summary>Whether an allocation has met the limit since the last <see cref="Collect"/>.</summary>
    public bool WasHeapFull => _heap->WasFull;

    /// <summary>
    /// Installs a counting allocator if there is a limit; otherwise Lua's own is faster. Both use realloc.
    /// </summary>
    public void LimitMemory(long bytes)
    {
        if (bytes > 0)
        {
            _heap->Used = lua_gc(Main.Handle, 3) * 1024L;
            _heap->Limit = bytes;
            lua_setallocf(Main.Handle, &Allocate, _heap);
        }
    }

    [UnmanagedCallersOnly]
    private static nint Allocate(void* user, nint block, nint before, nint size)
    {
        var heap = (Heap*)user;
        long more = size - (block == 0 ? 0 : before);
        if (size == 0)
        {
            NativeMemory.Free((void*)block);
            block = 0;
        }
        else
        {
            if (more > 0 && heap->IsInScript && heap->Used + more > heap->Limit)
            {
                heap->WasFull = true;
                return 0;
            }

            block = realloc(block, size);
            if (block == 0)
            {
                return 0;
            }
        }

        heap->Used += more;
        return block;
    }

    /// <summary>Creates the table of native functions. Each has its index and that table as upvalues.</summary>
    private int KeepNatives()
    {
        lua_createtable(Main.Handle, 1, Natives.Length);
        for (int i = 0; i < Natives.Length; i++)
        {
            _ = Main.Push(Natives[i].Name) + Main.Push(i);
            lua_pushvalue(Main.Handle, -3);
            lua_pushcclosure(Main.Handle, &Dispatch, 2);
            lua_rawset(Main.Handle, -3);
        }

        return luaL_ref(Main.Handle, Registry);
    }

    /// <summary>
    /// Calls a native function. To raise an error, it marks the table of natives as to-be-closed, whose <c>__close</c>
    /// then raises it after this managed frame is gone.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int Dispatch(nint l)
    {
        var call = LuaCall.Current!;
        var stack = new LuaStack(l);
        bool wasInScript = call.State.IsInScript;
        call.State.IsInScript = false;
        try
        {
            int results = Natives[lua_tointegerx(l, Registry - 1, null)].Run(call, stack);
            if (call.Scope?.Failure is { } failure)
            {
                throw new LuaFaultException(failure);
            }

            return results;
        }
        catch (Exception e)
        {
            string error = e is LuaException or LuaFaultException or IOException ? e.Message : $"internal error: {e}";
            if (e is not LuaException)
            {
                call.NoteFault(error);
            }

            lua_settop(l, 0);
            lua_pushvalue(l, Registry - 2);
            _ = stack.Push(error);
            lua_rawseti(l, -2, 1);
            lua_toclose(l, -1);
            return 0;
        }
        finally
        {
            call.State.IsInScript = wasInScript;
        }
    }
}
