using System.Runtime.CompilerServices;
using Buoy.Http;
using Buoy.Tls;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// The channels of a shard's links. Only the few links flagged <see cref="LinkFlags.Channeled"/> have one.
/// </summary>
internal sealed unsafe class ChannelTable
{
    /// <summary>A struct, because storing into an array of references would cost a type check.</summary>
    private struct Slot
    {
        public IChannel? Channel;
        public IUnderlyingSocket? Socket;
    }

    /// <summary>
    /// The slots by link index: for clients, for reusable server connections, and for the other server connections.
    /// </summary>
    private Slot[] _clients = [], _servers = [], _plain = [];

    /// <summary>The channel of a link, which must have one.</summary>
    public IChannel this[Link* link] => TableOf(link)[link->Index].Channel!;

    /// <summary>The channel of a link flagged as a stream. The flag saves the cost of a checked cast.</summary>
    public IMessageChannel StreamOf(Link* link) => Unsafe.As<IMessageChannel>(this[link]);

    /// <summary>
    /// Called when a client stream and a server stream separate, so that a reset of either is forwarded with its
    /// reason.
    /// </summary>
    public void PassReset(Link* client, Link* server)
    {
        StreamOf(client).TakeReasonOf(StreamOf(server));
        StreamOf(server).TakeReasonOf(StreamOf(client));
    }

    /// <summary>Returns how the end of the body that a link sends is determined.</summary>
    public Framing FramingOf(Link* link) => link->Has(LinkFlags.Stream) ? StreamOf(link).Framing : Framing.Fields;

    /// <summary>Returns a link's TLS connection, or null if it is plaintext or there is no link.</summary>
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

    /// <summary>
    /// The socket wrapper stays for the next link with this index, so that a new connection allocates none.
    /// </summary>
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

    /// <summary>Closes and removes the channel of a link that is being closed.</summary>
    public void Close(Link* link)
    {
        ref var channel = ref TableOf(link)[link->Index].Channel;
        channel!.Close();
        channel = null;
        link->Flags &= ~LinkFlags.Channeled;
    }

    private ref Slot[] TableOf(Link* link)
    {
        if (link->Kind == LinkKind.Client)
        {
            return ref _clients;
        }

        return ref link->Has(LinkFlags.Plain) ? ref _plain : ref _servers;
    }
}
