namespace Buoy.Replication.Tests;

public sealed class JournalTests
{
    [Fact]
    public void Take_InAnyOrder_LeavesTheSameEntries()
    {
        for (int seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            Frame[] entries = [.. Enumerable.Range(1, 30).Select(stamp => new Frame(FrameKind.Entry,
                string.Concat(Enumerable.Range(0, random.Next(20) == 0 ? 0 : random.Next(1, 4))
                    .Select(_ => Journal.KeyOf($"{random.Next(3)}"))), stamp))];
            var expected = entries.Where(e =>
                !entries.Any(later => later.Stamp > e.Stamp && e.Key.StartsWith(later.Key, StringComparison.Ordinal)))
                .ToList();
            random.Shuffle(entries);
            var journal = new Journal(0);
            Array.ForEach([.. entries, .. entries], e => journal.Take(e));
            Assert.Equal(expected, journal.Entries);
        }
    }

    [Fact]
    public void Overtaken_OfAnEntryThatCameLate_AreTheLaterOnesBelowIt()
    {
        var journal = new Journal(0);
        Frame weight = new(FrameKind.Entry, Journal.KeyOf("s", "weight"), 3), added = new(FrameKind.Entry, "s\n", 2);
        Assert.True(journal.Take(weight) && journal.Take(new Frame(FrameKind.Entry, "s2\n", 4)) && journal.Take(added));
        Assert.Equal([weight], journal.Overtaken(added));
    }

    [Fact]
    public void NextStamp_OnANodeWhoseClockIsBehind_IsLaterThanWhatItHasSeen()
    {
        var (journal, now) = (new Journal(7), DateTimeOffset.UnixEpoch.AddYears(50));
        long ahead = new Journal(9).NextStamp(now.AddHours(1));
        journal.Take(new Frame(FrameKind.Entry, "a\n", ahead));
        Assert.True(journal.NextStamp(now) > ahead);
    }

    [Fact]
    public void Reader_OfText_RefusesItAtOnce() =>
        Assert.False(new FrameReader().Take("Unknown command"u8, static _ => Assert.Fail("a frame")));

    /// <summary>The journal file of format 1 holds such frames.</summary>
    [Fact]
    public void Header_OfAnEntry_IsAsReleased() => Assert.Equal(
        "1400000001010200000000000000026C62026B0A0175",
        Convert.ToHexString(
            new Frame(FrameKind.Entry, "k\n", 2, new byte[2]) { Scope = "lb", Until = "u", IsSecret = true }.Header()));
}
