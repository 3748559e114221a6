using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Shell.Tests;

/// <summary>
/// stonith_admin and attrd_updater: texts and statuses as Pacemaker 2.1.5 printed them in the same states.
/// </summary>
public sealed class FencingToolTests
{
    private static readonly List<FencingReport> Reports =
    [
        new("4", "node3", "off", "nodea", "stonith_admin.50", null, "pending", 1_797_514_700),
        new("3", "node4", "off", "nodea", "stonith_admin.40", "a human", "success", 1_797_514_697, "manual_ack"),
        new("2", "node3", "off", "nodea", "stonith_admin.36", "nodea", "failed", 1_797_514_697, "d",
            "did not complete"),
        new("1", "node1", "on", "nodea", "stonith_admin.33", "nodea", "success", 1_797_514_692, "d"),
    ];

    [Theory]
    [InlineData("the switch is slow", FenceFailure.Timeout, ControlStatus.Timeout)]
    [InlineData("no response in time", FenceFailure.Other, 1)]
    public void Failure_GivesTheStatusOfItsCode_WhateverItsWords(string reason, FenceFailure code, int status)
    {
        using var daemon = new FakeDaemon(CibDocument.Empty().ToXml());
        daemon.Answers = r => r.Command == FencingCommand.Fence
            ? new(ControlStatus.Error, "", reason) { FenceFailure = code }
            : null;
        Assert.Equal(status, daemon.Run("stonith_admin", "--reboot", "lb2").Status);
    }

    private static string Stamp(long seconds)
    {
        var t = DateTimeOffset.FromUnixTimeSeconds(seconds).ToLocalTime();
        return t.ToString("yyyy-MM-dd HH:mm:ss") + (t.Offset == TimeSpan.Zero ? "Z" : t.ToString(" zzz"));
    }

    private static FakeDaemon Daemon(Func<ControlRequest, ControlResponse?> answers) =>
        new(CibDocument.Empty().Root.ToString()) { Answers = answers };

    [Fact]
    public void History_IsPrintedAsPacemakerPrintsIt()
    {
        using var d = Daemon(r => r.Command == FencingCommand.History
            ? new ControlResponse(0, JsonSerializer.Serialize(Reports, FencingJson.Default.ListFencingReport)) : null);
        Assert.Equal((0, $"""
            turning off of node3 pending: client=stonith_admin.50, origin=nodea
            turning off of node4 successful: delegate=a human, client=stonith_admin.40, origin=nodea, completed='{Stamp(1_797_514_697)}'
            turning off of node3 failed (did not complete): delegate=nodea, client=stonith_admin.36, origin=nodea, completed='{Stamp(1_797_514_697)}'
            unfencing of node1 successful: delegate=nodea, client=stonith_admin.33, origin=nodea, completed='{Stamp(1_797_514_692)}'
            4 events found

            """, ""), d.Run("stonith_admin", "-H", "*", "-V"));
        Assert.Contains($"last-successful='{Stamp(1_797_514_697)}'\n1 event found", d.Run("stonith_admin",
            "--history=node4").Output);
        Assert.Equal("1797514697\n0 events found\n", d.Run("stonith_admin", "-H", "node4", "-q").Output);
        Assert.Equal("Node node1 has never been fenced\n", d.Run("stonith_admin", "-h", "node1").Output);
        string xml = d.Run("stonith_admin", "-H", "node4", "--output-as=xml").Output;
        Assert.Contains($"""
            <fence_event action="off" target="node4" client="stonith_admin.40" origin="nodea" status="success" delegate="a human" completed="{Stamp(1_797_514_697)}"/>
            """, xml);
    }

    [Fact]
    public void Sections_OfTheMonitor_TellWhatTheLevelAsksFor()
    {
        string Shown(int level) => string.Join('\n', Status.FencingText.Sections(Reports, level).SelectMany(s => s.Lines
            .Prepend(s.Heading + ":")));
        Assert.Equal("", Shown(0));
        Assert.Equal($"""
            Failed Fencing Actions:
            turning off of node3 by nodea for stonith_admin.36@nodea last failed (did not complete) at {Stamp(1_797_514_697)}
            Pending Fencing Actions:
            turning off of node3 for stonith_admin.50@nodea last pending
            """, Shown(1));
        Assert.EndsWith($"""
            Fencing History:
            turning off of node4 by a human for stonith_admin.40@nodea successful at {Stamp(1_797_514_697)}
            unfencing of node1 by nodea for stonith_admin.33@nodea successful at {Stamp(1_797_514_692)}
            """, Shown(2));
    }

    [Fact]
    public void Monitor_OfARunningCluster_TellsOfFencings()
    {
        using var d = Daemon(r => r.Command == FencingCommand.History
            ? new ControlResponse(0, JsonSerializer.Serialize(Reports, FencingJson.Default.ListFencingReport)) : null);
        string failed =
            $"\nFailed Fencing Actions:\n  * turning off of node3 by nodea for stonith_admin.36@nodea last failed "
            + $"(did not complete) at {Stamp(1_797_514_697)}\n";
        Assert.Contains(failed, d.Run("crm_mon", "-1").Output);
        Assert.Contains(failed, d.Run("crm", "status").Output);
        Assert.Contains("\nFencing History:\n", d.Run("crm_mon", "-1", "--fence-history=2").Output);
        Assert.DoesNotContain("Fencing", d.Run("crm_mon", "-1", "--fence-history=0").Output);
        Assert.Contains("<fence_history status=\"0\">", d.Run("crm_mon", "--output-as=xml").Output);
    }

    [Fact]
    public void Fence_TellsTheDaemonWhat_AndItsFailure()
    {
        ControlRequest? asked = null;
        using var d = Daemon(r =>
        {
            asked = r;
            return r.Arguments["node"] == "good" ? new ControlResponse(0)
                : new ControlResponse(1, "", "no device can fence node9") { FenceFailure = FenceFailure.NoDevice };
        });
        Assert.Equal((0, "", ""), d.Run("stonith_admin", "--reboot=good", "--tag", "dlm", "-t", "5", "--delay", "2"));
        Assert.Equal(("reboot", "5000", "2000", "0"), (asked!.Arguments["action"], asked.Arguments["timeout"],
            asked.Arguments["delay"], asked.Arguments["tolerance"]));
        Assert.StartsWith("stonith_admin.dlm.", asked.Arguments["client"]);
        var (status, output, error) = d.Run("stonith_admin", "-F", "node9");
        Assert.Equal((105, ""), (status, output));
        Assert.StartsWith("stonith_admin: Couldn't fence node9: No such device", error);
        Assert.Equal(64, d.Run("stonith_admin", "-R", "x").Status);
    }

    [Fact]
    public void Attributes_AreUpdatedAndPrinted()
    {
        ControlRequest? asked = null;
        using var d = Daemon(r =>
        {
            asked = r;
            return r.Command == AttributeCommand.Query
                ? r.Arguments["name"] == "none" ? new ControlResponse(105, "", "attribute does not exist")
                    : new ControlResponse(0, """[{"Host":"a","Value":"1"},{"Host":"b","Value":"2"}]""")
                : r.Command == AttributeCommand.Update ? new ControlResponse(0) : null;
        });
        Assert.Equal((0, "name=\"x\" host=\"a\" value=\"1\"\nname=\"x\" host=\"b\" value=\"2\"\n", ""),
            d.Run("attrd_updater", "-n", "x", "-Q", "-A"));

        // Pacemaker 2.1.5 alone prints all nodes here, and with it PostgreSQL's agent pgsqlms never promotes.
        Assert.Matches("^name=\"x\" host=\"[^\n]*\n$", d.Run("attrd_updater", "-n", "x", "-Q").Output);
        Assert.Equal((0, "name=\"x\" host=\"c\" value=\"\"\n", ""), d.Run("attrd_updater", "-Q", "-n", "x", "-N", "c"));
        Assert.Equal((105, "", "attrd_updater: the attribute none is not set\n"),
            d.Run("attrd_updater", "-n", "none", "-Q"));
        d.Run("attrd_updater", "-n", "x", "-B", "7", "-d", "5s", "-p");
        Assert.Equal(("7", "5000", true), (asked!.Arguments["value"], asked.Arguments["delay"],
            asked.Arguments.ContainsKey("private")));
        d.Run("attrd_updater", "-D", "-n", "x");
        Assert.False(asked.Arguments.ContainsKey("value"));
        Assert.Equal((64, "", "attrd_updater: Command requires --name argument\n"), d.Run("attrd_updater", "-U", "7"));
    }
}
