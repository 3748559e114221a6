using System.Globalization;

namespace Buoy.Cib.Tests;

/// <summary>Times as Pacemaker's iso8601 reads them in Berlin, in winter.</summary>
public sealed class MomentTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 22, 10, 26, 31, TimeSpan.FromHours(1));

    [Theory]
    [InlineData("2026-12-22 10:00:00", "2026-12-22 09:00:00")]
    [InlineData("2026-12-22 10:00", "2026-12-22 09:00:00")]
    [InlineData("2026-12-22 10", "2026-12-22 09:00:00")]
    [InlineData("2026-12-22T10", "2026-12-22 09:00:00")]
    [InlineData("2026-12-22T10:00Z", "2026-12-22 10:00:00")]
    [InlineData("2026-12-22T10:00:00 Z", "2026-12-22 10:00:00")]
    [InlineData("2026-12-22 10:00:00 +02:00", "2026-12-22 08:00:00")]
    [InlineData("2026-12-22 10:00:00 -05:30", "2026-12-22 15:30:00")]
    [InlineData("2026-12-22 10:00 -02", "2026-12-22 12:00:00")]
    [InlineData("2026-12-22", "2026-12-22 00:00:00")]
    [InlineData("2026-12-22Z", "2026-12-22 00:00:00")]
    [InlineData("2026-2-3", "2026-02-03 00:00:00")]
    [InlineData("20261222", "2026-12-22 00:00:00")]
    [InlineData("20261222T100000Z", "2026-12-22 10:00:00")]
    [InlineData("20261222T1000", "2026-12-22 09:00:00")]
    [InlineData("20261222 10:00:00", "2026-12-22 09:00:00")]
    [InlineData("T10:00Z", "2026-12-22 10:00:00")]
    [InlineData("T1000", "2026-12-22 09:00:00")]
    [InlineData("10:00", "2026-12-22 09:00:00")]
    [InlineData("2026-356 10:00", "2026-12-22 09:00:00")]
    [InlineData("2026-12", "2026-01-12 00:00:00")]
    [InlineData("2026-W52-2 10:00", "2026-12-22 09:00:00")]
    [InlineData("2026-W53-1", "2026-12-28 00:00:00")]
    [InlineData("2026-12-22 24:00", "2026-12-22 23:00:00")]
    [InlineData("2026-12-22T10:00:00.5Z", "2026-12-22 10:00:00")]
    [InlineData("2026-12-22 1:00", "2026-12-22 00:00:00")]
    [InlineData("2026-07-01 10:00:00", "2026-07-01 09:00:00")]
    [InlineData("epoch", "1970-01-01 00:00:00")]
    public void Parse_OfWhatTheOriginalTakes_IsTheSameMoment(string text, string utc) =>
        Assert.Equal(
            utc, IsoDateTime.Parse(text, Now)?.UtcDateTime.ToString(
                "yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture));

    /// <summary>Pacemaker 2.1.5 passes over an offset that no blank precedes; ISO 8601 has no blank there.</summary>
    [Theory]
    [InlineData("2026-12-22T10:00:00+02:00", 8)]
    [InlineData("20261222T1000-0500", 15)]
    [InlineData("10:00-05:00", 15)]
    public void Parse_OfAnOffsetWithoutBlank_HeedsIt(string text, int hour) =>
        Assert.Equal(hour, IsoDateTime.Parse(text, Now)?.UtcDateTime.Hour);

    [Theory]
    [InlineData("")]
    [InlineData("2026")]
    [InlineData("2026-13-01")]
    [InlineData("2026-02-30")]
    [InlineData("2026-366")]
    [InlineData("2026-W54-1")]
    [InlineData("2026-W52-0")]
    [InlineData("2026-12-22 25:00")]
    [InlineData("2026-12-22 24:00:01")]
    [InlineData("2026-12-22 10:60")]
    [InlineData("2026/12/22")]
    [InlineData("Dec 22 2026")]
    [InlineData("2026-12-22 10:00 foo")]
    [InlineData("0001-01-01 00:00 +01:00")]
    public void Parse_OfWhatIsNone_GivesNull(string text) => Assert.Null(IsoDateTime.Parse(text, Now));
}
