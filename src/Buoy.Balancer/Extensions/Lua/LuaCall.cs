using System.Runtime.InteropServices;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Linux;
using static Buoy.Linux.LuaLibrary;

namespace Buoy.Balancer.Extensions.Lua;

internal enum LuaProgress { Done, Waiting, Failed }

/// <summary>
/// One run of a script's function, on a coroutine of its own. Scripts run only under lua_resume, so their errors and
/// yields end there. The object is used again for later runs.
/// </summary>
internal sealed unsafe class LuaCall
{
    private const int ReturnHook = 2, CountHook = 8, ReturnEvent = 1, Yielded = 1;

    [ThreadStatic]
    private static LuaCall? _current;

    private (LuaStack Stack, int Reference) _coroutine;
    private long _limit, _used, _sliceStart;
    private bool _hasStarted, _isLate, _hasReturned;
    private string? _missing;

    public static LuaCall? Current => _current;

    public LuaState State { get; private set; } = null!;

    public LuaStack Stack => _coroutine.Stack;

    public bool IsActive => _coroutine.Reference != 0;

    public bool IsStartup { get; init; }

    /// <summary>
    /// Schedules the call to resume in a later iteration of its shard's event loop. It is null if the call cannot wait.
    /// </summary>
    public Action? Wake { get; set; }

    public ShardServices? Shard { get; set; }

    /// <summary>The stream's scope, set before each resume; null without a stream.</summary>
    public SampleScope? Scope { get; set; }

    /// <summary>The rule run that the call belongs to, if it is an action.</summary>
    public RuleRun? Run { get; set; }

    public LuaApplet? Applet { get; set; }

    /// <summary>
    /// After a yield, the longest time to wait. With 0, the call continues in the next iteration of the event loop.
    /// </summary>
    public long WaitMs { get; set; }

    public bool WantsBytes { get; set; }

    /// <summary>The code that the script passed to <c>core.done</c>.</summary>
    public long? ExitCode { get; set; }

    public string? Error { get; private set; }

    /// <summary>
    /// An error that HAProxy would not have raised. The script may have skipped denying a request because of it, so a
    /// call with a stream fails even if the script has caught the error.
    /// </summary>
    public string? Fault { get; private set; }

    /// <summary>The runtime API change that the call waits for.</summary>
    public LuaChange? Change { get; set; }

    /// <summary>The number of sockets that the call has opened and not closed.</summary>
    public int OpenSockets { get; set; }

    /// <summary>
    /// Locks the state and makes this the current call. Any use of the state may run a finalizer, whose native
    /// functions need a current call.
    /// </summary>
    public Entered Enter(LuaState state)
    {
        state.Gate.Enter();
        var entered = new Entered(state, _current);
        State = state;
        _current = this;
        return entered;
    }

    public readonly ref struct Entered(LuaState state, LuaCall? outer)
    {
        public void Dispose()
        {
            _current = outer;
            state.Gate.Exit();
        }
    }

    /// <summary>
    /// Prepares a call of the function, and returns the stack on which the caller pushes the arguments.
    /// </summary>
    /// <param name="limitMs">The limit on CPU time, or 0 for none.</param>
    public LuaStack Begin(int function, int limitMs)
    {
        _coroutine = State.TakeCoroutine();
        _limit = limitMs > 0 ? limitMs * 1000L : long.MaxValue;
        _used = 0;
        _hasStarted = false;
        _isLate = false;
        _hasReturned = false;
        ExitCode = null;
        Error = null;
        OpenSockets = 0;
        Fault = _missing = null;
        InstallHook(Stack.Handle, CountHook, State.Runtime.Settings.Instructions);
        _ = lua_checkstack(Stack.Handle, LineReader.MaxWords + 4);
        _ = Stack.PushKept(function);
        return Stack;
    }

    /// <summary>Runs the call until it waits or ends. Its results are on the stack until <see cref="End"/>.</summary>
    public LuaProgress Resume()
    {
        // Most calls end before their first hook, and never read the clock.
        _sliceStart = _hasStarted && _limit != long.MaxValue ? ThreadMicroseconds() : 0;
        WaitMs = 0;
        WantsBytes = false;
        int arguments = _hasStarted ? 0 : Stack.Count - 1;
        State.IsInScript = true;
        _hasStarted = true;
        int status = lua_resume(Stack.Handle, 0, arguments, out int results);
        State.IsInScript = false;
        _hasReturned = status == 0 && !_isLate;

        if (status > Yielded && !_isLate)
        {
            NoteUncaughtError();
        }

        if (Fault is not null && Scope is not null)
        {
            Error = Fault;
            return LuaProgress.Failed;
        }

        if (_hasReturned || ExitCode is not null)
        {
            return LuaProgress.Done;
        }

        if (_sliceStart != 0)
        {
            _used += ThreadMicroseconds() - _sliceStart;
        }

        if (status == Yielded && !_isLate && Wake is not null)
        {
            lua_settop(Stack.Handle, -results - 1);
            return LuaProgress.Waiting;
        }

        Error = _missing is not null && Fault is not null ? Fault : Describe(FailureReason(status));
        return LuaProgress.Failed;
    }

    private string FailureReason(int status)
    {
        if (_isLate)
        {
            return "execution timeout";
        }

        if (status == Yielded)
        {
            return "yield not allowed";
        }

        return Stack.TypeOf(-1) == LuaType.String ? $"runtime error: {Stack.Text(-1)}" : "an error that is no string";
    }

    public void NoteFault(string reason)
    {
        // Between two runs only finalizers are called, and they belong to no stream.
        if (Fault is null && IsActive)
        {
            Fault = Describe(reason);
            _ = Scope?.Fail($"Lua: {LuaRuntime.Printable(Fault)}");
        }
    }

    /// <summary>
    /// Records that the script has looked up a function or a module that only HAProxy has. It may have a fallback, so
    /// this becomes a fault only if the script calls the nil that it got, or if this run ends with an error.
    /// </summary>
    public void NoteMissing(string reason, bool isFunction)
    {
        _missing = reason;
        if (isFunction)
        {
            State.MissingFunction = reason;
        }
    }

    /// <summary>
    /// Records an error as a fault if it is Buoy's. The Lua API raises a script's mistakes at the script's line, so an
    /// error at one of the API's own lines is Buoy's.
    /// </summary>
    public void NoteError(LuaStack s, int at, bool mayBeOfApi = true)
    {
        var text = !_isLate && s.TypeOf(at) == LuaType.String ? s.Bytes(at) : default;
        if (mayBeOfApi && text.StartsWith("buoy:"u8))
        {
            NoteFault(s.Text(at));
        }
        else if (State.MissingFunction is { } missing && text.IndexOf("attempt to call a nil value"u8) >= 0)
        {
            NoteFault(missing);
        }
    }

    private void NoteUncaughtError()
    {
        // A script's error(text, 2) names a line of the API too, but is not raised there.
        NoteError(Stack, -1, IsInApi(Stack.Handle, SourceOf(Stack.Handle, 0).SequenceEqual("=[C]"u8) ? 1 : 0));
        if (_missing is not null)
        {
            NoteFault(Stack.TypeOf(-1) == LuaType.String ? $"{_missing}, and then: {Stack.Text(-1)}" : _missing);
        }
    }

    /// <summary>Adds the script's own frames, so that a time-out or a full heap has its file and line too.</summary>
    private string Describe(string error)
    {
        luaL_traceback(State.Main.Handle, Stack.Handle, 0, 0);
        var frames = State.Main.Text(-1).Split("\n\t").Skip(1)
            .Where(static f => f is not ['[' or '(', ..] && !f.StartsWith("buoy:", StringComparison.Ordinal));
        lua_settop(State.Main.Handle, -2);
        return $"{error} from {string.Join(", ", frames.Take(8).DefaultIfEmpty("its last statement"))}";
    }

    public void End()
    {
        State.Return(_coroutine, _hasReturned);
        _coroutine = default;
        _ = State.QueueReaders.Remove(this);

        // Only the collector knows whether the script has kept its sockets for a later call. And Lua's string buffers
        // fail without a collection, so a full heap would fail the next call too.
        if (OpenSockets > 0 || (Error is not null && State.WasHeapFull))
        {
            State.Collect();
        }
    }

    /// <summary>Aborts the call if it is active.</summary>
    public void Cancel()
    {
        if (IsActive)
        {
            using var entered = Enter(State);
            End();
        }
    }

    private static void InstallHook(nint l, int events, int instructions) =>
        lua_sethook(l, (nint)(delegate* unmanaged<nint, int*, void>)&Hook, events, instructions);

    private static bool IsInApi(nint l, int level) => SourceOf(l, level).StartsWith("=buoy:"u8);

    /// <summary>
    /// Enforces timeouts and makes long scripts yield. In a hook, lua_yieldk returns normally. After a timeout,
    /// lua_error itself becomes the hook, at every instruction, so that no pcall can keep the script running. A
    /// script's own coroutine is never made to yield, because that would change its results. Nor is a function of the
    /// API, since other streams use the scope meanwhile: a yield that is due there happens when it returns to the
    /// script.
    /// </summary>
    [UnmanagedCallersOnly]
    private static void Hook(nint l, int* hookEvent)
    {
        if (_current is not { IsStartup: false, IsActive: true } call)
        {
            return;
        }

        if (*hookEvent == ReturnEvent)
        {
            if (!IsInApi(l, 1))
            {
                InstallHook(l, CountHook, 1);
            }

            return;
        }

        var settings = call.State.Runtime.Settings;
        long now = ThreadMicroseconds();
        if (call._sliceStart == 0)
        {
            call._sliceStart = now;
        }

        long slice = now - call._sliceStart;
        bool canYield = call.Wake is not null && l == call.Stack.Handle && lua_isyieldable(l) != 0;
        call._isLate |= call._used + slice > call._limit
            || (!canYield && settings.BurstMs > 0 && slice > settings.BurstMs * 1000L);
        if (call._isLate)
        {
            lua_sethook(l, ErrorFunction, CountHook, 1);
            lua_sethook(call.Stack.Handle, ErrorFunction, CountHook, 1);
            return;
        }

        bool isDue = canYield && slice >= settings.SliceMicroseconds && call.ExitCode is null;
        bool isDeferred = isDue && IsInApi(l, 0);
        InstallHook(l, isDeferred ? CountHook | ReturnHook : CountHook, settings.Instructions);
        if (isDue && !isDeferred)
        {
            _ = lua_yieldk(l, 0, 0, 0);
        }
    }

    /// <summary>Pushes a new <c>txn</c>. Its methods find the stream through the current call.</summary>
    public void PushTransaction()
    {
        lua_createtable(Stack.Handle, 0, 0);
        _ = Stack.PushKept(Scope is { Http: true } ? State.HttpTransactionClass : State.TcpTransactionClass);
        _ = lua_setmetatable(Stack.Handle, -2);
    }
}
