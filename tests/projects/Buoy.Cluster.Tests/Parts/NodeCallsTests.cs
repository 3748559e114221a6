using Buoy.Cluster.Parts;
using Buoy.Linux;

namespace Buoy.Cluster.Tests.Parts;

public sealed class NodeCallsTests : IDisposable
{
    private const int NeverMs = 3_600_000;

    private readonly EventLoop _loop = new();
    private readonly List<string> _sent = [], _ended = [];
    private readonly NodeCalls<string, string> _calls;

    public NodeCallsTests() => _calls = new(_loop, (id, request) => _sent.Add($"{id} {request}"));

    public void Dispose() => _loop.Dispose();

    [Fact]
    public void Call_EndsWithTheLastReply_AndTakesEachNodeOnce()
    {
        _calls.Ask(7, "count", [2, 3], NeverMs, Note);
        _calls.OnReply(3, 7, "c");
        _calls.OnReply(3, 7, "twice");
        _calls.OnReply(4, 7, "unasked");
        _calls.OnReply(2, 8, "another call");
        Assert.Empty(_ended);
        _calls.OnReply(2, 7, "b");
        _calls.OnReply(2, 7, "late");
        Assert.Equal(["7 count"], _sent);
        Assert.Equal(["got c,b; missing "], _ended);
    }

    [Fact]
    public void Call_ToNoNode_SendsNothingAndEnds()
    {
        _calls.Ask(7, "count", [], NeverMs, Note);
        Assert.Empty(_sent);
        Assert.Equal(["got ; missing "], _ended);
    }

    [Fact]
    public void Reply_BeforeTheRequestHasReturned_Counts()
    {
        NodeCalls<string, string>? calls = null;
        calls = new(_loop, (id, request) => calls!.OnReply(1, id, request));
        calls.Ask(7, "echo", [1], NeverMs, Note);
        Assert.Equal(["got echo; missing "], _ended);
    }

    [Fact]
    public void Call_AtItsTimeLimit_EndsContainedAndNamesTheMissingNodes()
    {
        int contained = 0;
        var calls = new NodeCalls<string, string>(_loop, static (_, _) => { }, work =>
        {
            contained++;
            work();
        });
        calls.Ask(6, "done in time", [2], 1, static _ => { });
        calls.OnReply(2, 6, "b");
        calls.Ask(7, "count", [2, 3], 5, Note);
        calls.OnReply(2, 7, "b");
        RunUntil(() => _ended.Count > 0);
        calls.OnReply(3, 7, "late");
        Assert.Equal(["got b; missing 3"], _ended);
        Assert.Equal(1, contained);
    }

    [Fact]
    public void Node_ThatIsGone_IsNeitherAwaitedNorMissing()
    {
        _calls.Ask(7, "count", [2, 3], NeverMs, Note);
        _calls.Ask(8, "count", [2], NeverMs, Note);
        _calls.OnReply(2, 7, "b");
        _calls.StopAwaiting(static node => node == 3);
        Assert.Equal(["got b; missing "], _ended);
    }

    [Fact]
    public void Interruption_EndsTheOpenCalls_ButNotOneThatRepeatsThem()
    {
        _calls.Ask(7, "count", [2], NeverMs, result =>
        {
            Note(result);
            _calls.Ask(8, "again", [2], NeverMs, Note);
        });
        _calls.Interrupt();
        Assert.Equal(["got ; missing 2; interrupted"], _ended);
        Assert.True(_calls.Takes(2, 8));
    }

    [Fact]
    public void Reply_OfANodeThatHasJoined_CountsIfAnyIsTaken()
    {
        var calls = new NodeCalls<string, string>(_loop, static (_, _) => { }) { TakesAnyReply = true };
        calls.Ask(7, "count", [2], NeverMs, Note);
        calls.OnReply(4, 7, "d");
        calls.OnReply(2, 7, "b");
        Assert.Equal(["got d,b; missing "], _ended);
    }

    private void RunUntil(Func<bool> isDone) => Assert.True(SpinWait.SpinUntil(() =>
    {
        _loop.RunOnce(20);
        return isDone();
    }, 60_000));

    private void Note(CallResult<string> result) => _ended.Add(
        $"got {string.Join(',', result.Replies)}; missing {string.Join(',', result.Missing)}"
        + (result.IsInterrupted ? "; interrupted" : ""));
}
