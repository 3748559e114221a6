using System.Net;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>
/// do-resolve (manual 4.2): the stream waits while the balancer's control thread, which serves no clients, resolves a
/// name.
/// </summary>
internal sealed class ResolveAction(VariableName variable, string resolvers, bool ipv4, SampleExpression expression)
    : RuleAction
{
    /// <summary>The extra time in ms that the stream waits beyond the resolution's own timeout.</summary>
    private const int Spare = 500;

    /// <summary>Name of the resolvers section.</summary>
    public string Resolvers => resolvers;

    /// <summary>How long a resolution takes at most, ms; known when all sections are read.</summary>
    public int TimeoutMs { get; set; }

    public override RuleResult Run(RuleRun run)
    {
        if (!expression.Evaluate(run.Scope, SampleType.Str, out var name) || name.Length == 0
            || run.Scope.State?.Resolve is not { } resolve)
        {
            return RuleResult.Continue;
        }

        run.Trace?.Caveat(Trials.Caveat.Dns);
        var lookup = new Lookup(variable, run.Waker);
        resolve(resolvers, ByteText.Of(name.Bytes), ipv4, lookup.Complete);
        return run.Delay(lookup, TimeoutMs + Spare);
    }

    private sealed class Lookup(VariableName variable, StreamWaker waker) : IPendingAction
    {
        private IPAddress? _address;
        private volatile bool _isComplete;

        public void Complete(IPAddress? address)
        {
            _address = address;
            _isComplete = true;
            waker.Wake();
        }

        public RuleResult Resume(RuleRun run)
        {
            if (!_isComplete && !run.TimedOut)
            {
                return RuleResult.Wait;
            }

            if (_address is { } address)
            {
                var value = default(Sample);
                value.SetAddress(address.GetAddressBytes());
                run.Scope.SetVariable(variable, value);
            }

            return RuleResult.Continue;
        }
    }
}
