using Buoy.Balancer.Engine.Io;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Engine.Extensions;

/// <summary>
/// A timer, and perhaps a connection, that belongs to no client's stream. It does not keep a stopping process alive.
/// Everything happens on its shard's thread.
/// </summary>
internal abstract unsafe class SideLink(ShardServices shard)
{
    public ShardServices Shard => shard;

    /// <summary>The received bytes. Reading pauses at <see cref="InputLimit"/>, until the link is next run.</summary>
    public ByteQueue Input { get; } = new(shard.Spare);

    /// <summary>The bytes to send when the link is next run, once it is connected.</summary>
    public ByteQueue Output { get; } = new(shard.Spare);

    public int InputLimit { get; init; } = 65536;

    public int Unsent => Output.Length + (Link == null ? 0 : Link->OutLength);

    public int Descriptor => Link == null ? -1 : Link->Fd;

    public bool WasConnected { get; set; }

    /// <summary>
    /// Whether the socket is a datagram socket. The queues are then unused, and the owner reads and sends by itself.
    /// </summary>
    public bool HasDatagrams { get; set; }

    /// <summary>The connection failed, or the peer has closed it. The owner is to call <see cref="Close"/>.</summary>
    public bool HasEnded { get; set; }

    /// <summary>When the peer closes its direction, the owner can still send.</summary>
    public bool AllowsHalfClose { get; init; }

    /// <summary>
    /// Whether the peer is an HTTP server, so that the connection is closed as <see cref="ServerClose"/> decides.
    /// </summary>
    public bool SpeaksHttp { get; init; }

    /// <summary>The peer has closed its direction, and nothing more arrives.</summary>
    public bool IsHalfClosed { get; set; }

    /// <summary>Makes the channel, for TLS, once the socket is connected.</summary>
    public Func<IUnderlyingSocket, IChannel?>? Secure { get; set; }

    /// <summary>The engine's link behind this object. It is null before the first use and after the close.</summary>
    public Link* Link { get; set; }

    /// <summary>The time that <see cref="WakeAt"/> was last given, until it has come.</summary>
    public long Due { get; set; } = long.MaxValue;

    /// <summary>
    /// Called when something may have changed: received bytes, send space, the connection's state or the time.
    /// </summary>
    public abstract void OnTurn();

    /// <summary>
    /// Called after <see cref="OnTurn"/> has thrown and the link was closed, so that anything waiting for the link can
    /// fail instead of timing out.
    /// </summary>
    public virtual void OnFault()
    {
    }

    public void WakeSoon() => shard.RunQueue.Add(shard.LinkOf(this));

    public void WakeAt(long due)
    {
        var link = shard.LinkOf(this);
        Due = due;
        shard.Wheel.FileNoLaterThan(link, due);
    }

    public void Close() => shard.Close(this);
}
