using Buoy.Linux.Files;

namespace Buoy.Replication.Tests;

/// <summary>A file that has changed since a command beats it, and nothing else does.</summary>
public sealed class NewerFilesTests : IDisposable
{
    private readonly SimulatedCluster _c = new(2);
    private readonly string _map;

    public NewerFilesTests()
    {
        _map = _c.StateFile(0) + ".map";
        File.WriteAllText(_map, "k first\n");
        _c.MoreServers = $"acl listed str(k),map({_map}) -m found\nserver x 192.0.2.4:80";
        _c.Reload(0);
    }

    public void Dispose() => _c.Dispose();

    [Theory]
    [InlineData("first", "command")]
    [InlineData("second", "second")]
    [InlineData("command first", "first")]
    public void Map_WrittenAfterACommand_WinsIfItHasChanged(string contents, string expected)
    {
        _c[0].Run($"set map {_map} k command");
        _c[0].Run("set weight b/s1 7");
        Array.ForEach(contents.Split(' '), Write);
        _c.Pass(10);
        Assert.Equal([$"k {expected}"], Lines(1));
        Assert.Equal(["k command"], Lines(0));
        Assert.Equal(_c[0].State, _c[1].State);
    }

    [Fact]
    public void Command_AfterTheFile_Wins()
    {
        Write("second");
        _c[0].Run($"set map {_map} k command");
        _c.Settle();
        _c.Restart(1);
        Assert.Equal(["k command"], Lines(1));
    }

    [Fact]
    public void Command_OutlivesAnEarlierEdit_ThatReachesTheStandbyLate()
    {
        WriteFile("second");
        _c.Restart(0);
        _c.Settle();
        Assert.Equal(["k first"], Lines(1));
        _c[0].Run($"set map {_map} k command");
        Write("second");
        Assert.Equal(["k command"], Lines(1));
    }

    [Fact]
    public void Commit_ThatAFileHasBeaten_StillNumbersLaterCommands()
    {
        Array.ForEach([$"prepare map {_map}", $"add map @1 {_map} k command", $"commit map @1 {_map}"],
            line => _c[0].Run(line));
        Write("second");
        _c[0].Run($"add map {_map} later one");
        _c.Settle();
        Assert.Equal(["k second", "later one"], Lines(1));
    }

    [Fact]
    public void Server_WhoseLineHasChanged_LosesItsCommands_AndNoOtherDoes()
    {
        _c[0].Run("set server b/x addr 192.0.2.50");
        _c[0].Run("set server b/s1 addr 192.0.2.51");
        _c.MoreServers = _c.MoreServers.Replace("192.0.2.4", "192.0.2.52", StringComparison.Ordinal);
        Write("first");
        Assert.Matches(@"(?s)s1 192\.0\.2\.51 .* x 192\.0\.2\.52 ", _c[1].State);
    }

    private IEnumerable<string> Lines(int node) => _c[node].Run($"show map {_map}").Trim().Split('\n')
        .Select(static line => line.Split(' ', 2)[1]);

    /// <summary>The standby follows the file.</summary>
    private void Write(string value)
    {
        _c.Settle();
        WriteFile(value);
        _c.Restart(1);
        _c.Settle();
    }

    /// <summary>The clock of files is coarse, and must have passed the last command.</summary>
    private void WriteFile(string value)
    {
        long now = Journal.StampOf(DateTimeOffset.UtcNow);
        do
        {
            File.WriteAllText(_map, $"k {value}\n");
        }
        while (FileIdentity.ChangeTimeOf(_map) <= now);
    }
}
