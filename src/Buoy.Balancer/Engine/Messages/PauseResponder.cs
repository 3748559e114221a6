using System.Text;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Replication;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>Responds to the requests for a paused site. That comes before all rules, so it needs none.</summary>
internal sealed unsafe class PauseResponder(
    ShardContext shard, Workspace work, SessionAccounting accounts, LocalPages pages, Replies replies,
    Wire wire)
{
    /// <summary>What clients are told if the pause has no end.</summary>
    private const int RetrySeconds = 300;

    /// <summary>Returns null if the request in the scratch buffer goes on.</summary>
    public SitePause? Find(Stream* c, PausedSites paused)
    {
        var head = work.Head;
        var uri = new ReadOnlySpan<byte>(work.Scratch + head.Target, head.TargetLength);
        var target = new TargetParts(uri);
        var pause = paused.Find(work.HostOf(target), shard.Gate.Now);
        if (pause is null || PausedSites.IsAcmeChallenge(target.PathAndQuery))
        {
            return null;
        }

        // These two are about the balancer. Who asks for them would take the pause for its failure.
        bool isMonitor = shard.Config.Proxies[c->Frontend].Rules?.MonitorUri is { } monitor
            && target.OriginForm.SequenceEqual(monitor);
        bool isStatistics = pages.IsPage(c->Frontend, new(work.Scratch + head.Method, head.MethodLength), uri);
        return isMonitor || isStatistics ? null : pause;
    }

    public Outcome Respond(Stream* c, int have, SitePause pause)
    {
        int headLength = work.Head.Length;
        int body = work.ReadBody(ref c->RequestBody, headLength, have, out _, out _);
        if (body < 0)
        {
            return new Outcome(Next.BadRequest, status: 400);
        }

        int used = headLength + body;
        if (used < have)
        {
            wire.KeepBeyond(&c->Client, work.Scratch + used, have - used);
        }

        c->Client.Mode = c->RequestBody.Done ? InMode.Done : InMode.Body;
        c->NoteEnd('L', 'R');
        c->FrontendCounters[(int)Counter.Intercepted]++;
        accounts.Traffic?.OnPaused(c);
        return replies.SendPage(c, 503, new ErrorPage(HeadOf(pause), pause.Page, Closes: false));
    }

    private byte[] HeadOf(SitePause pause)
    {
        long seconds = Math.Max(1, (pause.Until - shard.Gate.Now) ?? RetrySeconds);
        return Encoding.ASCII.GetBytes($"HTTP/1.1 503 Service Unavailable\r\ncontent-length: {pause.Page.Length}\r\n"
            + $"content-type: text/html; charset=utf-8\r\ncache-control: no-store\r\nretry-after: {seconds}\r\n");
    }
}
