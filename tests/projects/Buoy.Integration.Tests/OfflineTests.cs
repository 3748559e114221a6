using System.Diagnostics;

namespace Buoy.Integration.Tests;

/// <summary>Commands that ask the live cluster take the file that CIB_file names instead (crm_simulate(8)).</summary>
public sealed class OfflineTests
{
    [Theory]
    [InlineData("crm_simulate -L -S", "Node List")]
    [InlineData("explain ip", "ip is stopped")]
    public void CibFile_InTheEnvironment_IsTheLiveCib(string command, string expected)
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, """
            <cib validate-with="pacemaker-3.7" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1"><configuration>
            <crm_config/><nodes><node id="1" uname="n1"/></nodes><resources>
            <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/></resources><constraints/></configuration>
            <status/></cib>
            """);
        try
        {
            var start = new ProcessStartInfo(LabCluster.Binary(), command.Split(' ')) { RedirectStandardOutput = true };
            start.Environment["CIB_file"] = file;
            using Process p = Process.Start(start)!;
            string said = p.StandardOutput.ReadToEnd();
            p.WaitForExit();
            Assert.Equal(0, p.ExitCode);
            Assert.Contains(expected, said, StringComparison.OrdinalIgnoreCase);
        }
        finally
        {
            File.Delete(file);
        }
    }
}
