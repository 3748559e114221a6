namespace Buoy.Splice.Tests;

public sealed class PortPartitionTests
{
    [Theory]
    [InlineData(1u, 2u)]
    [InlineData(2u, 1u, 2u, 7u)]
    [InlineData(3_232_236_555u, 3_232_236_556u, 5u)]
    public void Of_NodesThatKnowEachOther_ShareNoPort(params uint[] nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        int[] given = [.. nodes.Distinct().SelectMany(n => Range(PortPartition.Of(nodes, n)))];
        Assert.Equal(given.Length, given.Distinct().Count());
        Assert.All(given, static p => Assert.InRange(p, PortPartition.First, PortPartition.Last));
        Assert.InRange(given.Length, PortPartition.Last - PortPartition.First + 1 - nodes.Length,
            PortPartition.Last - PortPartition.First + 1);
    }

    [Fact]
    public void Of_ANodeAlone_HasAllPorts() =>
        Assert.Equal((PortPartition.First, PortPartition.Last), PortPartition.Of([], 1));

    private static IEnumerable<int> Range((int First, int Last) ports) =>
        Enumerable.Range(ports.First, ports.Last - ports.First + 1);
}
