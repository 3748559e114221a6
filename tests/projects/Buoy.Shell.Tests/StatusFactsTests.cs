using System.Text.Json;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Tests;

public sealed class StatusFactsTests
{
    private const string Cib = """
        <cib validate-with="pacemaker-3.9" epoch="1" admin_epoch="0" num_updates="0" have-quorum="1">
        <configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>
        """;

    private static readonly List<DrainReport> Drains = [new("address", "lb1", 2, 5000, false, [])];

    private static readonly List<FencingReport> Fencings =
        [new("1", "lb2", "reboot", "lb1", "crm", null, "failed", 1000, null, "no power")];

    [Theory]
    [InlineData("crm", "status", ControlStatus.Usage)]
    [InlineData("crm", "status", ControlStatus.NoPermission)]
    [InlineData("crm_mon", "-1", ControlStatus.Error)]
    public void Status_NeedsOneRequest_AndIsTheSameWithoutASnapshot(string tool, string argument, int refusal)
    {
        using var daemon = new FakeDaemon(Cib);
        daemon.Answers = r => r.Command switch
        {
            ControlCommand.Facts => new(refusal, "", "refused"),
            ControlCommand.Drain => new(0, JsonSerializer.Serialize(Drains, ControlJson.Default.ListDrainReport)),
            FencingCommand.History => new(0, JsonSerializer.Serialize(Fencings, FencingJson.Default.ListFencingReport)),
            _ => null,
        };
        var inPieces = daemon.Run(tool, argument);
        Assert.Contains("draining, 2 connections", inPieces.Output);
        Assert.Contains("Failed Fencing Actions", inPieces.Output);

        var facts = new FactsReport(MembershipOf(daemon), Cib, [], Drains, Fencings);
        daemon.Answers = _ => new(0, JsonSerializer.Serialize(facts, ControlJson.Default.FactsReport));
        daemon.Commands.Clear();
        Assert.Equal(inPieces, daemon.Run(tool, argument));
        Assert.Equal([ControlCommand.Facts], daemon.Commands);
    }

    private static MembershipReport MembershipOf(FakeDaemon daemon)
    {
        using var connection = new ControlConnection(daemon.Socket);
        return connection.Membership();
    }
}
