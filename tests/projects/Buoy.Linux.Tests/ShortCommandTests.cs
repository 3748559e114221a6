using System.Diagnostics;
using Buoy.Linux.Processes;

namespace Buoy.Linux.Tests;

public sealed class ShortCommandTests
{
    [Fact]
    public void Command_GetsItsInput_AndGivesStatusAndBothStreams() =>
        Assert.Equal(new CommandResult(3, "in", "err\n"), ShortCommand.Run(Sh("cat; echo err >&2; exit 3"), "in"));

    [Fact]
    public void Input_ThatIsNeverRead_IsNoError() =>
        Assert.Equal(0, ShortCommand.Run(["true"], new string('x', 1 << 20)).Status);

    [Fact]
    public void Command_AfterItsTime_IsKilled_AndItsOutputIsKept()
    {
        var result = ShortCommand.Run(Sh("echo $$; exec sleep 60"), new string('x', 1 << 20), timeoutMs: 2000);
        Assert.Equal((true, 124), (result.HasTimedOut, result.Status));
        Assert.Contains("not finished after 2000 ms", result.Errors);
        Assert.True(SpinWait.SpinUntil(() => !Directory.Exists($"/proc/{result.Output.Trim()}"), 10_000));
    }

    [Fact]
    public void Output_BeyondTheLimit_IsDropped_AndTheCommandEnds()
    {
        var start = new ProcessStartInfo("seq", "100000");
        var result = ShortCommand.Run(start, TimeSpan.FromMinutes(1), "", maxOutput: 4);
        Assert.Equal(new CommandResult(0, "1\n2\n", ""), result);
    }

    private static string[] Sh(string script) => ["sh", "-c", script];
}
