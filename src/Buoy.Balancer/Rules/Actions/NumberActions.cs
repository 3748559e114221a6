using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>A numeric argument of an action: a constant or an expression.</summary>
internal sealed record RuleNumber(long Fixed, SampleExpression? Expression, long MaxCount)
{
    /// <summary>
    /// Returns the number, or null if the expression gives no value from 0 to <see cref="MaxCount"/>.
    /// </summary>
    public long? Of(RuleRun run)
    {
        if (Expression is null)
        {
            return Fixed;
        }

        if (Expression.Evaluate(run.Scope, SampleType.Sint, out var sample) && (ulong)sample.Integer <= (ulong)MaxCount)
        {
            return sample.Integer;
        }

        return null;
    }
}

/// <summary>Passes a number to a setter. Does nothing if the expression gives no valid number.</summary>
internal sealed class SetNumberAction(RuleNumber number, Action<RuleRun, long> set) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        if (number.Of(run) is { } value)
        {
            set(run, value);
        }

        return RuleResult.Continue;
    }
}

/// <summary>sc-add-gpc: adds to the counter and to its rate, whichever the table stores.</summary>
internal sealed class AddCounterAction(int tracked, int index, RuleNumber number) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        if (run.Scope.Tracked(tracked) is { Table: { } table, Entry: { } entry } && number.Of(run) is { } value)
        {
            var add = new Add(index, (uint)value);
            table.Apply(entry, run.Scope.Now, ref add);
        }

        return RuleResult.Continue;
    }

    private readonly struct Add(int index, uint value) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            layout.Add(e, StickData.GpcRate, index, value, now);
            layout.Add(e, StickData.Gpc, index, value, now);
        }
    }
}

/// <summary>silent-drop rst-ttl: a reset that reaches only the routers and firewalls nearby.</summary>
internal sealed class ResetTtlAction(int hops) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        Sockets.LimitHops(run.Scope.ClientFd, hops);
        Sockets.ResetAtClose(run.Scope.ClientFd);
        return RuleResult.Reject;
    }
}

/// <summary>pause: the message is held for so many ms.</summary>
internal sealed class PauseAction(RuleNumber time) : RuleAction, IPendingAction
{
    public override RuleResult Run(RuleRun run)
    {
        if (time.Of(run) is long ms && ms > 0)
        {
            return run.Delay(this, ms);
        }

        return RuleResult.Continue;
    }

    public RuleResult Resume(RuleRun run) => run.TimedOut ? RuleResult.Continue : RuleResult.Wait;
}
