using System.Text.Json;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Shows how many of a floating IP's open connections would survive if its node were lost now, and why the others would
/// not. It is printed only while there are connections, or while a node could not continue them.
/// </summary>
public static class ProtectionSection
{
    /// <summary>Prints the section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, MembershipReport? ring)
    {
        if (ring is null || (ring.Protection is not { Count: > 0 } && SharingFindings.ProtectionGaps(ring).Count == 0))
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

    /// <summary>
    /// Requests the daemon's membership report. Returns null if the CIB is a file, or if the daemon does not know the
    /// request.
    /// </summary>
    public static MembershipReport? Ask(ICibSource source, ControlConnection connection)
    {
        if (source.IsLive && connection.CallIfKnown(ControlCommand.Membership) is { } json)
        {
            return JsonSerializer.Deserialize(json, ControlJson.Default.MembershipReport);
        }

        return null;
    }

    /// <summary>Returns the reasons why the remaining connections of a floating IP are not protected.</summary>
    public static IEnumerable<UnprotectedReport> Reasons(MembershipReport ring, ProtectionReport p) =>
        (ring.ProtectionDetails?.Reasons ?? []).Where(r => r.Address == p.Address && r.Node == p.Node);

    /// <summary>Formats the numbers of protected and open connections of one address.</summary>
    public static string Line(ProtectionReport p) => $"{p.Address}\t(on {p.Node}):\t {p.Protected} of {p.Open}";

    /// <summary>Formats one reason why connections are unprotected.</summary>
    public static string Line(UnprotectedReport r) => $"{r.Connections} unprotected: {r.Text}";

    /// <summary>Formats the reason why a node cannot continue connections.</summary>
    public static string Line(ProtectionGapReport l) => $"{l.Node} cannot continue connections: {l.Lack}";
}
