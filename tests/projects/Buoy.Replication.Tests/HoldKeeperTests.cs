using System.Text;
using Buoy.Balancer.Control.Replication;

namespace Buoy.Replication.Tests;

/// <summary>A server that is taken out stays out until it is made ready or its line changes.</summary>
public sealed class HoldKeeperTests : IDisposable
{
    private const string Line = "server x 192.0.2.4:80";

    private readonly SimulatedCluster _c = new(1) { MoreServers = Line };
    private readonly ReplicaHub _daemon = new(7);
    private readonly HoldKeeper _keeper;

    public HoldKeeperTests()
    {
        _keeper = new(_daemon);
        _daemon.Received += (_, frame) => _keeper.Note(frame);
        _c.Hubs[0].Received += (_, frame) => _daemon.Publish(frame with { Scope = "lb" });
        Reload(Line);
    }

    private string Stored => string.Join(' ', ServerStateOverride.OutIn(_daemon).Select(s => $"{s.Name}={s.State}"));

    public void Dispose() => _c.Dispose();

    [Theory]
    [InlineData("set server b/x state maint", "maint")]
    [InlineData("disable server b/x", "maint")]
    [InlineData("set server b/x state drain", "drain")]
    public void State_FromTheSocket_OutlastsReloads_UntilReady(string command, string state)
    {
        Run(command);
        Reload("server   x 192.0.2.4:80 # a comment\nserver y 192.0.2.5:80");
        Reload(Line);
        Assert.Equal((state, $"b/x={state}"), (StateOfX(), Stored));
        Run("enable server b/x");
        Reload(Line);
        Assert.Equal(("ready", ""), (StateOfX(), Stored));
    }

    [Theory]
    [InlineData("server x 192.0.2.4:81")]
    [InlineData(Line + " weight 2")]
    [InlineData("")]
    public void Line_ThatChangesOrGoes_EndsTheState_AlsoAgainstAStateFile(string line)
    {
        Run("disable server b/x");
        _c.SaveState(0);
        Reload(line);
        Assert.Equal("", Stored);
        Reload(Line);
        Assert.Equal("ready", StateOfX());
    }

    [Fact]
    public void Commit_ThatGoesBack_LeavesTheServerOut()
    {
        Run("disable server b/x");
        Reload(Line + " weight 2", mayGoBack: true);
        Assert.Equal("ready", StateOfX());
        Reload(Line);
        Assert.Equal(("maint", "b/x=maint"), (StateOfX(), Stored));
    }

    [Fact]
    public void Command_BeforeTheVerdict_HoldsTheNewLine()
    {
        Run("disable server b/x");
        Reload(Line + " weight 2", mayGoBack: true);
        Run("disable server b/x");
        Reload(Line + " weight 2");
        Assert.Equal("maint", StateOfX());
    }

    [Fact]
    public void Entry_OfTheLastRelease_Holds_AndKeepsItsForm()
    {
        var entry = new Frame(FrameKind.Entry, "held\nb/x\n", 5, "drain"u8.ToArray());
        _daemon.Publish(entry);
        Reload(Line);
        Assert.Equal("drain", StateOfX());
        Run("disable server b/x");
        var shared = Assert.Single(_daemon[ReplicaHub.ClusterScope].Entries, static e => !e.IsLocal);
        Assert.Equal((entry.Key, "maint"), (shared.Key, Encoding.UTF8.GetString(shared.Body.Span)));
    }

    [Fact]
    public void Counter_OfAServerThatIsHeld_OutlastsItsProcess()
    {
        Run("disable server b/x");
        Reload(Line);
        Run("set server b/x health up");
        string before = _c[0].State;
        _c.Restart(0);
        HoldKeeper.FramesFor(_daemon).ToList().ForEach(_c[0].Send);
        _c.Settle();
        Assert.Equal(before, _c[0].State);
    }

    [Fact]
    public void PassiveNode_WithAnotherLine_EndsNothing()
    {
        Run("disable server b/x");
        _keeper.Follow(Lines([new("b/x", 1, true)]), isActive: false, mayGoBack: false);
        Assert.Equal("b/x=maint", Stored);
    }

    [Fact]
    public void Command_WaitsForTheLines()
    {
        _c[0].Run("disable server b/x");
        _c.Settle();
        _keeper.Follow(Lines(null), isActive: true, mayGoBack: false);
        Reload(Line);
        Assert.Equal("b/x=maint", Stored);
    }

    [Fact]
    public void State_OfANodesOwnServer_StaysOnItsNode()
    {
        Reload("server x 127.0.0.1:80");
        Run("disable server b/x");
        Assert.True(Assert.Single(ServerStateOverride.EntriesIn(_daemon)).IsLocal);
    }

    [Fact]
    public void Server_WithoutALineOfItsOwn_IsNotHeld()
    {
        Reload("server-template t 2 a.test:80 resolvers r init-addr none\nresolvers r\nnameserver n 127.0.0.1:9");
        Run("add server b/added 192.0.2.9:80");
        Array.ForEach(["b/added", "b/t1", "b/s3"], name => Run($"set server {name} state drain"));
        Assert.Equal("", Stored);
    }

    private static Dictionary<string, IReadOnlyList<ServerLine>?> Lines(IReadOnlyList<ServerLine>? lines) =>
        new() { ["lb"] = lines };

    private string StateOfX() => _c[0].On(static plane =>
        ServerChanges.Compared(plane.Servers.Single(static s => s.FullName == "b/x"))[0].Split(' ')[^1]);

    private void Run(string command)
    {
        _c[0].Run(command);
        _c.Settle();
        Follow(mayGoBack: false);
    }

    private void Reload(string lines, bool mayGoBack = false)
    {
        _c.MoreServers = lines;
        _c.Reload(0);
        HoldKeeper.FramesFor(_daemon).ToList().ForEach(_c[0].Send);
        _c.Settle();
        Follow(mayGoBack);
    }

    private void Follow(bool mayGoBack)
    {
        var lines = _c[0].On(static plane => InventoryReporter.LinesOf(plane.State.Config));
        var sent = new Inventory([], [], []) { Servers = lines };
        _keeper.Follow(Lines(Inventory.Read(sent.Write()).Servers), isActive: true, mayGoBack);
    }
}
