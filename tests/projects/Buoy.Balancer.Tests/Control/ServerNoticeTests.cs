using Buoy.Balancer.Control;
using Buoy.Balancer.Health;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Control;

public sealed class ServerNoticeTests
{
    private const int Alert = 1, Notice = 5, Info = 6;

    [Fact]
    public void Changes_OfAServer_AreMailedAtTheirLevels()
    {
        using var scratch = new Scratch();
        File.WriteAllText(scratch["cfg"], "backend b\n option log-health-checks\n server s 127.0.0.1:1 check\n");
        using var rig = new ControlRig(ConfigurationLoader.Load([scratch["cfg"]]).Config!);
        List<ServerNotice> notices = [];
        var operations = new ServerOperations(rig.State, rig.Plane.Servers, notices.Add, _ => { }, _ => { });
        var server = rig.Plane.Servers[0];
        operations.Begin(0);
        operations.Drain(server, 1);
        operations.Maintain(server, 2);
        operations.Ready(server, 3);
        operations.OnCheck(server, CheckStatus.L4Connect, 0, "", 0, 4);

        Assert.Equal(Notice, First("Server b/s enters drain state").MailLevel);
        Assert.Null(First("Server b/s is going DOWN for maintenance").MailLevel);
        Assert.Equal(Notice, First("Server b/s is UP/READY").MailLevel);
        Assert.Equal(Info, First("Health check for server b/s failed").MailLevel);
        Assert.Equal(Alert, First("Server b/s is DOWN").MailLevel);
        var empty = First("backend b has no server available!");
        Assert.Equal((null, "backend 'b' has no server available!"), (empty.MailLevel, empty.ConsoleAlert));

        ServerNotice First(string start) => notices.First(n => n.Text.StartsWith(start, StringComparison.Ordinal));
    }
}
