using System.Xml.Linq;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>CIBs that somebody brings, beside the original: BUOY_CIB names the files (a, b, ...).</summary>
public sealed class GivenCibTests(ITestOutputHelper output)
{
    [Fact]
    [Long(Tier.Compare)]
    public void Compute_GivenCib_PlansAsTheOriginalDoes()
    {
        string[] files = (Environment.GetEnvironmentVariable("BUOY_CIB") ?? "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries);
        Assert.SkipWhen(files.Length == 0, "BUOY_CIB names no file");
        bool same = true;
        foreach (string file in files)
        {
            XElement cib = XElement.Load(file);
            string report, graph;
            try
            {
                (report, graph) = OriginalSimulator.Simulate(cib);
            }
            catch (InvalidOperationException e)
            {
                output.WriteLine($"{file}\nrefused: {e.Message}");
                continue;
            }

            string[] all =
            [
                .. ReportComparison.Differences(report, graph, cib),
                .. ReportComparison.ScoreDifferences(OriginalSimulator.Simulate(cib, "-s").Report, cib),
            ];
            output.WriteLine($"{file}\n{report}\n{string.Join('\n', all)}");
            same &= all.Length == 0;
        }

        Assert.True(same, "the original decides otherwise");
    }
}
