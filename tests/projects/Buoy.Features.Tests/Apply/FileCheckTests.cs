using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;

namespace Buoy.Features.Tests;

/// <summary>How a node notices that its files have changed.</summary>
public sealed class FileCheckTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("checks").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(500, "in place", 5)]
    [InlineData(3000, "in place", 10)]
    [InlineData(99, "in place", 1)]
    [InlineData(500, "configuration", 1)]
    [InlineData(500, "removed", 1)]
    public void Poll_OfManyFiles_SeesAChangeOfTheLastOne(int count, string change, int polls)
    {
        var list = new FileList();
        Directory.CreateDirectory(In("etc"));
        string[] paths = [.. Enumerable.Range(0, count).Select(i => In($"etc/{i:0000}"))];
        Array.ForEach(paths, path => File.WriteAllText(path, ""));
        Array.ForEach(paths, path => list.Add(path));
        var poll = new FilePoll(list, change == "configuration" ? [paths[^1]] : []);
        Assert.False(poll.HasChanged());

        // A directory's ctime has the resolution of the kernel's tick.
        Thread.Sleep(change == "removed" ? 20 : 0);
        File.AppendAllText(paths[^1], "changed");
        if (change == "removed")
        {
            File.Delete(paths[^1]);
        }

        Assert.Equal(polls, Enumerable.Range(1, 99).First(_ => poll.HasChanged()));
        Assert.True(poll.HasChanged());
    }

    private string In(string name) => Path.Combine(_root, name);
}
