using System.Net;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Extensions;

/// <summary>Reads and writes for a shard's side links, and calls their owners' <see cref="SideLink.OnTurn"/>.</summary>
internal sealed unsafe class SideLinks(
    ShardContext context, RuleStreams streams, TimerWheel wheel, RunQueue runQueue, Workspace work, Wire wire,
    ServerChooser chooser, ServerQueue queue)
    : ShardServices(context, streams, wheel, runQueue, chooser, queue)
{
    private readonly Dictionary<int, SideLink> _owners = [];

    public override Link* LinkOf(SideLink owner)
    {
        if (owner.Link == null)
        {
            owner.Link = wire.TakeServer(-1, -1, kept: true);
            owner.Link->Flags = LinkFlags.Side;
            _owners[owner.Link->Index] = owner;
        }

        return owner.Link;
    }

    public override void Connect(SideLink owner, IPAddress? address, int port, string? path)
    {
        var link = LinkOf(owner);
        SocketAddressBytes target = default;
        uint size = address is null ? 0 : Sockets.Write(address, port, &target);
        int fd = socket(path is null ? *(ushort*)&target : AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        link->Fd = fd;
        Context.NoteDescriptor(fd);
        if (fd >= 0)
        {
            int result = path is null ? connect(fd, &target, size) : Sockets.ConnectUnix(fd, path);
            bool isConnecting = result == 0 || Context.Errno == EINPROGRESS;
            if (isConnecting && wire.Watch(link))
            {
                return;
            }

            _ = close(fd);
        }

        link->Fd = -1;
        owner.HasEnded = true;
        owner.WakeSoon();
    }

    public override bool WatchDatagrams(SideLink owner, int fd)
    {
        LinkOf(owner)->Fd = fd;
        owner.HasDatagrams = true;
        Context.NoteDescriptor(fd);
        return wire.WatchReadable(owner.Link) == 0;
    }

    public override void Unwatch(SideLink owner) => wire.Unwatch(owner.Link);

    public override void Close(SideLink owner)
    {
        // A shard that is stopping frees its links in any order.
        if (owner.Link != null && owner.Link->Kind != LinkKind.Free)
        {
            if (owner.HasDatagrams)
            {
                Unwatch(owner);
            }

            _ = _owners.Remove(owner.Link->Index);
            owner.Link->Set(LinkFlags.Side, !owner.SpeaksHttp);
            wire.Close(owner.Link);
            owner.Link = null;
        }

        owner.Output.Clear();
        owner.HasEnded = true;
        owner.Due = long.MaxValue;
    }

    /// <summary>Runs a side link for an event, a timer or its entry in the run queue.</summary>
    /// <param name="failed">Whether output that was queued in the outbox could not be sent.</param>
    public void Serve(Link* link, bool failed)
    {
        var owner = _owners[link->Index];
        if (link->Fd >= 0 && !owner.HasEnded && !owner.HasDatagrams && (owner.WasConnected || Open(owner, link)))
        {
            Read(owner, link);
            owner.HasEnded |= failed || !Write(owner, link);
        }

        if (owner.Due <= Now)
        {
            owner.Due = long.MaxValue;
        }
        else if (owner.Due != long.MaxValue)
        {
            Wheel.FileNoLaterThan(link, owner.Due);
        }

        owner.OnTurn();
    }

    public void Abandon(Link* link)
    {
        var owner = _owners[link->Index];
        Close(owner);
        owner.OnFault();
    }

    private bool Open(SideLink owner, Link* link)
    {
        owner.HasEnded = link->Has(LinkFlags.Error);
        if (owner.HasEnded || !link->Has(LinkFlags.WriteReady))
        {
            return false;
        }

        if (!link->Has(LinkFlags.Channeled) && owner.Secure?.Invoke(wire.SocketOf(link)) is { } channel)
        {
            wire.Carry(link, channel);
        }

        nint result = link->Has(LinkFlags.Channeled) ? wire.Open(link) : 0;
        owner.HasEnded = result is not (0 or -EAGAIN);
        link->Flags |= LinkFlags.ReadReady;
        owner.WasConnected = result == 0;
        return owner.WasConnected;
    }

    private void Read(SideLink owner, Link* link)
    {
        while (link->Has(LinkFlags.ReadReady) && !owner.HasEnded && !owner.IsHalfClosed
            && owner.Input.Length < owner.InputLimit)
        {
            nint read = wire.Read(link, work.Scratch, work.ScratchSize);
            owner.Input.Append(new(work.Scratch, (int)Math.Max(0, read)));
            owner.IsHalfClosed = read == 0 && owner.AllowsHalfClose;
            owner.HasEnded = !owner.IsHalfClosed && read is <= 0 and not (-EAGAIN or -EINTR);
        }
    }

    private bool Write(SideLink owner, Link* link)
    {
        fixed (byte* p = owner.Output.Bytes)
        {
            bool lives = wire.Flush(link) != SendResult.Gone && wire.Send(link, p, owner.Output.Length);
            owner.Output.Clear();
            return lives;
        }
    }
}
