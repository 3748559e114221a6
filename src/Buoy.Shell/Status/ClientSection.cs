using Buoy.Control;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Status;

/// <summary>
/// Reports that real clients are failing, which can happen even when every resource is started. It is printed only
/// while they fail.
/// </summary>
public static class ClientSection
{
    /// <summary>Prints the section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, MembershipReport? ring)
    {
        var findings = new ClientFindings(ring?.Traffic ?? []);
        if (findings.Problems.Where(static p => p.Health == Health.Critical).ToList() is [_, ..] failing)
        {
            o.Write("\nFailing Clients:\n");
            failing.ForEach(f => o.Write($"  * {f.Title}. {f.Text}\n"));
        }
    }
}
