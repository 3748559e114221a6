using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Guessing;

/// <summary>
/// Guesses what the checks mean that clusters up to 0.6.0 have stored without a kind. Those clusters rely on today's
/// answers, so this directory gets no new pattern: an operator corrects a wrong guess by declaring the kind.
/// </summary>
public static partial class UnclassifiedChecks
{
    /// <summary>The floating IP is not taken over early, which is how a conversion treats a service with data.
    /// </summary>
    public static bool MayHaveData(CibPrimitive address) =>
        CibBoolean.OfParameter(address.Value("early_takeover")) == false;

    /// <summary>
    /// The checks after whose failure clients must not stay on a node, because it may have a sick service or a demoted
    /// primary. A conversion gives a primary's check <see cref="ServiceChecks.None"/>, so there no mark counts.
    /// </summary>
    public static IEnumerable<ServiceCheck> AgainstDrain(XElement cib, CibResources resources)
    {
        var ofPrimaries = from check in resources.Primitives
                          where check.IsCheck && (MayAskService(check) || AsksForRole(check))
                          from address in CheckRules.PenalisedBy(cib, resources, check)
                          where MayHaveData(address)
                          select new ServiceCheck(check, address);
        return Candidates(cib, resources)
            .Where(static c => !ScriptHeuristics.IsMaintenanceFile(c.Check.Value("script") ?? "")).Concat(ofPrimaries);
    }

    /// <summary>The checks of which only the operator can say for certain whether they watch the service.</summary>
    public static IEnumerable<ServiceCheck> Undecided(XElement cib, CibResources resources) =>
        Candidates(cib, resources).Where(static c => MayAskService(c.Check));

    /// <summary>A check for a database's primary fails on a healthy standby.</summary>
    public static bool IsForPrimary(string id, string text, bool mayHaveData) =>
        ScriptHeuristics.AsksForPrimary(text) || (mayHaveData && Role().IsMatch($"{id} {text}"));

    /// <summary>The kind of a check that has none. Null: its text does not show it.</summary>
    internal static CheckKind? Guess(XElement cib, CibResources resources, CibPrimitive check, ScriptReader read)
    {
        string command = check.Value("script") ?? $"pidof {check.Value("process")}";
        string? script = read(command);
        string text = ScriptHeuristics.WithoutMessages(script ?? $"{command} {check.Id}");
        var undecided = Undecided(cib, resources).Where(c => c.Check == check).ToList();
        if (undecided.Count == 0 || ScriptHeuristics.AsksNoService(ScriptHeuristics.Body(text)))
        {
            return CheckKind.Preference;
        }

        if (IsForPrimary(check.Id, text, undecided.Exists(static c => MayHaveData(c.Address))))
        {
            return CheckKind.Role;
        }

        if (!ScriptHeuristics.AsksService(text))
        {
            // The metrics' user must not raise an alert for a script that root reads as a replica's.
            return script is null ? CheckKind.Preference : null;
        }

        if (MayBeStoppedOnStandby(text, resources, read))
        {
            return CheckKind.Role;
        }

        return CheckKind.Service;
    }

    private static bool MayBeStoppedOnStandby(string check, CibResources resources, ScriptReader read)
    {
        string? service = KnownServices.WithoutData(check);
        return resources.Primitives.Select(static p => p.Value("on_passive")).OfType<string>()
            .Any(command => read(command) is not { } text || ScriptHeuristics.StopsOnStandby(text).Any(MayConcernIt));

        bool MayConcernIt(string stop) => service is null
            || Array.Exists([service, "$", "compose"], word => stop.Contains(word, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>
    /// The unmarked checks of floating IPs that have neither a marked one nor the built-in balancer. A mark that names
    /// nothing, as after a typing error, counts as missing.
    /// </summary>
    private static IEnumerable<ServiceCheck> Candidates(XElement cib, CibResources resources)
    {
        var marked = ServiceChecks.Marked(resources);
        var ties = new Lazy<ResourceDependencies>(() => new ResourceDependencies(cib));
        return (from check in resources.Primitives
                where check.IsCheck && check.Meta(ServiceChecks.MetaAttribute) != ServiceChecks.None
                from address in CheckRules.PenalisedBy(cib, resources, check)
                where !marked.Exists(m => m.Check == check || m.Address == address) && !HasBalancer(address)
                select new ServiceCheck(check, address)).Distinct();

        bool HasBalancer(CibPrimitive address) =>
            ties.Value.Of(address.Id).Any(id => resources.Find(id) is { IsBalancer: true });
    }

    private static bool MayAskService(CibPrimitive check) =>
        check.Value("script") is not { } script || !ScriptHeuristics.AsksNoService(script);

    private static bool AsksForRole(CibPrimitive check) => Role().IsMatch($"{check.Id} {check.Value("script")}");

    [GeneratedRegex("(?<![a-z])(is)?(primary|master|leader|recovery|read.?only)(?![a-z])", RegexOptions.IgnoreCase)]
    private static partial Regex Role();
}
