namespace Buoy.Replication.Tests;

/// <summary>Commands that stay on their node.</summary>
public sealed class ReachTests : IDisposable
{
    private readonly SimulatedCluster _c = new(2);

    public void Dispose() => _c.Dispose();

    [Theory]
    [InlineData("127.0.0.1:80")]
    [InlineData("[::1]:80")]
    [InlineData("localhost:80")]
    [InlineData("unix@/run/application.sock")]
    [InlineData("abns@application")]
    public void OwnServer_KeepsItsCommands_OnItsNode(string address)
    {
        Load($"server own {address}");
        _c[1].Run("set weight b/own 7");
        _c[0].Run("set weight b/own 3");
        _c.Pass(10);
        _c.Restart(1);
        _c.Meet();
        _c.Pass(10);
        Assert.Equal(["3", "7"], Weights("own"));
        Assert.Equal(0, _c.Repairs);
        Assert.Empty(_c.Rosters[0].Lasting);
    }

    [Fact]
    public void OwnServer_IsAddedAndDeleted_OnOneNode()
    {
        Load("server own 127.0.0.1:80 disabled");
        string before = _c[0].State;
        Assert.Contains("registered", _c[1].Run("add server b/x 127.0.0.1:81"), StringComparison.Ordinal);
        Assert.Contains("deleted", _c[1].Run("del server b/own"), StringComparison.Ordinal);
        _c.Pass(10);
        Assert.Equal(before, _c[0].State);
        Assert.Empty(_c.Rosters[0].Lasting);
    }

    [Fact]
    public void Placeholder_OnLoopback_IsSharedOnceAScriptFillsIt()
    {
        Load("server slot 127.0.0.1:1 disabled");
        foreach (string step in (string[])["weight 5;state ready;addr 192.0.2.9 port 80", "addr 127.0.0.1;state maint"])
        {
            Array.ForEach(step.Split(';'), line => _c[0].Run($"set server b/slot {line}"));
            _c.Settle();
            Assert.Equal(_c[0].State, _c[1].State);
        }

        Assert.Equal(["5", "5"], Weights("slot"));
    }

    [Fact]
    public void Sharing_TurnedOffAndOn_SeparatesTheNodesMeanwhile()
    {
        Share(false);
        _c[1].Run("set weight b/s1 7");
        _c[0].Run("set weight b/s1 3");
        _c[0].Serve("client", 1);
        _c.Pass(10);
        _c.Restart(1);
        _c.Meet();
        Assert.Equal(["3", "7"], Weights("s1"));
        Assert.DoesNotContain("client", _c[1].Run("show table f"), StringComparison.Ordinal);
        Assert.Empty(_c.Rosters[0].Lasting);
        Share(true);
        _c.Pass(10);
        Assert.Equal(["3", "3"], Weights("s1"));
    }

    private IEnumerable<string> Weights(string server) =>
        _c.Nodes.Select(n => n.Run($"get weight b/{server}").Split(' ')[0]);

    private void Share(bool shares)
    {
        Array.ForEach(_c.Rosters, r => r.Shares = shares);
        _c.Settle();
    }

    private void Load(string line)
    {
        _c.MoreServers = line;
        _c.Reload(0);
    }
}
