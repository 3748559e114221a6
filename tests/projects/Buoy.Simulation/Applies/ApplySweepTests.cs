namespace Buoy.Simulation.Applies;

public sealed class ApplySweepTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1, 40)]
    [InlineData(41, 1960, Traits = [LongAttribute.Trait, "sweeps"])]
    public void Commits_WithDraftsCrashesPartitionsAndFullDisks_KeepTheInvariants(int from, int seeds)
    {
        List<string> failures = [];
        Dictionary<string, int> counts = [];
        foreach (int seed in Enumerable.Range(from, seeds))
        {
            var world = new ApplyWorld(seed).Run();
            foreach (var (kind, count) in world.Judge.Counts)
            {
                counts[kind] = counts.GetValueOrDefault(kind) + count;
            }

            if (world.Judge.Violations is [var first, ..])
            {
                failures.Add($"seed {seed}: {first}");
                var story = world.Story.TakeWhile(line => !line.EndsWith(first, StringComparison.Ordinal));
                output.WriteLine(failures.Count > 3 ? "" : $"seed {seed}\n{string.Join('\n', story.TakeLast(45))}");
            }
        }

        output.WriteLine(string.Join(", ", counts.Select(static count => $"{count.Value} × {count.Key}")));
        Assert.True(failures.Count == 0, $"{failures.Count} seeds fail\n{string.Join('\n', failures.Take(20))}");
        Assert.All(counts, static count => Assert.True(count.Value > 0, $"no seed has: {count.Key}"));
    }
}
