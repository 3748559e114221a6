using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>Real clients that fail, although every resource may be started. Printed only while that is so.</summary>
public static class ClientSection
{
    /// <summary>The section below the status of a running cluster.</summary>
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
