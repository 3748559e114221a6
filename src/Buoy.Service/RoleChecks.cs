using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service;

/// <summary>
/// Detects checks of kind <c>role</c> that pass on several nodes, although they should pass on only one. Does no I/O.
/// </summary>
public sealed class RoleChecks
{
    /// <summary>The time that the old primary gets to step down in a switchover.</summary>
    private const int DemotionMs = 10_000;

    /// <summary>
    /// The checks that pass on several nodes, each with the time after which a switchover no longer explains that.
    /// </summary>
    private Dictionary<string, long> _due = [];
    private CibVersion? _seen;

    /// <summary>
    /// Returns the nodes on which a check runs and passes. A stopped check keeps its last result, so it does not count.
    /// </summary>
    public static List<string> PassingNodes(XElement cib, string check) =>
    [
        .. from state in cib.Elements("status").Elements("node_state")
           where NodeImpairment.AttributesOf(state).GetValueOrDefault(check) == ServiceChecks.Passed
           where LrmHistory.RanLast(state, check)
           select state.NodeName ?? "",
    ];

    /// <summary>The checks that keep passing on several nodes. Call it about once a second.</summary>
    public List<string> Shared(XElement cib, long now)
    {
        var version = CibDocument.Over(cib).Version;
        if (version != _seen)
        {
            var resources = new CibResources(cib);
            _seen = version;
            _due = resources.Primitives.DistinctBy(static p => p.Id)
                .Where(p => p.IsCheck && CheckKinds.Declared(resources, p) == CheckKind.Role)
                .Where(p => PassingNodes(cib, p.Id).Count > 1)
                .ToDictionary(static p => p.Id, p => _due.GetValueOrDefault(p.Id, now + DemotionMs + ReactionMs(p)));
        }

        return [.. _due.Where(due => now >= due.Value).Select(static due => due.Key)];
    }

    /// <summary>Returns how long a check can keep passing after the primary has stepped down.</summary>
    private static long ReactionMs(CibPrimitive check)
    {
        long intervalMs = check.MonitorIntervals.Max(CibTime.Milliseconds) ?? 0;
        int fall = check.Values("fall").Select(static p =>
            int.TryParse(p.Value, CultureInfo.InvariantCulture, out int n) ? n : 1).DefaultIfEmpty(1).Max();
        return CibTime.Scale(fall, intervalMs, CibTime.Milliseconds(check.Value("dampen")) ?? 0);
    }
}
