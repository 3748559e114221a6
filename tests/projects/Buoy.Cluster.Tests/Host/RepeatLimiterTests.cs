using Buoy.Cluster.Logging;
using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Tests;

public sealed class RepeatLimiterTests
{
    [Fact]
    public void EqualLines_AlsoInTurnWithOthers_AreCountedUntilThePeriodEnds()
    {
        List<string> lines = [];
        using var log = new RepeatLimiter(new LineLogger((_, line) => lines.Add(line.Split("warning: ")[1])));
        void Warn(string text) => log.Log(LogLevel.Warning, 1, text, null, static (t, _) => t);
        static IEnumerable<string> Pairs(int n) => Enumerable.Range(0, 2 * n).Select(i => i % 2 == 0 ? "a" : "b");
        Pairs(500).Append("rare").ToList().ForEach(Warn);
        log.EndPeriod();
        Warn("a");
        log.EndPeriod();
        Assert.Equal(
            [.. Pairs(10), "rare", "message repeated 490 times: a", "message repeated 490 times: b", "a"], lines);
    }
}
