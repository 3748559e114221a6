using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Service;

/// <summary>
/// Interprets the location rules that test a check's result. No other code outside the scheduler does so.
/// </summary>
internal static class CheckRules
{
    /// <summary>The floating IPs whose rules count the check's failure against a node.</summary>
    public static IEnumerable<CibPrimitive> PenalisedBy(XElement cib, CibResources resources, CibPrimitive check) =>
        from location in cib.Elements("configuration").Elements("constraints").Elements("rsc_location")
        where location.Elements("rule").Any(rule => PenalisesFailure(rule, check.Id))
        from address in ServiceChecks.AddressesIn(resources, location.ResourceRef)
        select address;

    /// <summary>
    /// Whether a rule counts the check's failure against a node. A rule that also tests other attributes does not,
    /// because it only corrects a sum of weights.
    /// </summary>
    private static bool PenalisesFailure(XElement rule, string check)
    {
        var tests = rule.Elements("expression").ToList();
        bool isNegative = rule.Score?.StartsWith('-') == true;
        return tests.TrueForAll(test => (string?)test.Attribute("attribute") == check)
            && tests.Exists(test => HoldsForFailure(test) == isNegative);
    }

    private static bool? HoldsForFailure(XElement test) =>
        (test.Operation, test.ValueAttribute) switch
        {
            ("eq" or "lte", "0") or ("ne" or "lt", "1") => true,
            ("eq" or "gte", "1") or ("ne" or "gt", "0") => false,
            _ => null,
        };
}
