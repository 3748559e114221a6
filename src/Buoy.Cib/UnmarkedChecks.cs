using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Presumes which checks without a mark watch a service. Clusters that 0.5.0 has stored have no marks, and neither has
/// a service with data. This is the only place outside the scheduler that reads a meaning into a check's location rule.
/// </summary>
public static partial class UnmarkedChecks
{
    private static readonly string[] ShellWords =
        ["if", "then", "elif", "else", "fi", "!", "{", "}", "exec", "sh", "bash", "-c"];

    private static readonly string[] OtherCommands =
    [
        "test", "[", "[[", "ls", "cat", "stat", "grep", "ping", "ping6", "fping", "arping", "ip", "true", "false",
        "exit", "echo", "logger", "set",
    ];

    /// <summary>
    /// Whether a shell text only looks at files, links or other hosts, as that for a maintenance file does. One unknown
    /// command is enough to say no.
    /// </summary>
    public static bool AsksNoService(string script) => !SignOfService().IsMatch(script)
        && Separator().Split(Noise().Replace(script, " ")).Select(ProgramOf)
            .All(static program => program is null || OtherCommands.Contains(program));

    /// <summary>The floating IP is not taken over early, which is how a conversion treats a service with data.
    /// </summary>
    public static bool MayHaveData(CibPrimitive address) =>
        address.Value("early_takeover")?.ToLowerInvariant() is "false" or "no" or "off" or "0" or "n";

    /// <summary>
    /// The checks that may ask for a database's primary. Their failure is no lack, but clients must not stay on such a
    /// node. The mark does not count, because a conversion gives them <see cref="ServiceChecks.None"/>.
    /// </summary>
    public static IEnumerable<ServiceCheck> OfPrimaries(XElement cib, CibResources resources) =>
        from check in resources.Primitives
        where check.IsCheck && (MayAskService(check) || AsksForRole(check))
        from address in PenalisedBy(cib, resources, check)
        where MayHaveData(address)
        select new ServiceCheck(check, address, IsPresumed: true);

    internal static IEnumerable<ServiceCheck> Presume(XElement cib, CibResources resources, List<CibPrimitive> checks)
    {
        var ties = new Lazy<ResourceTies>(() => new ResourceTies(cib));
        return (from check in checks
                where MayAskService(check)
                from address in PenalisedBy(cib, resources, check)
                where !HasBalancer(address) && !(MayHaveData(address) && AsksForRole(check))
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
        check.Value("script") is not { } script || !AsksNoService(script);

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

    private static string? ProgramOf(string command) => Path.GetFileName(command
        .Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries)
        .FirstOrDefault(static word => !word.Contains('=') && !ShellWords.Contains(Path.GetFileName(word))));

    [GeneratedRegex(@"\.(pid|sock|socket)\b|/proc/|/dev/(tcp|udp)/")]
    private static partial Regex SignOfService();

    /// <summary>Redirections between descriptors, and quoting. A quote after "=" belongs to an assignment.</summary>
    [GeneratedRegex(@"\d?>&\d|&>|\w+=(""[^""$`]*""|'[^']*')|[\\'""]")]
    private static partial Regex Noise();

    [GeneratedRegex(@"[;&|\n`(]")]
    private static partial Regex Separator();

    [GeneratedRegex("(?<![a-z])(primary|master|leader|recovery|read.?only)(?![a-z])", RegexOptions.IgnoreCase)]
    private static partial Regex Role();
}
