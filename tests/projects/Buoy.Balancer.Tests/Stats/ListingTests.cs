using System.Buffers;
using System.Text;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;

namespace Buoy.Balancer.Tests.Stats;

public sealed class ListingTests
{
    private static Listing Numbers(int count, Action? onRow = null) =>
        Listing.Of("[", Enumerable.Range(0, count), (text, n) =>
        {
            onRow?.Invoke();
            text.Append(n).Append(' ');
        }, "]");

    private static string Whole(int count) => $"[{string.Concat(Enumerable.Range(0, count).Select(n => $"{n} "))}]";

    [Fact]
    public void Columns_ByNumber_HaveTheOrderOfTheirNames() => Assert.Equal(
        StatFields.All.Select(static field => field.Name.Replace("_", "")),
        Enum.GetValues<Column>().Select(static column => $"{column}".ToLowerInvariant()));

    [Fact]
    public void Slice_OfALongListing_ReadsOnlyItsOwnRows()
    {
        int rows = 0;
        var bytes = new ArrayBufferWriter<byte>();
        Assert.True(Numbers(1_000_000, () => rows++).WriteSlice(bytes));
        Assert.InRange(rows, 1000, 10_000);
        Assert.StartsWith("[0 1 2 ", Encoding.Latin1.GetString(bytes.WrittenSpan));
    }

    [Theory]
    [InlineData(3, false, "transfer-encoding: chunked", false)]
    [InlineData(50_000, false, "transfer-encoding: chunked", false)]
    [InlineData(3, true, "content-length: 8", false)]
    [InlineData(50_000, true, "content-type: text/plain", true)]
    public void Page_InParts_IsWholeAndShowsItsEnd(int count, bool isHttp10, string lastHeader, bool closes)
    {
        var sent = new StringBuilder();
        LocalReply? last = null;
        var request = new LocalRequest(0, "GET", "/", [], [], null) { IsHttp10 = isHttp10 };
        new PageStream(request, Numbers(count), static work => work(), reply =>
        {
            Assert.InRange(reply.Bytes.Length, 1, 80_000);
            sent.Append(Encoding.Latin1.GetString(reply.Bytes.Span));
            last = reply;
        }).Begin("text/plain", "", close: false);
        while (last!.AskForMore is { } more)
        {
            more();
        }

        string[] parts = sent.ToString().Split("\r\n\r\n", 2);
        Assert.EndsWith(lastHeader, parts[0]);
        Assert.Equal(closes, last.Close);
        Assert.Equal(Whole(count), isHttp10 ? parts[1] : Unchunk(parts[1]));
    }

    private static string Unchunk(string body)
    {
        Assert.EndsWith("\r\n0\r\n\r\n", body);
        var chunks = body.Split("\r\n")[..^3].Chunk(2).ToList();
        Assert.All(chunks, static chunk => Assert.Equal(Convert.ToInt32(chunk[0], 16), chunk[1].Length));
        return string.Concat(chunks.Select(static chunk => chunk[1]));
    }
}
