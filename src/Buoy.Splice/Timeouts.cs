namespace Buoy.Splice;

/// <summary>
/// Applies the balancer's timeouts to a connection without sockets. The methods have no side effects.
/// </summary>
internal static class Timeouts
{
    /// <summary>A window below this size counts as closed, because senders do not fill it.</summary>
    private const uint ClosedWindow = 2048;

    /// <summary>
    /// Returns whose timeout has expired after <paramref name="quietMs"/> without progress, or null if neither has.
    /// </summary>
    public static SpliceCause? Of(in SpliceSettings settings, in KernelConnection k, long quietMs)
    {
        bool toClient = Holds(k.Client, k.Server), toServer = Holds(k.Server, k.Client);
        long client = Allowed(settings.Client, k.Client, k.Server, toClient, toServer);
        long server = Allowed(settings.Server, k.Server, k.Client, toServer, toClient);
        if (quietMs < Math.Min(client, server))
        {
            return null;
        }

        if (server < client)
        {
            return SpliceCause.ServerIdle;
        }

        return SpliceCause.ClientIdle;
    }

    /// <summary>Returns a peer's timeout. It runs only while the peer is expected to receive or to send data.</summary>
    private static long Allowed(in SplicePeerSettings settings, in Side peer, in Side other, bool holds, bool isHeld)
    {
        uint ms;
        if (holds)
        {
            ms = settings.TimeoutMs;
        }
        else if (isHeld || peer.Has(SideFlags.SaidEnd))
        {
            ms = 0;
        }
        else if (other.Has(SideFlags.SaidEnd) && settings.FinTimeoutMs > 0)
        {
            ms = settings.FinTimeoutMs;
        }
        else
        {
            ms = settings.TimeoutMs;
        }

        return ms == 0 ? long.MaxValue : ms;
    }

    /// <summary>Whether the peer keeps the other one from sending.</summary>
    public static bool Holds(in Side peer, in Side other) => (peer.Flags & other.Flags & SideFlags.Placed) != 0
        && (!peer.HasAllOf(other)
            || (!other.Has(SideFlags.SaidEnd) && peer.Window << peer.WindowScale < ClosedWindow));
}

/// <summary>The state of TCP's keepalive towards one peer (RFC 9293, 3.8.4). It does no I/O.</summary>
internal struct KeepAlive
{
    private uint _packets;
    private int _probes;
    private long _lastReceived;

    /// <summary>The peer has missed all its probes.</summary>
    public bool IsDead { get; private set; }

    /// <summary>Whether a probe is due.</summary>
    /// <param name="packets">The number of packets that the peer has sent.</param>
    /// <param name="since">The time since which this node would have seen the peer's packets.</param>
    public bool Probes(in SplicePeerSettings settings, uint packets, long since, long now)
    {
        if (packets != _packets || _lastReceived < since)
        {
            _packets = packets;
            _probes = 0;
            _lastReceived = now;
        }

        if (settings.KeepIdle == 0
            || now - _lastReceived < (settings.KeepIdle + ((long)_probes * settings.KeepInterval)) * 1000)
        {
            return false;
        }

        IsDead = _probes++ >= settings.KeepCount;
        return !IsDead;
    }
}
