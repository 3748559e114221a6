namespace Buoy.Splice.Tests;

public sealed class RecordBatcherTests
{
    [Fact]
    public void UrgentRecord_LeavesAtOnceWithTheOthers_AndTheNextAfterAGap()
    {
        var news = new RecordBatcher();
        news.Add(RecordKind.End, Record(1), isUrgent: false, 1000);
        Assert.Equal(1000 + RecordBatcher.MaxMs, news.Due);
        news.Add(RecordKind.Begin, Record(2), isUrgent: true, 1005);
        Assert.Equal((1005, 2), (news.Due, news.Take(1005).Length));
        news.Add(RecordKind.Begin, Record(3), isUrgent: true, 1006);
        Assert.Equal(1005 + RecordBatcher.GapMs, news.Due);
    }

    [Theory]
    [InlineData(RecordKind.Begin, RecordKind.End)]
    [InlineData(RecordKind.End, RecordKind.Begin)]
    public void OfOneConnection_OnlyTheLastWordIsSent(RecordKind first, RecordKind last)
    {
        var news = new RecordBatcher();
        news.Add(first, Record(1), isUrgent: true, 0);
        news.Add(last, Record(1), isUrgent: false, 0);
        Assert.Equal(last, Assert.Single(news.Take(0)).Kind);
    }

    private static SpliceRecord Record(uint number) => default(SpliceRecord) with { Numbers = new(number, 0) };
}
