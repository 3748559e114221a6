using System.Globalization;
using System.Net;
using System.Xml.Linq;
using Buoy.Catalog;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Guessing;

namespace Buoy.Service;

/// <summary>
/// Returns a command followed by the lines of the scripts that it names, or null if those cannot be read.
/// </summary>
public delegate string? ScriptReader(string command);

/// <summary>A floating IP, together with the resources that serve its clients.</summary>
/// <param name="Service">
/// The resources that groups or constraints link to it, except floating IPs, checks and notify scripts.
/// </param>
/// <param name="Together">The ids of all resources that must run on the same node.</param>
/// <param name="IsUnconstrained">Whether no group or constraint affects its placement.</param>
public sealed record FloatingIp(
    CibPrimitive Resource, IReadOnlyList<CibPrimitive> Service, IReadOnlySet<string> Together, bool IsUnconstrained)
{
    public string Id => Resource.Id;

    public string? Address => Resource.Address;

    public bool IsCloned => Resource.Element.Ancestors("clone").Any();

    public bool IsRouted => "route".Equals(Resource.Value("announce"), StringComparison.OrdinalIgnoreCase);
}

/// <summary>A resource of ocf:buoy:Check.</summary>
/// <param name="Kind">
/// The declared or guessed kind, or null if it is unknown. The kind is guessed from the check's script, and only while
/// the check fails.
/// </param>
/// <param name="Addresses">The floating IPs that the check applies to.</param>
/// <param name="Results">Whether the check passes, by node name. A stopped check keeps its last results.</param>
public sealed record HealthCheck(CibPrimitive Resource, CheckKind? Kind, IReadOnlyList<string> Addresses,
    IReadOnlyDictionary<string, bool> Results)
{
    public string Id => Resource.Id;

    /// <summary>Whether the configuration declares the check's kind.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>
    /// Whether the check has <see cref="ServiceChecks.MetaAttribute"/>, so that the daemon acts on its failure.
    /// </summary>
    public bool IsMarked { get; init; }

    public IEnumerable<string> FailsOn => Results.Where(static r => !r.Value).Select(static r => r.Key);
}

public sealed record LocationConstraint(string Id, string? Resource, string? Node, string? Score);

/// <summary>
/// A snapshot of the CIB in terms of floating IPs, the services behind them, and their files and checks.
/// </summary>
public sealed class ServiceModel
{
    private const string FailCount = "fail-count-";
    private readonly XElement _cib;
    private readonly ScriptReader _scripts;
    private readonly List<(string Name, XElement State, Dictionary<string, string> Attributes)> _nodes;

    public ServiceModel(XElement cib, ScriptReader scripts)
    {
        _cib = cib;
        _scripts = scripts;
        Resources = new CibResources(cib);
        _nodes = [.. cib.Elements("status").Elements("node_state")
            .Select(static s => (s.NodeName ?? "", s, NodeImpairment.AttributesOf(s)))];
        Layout = AllActive.Of(cib);
    }

    public CibResources Resources { get; }

    /// <inheritdoc cref="NodeDiagnostics.Guesses"/>
    public IReadOnlyList<GuessedCheck> Guesses { get; init; } = [];

    /// <inheritdoc cref="AllActive.Of"/>
    public AllActive? Layout { get; }

    /// <summary>The floating IPs by resource id, in the order of the CIB.</summary>
    public IReadOnlyDictionary<string, FloatingIp> FloatingIps => field ??= ReadFloatingIps();

    public IReadOnlyList<HealthCheck> Checks =>
        field ??= [.. Resources.Primitives.Where(static p => p.IsCheck).Select(ReadCheck)];

    /// <summary>Each check that has failed on a node, whatever its kind.</summary>
    public IReadOnlyList<(string Node, string Check)> FailedChecks => field ??= [.. ServiceChecks.Failures(_cib)];

    /// <summary>The impairments on which the daemon acts, and the failed checks that are only reported.</summary>
    public IReadOnlyList<NodeImpairment> Impairments =>
        field ??= [.. NodeImpairment.Certain(_cib), .. ReportedImpairments()];

    public IReadOnlyList<ForeignListener> ForeignListeners => field ??= [.. ForeignListener.All(_cib)];

    public IReadOnlyList<LocationConstraint> Locations => field ??=
    [
        .. from l in _cib.Elements("configuration").Elements("constraints").Elements("rsc_location")
           select new LocationConstraint(l.Id ?? "", l.ResourceRef,
               (string?)l.Attribute("node"), l.Score),
    ];

    public IEnumerable<(string Node, string Resource, double Count)> FailCounts =>
        from node in _nodes
        from counts in node.Attributes.Where(static a => a.Key.StartsWith(FailCount, StringComparison.Ordinal))
            .GroupBy(static a => a.Key[FailCount.Length..].Split('#')[0], static a => Count(a.Value))
        select (node.Name, counts.Key, counts.Sum());

    /// <summary>The files and directories of a balancer's configuration.</summary>
    public static List<string> FilesOf(CibPrimitive balancer) =>
        BalancerArguments.Files(balancer.Value("conffile"), balancer.Value("extraconf"));

    /// <summary>The floating IPs that have this address, however it is spelled.</summary>
    public IEnumerable<CibPrimitive> WithAddress(string address) => Resources.Primitives.Where(p =>
        p.Addresses.Any(text => IPAddress.TryParse(text, out var own) && own.Equals(IPAddress.Parse(address))));

    /// <summary>The nodes that must stay healthy for a while before they get clients.</summary>
    public IEnumerable<string> Recovering =>
        _nodes.Where(static n => NodeImpairment.Waits(n.Attributes).Any()).Select(static n => n.Name);

    /// <summary>
    /// Whether a floating IP only receives the servers' responses. If one floating IP is shared by all nodes, that is
    /// the purpose of all the others.
    /// </summary>
    public bool IsReturnAddress(FloatingIp ip) => Layout is { Shared.Count: > 0 } && !ip.Resource.IsSharedFloatingIp;

    private static double Count(string value)
    {
        if (value == "INFINITY")
        {
            return double.PositiveInfinity;
        }

        if (double.TryParse(value, CultureInfo.InvariantCulture, out double n))
        {
            return n;
        }

        return 0;
    }

    private Dictionary<string, FloatingIp> ReadFloatingIps()
    {
        var ties = new ResourceDependencies(_cib);
        var colocations = new ResourceDependencies(_cib, onOneNode: true);
        var placed = Locations.Select(static l => l.Resource).ToHashSet();
        var services = Resources.Primitives
            .Where(static p => !p.IsFloatingIp && p.Provider != "buoy" && p.Class != "stonith").ToList();
        return (from ip in Resources.Primitives.DistinctBy(static p => p.Id)
                where ip.IsFloatingIp
                let tied = ties.Of(ip.Id)
                select new FloatingIp(ip, services.FindAll(s => tied.Contains(s.Id)), colocations.Of(ip.Id),
                    tied.Count == 1 && !placed.Contains(ip.Id))).ToDictionary(static ip => ip.Id);
    }

    private HealthCheck ReadCheck(CibPrimitive check)
    {
        var results = (from node in _nodes
                       let value = node.Attributes.GetValueOrDefault(check.Id)
                       where value is ServiceChecks.Passed or ServiceChecks.Failed
                       select (node.Name, value == ServiceChecks.Passed)).DistinctBy(static r => r.Name).ToDictionary();
        bool isMarked = ServiceChecks.NamesIn(check.Meta(ServiceChecks.MetaAttribute))
            .Any(id => ServiceChecks.AddressesIn(Resources, id).Any());
        var addresses = ServiceChecks.AddressesOf(_cib, Resources, check);
        var declared = CheckKinds.Declared(Resources, check);
        bool needsGuess = declared is null && results.ContainsValue(false);
        return new(check, needsGuess ? Guess(check) : declared,
            [.. addresses.Select(static a => a.Id).Distinct()], results)
        {
            IsDeclared = declared is not null, IsMarked = isMarked,
        };
    }

    private CheckKind? Guess(CibPrimitive check)
    {
        if (Guesses.FirstOrDefault(g => g.Id == check.Id) is { } known)
        {
            return CheckKinds.Parse(known.Kind);
        }

        return UnclassifiedChecks.Guess(_cib, Resources, check, _scripts);
    }

    private IEnumerable<NodeImpairment> ReportedImpairments() =>
        from check in Checks
        where check is { IsMarked: false, Kind: CheckKind.Service or CheckKind.Role, Resource.IsDisabled: false }
        let passing = ServiceChecks.Passing(_cib, check.Id)
        from address in check.Addresses
        from node in _nodes
        where check.FailsOn.Contains(node.Name)
        where check.Kind == CheckKind.Service || LrmHistory.RanLast(node.State, address)
        select ServiceChecks.ToImpairment(check.Id, node.Name, address, passing) with { IsPresumed = true };
}
