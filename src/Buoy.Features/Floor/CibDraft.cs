using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Joining;
using Buoy.Service.Placing;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Floor;

/// <summary>A change of the CIB that is not committed yet.</summary>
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

    /// <summary>Computes where the daemon would place the resources after this change.</summary>
    public Placement Place(AssumedEvent? assumed = null) =>
        Placement.Of(present.PlacementFacts with { Cib = _cib.Root }, assumed);

    /// <summary>The floating IPs and resources of their service that run now, and would run nowhere.</summary>
    public List<string> Lost(Placement after) =>
    [
        .. present.Model.FloatingIps.Values.SelectMany(static ip => ip.Service.Prepend(ip.Resource))
            .Select(static r => r.Id).Where(id => !after.NodesOf(id).Any())
            .Intersect(present.Resources.Where(static r => r.On.Any(at => at.Node.Online)).Select(static r => r.Name)),
    ];
}
