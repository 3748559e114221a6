using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// Reports that real clients are failing, which can happen even when every resource is started. It is printed only
/// while they fail.
/// </summary>
public static class ClientSection
{
    /// <summary>Prints the section below the status of a running cluster.</summary>
    public static void Print(TextWriter o, ICibSource source, ControlConnection connection)
    {
        var findings = new ClientFindings(ProtectionSection.Ask(source, connection)?.Traffic ?? []);
        if (findings.Problems.Where(static p => p.Health == Health.Critical).ToList() is [_, ..] failing)
        {
            o.Write("\nFailing Clients:\n");
            failing.ForEach(f => o.Write($"  * {f.Title}. {f.Text}\n"));
        }
    }
}
