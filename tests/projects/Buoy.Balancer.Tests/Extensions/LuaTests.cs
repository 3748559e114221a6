using Buoy.Balancer.Extensions.Lua;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Tests.Extensions;

/// <summary>
/// Scripts that fail, while another thread collects garbage: that is when a longjmp across a managed frame hangs.
/// </summary>
public sealed class LuaTests : IDisposable
{
    private readonly Control.Scratch _files = new();

    public LuaTests() => Assert.SkipWhen(LuaLibrary.Load() is not null, "the package liblua5.4-0 is not installed");

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("txn:set_var()", @"runtime error: \S*a.lua:2: 'set_var' needs")]
    [InlineData("for i = 1, 20 do assert(not pcall(txn.get_var)) end error('survived')", "a.lua:2: survived")]
    [InlineData("core.get_patref()", @"'core.get_patref' is not supported yet from \S*a.lua:2:")]
    [InlineData("error({})", @"no string from \S*a.lua:2:")]
    [InlineData("while true do end", @"execution timeout from \S*a.lua:2:")]
    [InlineData("while true do core.yield() end", "execution timeout")]
    [InlineData("while true do pcall(function() while true do end end) end", "execution timeout")]
    [InlineData("table.sort({1, 2}, function() while true do pcall(load('while 1 do end')) end end)",
        "execution timeout")]
    [InlineData("while true do pcall(coroutine.wrap(function() while true do end end)) end", "execution timeout")]
    [InlineData("local t = {} while true do t[#t + 1] = ('x'):rep(9999) end", @"not enough memory from \S*a.lua:2:")]
    [InlineData("local function f() ('a'):gsub('.', f) end f()", "stack overflow")]
    [InlineData("('a'):gsub('.', core.yield)", "attempt to yield")]
    [InlineData("error(coroutine.wrap(function() core.yield() return 'waited' end)())", "a.lua:2: waited")]
    [InlineData("setmetatable({}, {__gc = txn.set_var}) collectgarbage() error('survived')", "a.lua:2: survived")]
    public void Failure_OfAnAction_EndsOnlyThatCall(string code, string expected)
    {
        RunFailure(code, expected, forcedYield: "0");
        RunFailure(code, expected, forcedYield: "1");
    }

    [Fact]
    public void ForcedYield_InterruptsTheScript_ButNoCallOfTheApi()
    {
        static int Yields(int calls, int tokens)
        {
            var runtime = new LuaRuntime(new(), new()) { Loading = new(static _ => null) };
            _ = runtime.Settings.Set("forced-yield", "1");
            Assert.Null(runtime.Load("a.lua", ByteText.Bytes("core.register_fetches('f', function() "
                + $"for _ = 1, {calls} do core.tokenize(('a,'):rep({tokens}), ',') end end)"), [], false));
            int yields = 0;
            Assert.Null(Call(runtime, "f", 0, () => yields++));
            return yields;
        }

        Assert.Equal(Yields(calls: 1, tokens: 1), Yields(calls: 1, tokens: 5000));

        // The loop has nine instructions.
        Assert.Equal(9, Yields(calls: 3, tokens: 1) - Yields(calls: 2, tokens: 1));
    }

    private static void RunFailure(string code, string expected, string forcedYield)
    {
        var runtime = new LuaRuntime(new(), new()) { Loading = new(static _ => null) };
        _ = runtime.Settings.Set("forced-yield", forcedYield);
        _ = runtime.Settings.Set("maxmem", "2");
        Assert.Null(runtime.Load("a.lua", ByteText.Bytes($"core.register_fetches('bad', function(txn)\n{code}\nend) "
            + "core.register_fetches('good', function() return ('x'):rep(99999) end)"), [], isPerThread: false));
        var calls = Task.Factory.StartNew(
            () => (Bad: Call(runtime, "bad", expected.Contains("timeout") ? 5 : 0), Good: Call(runtime, "good", 0)),
            TaskCreationOptions.LongRunning);
        while (!((IAsyncResult)calls).AsyncWaitHandle.WaitOne(1))
        {
            GC.Collect(0);
        }

        Check(calls, expected);
    }

    private static void Check(Task<(string? Bad, string? Good)> calls, string expected)
    {
        Assert.Matches(expected, calls.Result.Bad);
        Assert.Null(calls.Result.Good);
    }

    private static string? Call(LuaRuntime runtime, string name, int limitMs, Action? onYield = null)
    {
        var call = new LuaCall { Wake = static () => { } };
        using var entered = call.Enter(runtime.States[0]);
        _ = call.Begin(call.State.Functions[$"fetch {name}"], limitMs);
        call.PushTransaction();
        while (call.Resume() == LuaProgress.Waiting)
        {
            Assert.Equal(0, call.WaitMs);
            onYield?.Invoke();
        }

        call.End();
        return call.Error;
    }

    [Theory]
    [InlineData("\nlocal = 1", "a.lua:2: <name> expected")]
    [InlineData("\ncore.register_filter('f', {}, print)", "'core.register_filter' is not supported yet from ")]
    [InlineData("core.sleep(1)", "a.lua:1: cannot wait here")]
    [InlineData("core.register_action('a', {'http-res'}, print)", "registers 'lua.a' for 'http-req'")]
    [InlineData("core.register_action('a', {'http-req'}, print, 2)", "expect 2 arguments")]
    public void Mistake_WhileLoading_IsReportedWithItsPlace(string script, string expected)
    {
        var loaded = Load(script, "");
        Assert.Null(loaded.Config);
        Assert.Contains(loaded.Diagnostics, d => d.Text.Contains("haproxy.cfg:") && d.Text.Contains(expected));
    }

    /// <summary>A cluster's balancer loads a revision and not the disk, so all files must be read that way.</summary>
    [Fact]
    public void Files_OfScriptsAndAgents_AreReadFromTheTree()
    {
        string staged = Directory.CreateDirectory(_files["staging"] + _files[""]).FullName;
        File.WriteAllText($"{staged}/a.lua", "\ufeff#!/usr/bin/lua\r\nrequire 'own'\r\n");
        File.WriteAllText($"{staged}/own.lua", "Map.new('m.map') core.register_action('a', {'http-req'}, print)");
        File.WriteAllText($"{staged}/m.map", "a b\n");
        File.WriteAllText($"{staged}/spoe.conf", "\ufeffspoe-agent a\r\n\tuse-backend b");
        var tree = new FileTree(Directory.GetFiles(staged).ToDictionary(
            file => _files[Path.GetFileName(file)], static file => new TreeEntry(TreeKind.File, file)));
        File.WriteAllBytes(_files["index"], tree.ToBytes(_files["index"]));
        var loaded = ReferencedFiles.Record(
            new(), _files["index"], () => Load("error('installed')", "filter spoe config spoe.conf\nbackend b"));
        Assert.Empty(loaded.Diagnostics.Select(static d => d.Text));
    }

    private LoadResult Load(string script, string lines)
    {
        File.WriteAllText(_files["a.lua"], script);
        File.WriteAllText(_files["haproxy.cfg"], "global\ndefault-path config\nlua-prepend-path ?.lua\nlua-load a.lua\n"
            + $"listen l\nmode http\nhttp-request lua.a\n{lines}\n");
        return ConfigurationLoader.Load([_files["haproxy.cfg"]]);
    }
}
