using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>A new program checks the files as the running daemon uses them. The lab has the package.</summary>
public sealed class UpgradeCheckTests
{
    [Fact]
    public void Upgrade_WithAFileThatIsRefused_NamesItAndReplacesNothing()
    {
        using var c = LabCluster.Bare(nodes: 1);
        LabResult Sh(string script) => c.World.InNode(c.First, ["sh", "-ec", script, c.Program]);
        Sh("""
            mkdir -p /run/t/bin; cd /run/t; echo old >bin/buoy; cp /etc/corosync/corosync.conf ring.conf
            printf 'listen a\n bind ":${PORT}"\n' >main.cfg; echo 'backend b' >extra.cfg; echo nonsense >foreign.cfg
            PORT=8001 setsid "$0" cluster -c ring.conf >/var/log/buoy.out 2>&1 &
            """).Require("start");
        c.Configure("""
            property stonith-enabled=false stop-all-resources=true
            primitive lb ocf:heartbeat:haproxy params conffile=/run/t/main.cfg extraconf=/run/t/extra.cfg
            primitive foreign ocf:heartbeat:haproxy params conffile=/run/t/foreign.cfg binpath=/bin/false
            primitive elsewhere ocf:heartbeat:haproxy params conffile=/run/t/missing.cfg
            commit

            """);
        Sh("\"$0\" check --upgrade").Require("good files");
        foreach (string file in (string[])["main.cfg", "extra.cfg", "ring.conf"])
        {
            Sh($"echo nonsense >>/run/t/{file}").Require("edit");
            Assert.All((string[])["check --upgrade", "install --prefix /run/t"], words =>
            {
                var refused = Sh($"\"$0\" {words}");
                Assert.Equal(1, refused.Status);
                Assert.Matches($@"refuses the configuration(?s:.*){file}:\d", refused.Errors);
            });
            Assert.Equal("old\n", Sh($"sed -i /^nonsense/d /run/t/{file}; cat /run/t/bin/buoy").Output);
        }
    }
}
