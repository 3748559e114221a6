using Buoy.Catalog;

namespace Buoy.Shell.Tests;

/// <summary>The shell knows all that the built-in agents take, by the catalogue that they read themselves.</summary>
public sealed class BuiltInAgentTests
{
    private const string Cib = """
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
          <configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>
        """;

    [Theory]
    [InlineData("resource param ip set protecton auto", "ip: parameter \"protecton\" is not known")]
    [InlineData("resource param ip set protection auto", null)]
    [InlineData("resource param c set script /no/such.sh", "c: script /no/such.sh does not exist")]
    [InlineData("resource param c set script /bin/sh", null)]
    [InlineData("resource meta c set service-of pi", "c: service-of has \"pi\"")]
    [InlineData("configure primitive d ocf:buoy:Check params script=/no/such.sh", "d: script /no/such.sh does not")]
    public void TypingError_IsStoredWithAWarning(string command, string? warning)
    {
        using var shell = WithCheck();
        var (status, output, _) = shell.Crm(command.Split(' '));
        Assert.Equal((0, warning is not null), (status, output.Contains("WARNING", StringComparison.Ordinal)));
        Assert.Contains(warning ?? "", output, StringComparison.Ordinal);
    }

    [Fact]
    public void Mark_FollowsTheRenamedAddress()
    {
        using var shell = WithCheck();
        Assert.Equal(0, shell.Crm(["configure", "rename", "ip", "front"]).Status);
        Assert.Contains("service-of=front", shell.Crm(["configure", "show"]).Output, StringComparison.Ordinal);
    }

    private static OfflineShell WithCheck()
    {
        var shell = new OfflineShell(Cib);
        Assert.Equal((0, "", ""), shell.Crm(["configure"], """
            property stonith-enabled=false
            primitive ip IPaddr2 params ip=192.0.2.1
            primitive c ocf:buoy:Check params script="test ! -e /no/such/flag"
            clone all c meta service-of=ip
            """));
        return shell;
    }

    [Fact]
    public void Configure_TakesEveryParameter_AndHelpNamesIt()
    {
        foreach (var agent in BuiltInAgents.All)
        {
            using var shell = new OfflineShell(Cib);
            string help = shell.Crm(["ra", "info", agent.Name]).Output;
            Assert.All(agent.Parameters,
                p => Assert.Contains($"\n{p.Name}{(p.IsRequired ? "*" : "")} (", help, StringComparison.Ordinal));
            string line = $"primitive a {agent.Name} params "
                + string.Join(' ', agent.Parameters.Select(static p => $"{p.Name}={p.Default ?? "x"}"));
            Assert.Equal((0, "", ""), shell.Crm(["configure"], $"property stonith-enabled=false\n{line}\nverify\n"));
            Assert.Contains("parameter \"drain_limmit\" is not known",
                shell.Crm(["configure"], $"primitive b {agent.Name} params drain_limmit=1\n").Error,
                StringComparison.Ordinal);
        }
    }
}
