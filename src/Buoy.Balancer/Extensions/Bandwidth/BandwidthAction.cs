using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Extensions.Bandwidth;

/// <summary>
/// The action <c>set-bandwidth-limit</c>, which adds a <see cref="BandwidthPacer"/> to the stream's filters.
/// </summary>
internal sealed class BandwidthAction(RuleNumber? bytes, RuleNumber? period) : RuleAction
{
    public BandwidthLimit Limit { get; set; } = null!;

    public bool Overrides => (bytes ?? period) is not null;

    public override RuleResult Run(RuleRun run)
    {
        var scope = run.Scope;
        var pacer = run.Stream.Attachment<BandwidthPacer>(Limit);
        long? ruleBytes = bytes?.Of(run);
        long? rulePeriod = period?.Of(run);
        long limitBytes = ruleBytes > 0 ? ruleBytes.Value : Limit.Bytes;
        long limitPeriod = rulePeriod > 0 ? rulePeriod.Value : Limit.Period;
        pacer.Start(Limit, limitBytes, limitPeriod, scope.Now);
        if (Limit.Key is { } expression)
        {
            var table = scope.State!.Tables[Limit.Table]!;
            if (!expression.Evaluate(scope, out var sample)
                || !StickKeys.Make(scope, table.Config, ref sample, out var key))
            {
                return RuleResult.Continue;
            }

            pacer.Share(table, key, scope.Now);
        }

        run.Stream.FiltersOf(Limit.IsResponse).Add(pacer);
        return RuleResult.Continue;
    }
}
