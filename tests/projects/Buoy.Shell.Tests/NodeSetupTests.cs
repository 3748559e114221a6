using System.Xml.Linq;

namespace Buoy.Shell.Tests;

/// <summary>The commands that change this node's files: members, links and the watchdog.</summary>
public sealed class NodeSetupTests : IDisposable
{
    private const string Conf = """
        totem {
          # kept {
          version: 2
        }
        nodelist {
          node {
            ring0_addr: 192.0.2.1
            name: n1
            nodeid: 1
          }
          node {
            ring0_addr: 192.0.2.2
            name: n2
            nodeid: 2
          }
          node {
            ring0_addr: 192.0.2.3
            name: n3
            nodeid: 3
          }
        }
        quorum {
          expected_votes: 3
        }

        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("buoy-setup").FullName;
    private readonly List<string> _setUp = [];
    private readonly FakeDaemon _daemon = new("""
        <cib validate-with="pacemaker-3.9" epoch="4" num_updates="0" admin_epoch="0" have-quorum="1"><configuration>
          <crm_config><cluster_property_set id="cib-bootstrap-options">
            <nvpair id="w" name="fencing-watchdog-timeout" value="10s"/>
            <nvpair id="h" name="have-watchdog" value="true"/>
          </cluster_property_set></crm_config>
          <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
          <resources/><constraints/></configuration><status>
          <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
          <node_state id="2" uname="n2" in_ccm="false" crmd="offline" join="down" expected="down"/>
          <node_state id="3" uname="n3" in_ccm="false" crmd="offline" join="down" expected="member"/>
        </status></cib>
        """);

    public NodeSetupTests() => File.WriteAllText(ConfFile, Conf);

    private string ConfFile => Path.Combine(_folder, "corosync.conf");

    private string SbdFile => Path.Combine(_folder, "sbd");

    [Theory]
    [InlineData("cluster init -y -n web -i lo -A 192.0.2.9",
        "init --no-invite --cluster web --node-address 127.0.0.1 --address 192.0.2.9")]
    [InlineData("-F cluster join -y -c root@n1 --code X", "join n1 X --force")]
    public void InitAndJoin_RunTheProgramsOwn(string words, string expected)
    {
        Good(words);
        Assert.Equal([expected], _setUp);
    }

    [Theory]
    [InlineData("cluster init -N n2", "buoy invite")]
    [InlineData("cluster init -i nowhere0", "expected an interface")]
    [InlineData("cluster init sbd", "stages")]
    [InlineData("cluster join -y -c n1", "--code")]
    [InlineData("cluster remove -F n1", "is online")]
    [InlineData("cluster remove 192.0.2.3", "may still run resources")]
    [InlineData("cluster remove n9", "n1, n2, n3")]
    [InlineData("cluster health hawk2", "not supported")]
    [InlineData("corosync link add n1=10.0.0.1 n3=10.0.0.3", "n2=ADDRESS")]
    [InlineData("corosync link update 0 n1=192.0.2.2", "in use")]
    [InlineData("corosync link update 0 n1=10.1", "IP address")]
    [InlineData("corosync link update 0 options speed=1", "mcastport")]
    [InlineData("corosync link remove 0", "last link")]
    [InlineData("corosync link remove 1", "number of a link")]
    [InlineData("sbd configure watchdog-timeout=10", "keeps this node from starting")]
    [InlineData("sbd configure watchdog-device=/nonexistent", "that exists")]
    public void WrongCommand_IsRefused_AndChangesNothing(string words, string why)
    {
        (int status, string said) = Crm(words);
        Assert.Contains(why, said);
        Assert.Equal((1, Conf, false, 0, 3),
            (status, File.ReadAllText(ConfFile), File.Exists(SbdFile), _setUp.Count, _daemon.Cib.Nodes().Count()));
    }

    [Fact]
    public void Remove_OneOfThree_LeavesAPair()
    {
        Assert.Contains("to the other nodes", Good("cluster remove n2"));
        Assert.Equal("n1\nn3\n", Good("corosync get nodelist.node.name"));
        Assert.EndsWith("  expected_votes: 2\n  two_node: 1\n}\n", File.ReadAllText(ConfFile));
        Assert.Equal(["n1", "n3"], _daemon.Cib.Nodes().Select(n => n.Uname));
    }

    [Fact]
    public void Link_AddedChangedAndRemoved_LeavesTheFileAsItWas()
    {
        Good("corosync link add n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 options knet_link_priority=2");
        Good("corosync link update 1 n3=10.0.0.9 options knet_link_priority= mcastport=5500");
        Assert.EndsWith("Node 3: n3\t10.0.0.9\n\n  Options:\n    mcastport:\t5500\n\n", Good("corosync link show"));
        Good("corosync link remove 1");
        Assert.Equal(Conf, File.ReadAllText(ConfFile));
    }

    [Fact]
    public void Sbd_ConfiguredAndPurged_IsHealthyInBetween()
    {
        Assert.Equal(1, Crm("cluster health sbd").Status);
        Good($"sbd configure watchdog-device={ConfFile} watchdog-timeout=4");
        Assert.StartsWith($"Diskless SBD: {ConfFile}, 4 s\n", Good("sbd status"));
        Good("cluster health sbd");
        Good("sbd purge");
        Assert.Equal("SBD_WATCHDOG_TIMEOUT=4\n", File.ReadAllText(SbdFile));
        Assert.Null(_daemon.Cib.Property("fencing-watchdog-timeout"));
    }

    [Theory]
    [InlineData("help configure", "primitive")]
    [InlineData("configure help clone", "clone ")]
    [InlineData("help assist", "weak-bond")]
    [InlineData("help template", "apply")]
    [InlineData("help corosync link add", "NODE=ADDRESS")]
    public void Help_AsksNoCluster(string words, string expected)
    {
        Assert.Contains(expected, Good(words));
        Assert.Empty(_daemon.Commands);
    }

    [Theory]
    [InlineData("crm_attribute", "cluster", "fencing-enabled")]
    [InlineData("crm_resource", "primitive", "target-role")]
    [InlineData("crm_resource", "fencing", "pcmk_host_map")]
    public void ListOptions_NamesThemAsParameters(string tool, string list, string expected) => Assert.Contains(
        expected, XElement.Parse(_daemon.Run(tool, $"--list-options={list}", "--all", "--output-as=xml").Output)
            .Descendants("parameter").Select(p => (string?)p.Attribute("name")));

    public void Dispose()
    {
        _daemon.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private string Good(string words)
    {
        (int status, string said) = Crm(words);
        Assert.True(status == 0, $"{words}: {said}");
        return said;
    }

    private (int Status, string Said) Crm(string words)
    {
        var said = new StringWriter();
        var services = new ShellServices
        {
            ControlSocket = _daemon.Socket, IsTerminal = () => false, SbdFile = SbdFile,
            Variable = name => name == "COROSYNC_MAIN_CONFIG_FILE" ? ConfFile : null,
            SetUp = (word, args) =>
            {
                _setUp.Add($"{word} {string.Join(' ', args)}");
                return 0;
            },
        };
        return (Shell.Crm.Run(words.Split(' '), TextReader.Null, said, said, services), said.ToString());
    }
}
