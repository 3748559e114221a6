using Buoy.Composition;
using Buoy.Features.Demo.Lab;
using Buoy.Features.Protection;

namespace Buoy.Integration.Tests;

/// <summary>What holds for each of Buoy's own commands.</summary>
public sealed class CommandTreeTests
{
    /// <summary>The exit status without a daemon.</summary>
    private static readonly Dictionary<string, int> Clients = new()
    {
        ["status"] = 3, ["top"] = 102, ["history"] = 1, ["explain"] = 66, ["drill"] = 2, ["diff"] = 2, ["apply"] = 1,
        ["reload"] = 102, ["drain"] = 102, ["disconnect"] = 102, ["scale"] = 1, ["node"] = 3, ["move"] = 3,
        ["server"] = 3, ["address"] = 3, ["revisions"] = 3, ["traffic"] = 3, ["site"] = 3, ["deploy"] = 3,
        ["block"] = 3, ["unblock"] = 3,
    };

    /// <summary>These work without a daemon. A new command must be in one of the two lists.</summary>
    private static readonly string[] Independent =
    [
        "console", "metrics", "check", "init", "invite", "join", "migrate", "cloud-init", "install", "uninstall",
        "cluster", "witness", "demo", "help", "kubernetes", "report", "backup", "restore", "probe", "alert",
    ];

    public static TheoryData<string> Names => [.. CommandTree.All.Select(static e => e.Name).Where(CommandTree.Has)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Command_HasHelpAndCompletion_AndNamesAnUnknownOptionOrAMissingDaemon(string name)
    {
        Assert.Contains($"buoy {name}", Run("help", name).Require("help").Output);
        Assert.StartsWith("--help\t", Run("complete", $"buoy {name} --hel").Output);

        var wrong = Run(name, "--nonsense");
        int usage = name switch { "explain" or "help" => 64, "status" => 3, "diff" or "drill" => 2, _ => 1 };
        Assert.Equal((usage, ""), (wrong.Status, wrong.Output));
        Assert.StartsWith($"buoy {name}: unknown option '--nonsense'", wrong.Errors);

        if (!Independent.Contains(name))
        {
            // Nagios reads only standard output.
            var alone = Run(name switch
            {
                "explain" => [name, "address"],
                "disconnect" or "unblock" => [name, "::2"],
                "scale" => [name, "in"],
                "deploy" => [name, "web", "--each", "true"],
                "node" or "server" or "address" or "site" => [name, "list"],
                "block" => [name, "--list"],
                _ => [name],
            });
            Assert.Equal(Clients[name], alone.Status);
            Assert.Contains("to start it: systemctl start buoy", name == "status" ? alone.Output : alone.Errors);
            Assert.DoesNotContain("cibadmin", alone.Errors);
        }
    }

    [Theory]
    [InlineData("stauts", 64, "\nbuoy: did you mean status?\n")]
    [InlineData("standby", 64, "\nbuoy: did you mean node standby?\n")]
    [InlineData("migrate /dev/null /nonexistent.conf", 1, "buoy migrate: /nonexistent.conf: no such file\n")]
    [InlineData("migrate /dev", 1, "buoy migrate: /dev: is a directory, expected a file\n")]
    [InlineData("migrate --keep-haproxy /dev/null", 1, "To go on using your own HAProxy, use --keep-service\n")]
    public void Mistake_IsNamed(string line, int status, string message)
    {
        var result = Run(line.Split(' '));
        Assert.Equal(status, result.Status);
        Assert.EndsWith(message, result.Errors);
    }

    [Fact]
    public void Explain_MistypedResource_SuggestsTheNearest()
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, """
            <cib><configuration><crm_config/><nodes/><resources>
            <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"/>
            </resources><constraints/></configuration><status/></cib>
            """);
        var result = Run("explain", "adress", "-x", file);
        File.Delete(file);
        Assert.Equal(105, result.Status);
        Assert.Equal("explain: there is no resource 'adress'\nexplain: did you mean address?\n", result.Errors);
    }

    [Theory]
    [InlineData("192.0.2.1", "192.0.2.1/32")]
    [InlineData("::ffff:192.0.2.1", "192.0.2.1/32")]
    [InlineData("2001:db8::1/64", "2001:db8::/64")]
    [InlineData("192.0.2", null)]
    [InlineData("192.0.2.1/33", null)]
    [InlineData("[2001:db8::1]:80", null)]
    [InlineData("", null)]
    public void Disconnect_TakesAnAddressOrANetwork(string text, string? clients) =>
        Assert.Equal(clients, DisconnectCommand.Read(text)?.ToString());

    [Theory]
    [InlineData("buoy cluster --engine c", "corosync\n")]
    [InlineData("buoy help dri", "drill\n")]
    [InlineData("buoy migrate ", "")]
    public void Completion_KnowsValues_AndLeavesFilesToTheShell(string line, string offered) =>
        Assert.Equal(offered, Run("complete", line).Output);

    [Fact]
    public void OverviewWriter_WithoutARunDirectory_EndsQuietly() =>
        Assert.Equal(new LabResult(0, "", ""), Run(Features.Web.OverviewPublisher.Subcommand));

    private static LabResult Run(params string[] words) =>
        LabProcess.Run(["env", "BUOY_RUN=/nonexistent", LabCluster.Binary(), .. words]);
}
