using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>
/// A backend's <c>tcp-response content</c> rules in HTTP mode. HAProxy starts them when it has sent the request, and
/// waits for the response only within <c>inspect-delay</c>. Here they run when the response has arrived, and reject at
/// least what HAProxy would.
/// </summary>
internal sealed class HttpContentRules(RuleList rules, bool hasDelay)
{
    /// <summary>The rules that HAProxy would decide before the response has arrived.</summary>
    private readonly Rule[] _early = [.. rules.TakeWhile(r => !hasDelay || !WaitsForResponse(r))];

    /// <summary>
    /// The rules that run a second time, with the response visible. Without a delay HAProxy never sees the response, so
    /// a response that a rule is written to refuse would pass.
    /// </summary>
    private readonly RuleList _verdicts = hasDelay || !rules.Any(WaitsForResponse)
        ? RuleList.Empty
        : new([.. rules.Where(static r => r.Action is EndAction or SwitchModeAction or ResetTtlAction)]);

    public RuleResult Run(RuleRun run)
    {
        run.Scope.Response.Present = hasDelay;
        var result = run.Continue(rules, inspectDelay: 0);
        run.Scope.Final = true;
        run.Scope.Response.Present = true;
        if (result == RuleResult.Close && EndedEarly(run.Stream))
        {
            run.Reply = null;
            run.ReplyStatus = 502;
            run.ReplyCause = 'S';
            return RuleResult.Reply;
        }

        if (result is RuleResult.Continue or RuleResult.Stop)
        {
            return run.Run(_verdicts);
        }

        return result;
    }

    private bool EndedEarly(StreamRules stream) => Array.Exists(_early, r => r.Place == stream.LastRule);

    private static bool WaitsForResponse(Rule rule) => rule.Condition is { } condition
        && condition.Terms.SelectMany(static t => t.Acl.Lines).Any(static line => line.Expression.Fetch is
            { Name: "wait_end" } or
            {
                Source: SampleSource.Response or SampleSource.ResponseBuffer or SampleSource.ResponseHeaders
                    or SampleSource.EitherBuffer or SampleSource.EitherHeaders,
            });
}
