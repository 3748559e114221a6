using System.Text;

namespace Buoy.Shell.Tests;

/// <summary>
/// A large configuration costs more than a small one only by its size. Work is counted in bytes that are allocated: a
/// machine's load does not change them.
/// </summary>
public sealed class LoadSizeTests
{
    private const string Cib = """
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
          <configuration><crm_config/><nodes><node id="1" uname="lb1"/></nodes><resources/><constraints/></configuration><status/></cib>
        """;

    [Fact]
    public void LoadUpdate_OfFourTimesTheResources_TakesAboutFourTimesTheWork()
    {
        const int few = 200, times = 4;
        _ = Work(few);
        long small = Work(few), large = Work(times * few);
        Assert.True(large < 1.5 * times * small, $"{few} resources: {small} bytes, {times * few}: {large} bytes");
    }

    private static long Work(int resources)
    {
        using var shell = new OfflineShell(Cib);
        var text = new StringBuilder("property stonith-enabled=false\n");
        for (int i = 0; i < resources; i++)
        {
            text.Append($"primitive r{i} haproxy op monitor interval=20s\nlocation l{i} r{i} 100: lb1\n");
        }

        File.WriteAllText(shell.Scratch, text.ToString());
        long before = GC.GetAllocatedBytesForCurrentThread();
        var (status, output, error) = shell.Crm(["configure", "load", "update", shell.Scratch]);
        long work = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.True(status == 0, output + error);
        Assert.Contains($"id=\"r{resources - 1}\"", shell.CibText, StringComparison.Ordinal);
        return work;
    }
}
