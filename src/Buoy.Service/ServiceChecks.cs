using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service;

/// <summary>A resource of ocf:buoy:Check whose failure means that a node serves no client of a floating IP.</summary>
public sealed record ServiceCheck(CibPrimitive Check, CibPrimitive Address);

/// <summary>
/// Determines which checks test the service behind a floating IP. Any other check is a preference, which takes effect
/// only through its location rule. fitness.md, "Your own service", has the reasons.
/// </summary>
public static class ServiceChecks
{
    /// <summary>The meta attribute of a check that names floating IPs or their groups, separated by commas.</summary>
    public const string MetaAttribute = "service-of";

    /// <summary>The value of <see cref="MetaAttribute"/> that makes a check a preference.</summary>
    public const string None = "none";

    public const string Passed = "1", Failed = "0";

    public static List<ServiceCheck> Marked(CibResources resources) =>
    [
        .. from check in resources.Primitives
           where check.IsCheck
           from address in NamesIn(check.Meta(MetaAttribute)).SelectMany(id => AddressesIn(resources, id)).Distinct()
           select new ServiceCheck(check, address),
    ];

    /// <summary>Returns the ids in the value of a check's <c>service-of</c> attribute.</summary>
    public static IEnumerable<string> NamesIn(string? mark) =>
        (mark ?? "").Split([' ', ','], StringSplitOptions.RemoveEmptyEntries).Except([None]);

    /// <summary>Returns the floating IP with this id, or the floating IPs in the group or clone with this id.</summary>
    public static IEnumerable<CibPrimitive> AddressesIn(CibResources resources, string? id) =>
        resources.Primitives.Where(p => p.IsFloatingIp && p.IsWithin(id));

    /// <summary>
    /// Returns the floating IPs that a check applies to: those named by <c>service-of</c>, or else those whose location
    /// rules test it. A check that has a declared kind but neither of these applies to all floating IPs.
    /// </summary>
    public static List<CibPrimitive> AddressesOf(XElement cib, CibResources resources, CibPrimitive check)
    {
        var marked = NamesIn(check.Meta(MetaAttribute)).SelectMany(id => AddressesIn(resources, id)).ToList();
        if (marked.Count > 0)
        {
            return marked;
        }

        var penalised = CheckRules.PenalisedBy(cib, resources, check).ToList();
        if (penalised.Count > 0 || CheckKinds.Declared(resources, check) is null)
        {
            return penalised;
        }

        return [.. resources.Primitives.Where(static p => p.IsFloatingIp)];
    }

    /// <summary>Returns every failed check with its node, regardless of the check's kind.</summary>
    public static IEnumerable<(string Node, string Check)> Failures(XElement cib)
    {
        var resources = new Lazy<CibResources>(() => new CibResources(cib));
        return from state in cib.Elements("status").Elements("node_state")
               from attribute in NodeImpairment.AttributesOf(state)
               where attribute.Value == Failed && resources.Value.Find(attribute.Key) is { IsCheck: true }
               select (state.NodeName ?? "", attribute.Key);
    }

    /// <summary>
    /// Returns the failed service checks as impairments. Stopped checks are skipped, because their last result is
    /// stale.
    /// </summary>
    internal static IEnumerable<NodeImpairment> Impairments(XElement cib)
    {
        var failures = Failures(cib).ToList();
        if (failures.Count == 0)
        {
            return [];
        }

        return from service in Marked(new CibResources(cib))
               where !service.Check.IsDisabled
               join failure in failures on service.Check.Id equals failure.Check
               select ToImpairment(failure.Check, failure.Node, service.Address.Id, Passing(cib, failure.Check));
    }

    internal static NodeImpairment ToImpairment(
        string check, string node, string address, IReadOnlyList<string> passing) =>
        new(node, address, NodeImpairment.Service, $"the check {check} fails on {node}", passing) { Check = check };

    internal static List<string> Passing(XElement cib, string check) => [.. cib.Elements("status")
        .Elements("node_state").Where(state => NodeImpairment.AttributesOf(state).GetValueOrDefault(check) == Passed)
        .Attributes("id").Select(static id => id.Value)];
}
