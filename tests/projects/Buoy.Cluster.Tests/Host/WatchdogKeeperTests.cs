using Buoy.Cluster.Controller.Fencing;
using Buoy.Cluster.Host;
using Buoy.Linux;

namespace Buoy.Cluster.Tests;

/// <summary>What the device sees of a daemon's duties, and of the next daemon's.</summary>
public sealed class WatchdogKeeperTests : IDisposable
{
    private readonly string _run = Directory.CreateTempSubdirectory("run").FullName;
    private readonly EventLoop _loop = new();
    private readonly List<string> _calls = [];

    public void Dispose()
    {
        _loop.Dispose();
        Directory.Delete(_run, recursive: true);
    }

    [Theory]
    [InlineData("Off exit", "")]
    [InlineData("Off Feed Off", "open feed disarm")]
    [InlineData("Feed Starve Feed exit", "open feed feed disarm")]
    [InlineData("Feed Reset exit", "open feed")]
    [InlineData("Feed restart Starve restart Starve exit", "open feed")]
    [InlineData("Feed restart Starve Feed", "open feed open feed")]
    [InlineData("Feed restart Off", "open feed open disarm")]
    [InlineData("Feed exit restart Off", "open feed disarm")]
    public void Device_IsTouchedOnlyAsTheDutiesAllow(string steps, string calls)
    {
        var keeper = Keeper();
        foreach (string step in steps.Split(' '))
        {
            keeper = step == "restart" ? Keeper() : keeper;
            if (step == "exit")
            {
                keeper.Disarm();
            }
            else if (step != "restart")
            {
                Assert.Null(keeper.Follow(Enum.Parse<WatchdogDuty>(step), 100));
            }
        }

        Assert.Equal(calls, string.Join(' ', _calls));
    }

    [Fact]
    public void Feeding_EndsWithTheFencing_AndNoDaemonStartsBeforeAReboot()
    {
        var keeper = Keeper();
        keeper.Follow(WatchdogDuty.Feed, 100);
        while (_calls.Count < 4)
        {
            _loop.RunOnce(100);
        }

        keeper.Follow(WatchdogDuty.Reset, 100);
        _calls.Clear();
        _loop.Schedule(100, _loop.Stop);
        _loop.Run();
        Assert.Empty(_calls);
        Assert.Throws<IOException>(Keeper);
        File.WriteAllText($"{_run}/watchdog", "1 fenced another-boot\n");
        Assert.False(Keeper().IsLeftArmed);
    }

    [Fact]
    public void Device_ThatRoundsItsTimeUpTooFar_IsNamed() =>
        Assert.Contains("takes 60 ms", Keeper().Follow(WatchdogDuty.Feed, 55));

    private WatchdogKeeper Keeper() => new(_loop, new Watchdog(50, () =>
    {
        _calls.Add("open");
        return new ArmedWatchdog(60, () => _calls.Add("feed"), () => _calls.Add("disarm"));
    }), _run, static _ => { });
}
