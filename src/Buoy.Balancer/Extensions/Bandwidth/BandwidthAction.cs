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
        pacer.Start(Limit, bytes?.Of(run) is > 0 and var b ? b : Limit.Bytes,
            period?.Of(run) is > 0 and var p ? p : Limit.Period, scope.Now);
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
