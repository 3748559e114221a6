using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Joining;
using Buoy.Linux;
using Buoy.Scheduler;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Daily;

/// <summary>A change of the CIB that is not committed yet, and what the scheduler would make of it.</summary>
internal sealed class CibDraft(ClusterOverview present) : ICibSource
{
    private readonly CibDocument _cib = present.Facts.Cib.Clone();

    public bool IsLive => false;

    public CibVersion Version => present.Facts.Cib.Version;

    public List<CibOperation> Operations { get; } = [];

    public CibEdits Edits => new(this, "buoy");

    public CibDocument Query(string? user = null) => _cib.Clone();

    public void Apply(IReadOnlyList<CibOperation> operations, CibVersion? expect = null, string client = "",
        string? user = null)
    {
        _cib.Apply(operations);
        Operations.AddRange(operations);
    }

    /// <param name="change">Gets the root, and may change only the configuration.</param>
    public void Edit(Action<XElement> change)
    {
        var next = _cib.Clone();
        next.Edit(change);
        Apply(CibChanges.Between(_cib, next).Operations);
    }

    /// <summary>By task, such as start or stop.</summary>
    public static ILookup<string, (string Id, string Node)> ActionsFor(CibDocument cib) =>
        Scheduler.Scheduler.Compute(cib.Root, DateTimeOffset.Now, PosixRegex.Match).Synapses
            .Select(static s => s.Action).Where(static a => a.Kind == ActionKind.Resource)
            .ToLookup(static a => a.Task, static a => (a.Resource!.Id.Split(':')[0], a.Node!));

    /// <summary>
    /// The floating IPs and resources of their service that run now, and would run nowhere. One that the daemon keeps
    /// only because its check fails everywhere does not count, or its repair would be refused.
    /// </summary>
    public List<string> Lost() => [.. LostIn(_cib).Except(LostIn(present.Facts.Cib))];

    private List<string> LostIn(CibDocument cib)
    {
        var actions = ActionsFor(cib);
        var before = (from r in present.Resources from at in r.On where at.Node.Online select (r.Name, at.Node.Name))
            .ToList<(string Id, string Node)>();
        var after = before.Except(actions["stop"]).Concat(actions["start"]).Select(static place => place.Id);
        return [.. present.Model.FloatingIps.Values.SelectMany(static ip => ip.Service.Prepend(ip.Resource))
            .Select(static r => r.Id).Intersect(before.Select(static place => place.Id)).Except(after)];
    }
}
