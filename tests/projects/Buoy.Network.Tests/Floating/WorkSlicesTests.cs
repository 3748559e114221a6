using Buoy.Network.Floating;

namespace Buoy.Network.Tests.Floating;

public sealed class WorkSlicesTests : IAddressClock
{
    private readonly Queue<Action> _turns = new();

    public long Now { get; private set; }

    Linux.ILoopTimer IAddressClock.Schedule(long ms, Action action) => throw new NotSupportedException();

    void IAddressClock.After(long ms, Action action) => _turns.Enqueue(action);

    [Fact]
    public void MuchWork_RunsInOrder_AndNoTurnIsLong()
    {
        var (work, done) = (new WorkSlices(this), new List<int>());
        _turns.Enqueue(() => Enumerable.Range(0, 250).ToList().ForEach(n => work.Run(() =>
        {
            done.Add(n);
            work.Charge(() => Now += n % 4);
        })));
        while (_turns.TryDequeue(out var turn))
        {
            long began = Now;
            turn();
            Assert.InRange(Now - began, 0, AddressTimes.HeartbeatMs / 2);
        }

        Assert.Equal(Enumerable.Range(0, 250), done);
        Assert.False(work.IsSpent);
    }
}
