using System.Text.Json;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Which share of a floating IP's open connections would go on if its node were lost now, and why the others would
/// not. Printed only while there are connections, or a node could not continue them.
/// </summary>
public static class ProtectionSection
{
    /// <summary>The section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, ICibSource source, ControlConnection connection)
    {
        if (Ask(source, connection) is not { } ring
            || (ring.Protection is not { Count: > 0 } && SharingFindings.ProtectionGaps(ring).Count == 0))
        {
            return;
        }

        o.Write("\nProtected Connections:\n");
        foreach (var p in ring.Protection ?? [])
        {
            o.Write($"  * {Line(p)}\n");
            foreach (var reason in Reasons(ring, p))
            {
                o.Write($"    * {Line(reason)}\n");
            }
        }

        foreach (var impairment in SharingFindings.ProtectionGaps(ring))
        {
            o.Write($"  * {Line(impairment)}\n");
        }
    }

    /// <summary>Null: the CIB is a file, or the daemon does not know the request.</summary>
    public static MembershipReport? Ask(ICibSource source, ControlConnection connection)
    {
        if (source.IsLive && connection.CallIfKnown(ControlCommand.Membership) is { } json)
        {
            return JsonSerializer.Deserialize(json, ControlJson.Default.MembershipReport);
        }

        return null;
    }

    /// <summary>Why the rest of a floating IP's connections is not protected.</summary>
    public static IEnumerable<UnprotectedReport> Reasons(MembershipReport ring, ProtectionReport p) =>
        (ring.ProtectionDetails?.Reasons ?? []).Where(r => r.Address == p.Address && r.Node == p.Node);

    /// <summary>One address, for people.</summary>
    public static string Line(ProtectionReport p) => $"{p.Address}\t(on {p.Node}):\t {p.Protected} of {p.Open}";

    /// <summary>One reason.</summary>
    public static string Line(UnprotectedReport r) => $"{r.Connections} unprotected: {r.Text}";

    /// <summary>One node.</summary>
    public static string Line(ProtectionGapReport l) => $"{l.Node} cannot continue connections: {l.Lack}";
}
