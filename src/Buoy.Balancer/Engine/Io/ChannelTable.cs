using System.Runtime.CompilerServices;
using Buoy.Http;
using Buoy.Tls;

namespace Buoy.Balancer.Engine;

/// <summary>The channels of a shard's links. Few links have one: a flag says so.</summary>
internal sealed unsafe class ChannelTable
{
    /// <summary>A store into an array of references would check the type.</summary>
    private struct Slot
    {
        public IChannel? Channel;
        public IUnderlyingSocket? Socket;
    }

    /// <summary>By link of clients, of servers that may be kept, and of others.</summary>
    private Slot[] _clients = [], _servers = [], _plain = [];

    /// <summary>The link's channel. It has one.</summary>
    public IChannel this[Link* link] => TableOf(link)[link->Index].Channel!;

    /// <summary>The channel of a link flagged as a stream. The flag saves the cost of a checked cast.</summary>
    public IMessageChannel StreamOf(Link* link) => Unsafe.As<IMessageChannel>(this[link]);

    /// <summary>Client and server part: a reset of either stream is passed on with its reason.</summary>
    public void PassReset(Link* client, Link* server)
    {
        StreamOf(client).TakeReasonOf(StreamOf(server));
        StreamOf(server).TakeReasonOf(StreamOf(client));
    }

    /// <summary>What tells the end of the body that a link sends.</summary>
    public Framing FramingOf(Link* link) => link->Has(LinkFlags.Stream) ? StreamOf(link).Framing : Framing.Fields;

    /// <summary>What is known of a link's TLS; null = its bytes are clear, or there is no link.</summary>
    public TlsConnection? TlsOf(Link* link)
    {
        if (link != null && link->Has(LinkFlags.Channeled) && this[link].Tls is { IsClosed: false } tls)
        {
            return tls;
        }

        return null;
    }

    public void Add(Link* link, IChannel channel)
    {
        SlotOf(link).Channel = channel;
        link->Flags |= LinkFlags.Channeled;
    }

    /// <summary>It stays for the next link in this place, so that a new connection allocates none.</summary>
    public ref IUnderlyingSocket? SocketOf(Link* link) => ref SlotOf(link).Socket;

    private ref Slot SlotOf(Link* link)
    {
        ref var table = ref TableOf(link);
        if (table.Length <= link->Index)
        {
            Array.Resize(ref table, Math.Max(link->Index + 1, 2 * table.Length));
        }

        return ref table[link->Index];
    }

    /// <summary>The link is closed.</summary>
    public void Close(Link* link)
    {
        ref var channel = ref TableOf(link)[link->Index].Channel;
        channel!.Close();
        channel = null;
        link->Flags &= ~LinkFlags.Channeled;
    }

    private ref Slot[] TableOf(Link* link) =>
        ref link->Kind == LinkKind.Client ? ref _clients : ref link->Has(LinkFlags.Plain) ? ref _plain : ref _servers;
}
