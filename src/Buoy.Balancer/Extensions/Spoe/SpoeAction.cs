using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Rules;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>Sends messages to an agent and waits: <c>send-spoe-group</c>, or an event.</summary>
/// <param name="subject">The name in log lines: GROUP:name or EVENT:name.</param>
internal sealed class SpoeAction(string subject) : RuleAction
{
    public SpoeAgent Agent { get; set; } = null!;

    public SpoeMessage[] Messages { get; set; } = [];

    /// <summary>
    /// Whether this action is an event. Only events evaluate a message's condition; a group ignores it.
    /// </summary>
    public bool IsEvent { get; init; }

    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        var scope = run.Scope;
        var exchange = run.Stream.Attachment<SpoeExchange>(Agent);
        bool wasFinal = scope.Final;
        scope.Final = true;
        exchange.Bytes.Clear();
        foreach (var message in Messages)
        {
            if (!IsEvent || message.Condition?.Evaluate(scope) is null or AclResult.True)
            {
                Write(exchange.Bytes, message, scope);
            }
        }

        scope.Final = wasFinal;
        if (exchange.Bytes.Length == 0 || scope.Failure is not null)
        {
            return RuleResult.Continue;
        }

        if (run.Trace is { } trace)
        {
            // The agent is out of a candidate's reach, so the request goes on as if it had set no variable.
            trace.Caveat(Trials.Caveat.Agent);
            return RuleResult.Continue;
        }

        return exchange.Begin(run, Agent, subject);
    }

    private static void Write(ByteQueue into, SpoeMessage message, SampleScope scope)
    {
        SpopWriter.Text(into, message.Name);
        into.Append([(byte)message.Arguments.Count]);
        foreach (var (name, expression) in message.Arguments)
        {
            bool exists = expression.Evaluate(scope, out var s)
                && (s.Type != SampleType.Method || SampleCasts.Apply(scope, ref s, SampleType.Str));
            if (!exists)
            {
                SpopWriter.Pair(into, name, default(SpopValue));
                continue;
            }

            scoped ReadOnlySpan<byte> bytes = [];
            if (s.IsText)
            {
                bytes = s.Bytes;
            }
            else if (s.Type is SampleType.Ipv4 or SampleType.Ipv6)
            {
                bytes = s.AddressSpan;
            }

            SpopWriter.Pair(into, name, new SpopValue(s.Type, s.Integer, bytes));
        }
    }
}
