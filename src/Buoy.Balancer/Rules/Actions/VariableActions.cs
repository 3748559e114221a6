using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Expressions.Samples.Converters;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>set-var. An expression without a value leaves the variable as it was.</summary>
internal sealed class SetVariableAction(
    VariableName name, SampleExpression expression, IReadOnlyList<string>? conditions = null)
    : RuleAction
{
    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        if (expression.Evaluate(run.Scope, out var sample)
            && (conditions is null || VariableConverters.Hold(run.Scope, name, conditions, sample)))
        {
            run.Scope.SetVariable(name, sample);
        }

        return RuleResult.Continue;
    }
}

/// <summary>set-var-fmt.</summary>
internal sealed unsafe class SetVariableFormatAction(
    VariableName name, IFormatString format, IReadOnlyList<string>? conditions = null) : RuleAction
{
    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        byte* p = run.Format(format, out int length);
        if (p != null)
        {
            var sample = default(Sample);
            sample.SetText(p, length);
            if (conditions is null || VariableConverters.Hold(run.Scope, name, conditions, sample))
            {
                run.Scope.SetVariable(name, sample);
            }
        }

        return RuleResult.Continue;
    }
}

/// <summary>unset-var.</summary>
internal sealed class UnsetVariableAction(VariableName name) : RuleAction
{
    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        run.Scope.UnsetVariable(name);
        return RuleResult.Continue;
    }
}

/// <summary>capture into a slot.</summary>
internal sealed class CaptureAction(SampleExpression expression, int slot, CaptureSlot? own, bool response) : RuleAction
{
    /// <summary>The index of the capture slot, known once the frontend is.</summary>
    public int Slot { get; set; } = slot;

    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        if (!expression.Evaluate(run.Scope, SampleType.Str, out var sample))
        {
            if ((sample.Flags & SampleFlags.MayChange) != 0 && !run.Scope.Final)
            {
                return RuleResult.Wait;
            }

            return RuleResult.Continue;
        }

        var slots = response ? run.Scope.Captures?.Response : run.Scope.Captures?.Request;

        // A listen section's own slot does not exist in a stream that has come from another frontend.
        if (Slot < slots?.Count && (own is null || ReferenceEquals(own, Declared(run.Scope))))
        {
            int max = Declared(run.Scope)?.Length ?? int.MaxValue;
            slots.Value[Slot].Set(sample.Bytes[..Math.Min(sample.Length, max)]);
        }

        return RuleResult.Continue;
    }

    /// <summary>Returns the slot as the stream's frontend declares it.</summary>
    private CaptureSlot? Declared(SampleScope scope)
    {
        if (scope.Config?.Proxies[scope.Frontend].Rules is { } rules)
        {
            return (response ? rules.ResponseCaptures : rules.RequestCaptures)[Slot];
        }

        return own;
    }
}
