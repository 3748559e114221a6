using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service;

namespace Buoy.Shell.Status;

/// <summary>
/// Converts crm_mon's XML from the format of Pacemaker 2.1 (API 2.25) to that of 3.0. The newer format is used only on
/// request: scripts match the older lines by their text, and the newer lines have extra attributes in between and
/// different names for results.
/// </summary>
internal static class NewerStatusXml
{
    public const string ApiVersion = "2.42";

    /// <summary>Removes the attributes that the schemas before 2.42 do not allow.</summary>
    public static void RemoveLatest(XElement root) => root.Descendants().Attributes()
        .Where(static a => a.Name.LocalName is "fencing-enabled" or "fencing-timeout-ms" or "removed").Remove();

    /// <param name="root">The <c>pacemaker-result</c>, without its status.</param>
    public static void Convert(XElement root, CibDocument cib, StatusOptions options)
    {
        root.SetAttributeValue("api-version", ApiVersion);
        if (options.Has(StatusParts.Operations) && root.Element("node_history") is null
            && cib.Section("status")?.Element("node_state") is not null)
        {
            List<XElement> parts = [.. root.Elements()];
            parts.Insert(
                parts.Count(p => p.Name.LocalName is not ("failures" or "fence_history" or "tickets" or "bans")),
                new XElement("node_history"));
            root.ReplaceNodes(parts);
        }

        foreach (XElement e in root.Descendants())
        {
            switch (e.Name.LocalName)
            {
                case "cluster_options":
                    XAttribute enabled = e.Attribute("stonith-enabled")!, timeout = e.Attribute("stonith-timeout-ms")!;
                    e.ReplaceAttributes(
                        new XAttribute("fencing-enabled", enabled.Value),
                        new XAttribute("fencing-timeout-ms", timeout.Value),
                        e.Attributes().Except([enabled, timeout]).ToArray(), enabled, timeout);
                    break;
                case "last_change":
                    e.ReplaceAttributes(((string[])["time", "user", "client", "origin"])
                        .Select(name => new XAttribute(name, (string?)e.Attribute(name) ?? "")).ToArray());
                    break;
                case "node" when (string?)e.Attribute("online") == "true":
                    // Nodes report their feature set only from 3.15.1 on.
                    Insert(e, "health", "feature_set", "<3.15.1");
                    break;
                case "resource":
                    Insert(e, "orphaned", "removed", e.Attribute("orphaned")!.Value);
                    Insert(e, "blocked", "maintenance", Maintenance(e));
                    break;
                case "group":
                    Insert(e, "number_resources", "maintenance", Maintenance(e));
                    break;
                case "clone" or "bundle":
                    Insert(e, "unique", "maintenance", Maintenance(e));
                    break;
                case "resource_history":
                    Insert(e, "orphan", "removed", e.Attribute("orphan")!.Value);
                    break;
                case "operation_history":
                    e.SetAttributeValue("rc_text", ReturnCode((int)e.Attribute("rc")!));
                    break;
                case "failure":
                    e.SetAttributeValue("exitstatus", ReturnCode((int)e.Attribute("exitcode")!));
                    e.SetAttributeValue("status", Execution(e.Attribute("status")!.Value));
                    break;
                case "ticket":
                    e.SetAttributeValue("granted", (string?)cib.Section("status")?.Elements("tickets").Elements()
                        .FirstOrDefault(t => t.Id == e.Id)
                        ?.Attribute("granted"));
                    break;
            }
        }
    }

    /// <summary>
    /// Reads the maintenance flag from the element's annotation. The older schema has no attribute for it, and pcs
    /// rejects attributes that the schema does not have.
    /// </summary>
    private static string Maintenance(XElement e) =>
        e.Annotation<ResourceView>() is { Maintenance: true } ? "true" : "false";

    private static void Insert(XElement e, string after, string name, string value)
    {
        if (e.Attribute(name) is null)
        {
            List<XAttribute> all = [.. e.Attributes()];
            all.Insert(all.FindIndex(a => a.Name == after) + 1, new XAttribute(name, value));
            e.ReplaceAttributes(all);
        }
    }

    private static string ReturnCode(int rc) => rc switch
    {
        0 => "OK", 1 => "Error occurred", 2 => "Invalid parameter", 3 => "Unimplemented",
        4 => "Insufficient privileges", 5 => "Not installed", 6 => "Not configured", 7 => "Not running",
        8 => "Promoted", 9 => "Failed in promoted role", 190 => "Service is active but might fail soon",
        191 => "Service is promoted but might fail soon", 193 => "No exit status available",
        > 128 and < 256 => "Interrupted by signal", _ => "Unknown exit status",
    };

    private static string Execution(string older) => older switch
    {
        "complete" => "Done", "Timed Out" => "Timed out", "Not Supported" => "Unsupported",
        "Not connected" => "Internal communication failure", _ => older,
    };
}
