using Buoy.Agents.Balancer;
using Buoy.Replication;

namespace Buoy.Agents.Tests;

public sealed class ReloadWarningTests
{
    [Theory]
    [InlineData("443,tls,,backend 80,,,", null)]
    [InlineData("433,tls,,backend", "no longer has a listener")]
    [InlineData("443,,,backend", "no longer uses TLS")]
    [InlineData("443,tls,proxy,backend", "now expects a PROXY header")]
    [InlineData("443,tls,,", "no longer leads to a backend")]
    public void Port_ThatChangesForItsClients_IsNamed(string next, string? loss) =>
        Assert.Equal(loss is null ? [] : [$"port 443 {loss}"], ReloadWarnings.OfPorts(
            new([], [], []) { Ports = PortSettings.Line([new(443, true, false, true)]) }, [$"ports: {next}"]));

    [Fact]
    public void RuntimeState_IsNamed_WithoutHealthOrSecrets()
    {
        var journal = new Journal(1);
        void Add(string key, ulong typed, string command) => journal.Take(new(FrameKind.Entry,
            Journal.KeyOf(key.Split(' ')), 1, new JournalCommand(typed, false, "", "", command.Split(' ')).ToBytes()));
        Add("server w/a health", 0, "_health w/a Running 3");
        Add("server w/a state", 1, "set server w/a state ready");
        Assert.Empty(ReloadWarnings.OfState(journal));
        Add("server w/b state", 1, "set server w/b state drain");
        Add("cert site.pem first", 1, "_cert site.pem SECRET");
        Assert.EndsWith(": set server w/b state drain; the changes of site.pem",
            Assert.Single(ReloadWarnings.OfState(journal)));
        Assert.EndsWith("too: the changes of site.pem",
            Assert.Single(ReloadWarnings.OfState(journal, new ServerStateOverride("w/b", "drain", 1))));
    }

    [Fact]
    public void ServerThatIsOut_IsNamed_IfItsLineChanges()
    {
        string[] names = ["w/same", "w/changed", "w/removed", "w/changed-but-in"];
        Inventory running = new([], [], []) { Servers = [.. names.Select(static n => new ServerLine(n, 1, true))] };
        ServerLine[] next = [new(names[3], 2, true), new(names[0], 1, true), new(names[1], 2, true)];
        var held = names[..3].Select(static name => new ServerStateOverride(name, "maint", 1));
        var warnings = ReloadWarnings.OfReturningServers(running, next.Select(static line => line.Text), held);
        Assert.EndsWith("buoy server maint w/changed", Assert.Single(warnings));
    }
}
