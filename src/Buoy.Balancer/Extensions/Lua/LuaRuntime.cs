using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// The Lua scripts of one configuration: their states, their registered functions, and their access to the balancer.
/// </summary>
internal sealed class LuaRuntime(PatternStore patterns, AddedSamples samples) : IShardExtension, IControlExtension
{
    private static readonly string[] Levels = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];

    /// <summary>
    /// The per-thread scripts, in order. Each further shard's state runs them again, after the search paths are set.
    /// </summary>
    private readonly List<Func<LuaState, string?>> _perThread = [];
    private readonly List<Func<LuaState, string?>> _paths = [];
    private readonly List<byte[]> _scripts = [];

    public LuaSettings Settings { get; } = new();

    public PatternStore Patterns => patterns;

    public AddedSamples Samples => samples;

    /// <summary>The states by <c>core.thread</c>. Neither they nor the functions change once the shards run.</summary>
    public Dictionary<int, LuaState> States { get; } = [];

    public Dictionary<string, LuaFunction> Functions { get; } = [];

    /// <summary>The loading context, which is set only while the configuration is read.</summary>
    public LoadingContext? Loading { get; set; }

    /// <summary>The control plane, which is set once the configuration has been read.</summary>
    public ControlPlane? Control { get; private set; }

    public ShardServices?[] Shards { get; private set; } = [];

    public ServerEvents Events { get; } = new();

    public LuaTls Tls { get; private set; } = null!;

    public void PrependPath(string pattern, string variable)
    {
        _paths.Add(state => state.Run(state.Functions["api prepend"], s => s.Push(pattern) + s.Push(variable)));
        foreach (var state in States.Values)
        {
            _ = _paths[^1](state);
        }
    }

    /// <summary>Runs a script. Returns its error, or null.</summary>
    public string? Load(string path, byte[] code, string[] arguments, bool isPerThread)
    {
        LuaLibrary.ExportEnvironment();
        _scripts.Add(code);
        if (isPerThread)
        {
            _perThread.Add(Run);
        }

        return Run(StateFor(isPerThread ? 1 : 0));

        string? Run(LuaState state)
        {
            state.LimitMemory(Settings.MemoryBytes);
            return state.Run(Source(code), "@" + ByteText.FromSystem(path), s => arguments.Sum(a => s.Push(a)));
        }
    }

    /// <summary>A file without its <c>#!</c> line, as Lua's own loader reads it.</summary>
    public static ReadOnlySpan<byte> Source(ReadOnlySpan<byte> file)
    {
        if (file is [(byte)'#', ..])
        {
            return file[Math.Max(0, file.IndexOf((byte)'\n'))..];
        }

        return file;
    }

    private LuaState StateFor(int thread)
    {
        if (!States.TryGetValue(thread, out var state))
        {
            States[thread] = state = new LuaState(this, thread);
            _paths.ForEach(prepend => prepend(state));
        }

        return state;
    }

    public string? Prepare(ControlPlane plane)
    {
        Control = plane;
        Shards = new ShardServices?[plane.State.Shards];
        Tls = new(plane.State.Config);
        LuaLibrary.ExportEnvironment();
        string? error = null;
        for (int thread = 2; thread <= Shards.Length && _perThread.Count > 0 && error is null; thread++)
        {
            var state = StateFor(thread);
            error = _perThread.Select(run => run(state)).FirstOrDefault(static e => e is not null)
                ?? States[1].Functions.Keys.Except(state.Functions.Keys)
                    .Select(key => $"thread {state.Thread} has not registered the {key}").FirstOrDefault();
        }

        bool hidesFiles = plane.State.Config.Global.Chroot is not null || plane.IsCandidate;
        foreach (var state in States.Values)
        {
            state.LimitMemory(Settings.MemoryBytes);
            error ??= state.Run(state.Functions["api init"], static _ => 0);
            foreach (byte[] script in hidesFiles ? _scripts : [])
            {
                error ??= state.Run(state.Functions["api keep modules"], s => s.Push(script));
            }
        }

        _scripts.Clear();
        return error is null ? null : $"Lua init: {error}.";
    }

    public void Start(ShardServices shard)
    {
        Shards[shard.Context.Id] = shard;
        foreach (var state in States.Values.Where(s => Math.Max(0, s.Thread - 1) == shard.Context.Id))
        {
            state.EarlyTasks.ForEach(task => new LuaTask(shard, state, task).WakeSoon());
        }
    }

    public void OnServersChanged() => Events.Compare(Control!);

    public CliReply? Run(CliContext context, string[] words) => LuaCommand.Run(this, context, words);

    public void Report(string subject, LuaCall call)
    {
        string text = $"Lua {subject}: {Printable(call.Error!)}.";
        (call.Shard?.Context.Logs ?? Control?.Logs)?.Message(call.Scope?.Section ?? -1, level: 3, text);
        Control?.State.Console?.Invoke(Severity.Alert, text);
    }

    public void Log(LuaCall call, int proxy, int level, string text)
    {
        var config = call.IsStartup || !Settings.UsesLoggers ? null : Control?.State.Config;
        bool isLogged = (proxy < 0 ? config?.Global.Logs : config?.Proxies[proxy].Logs)?.Count > 0;
        if (isLogged)
        {
            (call.Shard?.Context.Logs ?? Control!.Logs).Message(proxy, level, Printable(text));
        }

        if ((Settings.UsesStderr ?? !isLogged) && level < Levels.Length - 1)
        {
            ProcessControl.Write(
                2, ByteText.Bytes($"[{Levels[level]}] ({Environment.ProcessId}) : {Printable(text)}\n"));
        }
    }

    /// <summary>
    /// Replaces control characters by dots. Scripts log what clients send, which must not be able to start a new log
    /// line.
    /// </summary>
    public static string Printable(string text) => string.Concat(text.Select(static c => c < ' ' ? '.' : c));
}
