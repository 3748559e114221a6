using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Metrics;
using Buoy.Shell.Cluster;
using Buoy.Shell.Metrics;

namespace Buoy.Shell.Tests;

/// <summary>What operators see of unprotected connections, and of nodes that could not continue connections.</summary>
public sealed class ProtectionSectionTests
{
    private const string Lack = "lb2 cannot continue connections: it has BUOY_SPLICE=off\n";

    private static readonly ProtectionDetails s_details = new("auto", [new("lb2", "it has BUOY_SPLICE=off")],
        [new("192.0.2.9", "lb1", "young", 3, "just opened"), new("192.0.2.8", "lb1", "full", 1, "full")], false);

    private static readonly MembershipReport s_ring = new()
    {
        NodeId = 1, NodeName = "lb1", ClusterName = "lb", Transport = "knet", RingSeq = 8, RingRep = 1,
        State = "operational", Quorate = true, QuorumProvider = "corosync_votequorum", ExpectedVotes = 2,
        HighestExpected = 2, TotalVotes = 2, Quorum = 2, Flags = [], Members = [], Links = [],
        Counters = new Dictionary<string, long>(), ProtectionDetails = s_details,
        Protection = [new("192.0.2.8", "lb1", 0, 1), new("192.0.2.9", "lb1", 7, 10)],
    };

    [Fact]
    public void Status_HasTheReasonsBelowEachAddress_AndThenTheNodes() => Assert.EndsWith(
        "\nProtected Connections:\n  * 192.0.2.8\t(on lb1):\t 0 of 1\n    * 1 unprotected: full\n"
        + $"  * 192.0.2.9\t(on lb1):\t 7 of 10\n    * 3 unprotected: just opened\n  * {Lack}",
        Crm(s_ring, "status").Output.TrimEnd('\n') + "\n", StringComparison.Ordinal);

    [Fact]
    public void Lack_WithoutConnections_IsInTheStatusAndFailsTheHealth()
    {
        var ring = s_ring with { Protection = [] };
        Assert.Contains(Lack, Crm(ring, "status").Output, StringComparison.Ordinal);
        Assert.Equal((1, Lack, ""), Crm(ring, "cluster", "health"));
    }

    [Fact]
    public void Lack_OfAllNodesWithTheDefault_IsNoFault()
    {
        var ring = s_ring with { Protection = null, ProtectionDetails = s_details with { IsQuiet = true } };
        Assert.DoesNotContain("Protected", Crm(ring, "status").Output, StringComparison.Ordinal);
        Assert.Equal((0, "", ""), Crm(ring, "cluster", "health"));
    }

    [Fact]
    public void Status_NamesAFailoverThatAFaultDelays_AndNoOther()
    {
        var ring = s_ring with
        {
            Takeovers =
            [
                new("fast", "lb2", 300, null, false), new("fenced", "lb2", 3000, "fencing is on", true),
                new("vip", "lb2", 3000, "its balancer web is not ready", false),
            ],
        };
        Assert.EndsWith("\nSlow Failover:\n  * vip: lb2 would take over after 3.0 s: its balancer web is not ready",
            Crm(ring, "status").Output.TrimEnd('\n'), StringComparison.Ordinal);
        ring = s_ring with { Takeovers = [new("vip", "lb2", 3000, TakeoverReport.NoTarget, false)] };
        Assert.Contains("vip: lb2 would not take over: it is", Crm(ring, "status").Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Metrics_HaveTheReasonsAndTheLack()
    {
        var text = new MetricText();
        new ClusterMetrics(new(s_ring, CibDocument.Empty(), [], [], [], LocalFacts.Readers), DateTimeOffset.UnixEpoch)
            .Write(text);
        string[] lines = text.ToString().Split('\n');
        Assert.Contains("""buoy_unprotected_connections{address="192.0.2.9",reason="young"} 3""", lines);
        Assert.Contains("""buoy_node_cannot_continue_connections{node="lb2",lack="it has BUOY_SPLICE=off"} 1""", lines);
    }

    private static (int Status, string Output, string Error) Crm(MembershipReport ring, params string[] words)
    {
        using var daemon = new FakeDaemon(CibDocument.Empty().ToXml());
        daemon.Answers = r => r.Command != ControlCommand.Membership ? null
            : new ControlResponse(0, JsonSerializer.Serialize(ring, ControlJson.Default.MembershipReport));
        return daemon.Run("crm", words);
    }
}
