using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>disable-l7-retry: no further attempt once the request was sent.</summary>
internal sealed class DisableL7RetryAction : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        run.Stream.NoReplay = true;
        return RuleResult.Continue;
    }
}

/// <summary>do-log: writes an extra log line immediately.</summary>
internal sealed class LogAction(Logging.LogStep step) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        run.Log?.Invoke(step);
        return RuleResult.Continue;
    }
}

/// <summary>expect-proxy layer4: a PROXY header comes first on this connection.</summary>
internal sealed class ExpectProxyAction : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        run.Stream.ExpectsProxy = true;
        return RuleResult.Continue;
    }
}

/// <summary>
/// expect-netscaler-cip layer4: the connection starts with a NetScaler header that has the magic number of the bind
/// line.
/// </summary>
internal sealed class ExpectNetScalerAction : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        uint magic = run.Scope is { Bind: >= 0, Config: { } config }
            ? config.Binds[run.Scope.Bind].NetScalerMagic ?? 0 : 0;
        run.Stream.ExpectsNetScaler = Math.Max(1, magic);
        return RuleResult.Continue;
    }
}

/// <summary>
/// set-priority-class and set-priority-offset: set the stream's priority in a queue (manual 4.2). Values out of range
/// are clamped.
/// </summary>
internal sealed class PriorityAction(SampleExpression expression, bool offset) : RuleAction
{
    /// <summary>Classes are -2047 … 2047.</summary>
    public const int MaxClass = 2047;

    /// <summary>Offsets are -524287 … 524287 ms.</summary>
    public const int MaxOffset = 524287;

    public override RuleResult Run(RuleRun run)
    {
        if (!expression.Evaluate(run.Scope, SampleType.Sint, out var sample))
        {
            return RuleResult.Continue;
        }

        if (offset)
        {
            run.Stream.PriorityOffset = (int)Math.Clamp(sample.Integer, -MaxOffset, MaxOffset);
        }
        else
        {
            run.Stream.PriorityClass = (int)Math.Clamp(sample.Integer, -MaxClass, MaxClass);
        }

        return RuleResult.Continue;
    }
}
