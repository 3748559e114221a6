using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Host;

namespace Buoy.Balancer.Tests.Host;

/// <summary>What a worker tells its master.</summary>
public sealed class WorkerReportTests
{
    [Fact]
    public void Report_WithPrograms_IsReadBack()
    {
        var sent = new WorkerReport(
            3, NoExitOnFailure: true,
            [
                new ProgramConfig("a", ["/bin/sh", "-c", "", "two\nlines é"], 12, null, StartOnReload: false),
                new ProgramConfig("b", ["b"], null, 0, StartOnReload: true),
            ],
            ["A=1", "EMPTY="]);
        byte[] bytes = sent.Write("one\ntwo\n");
        Assert.Equal("one\ntwo\n", WorkerReport.Messages(bytes));
        var read = WorkerReport.Read(bytes)!;
        Assert.Equal((3, true), (read.MaxReloads, read.NoExitOnFailure));
        Assert.Equal(sent.Environment, read.Environment);
        Assert.Equal(
            sent.Programs.Select(p => (p.Name, string.Join('|', p.Command), p.User, p.Group, p.StartOnReload)),
            read.Programs.Select(p => (p.Name, string.Join('|', p.Command), p.User, p.Group, p.StartOnReload)));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("- 0\n", true)]
    public void Report_OfAWorkerWithoutPrograms_IsItsLine(string text, bool ready) =>
        Assert.Equal(ready,
            WorkerReport.Read(Encoding.ASCII.GetBytes(text)) is { Programs.Count: 0, MaxReloads: null });
}
