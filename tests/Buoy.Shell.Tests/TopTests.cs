using Buoy.Cib;
using Buoy.Service.Verdicts;
using Buoy.Shell.Top;
using Buoy.Tests;

namespace Buoy.Shell.Tests;

/// <summary>One screen of buoy top.</summary>
public sealed class TopTests
{
    [Fact]
    public void Screen_OfACluster_ShowsNodesAddressesResourcesAndFailures()
    {
        string file = Path.Combine(SharedData.Repository, "tests", "Buoy.Shell.Tests", "tools", "base.xml");
        using var shell = new OfflineShell(File.ReadAllText(file));
        string screen = new ClusterTop(shell.Services).Screen(CibDocument.Parse(shell.CibText), colour: false);
        Assert.Contains("three  ", screen);
        Assert.Contains("  node-c  OFFLINE (standby)  0 resources\n", screen);
        Assert.Contains("  192.0.2.10 (vip)  Started  node-a\n", screen);
        Assert.Contains("spare     FAILED", screen);
        Assert.Contains("failed: spare 10s-interval monitor on node-b", screen);
    }

    [Fact]
    public void Rows_OfShowStat_AreTheServers()
    {
        ServerRow row = Assert.Single(
            BalancerState.Rows("# pxname,svname,scur,status,check_status,\nweb,FRONTEND,1,OPEN,,\n"
            + "web,one,3,UP,L4OK,\nweb,BACKEND,3,UP,,\n"));
        Assert.Equal(new ServerRow("web", "one", "UP", 3, "L4OK"), row);
    }
}
