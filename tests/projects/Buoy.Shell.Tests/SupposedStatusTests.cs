using System.Xml.Linq;

namespace Buoy.Shell.Tests;

/// <summary>
/// crm cibstatus: the scheduler sees the state that is supposed, and the cluster's own stays as it is.
/// </summary>
public sealed class SupposedStatusTests
{
    private static readonly string Cib = File.ReadAllText(Path.Combine(SharedData.Repository,
        "tests/projects/Buoy.Shell.Tests", "tools", "base.xml"));

    [Theory]
    [InlineData("node node-a unclean", "//node_state[@uname='node-a'][@crmd='offline'][@expected='member']")]
    [InlineData("node node-c online", "//node_state[@uname='node-c'][@crmd='online'][@join='member']")]
    [InlineData("quorum false", "/cib[@have-quorum='0']")]
    [InlineData("ticket t1 grant", "//ticket_state[@id='t1'][@granted='true']")]
    [InlineData("op monitor vip not_running", "//lrm_resource[@id='vip']/lrm_rsc_op[@id='vip_monitor_10000'][@rc-code='7']")]
    [InlineData("op start vip timeout 1 node-b", "//node_state[@uname='node-b']//lrm_resource[@id='vip']"
        + "/lrm_rsc_op[@operation='start'][@rc-code='1'][@op-status='2']")]
    public void Simulate_AfterAChange_SeesIt(string change, string expected)
    {
        string seen = "";
        using var shell = new OfflineShell(Cib, (a, _, _, _) =>
        {
            seen = File.ReadAllText(a[^1]);
            return 0;
        });
        (int status, string output, string error) = shell.Crm([], $"cibstatus\n{change}\nshow changed\nsimulate\n");
        Assert.True(status == 0, output + error);
        Assert.Contains(change, output);
        Assert.NotEmpty(Buoy.Cib.CibDocument.Parse(seen).Select(expected));
        Assert.True(XNode.DeepEquals(XElement.Parse(Cib), XElement.Parse(shell.CibText)));
    }

    [Theory]
    [InlineData("node nobody online", "cibstatus.node: there is no node 'nobody'")]
    [InlineData("op monitor ghost 0", "cibstatus.op: nothing is known of resource 'ghost'")]
    [InlineData("op monitor vip later", "cibstatus.op: 'later' is no exit code")]
    public void Change_OfWhatIsNotThere_TellsSo(string change, string expected)
    {
        using var shell = new OfflineShell(Cib);
        (int status, _, string error) = shell.Crm(["cibstatus", .. change.Split(' ')]);
        Assert.Equal(1, status);
        Assert.Contains(expected, error);
    }
}
