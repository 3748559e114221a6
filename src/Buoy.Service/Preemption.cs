using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service;

/// <summary>
/// The preemption settings of a floating IP: a node may take it from the active node only after being passive for a
/// delay.
/// </summary>
/// <param name="Delay">The delay, as TIME[,NODE:TIME…]. Null if it is not set but there are notify scripts.</param>
/// <param name="Scripts">The resources of ocf:buoy:Notify that follow the floating IP.</param>
/// <param name="Checks">The checks whose recovery restarts the delay.</param>
public sealed record Preemption(
    string Address, string? Delay, IReadOnlyList<string> Scripts, IReadOnlyList<string> Checks)
{
    /// <summary>The floating IP's meta attribute for <see cref="Delay"/>.</summary>
    public const string Attribute = "preempt-delay";

    /// <summary>As a node's delay, this means that the node never takes the floating IP from a healthy node.</summary>
    public const string Never = "never";

    public static List<Preemption> Of(XElement cib, CibResources resources)
    {
        var scripts = (
            from notify in resources.Primitives
            where notify is { Provider: "buoy", Type: "Notify", IsDisabled: false }
            from colocation in cib.Elements("configuration").Elements("constraints").Elements("rsc_colocation")
            where notify.IsWithin(colocation.ResourceRef)
            from address in ServiceChecks.AddressesIn(resources, colocation.WithResourceRef).Take(1)
            select (Address: address, notify.Id)).ToLookup(static s => s.Address, static s => s.Id);
        var checks = (
            from check in resources.Primitives
            where check is { IsCheck: true, IsDisabled: false }
            from address in CheckRules.PenalisedBy(cib, resources, check)
            select (Address: address, check.Id)).ToLookup(static c => c.Address, static c => c.Id);
        return
        [
            .. from address in resources.Primitives
               where address is { IsBuiltInFloatingIp: true, IsSharedFloatingIp: false }
               let delay = address.Meta(Attribute)
               where delay is not null || scripts.Contains(address)
               select new Preemption(address.Id, delay, [.. scripts[address]], [.. checks[address]]),
        ];
    }

    /// <summary>
    /// Returns the ids of the nodes that pass a check which fails on the active node. They skip the delay, because the
    /// active node may be serving no clients. A check of kind <c>preference</c> counts only for a stateless service,
    /// which has no writes to lose.
    /// </summary>
    public static IEnumerable<string> Exempt(
        XElement cib, CibResources resources, IReadOnlyList<CibPrimitive> addresses, XElement active) =>
        from result in NodeImpairment.AttributesOf(active)
        where result.Value == ServiceChecks.Failed
        let check = resources.Find(result.Key)
        where check is { IsCheck: true } && CheckRules.PenalisedBy(cib, resources, check).Intersect(addresses).Any()
        where CheckKinds.Declared(resources, check) != CheckKind.Preference || addresses.All(IsStateless)
        from id in ServiceChecks.Passing(cib, result.Key)
        select id;

    /// <summary>
    /// Returns the names of the nodes that must not take over, whatever the checks' weights are: they fail a check of
    /// kind <c>service</c> while the active node passes all its checks. Once the active node fails one, the weights
    /// decide, because a passive node's service may start only with the floating IP.
    /// </summary>
    public static HashSet<string> WithoutService(
        XElement cib, CibResources resources, IReadOnlyList<CibPrimitive> addresses, XElement? active)
    {
        if (active is null)
        {
            return [];
        }

        var failures = (from failure in ServiceChecks.Failures(cib)
                        let check = resources.Find(failure.Check)!
                        where !check.IsDisabled
                        select (failure.Node, Check: check)).ToList();
        string? activeName = active.NodeName;
        if (failures.Exists(f => f.Node == activeName && (IsOfService(f.Check) || IsPenalised(f.Check))))
        {
            return [];
        }

        return [.. failures.Where(f => IsOfService(f.Check)).Select(static f => f.Node)];

        bool IsPenalised(CibPrimitive check) =>
            CheckRules.PenalisedBy(cib, resources, check).Intersect(addresses).Any();

        bool IsOfService(CibPrimitive check) => CheckKinds.Declared(resources, check) == CheckKind.Service
            && ServiceChecks.AddressesOf(cib, resources, check).Intersect(addresses).Any();
    }

    /// <summary>Splits a delay setting into entries. Each is either [TIME] or [NODE, TIME].</summary>
    public static List<string[]> Entries(string delay) =>
        [.. delay.Split(',').Select(static entry => entry.Split(':', 2, StringSplitOptions.TrimEntries))];

    /// <summary>
    /// Returns the node's own delay, or else the general one. Returns an empty string if there is neither.
    /// </summary>
    public string DelayOn(string node)
    {
        var entries = Entries(Delay ?? "");
        return (entries.Find(e => e is [_, _] && e[0] == node) ?? entries.Find(static e => e is [_]))?[^1] ?? "";
    }

    public static bool IsNever(CibPrimitive address, string node) =>
        address.Meta(Attribute) is { } delay && new Preemption(address.Id, delay, [], []).DelayOn(node) == Never;

    /// <summary>Returns the checks that fail on a node and pass on another.</summary>
    public List<string> Failing(XElement cib, string node)
    {
        if (Checks.Count == 0)
        {
            return [];
        }

        return [
                .. from state in cib.Elements("status").Elements("node_state")
                   where state.NodeName == node
                   from result in NodeImpairment.AttributesOf(state)
                   where result.Value == ServiceChecks.Failed && Checks.Contains(result.Key)
                   where ServiceChecks.Passing(cib, result.Key).Count > 0
                   select result.Key,
            ];
    }

    /// <summary>
    /// Whether a conversion or <c>buoy init --service</c> has recorded that the service is stateless.
    /// </summary>
    public static bool IsStateless(CibPrimitive address) =>
        address.Value("drain_limit") is not null && !Guessing.UnclassifiedChecks.MayHaveData(address);
}
