using Buoy.Balancer.Rules;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>A rule that calls a function of <c>core.register_action</c>.</summary>
internal sealed class LuaAction(LuaFunction function, byte[][] arguments, bool mayWait) : RuleAction
{
    /// <summary>The values of Lua's <c>act</c> table, except YIELD, which api/core.lua handles.</summary>
    private const int Stop = 1, Error = 3, Done = 4, Deny = 5, Abort = 6, Invalid = 7;

    public override RuleResult Run(RuleRun run)
    {
        run.Trace?.Caveat(Trials.Caveat.Lua);
        var state = function.StateOf(run.Scope.Shard);
        var transaction = run.Stream.Attachment<LuaTransaction>(state);
        var call = transaction.Begin(this, run, mayWait);
        call.Shard = state.Runtime.Shards[run.Scope.Shard];
        using var entered = call.Enter(state);
        var stack = call.Begin(state.Functions[function.Key], state.Runtime.Settings.SessionMs);
        call.PushTransaction();
        foreach (byte[] argument in arguments)
        {
            _ = stack.Push(argument);
        }

        return Continue(run, transaction, call);
    }

    public RuleResult Continue(RuleRun run, LuaTransaction transaction, LuaCall call)
    {
        var progress = call.Resume();
        if (progress == LuaProgress.Waiting)
        {
            if (call.WaitMs == 0)
            {
                call.Wake!();
            }

            return run.Wait(transaction, Math.Max(1, call.WaitMs));
        }

        long code = call.ExitCode ?? (call.Stack.TypeOf(1) == LuaType.Number ? call.Stack.SampleAt(1).Integer : 0);
        call.End();
        if (progress == LuaProgress.Failed)
        {
            function.Runtime.Report($"function '{function.Name}'", call);

            // After the script's own error the request continues, as in HAProxy.
            return call.Fault is null ? RuleResult.Continue : RuleResult.Error;
        }

        return ResultOf(run, code);
    }

    private RuleResult ResultOf(RuleRun run, long code)
    {
        if (code is not (Error or Deny or Abort or Invalid))
        {
            return code is Stop or Done ? RuleResult.Stop : RuleResult.Continue;
        }

        if (run.ReplyWritten)
        {
            return RuleResult.Reply;
        }

        if (!mayWait)
        {
            // In http-after-response, only an error can keep a response from the client. HAProxy sends 500 too.
            return RuleResult.Error;
        }

        run.Reply = null;
        run.ReplyCause = 'P';
        if (run.Scope.IsResponse)
        {
            run.ReplyStatus = 502;
        }
        else
        {
            run.ReplyStatus = code == Deny ? 403 : 400;
        }

        if (!run.Scope.Http || code == Abort)
        {
            return RuleResult.Reject;
        }

        if (code == Error)
        {
            return RuleResult.Error;
        }

        return RuleResult.Reply;
    }
}
