using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Presumes which checks without a mark watch a service. Clusters that 0.5.0 has stored have no marks, and neither has
/// a service with data. This is the only place outside the scheduler that reads a meaning into a check's location rule.
/// </summary>
public static partial class UnmarkedChecks
{
    /// <summary>The floating IP is not taken over early, which is how a conversion treats a service with data.
    /// </summary>
    public static bool MayHaveData(CibPrimitive address) =>
        address.Value("early_takeover")?.ToLowerInvariant() is "false" or "no" or "off" or "0" or "n";

    /// <summary>
    /// The checks after whose failure clients must not stay on a node, because it may have a sick service or a demoted
    /// primary. A conversion gives a primary's check <see cref="ServiceChecks.None"/>, so there no mark counts.
    /// </summary>
    public static IEnumerable<ServiceCheck> AgainstDrain(XElement cib, CibResources resources)
    {
        var ofPrimaries = from check in resources.Primitives
                          where check.IsCheck && (MayAskService(check) || AsksForRole(check))
                          from address in PenalisedBy(cib, resources, check)
                          where MayHaveData(address)
                          select new ServiceCheck(check, address, IsPresumed: true);
        return Candidates(cib, resources)
            .Where(static c => !ScriptSigns.IsMaintenanceFile(c.Check.Value("script") ?? "")).Concat(ofPrimaries);
    }

    /// <summary>The checks of which only the operator can say for certain whether they watch the service.</summary>
    public static IEnumerable<ServiceCheck> Undecided(XElement cib, CibResources resources) =>
        Candidates(cib, resources).Where(static c => MayAskService(c.Check));

    /// <summary>
    /// Whether an undecided check shows that it watches a service that should run on a node. That changes exit statuses
    /// and alerts, so in doubt the answer is no. This reads <see cref="ScriptFiles"/>.
    /// </summary>
    internal static bool WatchesService(XElement cib, CibResources resources, ServiceCheck candidate, string node)
    {
        var (check, address, _) = candidate;
        string command = check.Value("script") ?? $"pidof {check.Value("process")}";
        string text = ScriptSigns.WithoutMessages(TextOf(command) ?? $"{command} {check.Id}");
        bool asksService = ScriptSigns.AsksService(text) && !ScriptSigns.AsksNoService(ScriptFiles.Body(text));
        bool isForPrimary = ScriptSigns.AsksForPrimary(text)
            || (MayHaveData(address) && Role().IsMatch($"{check.Id} {text}"));
        bool isActive = cib.Elements("status").Elements("node_state")
            .Any(state => (string?)state.Attribute("uname") == node && LrmHistory.RanLast(state, address.Id));
        return asksService && !isForPrimary && (isActive || !MayBeStoppedOnStandby(text, resources));
    }

    private static bool MayBeStoppedOnStandby(string check, CibResources resources)
    {
        string? service = KnownServices.WithoutData(check);
        return resources.Primitives.Select(static p => p.Value("on_passive")).OfType<string>()
            .Any(command => TextOf(command) is not { } text || ScriptSigns.StopsOnStandby(text).Any(MayConcernIt));

        bool MayConcernIt(string stop) => service is null
            || Array.Exists([service, "$", "compose"], word => stop.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Null: it is unreadable, as root's own scripts are for the metrics' user.</summary>
    private static string? TextOf(string command)
    {
        try
        {
            return ScriptFiles.Text(command, directory: null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// The unmarked checks of floating IPs that have neither a marked one nor the built-in balancer. A mark that names
    /// nothing, as after a typing error, counts as missing.
    /// </summary>
    private static IEnumerable<ServiceCheck> Candidates(XElement cib, CibResources resources)
    {
        var (marked, ties) = (ServiceChecks.Marked(resources), new Lazy<ResourceTies>(() => new ResourceTies(cib)));
        return (from check in resources.Primitives
                where check.IsCheck && check.Meta(ServiceChecks.Mark) != ServiceChecks.None
                from address in PenalisedBy(cib, resources, check)
                where !marked.Exists(m => m.Check == check || m.Address == address) && !HasBalancer(address)
                select new ServiceCheck(check, address, IsPresumed: true)).Distinct();

        bool HasBalancer(CibPrimitive address) =>
            ties.Value.Of(address.Id).Any(id => resources.Find(id) is { IsBalancer: true });
    }

    private static IEnumerable<CibPrimitive> PenalisedBy(XElement cib, CibResources resources, CibPrimitive check) =>
        from location in cib.Elements("configuration").Elements("constraints").Elements("rsc_location")
        where location.Elements("rule").Any(rule => PenalisesFailure(rule, check.Id))
        from address in ServiceChecks.AddressesIn(resources, (string?)location.Attribute("rsc"))
        select address;

    private static bool MayAskService(CibPrimitive check) =>
        check.Value("script") is not { } script || !ScriptSigns.AsksNoService(script);

    /// <summary>A check for a database's primary fails on a healthy standby.</summary>
    private static bool AsksForRole(CibPrimitive check) => Role().IsMatch($"{check.Id} {check.Value("script")}");

    /// <summary>A rule that has other attributes too only corrects a sum of weights.</summary>
    private static bool PenalisesFailure(XElement rule, string check)
    {
        var tests = rule.Elements("expression").ToList();
        bool isNegative = ((string?)rule.Attribute("score"))?.StartsWith('-') == true;
        return tests.TrueForAll(test => (string?)test.Attribute("attribute") == check)
            && tests.Exists(test => HoldsForFailure(test) == isNegative);
    }

    private static bool? HoldsForFailure(XElement test) =>
        ((string?)test.Attribute("operation"), (string?)test.Attribute("value")) switch
        {
            ("eq" or "lte", "0") or ("ne" or "lt", "1") => true,
            ("eq" or "gte", "1") or ("ne" or "gt", "0") => false,
            _ => null,
        };

    [GeneratedRegex("(?<![a-z])(is)?(primary|master|leader|recovery|read.?only)(?![a-z])", RegexOptions.IgnoreCase)]
    private static partial Regex Role();
}
