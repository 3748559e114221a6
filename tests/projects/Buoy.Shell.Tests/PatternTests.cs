using System.Xml.Linq;
using Buoy.Linux;
using Buoy.Scheduler;

namespace Buoy.Shell.Tests;

/// <summary>Every pattern that a user gives the cluster is a POSIX extended regular expression.</summary>
public sealed class PatternTests
{
    [Theory]
    [InlineData("^db[[:digit:]]+$", true)]
    [InlineData("!^db[[:digit:]]+$", false)]
    [InlineData(@"^db\d$", false)]
    [InlineData(@"db1\>", true)]
    [InlineData("(?i)DB1", false)]
    [InlineData("db[0-9]{1,63}x{,63}y{,63}z{,63}", true)]
    [InlineData("db1|((x{999}){999}){999}", false)]
    public void Ban_HoldsWhereThePatternMatches(string pattern, bool bans) => Assert.Equal(bans ? "n2" : "n1",
        Place($"""<rsc_location id="l" rsc-pattern="{pattern}" node="n1" score="-INFINITY"/>"""));

    [Fact]
    public void Group_InARule_IsTheLongestMatch() => Assert.Equal("n2", Place("""
        <rsc_location id="l" rsc-pattern="(db|db1)"><rule id="r" score="-INFINITY">
          <expression id="e" attribute="no-%1%2" operation="defined"/></rule></rsc_location>
        """));

    [Fact]
    public void FencingLevel_FindsItsNodeByAClass() => Assert.Single(
        FenceDevices.Levels(XElement.Parse(CibWith("")), default, PosixRegex.Match, "n1"));

    [Theory]
    [InlineData("crm_attribute -l reboot -N n1 -D -P db[[:digit:]]$", 0, false)]
    [InlineData("crm_attribute -l reboot -N n1 -G -P (", 105, true)]
    [InlineData("attrd_updater -N n1 -D -P db[[:digit:]]$", 0, false)]
    [InlineData("attrd_updater -N n1 -D -P db[[:alpha:]]$", 0, true)]
    [InlineData("attrd_updater -N n1 -D -P (", 64, true)]
    public void Tool_ActsOnTheAttributesThatMatch(string line, int status, bool stays)
    {
        using var shell = new OfflineShell(CibWith(""));
        Assert.Equal((status, stays), (Run(shell, line), shell.CibText.Contains("no-db1", StringComparison.Ordinal)));
    }

    [Fact]
    public void Report_MasksTheParametersThatMatch()
    {
        using var shell = new OfflineShell(CibWith(""));
        var directory = Directory.CreateTempSubdirectory("report");
        int status = Run(
            shell, $"crm_report -f 2026-01-01 --no-search --as-directory -p key[[:digit:]] --dest {directory}/r");
        string all = string.Concat(
            directory.GetFiles("*", SearchOption.AllDirectories).Select(f => File.ReadAllText(f.FullName)));
        directory.Delete(recursive: true);
        Assert.Equal(0, status);
        Assert.Contains("in-the-open", all);
        Assert.DoesNotContain("to-be-masked", all);
    }

    private static int Run(OfflineShell shell, string line) => Tools.ToolTable.Create(shell.Services)
        [line.Split(' ')[0]](line.Split(' ')[1..], TextReader.Null, TextWriter.Null, TextWriter.Null);

    private static string? Place(string constraint) => Scheduler.Scheduler
        .Compute(XElement.Parse(CibWith(constraint)), DateTimeOffset.UnixEpoch, PosixRegex.Match)
        .Synapses.Single(s => s.Action.Task == "start").Action.Node;

    private static string CibWith(string constraint) => $"""
        <cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1"><configuration>
          <crm_config><cluster_property_set id="o"><nvpair id="s" name="stonith-enabled" value="false"/>
          </cluster_property_set></crm_config>
          <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
          <resources><primitive id="db1" class="ocf" provider="test" type="Db"><instance_attributes id="i">
            <nvpair id="i1" name="password" value="to-be-masked"/><nvpair id="i2" name="key1" value="to-be-masked"/>
            <nvpair id="i3" name="keys" value="in-the-open"/></instance_attributes></primitive></resources>
          <constraints>{constraint}</constraints>
          <fencing-topology><fencing-level id="f" index="1" devices="d" target-pattern="^n[[:digit:]]$"/>
          </fencing-topology></configuration><status>
          <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
            <transient_attributes id="1"><instance_attributes id="status-1">
              <nvpair id="status-1-no-db1" name="no-db1" value="1"/></instance_attributes></transient_attributes>
          </node_state>
          <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>
        """;
}
