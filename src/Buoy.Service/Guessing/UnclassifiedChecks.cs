using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service.Guessing;

/// <summary>
/// Guesses the meaning of checks that declare no kind. Running clusters rely on the current results, so add no pattern
/// in this directory. An operator corrects a wrong guess by declaring the kind.
/// </summary>
public static partial class UnclassifiedChecks
{
    /// <summary>
    /// Whether the service may be stateful. A conversion turns early takeover off for such a service.
    /// </summary>
    public static bool MayHaveData(CibPrimitive address) =>
        CibBoolean.OfParameter(address.Value("early_takeover")) == false;

    /// <summary>
    /// Returns the checks whose failure forbids draining connections on a node, because the node may have a broken
    /// service or a demoted primary. A conversion sets <c>service-of</c> to <see cref="ServiceChecks.None"/> on a check
    /// for a primary, so that attribute is ignored for such checks.
    /// </summary>
    public static IEnumerable<ServiceCheck> AgainstDrain(XElement cib, CibResources resources)
    {
        var ofPrimaries = from check in resources.Primitives
                          where check.IsCheck && (MayAskService(check) || AsksForRole(check))
                          from address in CheckRules.PenalisedBy(cib, resources, check)
                          where MayHaveData(address)
                          select new ServiceCheck(check, address);
        return Candidates(cib, resources)
            .Where(static c => !IsMaintenanceFile(c.Check)).Concat(ofPrimaries);
    }

    /// <summary>
    /// Returns the checks for which only the operator knows for certain whether they test the service.
    /// </summary>
    public static IEnumerable<ServiceCheck> Undecided(XElement cib, CibResources resources) =>
        Candidates(cib, resources).Where(static c => MayAskService(c.Check));

    /// <summary>
    /// Whether a check seems to test for a database's primary. Such a check fails on a healthy passive node.
    /// </summary>
    public static bool IsForPrimary(string id, string text, bool mayHaveData) =>
        ScriptHeuristics.AsksForPrimary(text) || (mayHaveData && Role().IsMatch($"{id} {text}"));

    /// <summary>
    /// Guesses the kind of a check that declares none. Returns null if its text does not show the kind.
    /// </summary>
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
            // The user that serves the metrics may be unable to read the script. That must not raise an alert for a
            // check that root would recognize as failing normally on a replica.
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
    /// Returns the checks without <c>service-of</c>, for floating IPs that have neither a check with it nor the
    /// built-in balancer. A <c>service-of</c> that names no floating IP, as after a typo, counts as missing.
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

    private static bool IsMaintenanceFile(CibPrimitive check) =>
        check.Value("file") is not null || ScriptHeuristics.IsMaintenanceFile(check.Value("script") ?? "");

    private static bool MayAskService(CibPrimitive check) =>
        check.Value("script") is { } script ? !ScriptHeuristics.AsksNoService(script) : check.Value("file") is null;

    private static bool AsksForRole(CibPrimitive check) => Role().IsMatch($"{check.Id} {check.Value("script")}");

    [GeneratedRegex("(?<![a-z])(is)?(primary|master|leader|recovery|read.?only)(?![a-z])", RegexOptions.IgnoreCase)]
    private static partial Regex Role();
}
