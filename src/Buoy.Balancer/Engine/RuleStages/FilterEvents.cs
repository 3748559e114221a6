using Buoy.Balancer.Configuration;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>Lets the filters of a stream's frontend and backend act before the rules of each stage.</summary>
internal sealed unsafe class FilterEvents(BalancerConfig config)
{
    public bool Any { get; } = config.Proxies.Any(static p => p.Rules?.Events is not null);

    /// <summary>Runs those events of the stream's phase that are not over yet.</summary>
    public RuleResult Run(Stream* c, RuleRun run, StreamRules st)
    {
        var (first, end) = StepsOf(st.Phase);
        for (st.NextFilters = Math.Max(st.NextFilters, first); st.NextFilters < end; st.NextFilters++)
        {
            if (ListOf(c, st.NextFilters, out int proxy) is not { Length: > 0 } list)
            {
                continue;
            }

            run.Scope.CurrentProxy = proxy;
            var result = run.Continue(list, 0);
            if (result != RuleResult.Continue)
            {
                return result;
            }
        }

        return RuleResult.Continue;
    }

    /// <summary>Does a filter act on that stream in that phase?</summary>
    public bool Has(Stream* c, RulePhase phase)
    {
        var (step, end) = Any ? StepsOf(phase) : default;
        while (step < end && ListOf(c, step, out _) is not { Length: > 0 })
        {
            step++;
        }

        return step < end;
    }

    private RuleList? ListOf(Stream* c, int step, out int proxy)
    {
        if (step % 2 == 0)
        {
            proxy = c->Frontend;
        }
        else
        {
            proxy = c->Backend == c->Frontend ? -1 : c->Backend;
        }

        return proxy < 0 ? null : config.Proxies[proxy].Rules?.Events?[step / 2];
    }

    private static (int First, int End) StepsOf(RulePhase phase) => phase switch
    {
        RulePhase.FrontendContent => Steps(StreamEvent.ClientSession, StreamEvent.FrontendTcpRequest),
        RulePhase.Frontend => Steps(StreamEvent.FrontendHttpRequest),
        RulePhase.BackendContent => Steps(StreamEvent.BackendTcpRequest),
        RulePhase.Backend => Steps(StreamEvent.BackendHttpRequest),
        RulePhase.ResponseContent => Steps(StreamEvent.ServerSession, StreamEvent.TcpResponse),
        RulePhase.BackendResponse => Steps(StreamEvent.HttpResponse),
        _ => default,
    };

    private static (int, int) Steps(StreamEvent first, StreamEvent? last = null) =>
        (2 * (int)first, (2 * (int)(last ?? first)) + 2);
}
