namespace Buoy.Replication.Tests;

public sealed class ReplicaHubTests
{
    private readonly SimulatedRing _ring = new(new Random(1));
    private readonly ReplicaHub _a = new(1) { Self = 1 }, _b = new(2) { Self = 2 };

    [Fact]
    public void Confirm_CallsBack_OnlyWhenThePeerHasTheEntry()
    {
        _ring.Form([_a, _b]);
        _ring.Carry();
        _a.Publish(Entry("k\n", 1, 5000));
        bool? had = null;
        _a.Confirm(() => had = _b[""]["k\n"] is not null);
        _ring.Carry(3);
        Assert.Null(had);
        _ring.Carry();
        Assert.True(had);
    }

    [Fact]
    public void Member_WithoutAHello_IsNeitherAwaitedNorSentEntries()
    {
        _a.OnView([1, 2]);
        _a.Publish(Entry("k\n", 1, 5000));
        bool confirmed = false;
        _a.Confirm(() => confirmed = true);
        Assert.True(confirmed && !_a.IsCatchingUp);
        Assert.InRange(_a.NextChunk(new byte[ReplicaHub.ChunkSize]), 1, 50);
    }

    [Fact]
    public void Node_ThatReturns_IsCatchingUpUntilItHasAll()
    {
        _a.Publish(Entry("k\n", 1, 5000));
        _ring.Form([_a, _b]);
        _ring.Carry(8);
        Assert.True(_b.IsCatchingUp);

        // A new view cuts the stream in the middle of the entry.
        _ring.Form([_a, _b]);
        Assert.True(_b.IsCatchingUp);
        _ring.Carry();
        Assert.False(_b.IsCatchingUp);
        Assert.Equal(5000, _b[""]["k\n"]!.Body.Length);
    }

    [Fact]
    public void Secret_WaitsUntilTheRingIsEncrypted()
    {
        _ring.Form([_a, _b]);
        _a.Publish(Entry("k\n", 1, 10) with { IsSecret = true });
        _ring.Carry();
        Assert.Empty(_b[""].Entries);
        _a.IsEncrypted = true;
        _ring.Carry();
        Assert.Single(_b[""].Entries);
    }

    private static Frame Entry(string key, long stamp, int bytes) => new(FrameKind.Entry, key, stamp, new byte[bytes]);
}
