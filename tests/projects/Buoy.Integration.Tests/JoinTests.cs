using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary><c>buoy invite</c> and <c>buoy join</c> on two machines, and listeners without IPv6.</summary>
public sealed class JoinTests : IDisposable
{
    private const string Key = "/etc/corosync/authkey",
        Files = $"/etc/corosync/corosync.conf /etc/haproxy/haproxy.cfg /etc/default/buoy {Key}";

    private static readonly string WithoutIpv6 =
        $"python3 -B {SharedData.Repository}/tests/projects/Buoy.Integration.Tests/Support/without_ipv6.py";

    private readonly LabCluster _c = LabCluster.Bare();

    public JoinTests()
    {
        Assert.All(_c.World.Nodes, n => Sh(n, $"rm -f {Files}").Require("rm"));
        Sh(_c.First, $"{_c.Program} init --no-invite").Require("init");
    }

    public void Dispose() => _c.Dispose();

    [Fact]
    public void Files_ArriveWithTheirModes_AndTheCodeIsGoodOnce()
    {
        const string Modes = "640\n600\n660\n400\n";
        Sh(_c.First, $"set -- {Files}; echo A=1 >$3; chmod 640 $1; chmod 600 $2; chmod 660 $3").Require("chmod");
        var (host, code) = Invite();
        Join(host, code).Require("join");
        Assert.EndsWith($"{_c.Second} joined\nstatus 0\n", EndOfInvite());
        Assert.All(_c.World.Nodes, n => Assert.Equal(Modes, Sh(n, $"stat -c %a {Files}").Output));
        Assert.Equal(Sh(_c.First, $"md5sum {Files}").Output, Sh(_c.Second, $"md5sum {Files}").Output);

        Sh(_c.Second, $"rm {Key}").Require("rm");
        AssertGetsNoKey(host, code);
    }

    [Fact]
    public void HaproxyCfg_OfInit_IsOnlyForRootAndItsGroup_OnBothNodes()
    {
        var (host, code) = Invite();
        Join(host, code).Require("join");
        string group = Sh(_c.First, "getent group haproxy").Output.Split(':')[2];
        Assert.All(_c.World.Nodes,
            n => Assert.Equal($"640 {group}\n", Sh(n, "stat -c '%a %g' /etc/haproxy/haproxy.cfg").Output));
    }

    [Fact]
    public void InitAndJoin_Repeated_ChangeNothing_AndFailIfTheyContradictTheCluster()
    {
        var (host, code) = Invite();
        Join(host, code).Require("join");
        string Digests() => string.Concat(_c.World.Nodes.Select(n => Sh(n, $"md5sum {Files}").Output));
        string before = Digests();

        Join(host, code).Require("a second join");
        Sh(_c.First, $"{_c.Program} init --no-invite --cluster buoy --node-address {host}").Require("a second init");
        Assert.Equal(1, Join("127.0.0.9", code).Status);
        Assert.All((string[])["--cluster other", "--node-address 192.0.2.9"], option =>
            Assert.Contains("Nothing was changed", Sh(_c.First, $"{_c.Program} init --no-invite {option}").Errors));
        Assert.Equal(before, Digests());
    }

    [Fact]
    public void LargeFile_Arrives_AndSoDoItsVariables()
    {
        const string Both = "/etc/haproxy/haproxy.cfg /etc/default/haproxy";
        Sh(_c.Second, $"rm -f {Both}").Require("rm");
        Sh(_c.First, $"set -- {Both}; seq -f '# %f' 99999 >>$1; echo APP=/shop >$2").Require("write");
        var (host, code) = Invite();
        Join(host, code).Require("join");
        Assert.Equal(Sh(_c.First, $"md5sum {Both}").Output, Sh(_c.Second, $"md5sum {Both}").Output);
    }

    [Fact]
    public void Join_OfAClusterWithTwoLinks_IsRefused_AndChangesNothing()
    {
        Sh(_c.First, "sed -i '/ring0_addr/a ring1_addr: 192.0.2.77' /etc/corosync/corosync.conf").Require("sed");
        string before = Sh(_c.First, $"md5sum {Files}").Output;
        var (host, code) = Invite();
        Assert.Contains("with all its addresses", Join(host, code).Errors);
        Assert.Equal(before, Sh(_c.First, $"md5sum {Files}").Output);
    }

    [Fact]
    public void Init_ForKubernetes_WritesTheFileThatTheUnitNames() => Sh(_c.First,
        $"echo CONFIG=/etc/haproxy/own.cfg >/etc/default/haproxy; {_c.Program} init --no-invite --address 192.0.2.20 "
        + "--force --kubernetes 192.0.2.31; grep 192.0.2.31 /etc/haproxy/own.cfg").Require("grep");

    [Fact]
    public void Code_OfAJoinThatFailedHalfWay_IsUsedUp()
    {
        var (host, code) = Invite();
        Sh(_c.Second, "mount -t tmpfs -o ro full /etc/corosync").Require("mount");
        Assert.Contains("cannot write the cluster's files", Join(host, code).Errors);
        Assert.Contains("the code is used up", EndOfInvite());

        Sh(_c.Second, "umount /etc/corosync").Require("umount");
        AssertGetsNoKey(host, code);
    }

    [Fact]
    public void Code_ThatIsMistyped_GetsNothingAndLeavesTheRightOneGood()
    {
        var (host, code) = Invite();
        AssertGetsNoKey(host, (code[0] == 'A' ? 'B' : 'A') + code[1..]);
        Join(host, code).Require("join");
    }

    /// <summary>The connection is made in time, and a slow relay delivers the request too late.</summary>
    [Fact]
    [Long(Tier.RealTime)]
    public void Code_ThatArrivesAfterItsTime_GetsNothing()
    {
        _ = SharedData.RequireProgram("socat");
        Sh(_c.Second, $"echo '(sleep 6; cat) | socat - TCP:{_c.First}:5416' >/run/relay").Require("relay");
        Start(_c.Second, "socat TCP-LISTEN:5416 'EXEC:sh /run/relay'");
        AwaitListener(_c.Second, 5416);
        AssertGetsNoKey("127.0.0.1", Invite(seconds: 5).Code);
        Assert.Contains("no node joined in time", EndOfInvite());
    }

    [Fact]
    public void Join_WithoutIpv6_Works()
    {
        var (host, code) = Invite(WithoutIpv6);
        Sh(_c.Second, $"{WithoutIpv6} {_c.Program} join {host} {code}").Require("join");
    }

    /// <summary>With certificates, the witness also listens for Corosync's protocol.</summary>
    [Theory]
    [InlineData("metrics --listen [::]:9664", 9664)]
    [InlineData("witness --no-code", 5403)]
    public void Service_WithoutIpv6_ListensOnIpv4(string words, int port)
    {
        Sh(_c.First, $"{_c.Program} witness --certificates").Require("certificates");
        Start(_c.First, $"{WithoutIpv6} {_c.Program} {words}");
        Assert.Contains($"0.0.0.0:{port}", AwaitListener(_c.First, port));
    }

    private (string Host, string Code) Invite(string prefix = "", int seconds = 600)
    {
        Start(_c.First, $"{prefix} {_c.Program} invite --wait {seconds}");
        string[] words = [];
        _c.WaitFor(
            () => (words = Said(_c.First).Split("buoy join ")) is [_, var rest] && rest.Contains('\n'),
            () => $"the invitation: {Said(_c.First)}");
        words = words[1].Split(' ', '\n');
        return (words[0], words[1]);
    }

    private string EndOfInvite()
    {
        _c.WaitFor(() => Said(_c.First).Contains("\nstatus "), () => $"the end of buoy invite: {Said(_c.First)}");
        return Said(_c.First);
    }

    private void AssertGetsNoKey(string host, string code)
    {
        Assert.Equal(1, Join(host, code).Status);
        Assert.Equal(1, Sh(_c.Second, $"test -e {Key}").Status);
    }

    private string AwaitListener(string node, int port)
    {
        string found = "";
        _c.WaitFor(
            () => (found = Sh(node, $"ss -Hltn sport {port}").Output).Length > 0, () => $"port {port}: {Said(node)}");
        return found;
    }

    private LabResult Join(string host, string code) => _c.World.Buoy(_c.Second, null, "join", host, code);

    private void Start(string node, string command) =>
        Sh(node, $"({command}; echo status $?) >/run/said 2>&1 </dev/null &").Require(command);

    private string Said(string node) => Sh(node, "cat /run/said").Output;

    private LabResult Sh(string node, string script) => _c.World.InNode(node, ["sh", "-c", script]);
}
