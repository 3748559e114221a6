using System.Net;
using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Replication;
using Buoy.Balancer.Health;
using Buoy.Balancer.Loading;

namespace Buoy.Balancer.Tests.Control;

/// <summary>What a process takes over from the previous one's checks. No control thread runs, and so no check.
/// </summary>
public sealed class FailedServerTests : IDisposable
{
    private const string A = "server a 127.0.0.1:80\n", B = "server b 127.0.0.2:80\n", C = "server c 127.0.0.3:80\n";

    private readonly Scratch _scratch = new();

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData("a", A + B, "a")]
    [InlineData("a", "server renamed 127.0.0.1:80\n" + B, "renamed")]
    [InlineData("a", "server a 127.0.0.1:81\n" + B, "")]
    [InlineData("a", "server a 127.0.0.9:80\n" + B, "")]
    [InlineData("a", "server a 127.0.0.1:80 no-check\n" + B, "")]
    [InlineData("a", "server a 127.0.0.1:80 init-state up\n" + B, "")]
    [InlineData("a", "default-server init-state fully-up\n" + A + B, "")]
    [InlineData("a", A, "")]
    [InlineData("a", A + "server b 127.0.0.2:80 backup\n", "a")]
    [InlineData("a", A + B + "backend other\nserver t 127.0.0.1:81 track web/a\n", "a t")]
    [InlineData("a b", A + B + C, "")]
    public void Server_ThatWasDown_BeginsDown(string failed, string lines, string expected)
    {
        using var next = Successor(failed, CheckStatus.L4Timeout, lines);
        var down = next.Plane.Servers.Where(server => next.State.Servers[server.Config.Index].Eligible == 0);
        Assert.Equal(expected, string.Join(' ', down.Select(static server => server.Config.Name)));
    }

    [Theory]
    [InlineData(CheckStatus.L4Timeout, OperationalState.Stopped)]
    [InlineData(CheckStatus.L7OkConditional, OperationalState.Stopping)]
    public void Server_ThatWasRepaired_IsBackAfterOneCheck(CheckStatus failure, OperationalState state)
    {
        using var next = Successor("a", failure, "default-server rise 5\n" + A + B);
        var server = next.Plane.Servers.First();
        Assert.Equal(state, server.Health.State);
        Check(next, server, CheckStatus.L4Ok);
        Assert.True(server.Counts);
    }

    [Fact]
    public void Server_ThatHasPassedAlready_StaysUp()
    {
        using var previous = Failing("a", CheckStatus.L4Timeout);
        using var next = Load(A + B);
        Check(next, next.Plane.Servers.First(), CheckStatus.L4Ok);
        HandOver(previous, next);
        Assert.True(next.Plane.Servers.First().Counts);
    }

    [Fact]
    public async Task Slot_ThatGetsTheAddressLater_GoesDownThen()
    {
        using var previous = Failing("a", CheckStatus.L4Timeout);
        using var next = Load("server slot absent.invalid:80 init-addr none addr 127.0.0.1\n" + B);
        var inherited = HandOver(previous, next);
        next.Plane.Operations.Resolved += inherited.OnResolved;
        var slot = next.Plane.Servers.First();
        next.Plane.Operations.GainAddress(slot, IPAddress.Parse("127.0.0.1"), "DNS", 0);
        Assert.True(slot.Counts);

        // The posted look runs when the thread starts, before any check can end. The test must not go on in that
        // thread, because Dispose waits for its end.
        var state = new TaskCompletionSource<OperationalState>(TaskCreationOptions.RunContinuationsAsynchronously);
        next.Plane.Post(() => state.SetResult(slot.Health.State));
        next.Start();
        Assert.Equal(OperationalState.Stopped, await state.Task);
    }

    private static void Check(ControlRig rig, ServerRuntime server, CheckStatus status)
    {
        server.WasChecked = true;
        rig.Plane.Operations.OnCheck(server, status, 0, "", 0, 0);
    }

    private static FailedServers HandOver(ControlRig previous, ControlRig next)
    {
        var inherited = new FailedServers(next.Plane);
        inherited.Take(new FailedServers(previous.Plane).Describe());
        inherited.ApplyToAll();
        return inherited;
    }

    private ControlRig Successor(string failed, CheckStatus failure, string lines)
    {
        using var previous = Failing(failed, failure);
        var next = Load(lines);
        HandOver(previous, next);
        return next;
    }

    private ControlRig Failing(string names, CheckStatus failure)
    {
        var rig = Load(A + B);
        foreach (var server in rig.Plane.Servers.Where(server => names.Contains(server.Config.Name)))
        {
            Check(rig, server, failure);
        }

        return rig;
    }

    private ControlRig Load(string lines)
    {
        File.WriteAllText(_scratch["cfg"], $"listen web\nbind 127.0.0.1:1\ndefault-server check\n{lines}");
        var rig = new ControlRig(ConfigurationLoader.Load([_scratch["cfg"]]).Config!);
        rig.Plane.Operations.Begin(0);
        return rig;
    }
}
