using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Transitions;

/// <summary>An agent and parameters with which a resource may be running on this node.</summary>
public sealed record ParameterSet(GraphResource Resource, IReadOnlyDictionary<string, string> Parameters)
{
    public bool StopFailed { get; init; }

    internal static ParameterSet Of(GraphAction a) =>
        new(a.Resource!, a.Attributes.Where(static p => !IsMeta(p)).ToDictionary());

    /// <summary>The action with this agent and these parameters. Its meta attributes stay.</summary>
    internal GraphAction On(GraphAction a) => a with
    {
        Resource = Resource with { LongId = a.Resource!.LongId },
        Attributes = Parameters.Concat(a.Attributes.Where(IsMeta)).ToDictionary(),
    };

    private static bool IsMeta(KeyValuePair<string, string> p) =>
        p.Key.StartsWith("CRM_meta_", StringComparison.Ordinal);
}

/// <summary>
/// Tracks the parameter sets with which each resource may be running on this node. With other parameters an agent would
/// look for a different mount, address or process, and leave the running one behind. A set counts from the moment it is
/// tried or seen running, until a stop or a probe with that set shows that it is gone, or a reload replaces it.
/// </summary>
internal sealed class RunningParameters(ControllerContext context)
{
    private readonly Dictionary<string, List<ParameterSet>> _sets = context.Options.RunningParameters
        .GroupBy(static s => s.Resource.Id).ToDictionary(static g => g.Key, static g => g.ToList());

    /// <summary>
    /// Whether any resource may be running here. Fence devices do not count, since a started one is only monitored.
    /// </summary>
    public bool Any => _sets.Values.Any(static sets => sets.Exists(static s => s.Resource.Class != "stonith"));

    /// <summary>Running, promoted, or either of them degraded.</summary>
    public static bool IsRunning(AgentResult r) => r is { Status: OperationStatus.Done, Rc: 0 or 8 or 190 or 191 };

    /// <summary>The action once for each set of its resource, the newest first.</summary>
    public List<GraphAction> ForEachSet(GraphAction a) => [.. SetsOf(a).Select(s => s.On(a))];

    /// <summary>Whether two actions mean the same instance of a resource.</summary>
    public bool AreSame(GraphAction a, GraphAction b) => Matches(ParameterSet.Of(a), b);

    /// <summary>Whether the resource runs here, but not with the action's parameters.</summary>
    /// <param name="names">The parameters to compare, or null for all.</param>
    public bool IsOutdated(GraphAction a, IReadOnlyList<string>? names = null) =>
        SetsOf(a) is [_, ..] sets && !sets.Exists(s => Matches(s, a, names));

    public bool HasStopFailed(GraphAction a) => SetsOf(a).Exists(s => s.StopFailed && Matches(s, a));

    /// <summary>
    /// Records the parameters before the agent runs, because it may fail half-way or outlive this daemon.
    /// </summary>
    public void OnCall(GraphAction a)
    {
        if (a.Task is "start" or "migrate_from" or "reload-agent")
        {
            Store(a, [ParameterSet.Of(a), .. SetsOf(a).Where(s => !Matches(s, a))]);
        }
    }

    public void OnResult(GraphAction a, AgentResult r)
    {
        var sets = SetsOf(a);
        bool isOk = r is { Status: OperationStatus.Done, Rc: 0 };
        bool isProbe = a is { Task: "monitor", IntervalMs: 0 };
        bool isStopped = a.Task == "stop" && isOk;
        bool isFoundStopped = isProbe && r.Rc == 7;
        bool isNeverStarted = a.Task == "start" && r.LeftNothing;
        if (a.Task == "monitor" && IsRunning(r))
        {
            // After a failed stop the operator corrects the parameters and cleans up. The probe that follows must then
            // drop the failed set.
            var kept = sets.FindAll(s => !(isProbe && s.StopFailed));
            Store(a, kept.Exists(s => Matches(s, a)) ? kept : [ParameterSet.Of(a), .. kept]);
        }
        else if (isStopped || isFoundStopped || isNeverStarted)
        {
            Forget(a);
        }
        else if (a.Task == "stop")
        {
            Store(a, sets.ConvertAll(s => Matches(s, a) ? s with { StopFailed = true } : s));
        }
        else if (a.Task == "reload-agent" && isOk)
        {
            Store(a, [ParameterSet.Of(a), .. sets.Where(s => !Matches(s, a, r.Definition?.NotReloadable ?? []))]);
        }
    }

    public void Forget(GraphAction a) => Store(a, SetsOf(a).FindAll(s => !Matches(s, a)));

    private List<ParameterSet> SetsOf(GraphAction a) => _sets.GetValueOrDefault(a.Resource!.Id) ?? [];

    private void Store(GraphAction a, List<ParameterSet> sets)
    {
        if (!sets.SequenceEqual(SetsOf(a)))
        {
            _sets[a.Resource!.Id] = sets;
            context.Effects.Add(new StoreParameters(a.Resource.Id, sets));
        }
    }

    /// <param name="names">The parameters to compare, or null for all.</param>
    private bool Matches(ParameterSet set, GraphAction a, IReadOnlyList<string>? names = null)
    {
        var other = ParameterSet.Of(a).Parameters;
        return set.Resource with { LongId = a.Resource!.LongId } == a.Resource
            && (names ?? set.Parameters.Keys.Union(other.Keys)).All(name =>
                set.Parameters.GetValueOrDefault(name) == other.GetValueOrDefault(name)
                || BelongsToOperation(a.Resource.Id, name));
    }

    /// <summary>A monitor with a parameter of its own still watches the instance that was started.</summary>
    private bool BelongsToOperation(string resource, string name) => name is "OCF_CHECK_LEVEL" or "crm_feature_set"
        || context.Cib.Configuration.Element("resources")!.Descendants()
            .Where(e => e.Name == "template" || e.Id == ResourceIds.WithoutInstance(resource))
            .Elements("operations").Descendants("instance_attributes").Elements("nvpair")
            .Any(p => p.NameAttribute == name);
}
