using System.Net;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Agents.Tests;

public sealed class ReplacedLinkTests
{
    /// <summary>A process of 0.9.0 sends no last frame, but a regular one may still be on its way.</summary>
    [Theory]
    [InlineData(FrameKind.LastTraffic, true)]
    [InlineData(FrameKind.Traffic, false)]
    public void ReplacedProcess_LeavesItsClientsToItsSuccessor(FrameKind last, bool isComplete)
    {
        using var loop = new EventLoop();
        var context = new BalancerContext();
        using var links = new BalancerLinks(loop, context, "lb");
        using var first = new FrameLink(loop, links.Open(isReload: false), static _ => { });
        links.EndLaunch(isCurrent: true);
        var replaced = context.Processes["lb"];
        first.Send(new Frame(FrameKind.Counts));
        first.Send(Accepted(FrameKind.Traffic, 2));
        RunUntil(() => replaced.Counts.Count > 0);

        using var second = new FrameLink(loop, links.Open(isReload: true), static _ => { });
        links.EndLaunch(isCurrent: true);
        first.Send(Accepted(last, 3));
        RunUntil(() => context.Processes["lb"].Counts.Count > 0);
        Assert.Equal([2, 3], context.Processes["lb"].Counts.Select(static c => c.Accepted));
        Assert.Equal(isComplete, replaced.HasHandedOverCounts);

        void RunUntil(Func<bool> isDone)
        {
            long end = EventLoop.Now + 10_000;
            while (!isDone() && EventLoop.Now < end)
            {
                loop.RunOnce(100);
            }
        }
    }

    private static Frame Accepted(FrameKind kind, int clients) =>
        new(kind, Body: new TrafficFrame([], [new(new(IPAddress.Loopback, 80), clients, 0, 0, 0, 0, 1)], []).Write());
}
