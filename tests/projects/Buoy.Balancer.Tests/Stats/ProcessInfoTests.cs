using Buoy.Balancer.Tests.Control;

namespace Buoy.Balancer.Tests.Stats;

public sealed class ProcessInfoTests
{
    [Fact]
    public void Idle_OfAProcessThatWorks_FallsBelowAHundred()
    {
        using var d = new Scratch();
        using var rig = new ControlRig(new ModelBuilder(d["log"], d["s"])
            .Proxy("f", Balancer.Configuration.ProxyKind.Frontend).Build()).Start();

        // Each question spins until it is answered.
        Assert.DoesNotContain("Idle_pct: 100\n", CliClient.AskUntil(
            d["s"], "show info", t => !t.Contains("Idle_pct: 100\n", StringComparison.Ordinal)));
    }

    [Fact]
    public void Variable_IsAnsweredInOneLine()
    {
        using var d = new Scratch();
        using var rig = new ControlRig(new ModelBuilder(d["log"], d["s"])
            .Proxy("f", Balancer.Configuration.ProxyKind.Frontend).Build()).Start();
        Assert.Equal("\n", CliClient.Ask(d["s"], "experimental-mode on; set var proc.site str(lyon)")[^1..]);
        Assert.Equal("proc.site: type=str value=<lyon>\n\n", CliClient.Ask(d["s"], "get var proc.site"));
        Assert.Equal("Variable not found.\n\n", CliClient.Ask(d["s"], "get var proc.other"));
    }
}
