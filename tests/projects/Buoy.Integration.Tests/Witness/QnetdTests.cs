using System.Diagnostics;
using Buoy.Features.Demo.Lab;
using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>Two of our nodes with Debian's corosync-qnetd as their quorum device.</summary>
[Long(Tier.Compare)]
public sealed class QnetdTests
{
    private const string Host = "dns-01";

    /// <summary>The eight steps of its manual, in a folder that stands in for /etc/corosync.</summary>
    private const string MakeCertificates = """
        mount --make-rprivate /
        mount --bind "$1" /etc/corosync
        cd /etc/corosync
        mkdir -p qnetd qdevice/net
        corosync-qnetd-certutil -i -G
        corosync-qdevice-net-certutil -i -c "$PWD/qnetd/nssdb/qnetd-cacert.crt"
        corosync-qdevice-net-certutil -r -n split
        corosync-qnetd-certutil -s -c "$PWD/qdevice/net/nssdb/qdevice-net-node.crq" -n split
        corosync-qdevice-net-certutil -M -c "$PWD/qnetd/nssdb/cluster-split.crt"
        """;

    [Theory]
    [InlineData("off")]
    [InlineData("required")]
    public void Nodes_WithARealQnetd_OneHalfOfASplitKeepsQuorum(string tls)
    {
        string qnetd = SharedData.RequireProgram("corosync-qnetd");
        _ = SharedData.RequireProgram("corosync-qdevice-net-certutil");
        string certificates = Directory.CreateTempSubdirectory("buoy-qnetd").FullName;
        try
        {
            LabProcess.Run(["unshare", "-m", "sh", "-ec", MakeCertificates, "sh", certificates], "", 60_000)
                .Require("certificates");
            Split(qnetd, tls, certificates);
        }
        finally
        {
            Directory.Delete(certificates, recursive: true);
        }
    }

    /// <summary>What an operator types to bring a real node's request to our witness and back.</summary>
    private const string MakeOwnCertificates = """
        mount --make-rprivate /
        mount --bind "$1" /etc/corosync
        mkdir -p /etc/corosync/qdevice/net
        corosync-qdevice-net-certutil -i -c "$("$2" witness --state "$3" --certificates)"
        corosync-qdevice-net-certutil -r -n split
        request=/etc/corosync/qdevice/net/nssdb/qdevice-net-node.crq
        corosync-qdevice-net-certutil -M -c "$("$2" witness --state "$3" --sign $request --cluster split)"
        """;

    [Theory]
    [InlineData("off")]
    [InlineData("required")]
    public void RealNodes_WithOurWitness_OneHalfOfASplitKeepsQuorum(string tls)
    {
        _ = SharedData.RequireProgram("corosync-qdevice");
        _ = SharedData.RequireProgram("corosync");
        string certificates = Directory.CreateTempSubdirectory("buoy-qdevice").FullName;
        string state = Directory.CreateTempSubdirectory("buoy-witness").FullName;
        try
        {
            using var c = LabCluster.Bare(LabCluster.WithToken(1000) with { CorosyncConf = Configuration(tls) });
            LabProcess.Run(
                ["unshare", "-m", "sh", "-ec", MakeOwnCertificates, "sh", certificates, c.Program, state], "", 60_000)
                .Require("certificates");
            var files = LabProcess.Run(
                ["sh", "-c", "tar -C \"$1\" -c qdevice | base64", "sh", certificates], null, 60_000).Require("files");
            c.World.StartInHost(Host, [c.Program, "witness", "--no-code", "--state", state,
                .. tls == "off" ? (string[])["--plain"] : []]);
            foreach (string node in c.World.Nodes)
            {
                c.World.InNode(node, ["sh", "-ec", "base64 -d | tar -C /etc/corosync -x"], files.Output)
                    .Require("certificates");
                Real(c, node, "corosync").Require("corosync");
            }

            foreach (string node in c.World.Nodes)
            {
                c.WaitFor(() => Real(c, node, "corosync-quorumtool", "-s").Output.Length > 0, "corosync answers");
                Real(c, node, "sh", "-c", "mkdir -p /run/corosync-qdevice; "
                    + "setsid corosync-qdevice -f -d </dev/null >/var/log/qdevice.log 2>&1 &").Require("qdevice");
            }

            c.WaitFor(() => c.World.Nodes.All(n => HasVotes(c, n, 3)), () => Told(c));
            c.World.Split(true);
            c.WaitFor(() => HasVotes(c, c.First, 2) && !IsRealQuorate(c, c.Second), () => Told(c));
            c.World.Split(false);
            c.WaitFor(() => c.World.Nodes.All(n => HasVotes(c, n, 3)), () => Told(c));
            string list = c.World.InHost(Host, [c.Program, "corosync-qnetd-tool", "-l", "-v", "-p", state + "/tool"])
                .Require("list").Output;
            Assert.StartsWith("Cluster \"split\":\n    Algorithm:\t\tFifty-Fifty split (KAP Tie-breaker)\n", list,
                StringComparison.Ordinal);
            Assert.Equal(2, list.Split("        Vote:\t\t\tNo change (ACK)\n").Length - 1);
        }
        finally
        {
            Directory.Delete(certificates, recursive: true);
            Directory.Delete(state, recursive: true);
        }
    }

    private static LabResult Real(LabCluster c, string node, params string[] words) =>
        c.World.InNode(node, ["env", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", .. words]);

    private static string Told(LabCluster c) => string.Join('\n', c.World.Nodes.Select(
        n => Real(c, n, "corosync-quorumtool", "-s").Output
            + Real(c, n, "tail", "-n", "40", "/var/log/qdevice.log").Output));

    private static bool IsRealQuorate(LabCluster c, string node) =>
        Real(c, node, "corosync-quorumtool", "-s").Output.Contains("Quorate:          Yes", StringComparison.Ordinal);

    private static bool HasVotes(LabCluster c, string node, int votes) => IsRealQuorate(c, node)
        && Real(c, node, "corosync-quorumtool", "-s").Output.Contains($"Total votes:      {votes}",
            StringComparison.Ordinal);

    private static void Split(string qnetd, string tls, string certificates)
    {
        var files = LabCluster.WithToken(1000);
        using var c = LabCluster.Bare(files with { CorosyncConf = Configuration(tls) });
        foreach (string node in c.World.Nodes)
        {
            const string folder = "/etc/corosync/qdevice/net/nssdb";
            c.World.InNode(node, ["sh", "-ec", $"mkdir -p {folder}; base64 -d >{folder}/qdevice-net-node.p12"],
                Convert.ToBase64String(File.ReadAllBytes($"{certificates}{folder["/etc/corosync".Length..]}/"
                    + "qdevice-net-node.p12"))).Require("certificate");
        }

        var server = c.World.StartInHost(Host, [qnetd, "-f", "-s", tls == "off" ? tls : "req",
            "-l", c.World.Network.Dns, "-S", $"nss_db_dir={certificates}/qnetd/nssdb"]);
        c.StartServers();
        c.StartDaemons();
        c.WaitFor(() => c.World.Nodes.All(n => IsQuorate(c, n) && Votes(c, n) == 3), () => "three votes: "
            + string.Join('\n', c.World.Nodes.Select(n => Quorum(c, n))) + Said(server));
        c.World.Split(true);

        // The views first: until a node has seen the split, it has the quorum of before.
        c.WaitFor(() => c.World.Nodes.All(n => c.Online(n).Length == 1), "each node alone in its view");
        c.WaitFor(() => IsQuorate(c, c.First) && !IsQuorate(c, c.Second), "only the first half has quorum");
        Assert.Contains("State:\t\t\tConnected", c.World.Buoy(c.First, null, "corosync-qdevice-tool", "-s").Output);
        c.World.Split(false);
        c.WaitFor(() => c.World.Nodes.All(n => IsQuorate(c, n) && Votes(c, n) == 3), "three votes again");
        c.World.Crash(c.First);
        c.WaitFor(() => IsQuorate(c, c.Second) && Votes(c, c.Second) == 2, "the other half has quorum");
    }

    private static string Configuration(string tls) => $$"""
        totem {
          version: 2
          cluster_name: split
          transport: knet
          token: 1000
          crypto_cipher: aes256
          crypto_hash: sha256
        }
        nodelist {
          node {
            ring0_addr: {{LabNetwork.Seed.Node(1)}}
            name: {{LabNetwork.NodeName(1)}}
            nodeid: 1
          }
          node {
            ring0_addr: {{LabNetwork.Seed.Node(2)}}
            name: {{LabNetwork.NodeName(2)}}
            nodeid: 2
          }
        }
        quorum {
          provider: corosync_votequorum
          device {
            model: net
            votes: 1
            timeout: 2000
            net {
              host: {{LabNetwork.Seed.Dns}}
              algorithm: ffsplit
              tls: {{tls}}
            }
          }
        }
        logging {
          to_logfile: yes
          logfile: /var/log/corosync/corosync.log
        }

        """;

    private static string Quorum(LabCluster c, string node) =>
        c.World.Buoy(node, null, "corosync-quorumtool", "-s").Output;

    private static bool IsQuorate(LabCluster c, string node) =>
        Quorum(c, node).Contains("Quorate:          Yes", StringComparison.Ordinal);

    private static int Votes(LabCluster c, string node)
    {
        string? line = Quorum(c, node).Split('\n')
            .FirstOrDefault(static l => l.StartsWith("Total votes:", StringComparison.Ordinal));
        return int.TryParse(line?.Split(':')[1], out int votes) ? votes : 0;
    }

    private static string Said(Process server) => server.HasExited ? server.StandardError.ReadToEnd() : "";
}
