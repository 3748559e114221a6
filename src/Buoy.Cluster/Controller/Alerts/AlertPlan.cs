using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Alerts;

/// <summary>What an alert is about; <c>select_…</c> of the configuration chooses among them.</summary>
public enum AlertKind
{
    Node,
    Fencing,
    Resource,
    Attribute,
}

/// <summary>One call of an alert agent (Pacemaker Explained, "Alerts").</summary>
/// <param name="Id">The id of the alert or recipient.</param>
/// <param name="TimestampFormat">As date(1) takes it.</param>
/// <param name="Environment">Its instance attributes and <c>CRM_alert_recipient</c>.</param>
public sealed record AlertCall(
    string Id, string Path, int TimeoutMs, string TimestampFormat, IReadOnlyDictionary<string, string> Environment);

/// <summary>Reads from the CIB which alert agents to call for an event.</summary>
internal static class AlertPlan
{
    private const string DefaultFormat = "%H:%M:%S.%06N";
    private const int DefaultTimeoutMs = 30_000;

    /// <summary>
    /// Returns one call for each recipient of each matching alert. An alert without recipients gets one call.
    /// </summary>
    /// <param name="now">The time for the rules in the sets of attributes.</param>
    /// <param name="attribute">The attribute's name, for an attribute alert.</param>
    public static IEnumerable<AlertCall> Calls(
        XElement cib, DateTimeOffset now, AlertKind kind, string? attribute = null)
    {
        var alerts = cib.Elements("configuration").Elements("alerts").Elements("alert");
        foreach (var alert in alerts.Where(a => Wants(a, kind, attribute)))
        {
            var recipients = alert.Elements("recipient").ToList();
            if (recipients.Count == 0)
            {
                yield return Call(alert, null, Pairs);
            }

            foreach (var recipient in recipients)
            {
                yield return Call(alert, recipient, Pairs);
            }
        }

        IEnumerable<(string Name, string Value)> Pairs(XElement owner, string sets) =>
            from pair in owner.Elements(sets).Where(set => RuleQuery.Applies(cib, set.Resolved, now)).Pairs()
            where pair.Name.Length > 0
            select (pair.Name, pair.Value ?? "");
    }

    private static bool Wants(XElement alert, AlertKind kind, string? attribute)
    {
        var select = alert.Element("select");
        if (select is null || !select.HasElements)
        {
            return kind != AlertKind.Attribute;
        }

        if (kind != AlertKind.Attribute)
        {
            return select.Element(kind switch
            {
                AlertKind.Node => "select_nodes",
                AlertKind.Fencing => "select_fencing",
                _ => "select_resources",
            }) is not null;
        }

        return select.Element("select_attributes") is { } some
            && (!some.HasElements || some.Elements("attribute").Any(a => a.NameAttribute == attribute));
    }

    private static AlertCall Call(
        XElement alert, XElement? recipient, Func<XElement, string, IEnumerable<(string Name, string Value)>> pairs)
    {
        XElement[] sources = recipient is null ? [alert] : [recipient, alert];
        string? Meta(string name) => sources.SelectMany(s => pairs(s, "meta_attributes"))
            .Where(p => p.Name == name).Select(p => p.Value).FirstOrDefault();
        var environment = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in sources.SelectMany(s => pairs(s, "instance_attributes")))
        {
            environment.TryAdd(name, value);
        }

        if (recipient is not null)
        {
            environment["CRM_alert_recipient"] = recipient.ValueAttribute ?? "";
        }

        string id = (recipient ?? alert).Id ?? "";
        string path = (string?)alert.Attribute("path") ?? "";
        int timeoutMs = (int)Math.Clamp(CibTime.Milliseconds(Meta("timeout")) ?? DefaultTimeoutMs, 1, int.MaxValue / 2);
        string timestampFormat = Meta("timestamp-format") is { Length: > 0 } format ? format : DefaultFormat;
        return new AlertCall(id, path, timeoutMs, timestampFormat, environment);
    }
}
