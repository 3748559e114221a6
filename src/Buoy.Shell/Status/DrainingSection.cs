using System.Globalization;
using System.Text.Json;
using Buoy.Control;

namespace Buoy.Shell.Status;

/// <summary>
/// Lists floating IPs that have moved while their existing connections still drain on the previous node. Pacemaker has
/// no such section. It is printed only while there are such addresses.
/// </summary>
public static class DrainingSection
{
    /// <summary>Prints the section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, IReadOnlyList<DrainReport> drains)
    {
        if (drains.Count == 0)
        {
            return;
        }

        o.Write("\nDraining Addresses:\n");
        foreach (var d in drains)
        {
            o.Write($"  * {Line(d)}\n");
        }
    }

    /// <summary>Parses the daemon's JSON list of draining addresses.</summary>
    public static List<DrainReport> Read(string json) =>
        JsonSerializer.Deserialize(json, ControlJson.Default.ListDrainReport) ?? [];

    /// <summary>Formats one draining address as a line of the status.</summary>
    public static string Line(DrainReport d)
    {
        string left = TimeSpan.FromMilliseconds(d.LeftMs).ToString(d.LeftMs >= 3_600_000 ? @"h\:mm\:ss" : @"m\:ss",
            CultureInfo.InvariantCulture);
        string what =
            $"{d.Resource}\t(on {d.Node}):\t draining, {d.Connections} connection{(d.Connections == 1 ? "" : "s")}, "
            + $"{left} left";
        return d.Answers ? $"{what}; still answers: no successor is ready" : what;
    }
}
