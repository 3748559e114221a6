using Buoy.Linux;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Network.Tests;

/// <summary>A standby asks its neighbours whether the segment is there, in the family that it knows them by.</summary>
public sealed class NeighbourProbeTests
{
    [Theory]
    [InlineData("10.9.0.1")]
    [InlineData("fd09::1")]
    public void Neighbour_AnswersEachQuestion(string address) => Segment.Run(() =>
    {
        using var neighbour = new SegmentHost(1);
        using var standby = new SegmentHost(2);
        var station = MacAddress.From(neighbour.Do(Link).Mac);
        standby.Do(() =>
        {
            NetNamespace.Ip($"neigh replace {address} lladdr {station} dev eth0 nud stale");
            using var loop = new EventLoop();
            int heard = 0;
            using var stack = new NetworkStack();
            using var probe = new NeighbourProbe(loop, stack, s => s != station, (_, _) => heard++);

            // More than a station says by itself when its link comes up.
            const int Answers = 20;
            for (int turn = 0; heard < Answers; turn++)
            {
                Assert.True(turn < 10 * Answers, $"it answered {heard} times");
                probe.Ask(Link());
                loop.RunOnce(100);
            }
        });
    });

    [Theory]
    [InlineData("10.9.0.1")]
    [InlineData("fd09::1")]
    public void Gateway_ThatThisNodeNeverTalkedTo_IsAsked(string address) => Segment.Run(() =>
    {
        using var neighbour = new SegmentHost(1);
        using var standby = new SegmentHost(2);
        standby.Do(() =>
        {
            NetNamespace.Ip($"route add default via {address}");
            using var loop = new EventLoop();
            using var stack = new NetworkStack();
            bool responded = false;
            using var probe = new NeighbourProbe(loop, stack, static _ => false, (_, _) => responded = true);
            for (int turn = 0; !responded; turn++)
            {
                Assert.True(turn < 600, "it does not respond");
                probe.Ask(Link());
                loop.RunOnce(100);
            }
        });
    });

    private static LinkInfo Link()
    {
        using var stack = new NetworkStack();
        return stack.Link("eth0")!;
    }
}
