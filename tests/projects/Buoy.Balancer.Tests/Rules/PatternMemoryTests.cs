using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>What a line of a map or list costs: there may be millions.</summary>
public sealed class PatternMemoryTests
{
    private const int Lines = 20_000;

    [Theory]
    [InlineData("str", true, 300)]
    [InlineData("str", false, 240)]
    [InlineData("beg", true, 400)]
    [InlineData("ip", false, 300)]
    public void Line_TakesFewBytes(string method, bool values, int most)
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllLines(file, Enumerable.Range(0, Lines).Select(i => method == "ip" ? $"10.{i >> 8}.{i & 255}.1"
                : $"host{i}.example.test{(values ? $" backend{i}" : "")}"));
            var store = new PatternStore();
            var reference = store.Open(file, values, new SourcePlace("t", 1), out string error)!;
            Assert.Equal("", error);
            Assert.NotNull(reference.AddSet(
                MatchMethods.Find(method)!.Value, ignoreCase: false, values ? MapOutput.Text : MapOutput.None,
                resolve: false, out _));
            long each = ReachableBytes.From(store) / Lines;
            Assert.Equal(Lines, reference.Count);

            // The text alone has this many, so a walk that misses the lines fails too.
            Assert.InRange(each, 40, most);
        }
        finally
        {
            File.Delete(file);
        }
    }
}
