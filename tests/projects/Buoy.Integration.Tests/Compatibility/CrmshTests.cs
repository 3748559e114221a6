using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>
/// The real crmsh drives a live cluster of three nodes: it finds our tools under Pacemaker's names, because the daemon
/// lays links to itself. Agents are the installed ones.
/// </summary>
public sealed class CrmshTests
{
    /// <summary>
    /// The address agent by name is the built-in one; the shell script runs as anybody's agent, under another provider.
    /// </summary>
    private const string Preparation = """
        cp -a /usr/lib/ocf/resource.d /run/resource.d && mkdir /run/resource.d/script &&
        cp /usr/lib/ocf/resource.d/heartbeat/IPaddr2 /run/resource.d/script/ &&
        mount --bind /run/resource.d /usr/lib/ocf/resource.d
        cat >/var/lib/web.conf <<END
        pid /run/nginx.pid;
        error_log /var/log/web.log;
        events {}
        http { access_log off; server { listen 192.168.4.29:8080; location / { return 200 "here"; } } }
        END
        """;

    private const string Configuration =
        """
        property stonith-enabled=false no-quorum-policy=stop
        primitive one ocf:pacemaker:Dummy op monitor interval=10s
        primitive address ocf:script:IPaddr2 params ip=192.168.4.29 cidr_netmask=27 op monitor interval=10s
        primitive disk ocf:heartbeat:Filesystem params device=tmpfs directory=/var/lib/disk fstype=tmpfs op monitor interval=20s
        primitive state ocf:pacemaker:Stateful op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
        clone states state meta promotable=true notify=true interleave=true
        primitive reach ocf:pacemaker:ping params host_list=127.0.0.1 attempts=1 op monitor interval=10s timeout=60s
        clone reaches reach meta interleave=true
        group service one address disk
        commit

        """;

    private const string Web =
        """
        primitive web ocf:heartbeat:nginx params configfile=/var/lib/web.conf op monitor interval=10s
        colocation web-with-address inf: web service
        order web-after-address inf: service web
        commit

        """;

    /// <summary>Who reads the output of <c>crm_mon -d</c> gets its end, though the monitor goes on.</summary>
    [Fact]
    public void CrmMon_InTheBackground_HoldsNoStreamOfItsCaller()
    {
        string folder = Directory.CreateTempSubdirectory("buoy-mon").FullName, pid = Path.Combine(folder, "pid");
        string page = Path.Combine(folder, "page");
        using var p =
            LabProcess.Start(["env", $"BUOY_RUN={folder}", LabCluster.Binary(), "crm_mon", "-d", "-i", "600", "-p", pid,
            "-h", page], redirectInput: true);
        try
        {
            Task output = p.StandardOutput.ReadToEndAsync(), errors = p.StandardError.ReadToEndAsync();
            Assert.True(SpinWait.SpinUntil(() => output.IsCompleted && errors.IsCompleted, 60_000));
        }
        finally
        {
            // The page is the last thing that the monitor writes into the folder, even after a signal.
            SpinWait.SpinUntil(() => File.Exists(page), 60_000);
            LabProcess.Run(["kill", File.ReadAllText(pid).Trim()]);
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    [Long(Tier.Compare)]
    public void RealCrmsh_OnThreeNodes_ConfiguresMovesCleansUpAndShows()
    {
        string crm = Buoy.Tests.SharedData.RequireProgram("crm");
        Buoy.Tests.SharedData.RequireProgram("nginx");
        Buoy.Tests.SharedData.Require("/usr/lib/ocf/resource.d/pacemaker/Stateful");
        string conf = ConformanceWorld.Conf(ConformanceWorld.LongToken);
        using var c = LabCluster.Bare(ExampleFiles.Load() with { CorosyncConf = conf }, nodes: 3);
        Assert.All(c.World.Nodes, n => c.World.InNode(n, ["sh", "-ec", Preparation])
            .Require("agents and the web server's file"));
        c.StartDaemons();
        c.AwaitAllOnline();
        Crm("configure", Configuration);
        c.WaitIdle();
        Assert.Contains("clone states state", Crm("configure show").Output);
        string status = Crm("status").Output;
        Assert.Contains("* Resource Group: service:", status);
        Assert.Contains("* Promoted: [ ", status);
        Assert.Contains("3 nodes configured", status);
        Crm("configure", Web);
        Served();
        string from = Place("one"), to = c.World.Nodes.First(n => n != from);
        Crm($"resource move service {to}");
        c.WaitFor(() => Place("one") == to, "the group moved");
        Served();
        Crm("resource clear service");
        Crm($"node standby {to}");
        c.WaitFor(() => Place("one") != to, "the group left the node in standby");
        Served();
        Crm($"node online {to}");
        Crm("resource stop one");
        c.WaitFor(() => Place("one") == "", "stopped");
        Crm("resource start one");
        c.WaitFor(() => Place("one") != "", "started");
        Crm("resource cleanup one");
        Crm("resource param one set fake x");
        Assert.Contains("x", Crm("resource param one show fake").Output);
        Crm("configure property batch-limit=7");
        Assert.Equal("7", c.World.Buoy(c.First, null, "crm_attribute", "-n", "batch-limit", "-G", "-q").Output.Trim());
        c.WaitIdle();
        if (File.Exists("/usr/sbin/crm_simulate"))
        {
            OriginalTests.NothingToDo("/usr/sbin/crm_simulate", c, "at the end");
        }

        // The page comes over the address, which is there on the one node that has the group, with its file system.
        void Served()
        {
            c.WaitIdle();
            string node = Place("web");
            Assert.Equal((Place("one"), Place("address"), Place("disk")), (node, node, node));
            Assert.Equal(
                "here", c.World.InNode(node, ["curl", "-s", "--max-time", "5", "http://192.168.4.29:8080/"]).Output);
            Assert.Equal(
                "tmpfs", c.World.InNode(node, ["findmnt", "-n", "-o", "FSTYPE", "/var/lib/disk"]).Output.Trim());
            Assert.All(c.World.Nodes, n => Assert.Equal(
                n == node, c.World.InNode(
                    n, ["ip", "-br", "address"]).Output.Contains("192.168.4.29/", StringComparison.Ordinal)));
        }

        string Place(string rsc)
        {
            string said = c.World.Buoy(c.First, null, "crm_resource", "-W", "-r", rsc).Output;
            return said.Contains("running on: ", StringComparison.Ordinal)
                ? said.Split("running on: ")[1].Split(' ', '\n')[0]
                : "";
        }

        LabResult Crm(string words, string? input = null)
        {
            LabResult r = c.World.InNode(c.First,
                ["env", "HOME=/tmp", "PATH=/run/buoy/tools:/usr/sbin:/usr/bin:/sbin:/bin",
                crm, "-D", "plain", .. words.Split(' ')], input);
            Assert.True(r.Status == 0, $"crm {words}: {r.Status}\n{r.Output}{r.Errors}\n{c.Logs()}");
            return r;
        }
    }
}
