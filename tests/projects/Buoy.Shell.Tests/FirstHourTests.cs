namespace Buoy.Shell.Tests;

/// <summary>What somebody types who knows neither the names nor the commands yet.</summary>
public sealed class FirstHourTests
{
    private const string Cib = """
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0">
          <configuration><crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
            <nodes><node id="1" uname="lb1"/><node id="2" uname="lb2"/></nodes>
            <resources><primitive id="haproxy-resource" class="ocf" provider="heartbeat" type="haproxy"/></resources><constraints/></configuration>
          <status/></cib>
        """;

    [Theory]
    [InlineData("resource stop haproxy", "ERROR: Resource not found: haproxy\nINFO: did you mean haproxy-resource?\n")]
    [InlineData("resource move haproxy-resorce lb1", "ERROR: Resource not found: haproxy-resorce\nINFO: did you mean "
        + "haproxy-resource?\n")]
    [InlineData("resource stop web", "ERROR: Resource not found: web\n")]
    [InlineData("node standby lb3", "ERROR: node.standby: Node \"lb3\" is not a cluster node\nINFO: did you mean lb1 "
        + "or lb2?\n")]
    [InlineData("explain haproxy", "ERROR: Resource not found: haproxy\nINFO: did you mean haproxy-resource?\n")]
    [InlineData("explain", "ERROR: explain: expected rsc; found 0 arguments\n")]
    public void Mistake_IsAnsweredWithWhatMayBeMeant(string command, string answer)
    {
        using var shell = new OfflineShell(Cib);
        var (status, output, error) = shell.Crm(command.Split(' '));
        Assert.Equal((1, answer), (status, error + output));
    }

    [Theory]
    [InlineData("resource move --help", "Prefers a node for a resource")]
    [InlineData("node standby -h", "standby")]
    [InlineData("history help", "Lists failovers step by step")]
    public void Help_IsWhereItIsLookedFor(string command, string text)
    {
        using var shell = new OfflineShell(Cib);
        var (status, output, _) = shell.Crm(command.Split(' '));
        Assert.Equal(0, status);
        Assert.Contains(text, output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("up\rn\r\u0004", false)]
    [InlineData("up\rperhaps\ry\r\u0004", true)]
    [InlineData("\u0004n\r", false)]
    [InlineData("\u0004\u0004", false)]
    [InlineData("quit\ry\r", true)]
    [InlineData("commit\rup\r\u0004", true)]
    public void Configure_LeftAtATerminalWithChanges_AsksFirst(string keys, bool kept)
    {
        string home = Directory.CreateTempSubdirectory("buoy-shell-").FullName, file = Path.Combine(home, "cib.xml");
        try
        {
            File.WriteAllText(file, Cib);
            var queue = new Queue<char>("configure\rprimitive x haproxy\r" + keys);
            var output = new StringWriter();
            int status = Crm.Run([], TextReader.Null, output, output, new ShellServices
            {
                CibFile = file, ControlSocket = "/nonexistent/cluster.sock", IsTerminal = static () =>
                    true, Width = static () => 80,
                HasColour = static () => false, Variable = name => name == "HOME" ? home : null,
                ReadKey = () =>
                    queue.Dequeue() is var c && c == '\u0004' ? new ConsoleKeyInfo(c, ConsoleKey.D, false, false, true)
                    : new ConsoleKeyInfo(c, c == '\r' ? ConsoleKey.Enter : ConsoleKey.None, false, false, false),
            });
            Assert.True(
                kept == File.ReadAllText(file).Contains("id=\"x\"", StringComparison.Ordinal), output.ToString());
            Assert.Equal(0, status);
            Assert.Empty(queue);
        }
        finally
        {
            Directory.Delete(home, recursive: true);
        }
    }
}
