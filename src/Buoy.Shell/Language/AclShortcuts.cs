using System.Text.RegularExpressions;

namespace Buoy.Shell.Language;

/// <summary>Converts between XPaths in ACL rules and their shortcuts, as listed in crmsh(8).</summary>
internal static partial class AclShortcuts
{
    /// <summary>Returns the XPath for a shortcut, or null if the word is not a shortcut.</summary>
    public static string? Expand(string word, string rest)
    {
        string[] parts = rest.Length == 0 ? [] : rest.Split(':');
        return (word, parts.Length) switch
        {
            ("cib", 0) => "/cib",
            ("status", 0) => "/cib/status",
            ("node", 0) => "//nodes/node",
            ("node", 1) => $"//nodes/node[@uname='{parts[0]}']",
            ("property", 0) => "//crm_config/cluster_property_set",
            ("property", 1) => $"//crm_config/cluster_property_set/nvpair[@name='{parts[0]}']",
            ("nodeattr", 0) => "//nodes/node/instance_attributes",
            ("nodeattr", 1) => $"//nodes/node/instance_attributes/nvpair[@name='{parts[0]}']",
            ("nodeutil", 0) => "//nodes/node/utilization",
            ("nodeutil", 1) => $"//nodes/node/utilization[@uname='{parts[0]}']",
            ("location", 1) => $"//rsc_location[@id='cli-prefer-{parts[0]}' and @rsc='{parts[0]}']",
            ("rscstatus" or "nodestatus", _) => null,
            (_, 1) when Set(word) is { } set => $"//primitive[@id='{parts[0]}']/{set}",
            (_, 2) when Set(word) is { } set => $"//primitive[@id='{parts[0]}']/{set}/nvpair[@name='{parts[1]}']",
            _ => null,
        };
    }

    /// <summary>The shortcut of an XPath, or null where there is none.</summary>
    public static string? Shorten(string xpath)
    {
        switch (xpath)
        {
            case "/cib":
                return "cib";
            case "/cib/status":
                return "status";
            case "//nodes/node":
                return "node";
            case "//crm_config/cluster_property_set":
                return "property";
            case "//nodes/node/instance_attributes":
                return "nodeattr";
            case "//nodes/node/utilization":
                return "nodeutil";
        }

        foreach ((string word, string start) in Named)
        {
            if (xpath.StartsWith(start, StringComparison.Ordinal) && xpath.EndsWith("']", StringComparison.Ordinal)
                && xpath.IndexOf('\'', start.Length) == xpath.Length - 2)
            {
                return $"{word}:{xpath[start.Length..^2]}";
            }
        }

        if (LocationPath().Match(xpath) is { Success: true } l)
        {
            return "location:" + l.Groups[1].Value;
        }

        if (SetPath().Match(xpath) is { Success: true } s)
        {
            string word = s.Groups[2].Value switch { "meta_attributes" => "meta", "instance_attributes" => "params",
                _ => "utilization" };
            return $"{word}:{s.Groups[1].Value}" + (s.Groups[3].Success ? ":" + s.Groups[3].Value : "");
        }

        return null;
    }

    private static readonly (string Word, string Start)[] Named =
    [
        ("node", "//nodes/node[@uname='"),
        ("property", "//crm_config/cluster_property_set/nvpair[@name='"),
        ("nodeattr", "//nodes/node/instance_attributes/nvpair[@name='"),
        ("nodeutil", "//nodes/node/utilization[@uname='"),
    ];

    private static string? Set(string word) => word switch
    {
        "meta" => "meta_attributes",
        "params" => "instance_attributes",
        "utilization" => "utilization",
        _ => null,
    };

    [GeneratedRegex(@"^//rsc_location\[@id='cli-prefer-([^']+)' and @rsc='\1'\]$")]
    private static partial Regex LocationPath();

    [GeneratedRegex(@"^//primitive\[@id='([^']+)'\]/(meta_attributes|instance_attributes|utilization)"
        + @"(?:/nvpair\[@name='([^']+)'\])?$")]
    private static partial Regex SetPath();
}
