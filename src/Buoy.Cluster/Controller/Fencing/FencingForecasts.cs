using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>Reports for each member what a fencing would try after that node's loss. No I/O.</summary>
internal sealed class FencingForecasts(ControllerContext context, WatchdogRules watchdogs)
{
    /// <summary>A cache, because tools ask several times a second and each plan reads the whole CIB.</summary>
    private readonly Dictionary<(string Node, long? WatchdogMs), FencingPreview> _known = [];
    private CibVersion? _version;

    /// <summary>Returns a preview for each member, or null if fencing is disabled.</summary>
    public IReadOnlyList<FencingPreview>? Current()
    {
        var cib = context.Cib.Root;
        if (!ClusterProperties.Fences(cib))
        {
            return null;
        }

        var version = CibDocument.Over(cib).Version;
        if (version != _version)
        {
            _known.Clear();
            _version = version;
        }

        return [.. context.Names.Values.Select(OutlookFor)];
    }

    public static FencingPreview Describe(string node, FencingPlan plan) => new(
        node,
        [.. plan.Levels.Select(static level => level.Devices
            .Select(static device => new FencingDevice(device.Id, device.Ask, device.Nodes)).ToList())],
        HasWatchdog: plan.WatchdogMs is not null,
        Unusable: [.. plan.Unfit, .. plan.Missing]);

    private FencingPreview OutlookFor(string node)
    {
        long? watchdogMs = watchdogs.Ms(node);
        if (!_known.TryGetValue((node, watchdogMs), out var outlook))
        {
            var survivors = context.Names.Values.Where(name => name != node).ToList();
            outlook = Describe(node, FencingPlan.For(context.Cib.Root, context.Now.Wall, node, survivors, watchdogMs));
            _known[(node, watchdogMs)] = outlook;
        }

        return outlook;
    }
}
