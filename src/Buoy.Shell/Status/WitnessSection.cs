using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Shows whether the witness is reachable, and what would happen if a node were lost now. It is printed only if a
/// witness is configured.
/// </summary>
public static class WitnessSection
{
    /// <summary>Prints the section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, ICibSource source, ControlConnection connection, CibDocument cib)
    {
        if (source.IsLive && cib.Property("quorum-witness") is { Length: > 0 }
            && connection.CallIfKnown(ControlCommand.Membership) is { } json
            && JsonSerializer.Deserialize(json, ControlJson.Default.MembershipReport) is { Witness: { } witness } m)
        {
            o.Write($"\nQuorum Witness:\n  * {witness.Host}: {WitnessText.Line(witness, m)}\n");
        }
    }
}
