using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Whether the witness is reached, and what the loss of a node would mean now. Printed only where one is configured.
/// </summary>
public static class WitnessSection
{
    /// <summary>The section below the status of a running cluster.</summary>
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
