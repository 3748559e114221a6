using Buoy.Balancer.Expressions.Samples;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>A fetch or a converter that a script has registered. It cannot wait.</summary>
internal sealed class LuaSample(LuaFunction function)
{
    private static readonly string Signature = $"[{string.Join(',', Enumerable.Repeat("string", 12))}]";

    [ThreadStatic]
    private static LuaCall? _spare;

    [ThreadStatic]
    private static int _depth;

    public void AddTo(AddedSamples samples)
    {
        string name = $"lua.{function.Name}";
        if (function.Kind == "fetch")
        {
            samples.Fetches[name] = new(name, Signature, SampleType.Str, SampleSource.InternalState, Run)
            {
                NeedsStream = true,
            };
        }
        else
        {
            samples.Converters[name] = new(name, Signature, SampleType.Str, SampleType.Str, Run);
        }
    }

    private bool Run(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        // Nesting is limited because each level may use all the C stack that Lua allows.
        if (_depth > 1)
        {
            return scope.Fail("Lua fetches and converters are nested too deeply");
        }

        scope.Running?.Trace?.Caveat(Trials.Caveat.Lua);
        var state = function.StateOf(scope.Shard);
        var call = _spare ?? new();
        bool iterates = scope.Iterate;
        _spare = null;
        call.Scope = scope;
        call.Shard = state.Runtime.Shards.ElementAtOrDefault(scope.Shard) is { Context.IsCurrentThread: true } own
            ? own : null;
        using var entered = call.Enter(state);
        var stack = call.Begin(state.Functions[function.Key], state.Runtime.Settings.SessionMs);
        if (function.Kind == "fetch")
        {
            call.PushTransaction();
        }
        else
        {
            _ = stack.Push(sample.Bytes);
        }

        for (int i = 0; i < arguments.Count; i++)
        {
            _ = stack.Push(arguments[i]!.Bytes);
        }

        // core.done yields the API's marker, and then the result.
        _depth++;
        bool exists = call.Resume() == LuaProgress.Done
            && (call.ExitCode is null ? stack.Count > 0 : stack.Count > 1 && stack.TypeOf(1) == LuaType.Table);
        _depth--;
        if (exists)
        {
            var value = stack.SampleAt(-1);
            sample.Type = value.Type;
            sample.Integer = value.Integer;
            exists = !value.IsText || sample.SetCopy(scope, value.Bytes);
        }

        call.End();
        if (call.Error is not null)
        {
            state.Runtime.Report($"{function.Kind} '{function.Name}'", call);
        }

        _spare = call;
        scope.Iterate = iterates;
        return exists;
    }
}
