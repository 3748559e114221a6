using Buoy.Cluster.Controller;
using Buoy.Cluster.Logging;

namespace Buoy.Cluster.Tests;

/// <summary>The lines are written out, because they are those of the releases, for which operators search.</summary>
public sealed class LogSentencesTests
{
    [Fact]
    public void View_NamesItsQuorumAndTheStartup()
    {
        var view = new LogEvent.ViewAgreed(new(16, 1), ["lb1", "lb2"], "lb1", true, new(0, 5, 2), StartupProgress.Over);
        const string Start = "view 1.10: lb1 lb2, DC lb1,";
        Assert.Equal((LogTopic.Membership, $"{Start} quorum, CIB 0.5.2"), LogSentences.Of(view));
        Assert.Equal($"{Start} no quorum, CIB 0.5.2, waiting for others",
            LogSentences.Of(view with { IsQuorate = false, Startup = StartupProgress.Waiting }).Text);
        Assert.Equal($"{Start} quorum, CIB 0.5.2, all known nodes are here",
            LogSentences.Of(view with { Startup = StartupProgress.AllArrived }).Text);
    }

    [Fact]
    public void Fencing_ThatFails_IsAProblem()
    {
        Assert.Equal((LogTopic.Fencing, "off of lb2 for crm by lb1 with power"),
            LogSentences.Of(new LogEvent.FencingSucceeded("lb2", "off", "crm", "lb1", "power")));
        Assert.Equal((LogTopic.Problem, "off of lb2 for crm failed: status 1"),
            LogSentences.Of(new LogEvent.FencingFailed("lb2", "off", "crm", "status 1")));
    }

    [Fact]
    public void Lines_HaveTheIdAndLevelOfTheirTopic()
    {
        List<string> lines = [];
        var log = new LineLogger((_, line) => lines.Add(line));
        Log.Controller(log, new LogEvent.QuorumChanged(false));
        Log.Controller(log, new LogEvent.QueueFull(2, 9));
        Log.Controller(log, new LogEvent.ReplicaDiffers(new(0, 5, 1), new(0, 5, 2)));
        Assert.Equal(
            [
                "buoy cluster [100] info: quorum lost",
                "buoy cluster [105] warning: message of node 2 dropped: 9 wait already",
                "buoy cluster [106] error: replicas differ: CIB 0.5.1 is not the DC's 0.5.2: asking for the DC's",
            ],
            lines);
    }

    [Fact]
    public void Transition_ListsItsDecisions() =>
        Assert.Equal((LogTopic.Decision, "transition 3: 4 actions; Start address; Stop lb"),
            LogSentences.Of(new LogEvent.TransitionStarted(3, 4, [" Start address ", "Stop lb"])));
}
