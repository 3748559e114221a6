using System.Text;
using Buoy.Cluster.Controller;

namespace Buoy.Cluster.Tests;

/// <summary>A node of the last release and this program must understand each other's messages.</summary>
public sealed class ReleasedMessageTests
{
    [Fact]
    public void Messages_OfTheLastRelease_AreReadAndWrittenWithTheSameBytes()
    {
        string file = Path.Combine(SharedData.Repository, "tests/released/73a14406/messages.jsonl");
        string[] lines = File.ReadAllLines(file);
        Assert.NotEmpty(lines);
        Assert.All(lines, static line =>
        {
            var message = ClusterJson.Decode(Encoding.UTF8.GetBytes(line), out string? reason);
            Assert.Null(reason);
            Assert.Equal(line, Encoding.UTF8.GetString(ClusterJson.Encode(message!)));
        });
    }
}
