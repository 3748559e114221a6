using System.Net;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Agents.Tests;

public sealed class ProbeLinkTests
{
    /// <summary>A process accepts clients after the Sync.</summary>
    [Fact]
    public void NewProcess_GetsTheProbesBeforeItsFirstClient_AndThenEachChange()
    {
        using var loop = new EventLoop();
        ProbeFlows probes = new([IPEndPoint.Parse("[2001:db8::20]:443")], [IPAddress.Parse("2001:db8::11")]);
        var context = new BalancerContext { Probes = probes };
        using var links = new BalancerLinks(loop, context, "lb");
        List<string> seen = [];
        using var process = new FrameLink(loop, links.Open(isReload: true), OnFrame);
        process.Send(new Frame(FrameKind.Hello));
        loop.Schedule(30_000, loop.Stop);
        loop.Run();
        Assert.Equal(["[2001:db8::20]:443", "sync", ""], seen);

        void OnFrame(Frame frame)
        {
            if (frame.Kind == FrameKind.Probes)
            {
                seen.Add(string.Concat(ProbeFlows.Read(frame).Targets));
            }
            else if (frame.Kind == FrameKind.Sync)
            {
                seen.Add("sync");
                context.ShareProbes();
                context.Probes = ProbeFlows.None;
                context.ShareProbes();
            }

            if (seen.Count == 3)
            {
                loop.Stop();
            }
        }
    }
}
