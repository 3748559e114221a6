using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Status;

/// <summary>
/// Shows whether the witness is reachable, and what would happen if a node were lost now. It is printed only if a
/// witness is configured.
/// </summary>
public static class WitnessSection
{
    /// <summary>Prints the section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, MembershipReport? ring, CibDocument cib)
    {
        if (cib.Property("quorum-witness") is { Length: > 0 } && ring?.Witness is { } witness)
        {
            o.Write($"\nQuorum Witness:\n  * {witness.Host}: {WitnessText.Line(witness, ring)}\n");
        }
    }
}
