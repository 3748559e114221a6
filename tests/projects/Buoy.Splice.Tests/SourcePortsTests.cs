using System.Net;

namespace Buoy.Splice.Tests;

public sealed class SourcePortsTests
{
    [Fact]
    public void EachSourceAndServer_HasTheWholeShare()
    {
        var ports = new SourcePorts(77);
        Flow[] paths = [Path("10.0.0.1", 80), Path("10.0.0.1", 81), Path("10.0.0.2", 80)];
        foreach (var path in paths)
        {
            int[] given = [.. Enumerable.Range(0, 300).Select(_ => ports.Next(path, 1000, 1299))];
            Assert.Equal(Enumerable.Range(1000, 300), given.Order());
            Assert.All(given, port => Assert.True(ports.Reserve(path, port)));
            Assert.False(ports.Reserve(path, 1000));
        }

        // As it comes from the daemon.
        ports.Free(new SpliceMessage(SpliceMessageKind.Port) { Path = paths[1] }.Path, 1087);
        Assert.Equal([0, 1087, 0], paths.Select(path => ports.Next(path, 1000, 1299)));
    }

    private static Flow Path(string source, int port) =>
        Flow.Between(IPAddress.Parse(source), new IPEndPoint(IPAddress.Parse("10.0.0.9"), port));
}
