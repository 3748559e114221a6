using System.Net;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>The native functions for api/core.lua: registration, time, waits, logs and files.</summary>
internal static class CoreNatives
{
    public static readonly (string, LuaNative)[] All =
    [
        ("register", Register),
        ("task", StartTask),
        ("wait", Wait),
        ("can_wait", static (call, s) => s.Push(call.Wake is not null)),
        ("exit", static (call, s) => s.Push((call.ExitCode = s.Integer(1)).Value)),
        ("fault", static (_, s) => throw new LuaFaultException(s.Text(1))),
        ("caught", NoteCaught),
        ("missing", NoteMissing),
        ("module", NoteModule),
        ("add_reader", static (call, s) => s.Push(call.State.QueueReaders.Add(call))),
        ("wake_readers", WakeReaders),
        ("log", Log),
        ("clock", static (_, s) => s.Push(DataSyscalls.MonotonicMs())),
        ("time", static (_, s) => s.Push((DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond)),
        ("http_date", static (_, s) => HttpDates.Read(s.Text(1)) is { } date ? s.Push(date) : s.PushNil()),
        ("address", static (_, s) => IPAddress.TryParse(s.Bytes(1), out var a) ? s.Push(a.GetAddressBytes()) : 0),
        ("reason", static (_, s) => s.Push(StatusTexts.Reason((int)s.Integer(1)))),
        ("page", static (_, s) => s.Push(StatusTexts.Page((int)s.Integer(1)).Body?.Text)),
        ("getenv", GetEnvironmentVariable),
        ("source", ReadSource),
    ];

    private static int GetEnvironmentVariable(LuaCall call, LuaStack s)
    {
        if (call.State.Runtime.Loading is { } loading)
        {
            return s.Push(loading.Variable(s.Text(1)));
        }

        return s.Push(Environment.GetEnvironmentVariable(s.Text(1)) is { } value ? ByteText.FromSystem(value) : null);
    }

    private static int ReadSource(LuaCall call, LuaStack s)
    {
        string path = ByteText.ToSystem(s.Text(1));
        if (!ReferencedFiles.Exists(path))
        {
            return s.PushNil();
        }

        return s.Push(LuaRuntime.Source(ReferencedFiles.ReadUtf8(path)));
    }

    /// <summary>Arguments: kind, name, function, and how many arguments a rule gives it.</summary>
    private static int Register(LuaCall call, LuaStack s)
    {
        var state = call.State;
        var runtime = call.State.Runtime;
        var function = new LuaFunction(
            runtime, s.Text(1), s.Text(2), state.Thread == 0, s.IsTrue(4) ? (int)s.Integer(4) : 0);
        bool isFirst = function.Kind != "api" && state.Thread <= 1;
        if (!call.IsStartup || (isFirst && runtime.Loading is null))
        {
            throw new LuaException($"the {function.Key} must be registered while its file is loaded");
        }

        if (isFirst && !runtime.Functions.TryAdd(function.Key, function))
        {
            throw new LuaException($"the {function.Key} is registered more than once");
        }

        state.Functions[function.Key] = s.Keep(3);
        if (isFirst && function.Kind is "fetch" or "converter")
        {
            new LuaSample(function).AddTo(runtime.Samples);
        }

        return 0;
    }

    private static int NoteCaught(LuaCall call, LuaStack s)
    {
        call.NoteError(s, 1);
        return 0;
    }

    private static int NoteMissing(LuaCall call, LuaStack s)
    {
        call.NoteMissing(s.Text(1), isFunction: s.IsTrue(2));
        return 0;
    }

    private static int NoteModule(LuaCall call, LuaStack s)
    {
        call.State.Runtime.Loading?.OnLuaModule?.Invoke(ByteText.ToSystem(s.Text(1)));
        return 0;
    }

    private static int WakeReaders(LuaCall call, LuaStack s)
    {
        foreach (var reader in call.State.QueueReaders.Where(static r => r.Wake is not null))
        {
            reader.Shard!.Post(reader.Wake!);
        }

        call.State.QueueReaders.Clear();
        return 0;
    }

    private static int StartTask(LuaCall call, LuaStack s)
    {
        if (call.IsStartup)
        {
            call.State.EarlyTasks.Add(s.Keep(1));
        }
        else
        {
            var shard = call.Shard ?? throw new LuaFaultException("a health check cannot register a task");
            new LuaTask(shard, call.State, s.Keep(1)).WakeSoon();
        }

        return 0;
    }

    public static void RequireWait(LuaCall call)
    {
        if (call.Wake is null)
        {
            throw new LuaException("cannot wait here: only tasks, services, commands and most actions can");
        }
    }

    /// <summary>
    /// Records what the next yield waits for. Arguments: the longest wait in ms, and whether new bytes of the stream
    /// end it.
    /// </summary>
    private static int Wait(LuaCall call, LuaStack s)
    {
        RequireWait(call);
        call.WaitMs = Math.Clamp(s.Integer(1), 0, int.MaxValue);
        call.WantsBytes = s.IsTrue(2);
        return 0;
    }

    /// <summary>Arguments: level, text, and whether it goes to the targets of the stream's section.</summary>
    private static int Log(LuaCall call, LuaStack s)
    {
        long level = s.Integer(1);
        if (level is < 0 or > 7)
        {
            throw new LuaException("Invalid loglevel");
        }

        int section = s.IsTrue(3) ? call.Scope?.Section ?? -1 : -1;
        call.State.Runtime.Log(call, section, (int)level, s.Text(2));
        return 0;
    }
}
