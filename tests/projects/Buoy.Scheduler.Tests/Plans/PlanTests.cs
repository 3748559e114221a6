using System.Runtime.CompilerServices;
using System.Xml.Linq;
using Buoy.Scheduler.Output;
using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Plans;

/// <summary>
/// Small clusters, each for one rule, and what the original says of them: NAME.xml and NAME.plan in this folder.
/// BUOY_REWRITE=plans asks the installed original anew.
/// </summary>
public sealed class PlanTests
{
    public static TheoryData<string> Names =>
        [.. Directory.GetFiles(Folder(), "*.xml", SearchOption.AllDirectories)
            .Select(f => Path.GetRelativePath(Folder(), f)[..^".xml".Length]).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Create_SmallCluster_PlansAsRecorded(string name)
    {
        XElement cib = XElement.Load(Path.Combine(Folder(), name + ".xml"));
        string recorded = Path.Combine(Folder(), name + ".plan");
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "plans")
        {
            File.WriteAllLines(recorded, ReportComparison.Lines(OriginalSimulator.Simulate(cib).Report));
        }

        Assert.Equal(File.ReadAllLines(recorded),
            ReportComparison.Lines(SimulateReport.Create(cib, WideCib.Now, PosixRegex.Match).Text));
    }

    private static string Folder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
