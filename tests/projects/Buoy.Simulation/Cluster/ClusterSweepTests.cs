using System.Globalization;
using System.Text.RegularExpressions;

namespace Buoy.Simulation.Cluster;

/// <summary>Stories of whole clusters. More: <c>./buoy sim --cluster --seeds N</c>.</summary>
public sealed class ClusterSweepTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1, 20)]
    [InlineData(21, 60, Traits = [LongAttribute.Trait, "sweeps"])]
    [InlineData(81, 60, Traits = [LongAttribute.Trait, "sweeps"])]
    [InlineData(141, 60, Traits = [LongAttribute.Trait, "sweeps"])]
    public void Stories_KeepEveryInvariant(int from, int count)
    {
        var seeds = Enumerable.Range(from, count).Except(KnownFailures()).ToList();
        var (totals, failures) = ClusterStory.Many(seeds, ClusterCommand.Setup);
        output.WriteLine(totals.ToString());
        Assert.True(failures.Count == 0, $"{failures.Count} stories failed\n" + string.Join('\n', failures.Take(10)));
    }

    [Fact]
    [Long(Tier.Sweeps)]
    public void Forecasts_NameTheNodeThatServesAfterAPowerCut()
    {
        var (totals, failures) = ClusterStory.Many(1, 40, ForecastJudge.Setup);
        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.All(["rightly named none", "rightly named the successor"], key => Assert.True(totals.Faults[key] > 9));
    }

    [Fact]
    [Long(Tier.Sweeps)]
    public void Scenarios_WithChangesOnAllSides_LoseNone()
    {
        var (totals, failures) = ClusterStory.Many(1, 30, ClusterCommand.Changing);
        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.Contains("acknowledged change reported as a conflict", totals.Faults.Keys);
    }

    [Fact]
    public void Change_BetweenTwoUnfinishedViews_DoesNotCountOtherDisks() =>
        Assert.Null(ClusterStory.Run(52002533, ClusterCommand.Changing(52002533)).Failure);

    [Theory]
    [InlineData(71000252)]
    [InlineData(71000359)]
    [InlineData(71000386)]
    [InlineData(71000956)] // The node recovers before its lease has ended.
    [InlineData(52100020)] // The ring does.
    public void SplitRing_WithoutABetterNode_NoNodeLetsGo(int seed) =>
        Assert.Null(ClusterStory.Run(seed, ClusterCommand.Impaired(seed)).Failure);

    /// <summary>Stories beyond those above, each of which needs one rule.</summary>
    [Theory]
    [InlineData(467)] // A move is turned back while the address is handed over.
    [InlineData(551)] // A start that failed twice is tried again soon.
    [InlineData(1832)] // A node that was leaving, and still answered, keeps its right to the end.
    [InlineData(2094)] // No early takeover without contact to a third node.
    [InlineData(3334)] // Two changes without quorum do not displace one with quorum.
    [InlineData(5119)] // A holder that gets no view for seconds is silent without one.
    [InlineData(6111)] // A sleep counts at one meeting only.
    [InlineData(7717)] // An address that was lost while it was offered is taken anew.
    [InlineData(8437)] // A right from a Lease counts from the write.
    [InlineData(9292)] // An address that a member offers is not taken from the segment.
    [InlineData(10544)] // Nobody yields to a start that has failed.
    [InlineData(10852)] // A take that waited for its right ends where another node has gone on.
    [InlineData(12171)] // Two owners in one view settle it while an agent hangs.
    [InlineData(17989)] // Of two changes with one number, that of the later ring stays.
    [InlineData(1000543)] // A stop after a pause does not leave the DC waiting for a cancelled monitor.
    [InlineData(1001876)] // A node that was paused and still serves does not yield to a start that will be refused.
    [InlineData(1001961)] // After a pause the epochs alone decide which node keeps the address.
    [InlineData(1003216)] // A refused start is forgotten as soon as the active node is in the view.
    [InlineData(1004734)] // A stop without quorum does not end another node's drain.
    [InlineData(1006214)] // A standby balancer stays while the cluster is late to start it.
    [InlineData(3003039)] // A third node probes for an address that was taken back just now.
    [InlineData(3004062)] // A restart in place does not give the address to a node whose stop is on its way.
    [InlineData(5000068)] // A node that was refused again and again is a successor as soon as it is in the view.
    [InlineData(5002102)] // A passive node resets its former clients without heartbeats too.
    [InlineData(9000976)] // A balancer that is restarted for the address's start keeps an early takeover's clients.
    [InlineData(9001463)] // A start just after a stop probes while a node is missing.
    [InlineData(12008938)] // A lease without an address is no second owner.
    [InlineData(14003212)] // A draining node takes nothing back while a restarted member's old lease may last.
    [InlineData(14013884)] // A full disk does not count for a change.
    [InlineData(14019979)] // A restarted voter waits one lease.
    public void Story_ThatIsRare_KeepsEveryInvariant(int seed) =>
        Assert.Null(ClusterStory.Run(seed, ClusterCommand.Setup(seed)).Failure);

    /// <summary>A failing seed is worth something only because it fails again.</summary>
    [Fact]
    public void Story_OfOneSeedTwice_IsTheSame()
    {
        var (first, second) = (new StringWriter(), new StringWriter());
        ClusterStory.Tell(ClusterStory.Run(7, ClusterCommand.Setup(7)).World, first);
        ClusterStory.Tell(ClusterStory.Run(7, ClusterCommand.Setup(7)).World, second);
        Assert.Equal(first.ToString(), second.ToString());
    }

    private static IEnumerable<int> KnownFailures() => Regex.Matches(
            File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "known-failures.txt")),
            @"(?m)^simulator/seed\[(\d+)]")
        .Select(static found => int.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture));
}
