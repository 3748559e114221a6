namespace Buoy.Splice;

/// <summary>The balancer's time-outs and TCP's keepalive, for a connection without sockets. Pure.</summary>
internal static class Timeouts
{
    /// <summary>Senders do not fill a smaller window.</summary>
    private const uint ClosedWindow = 2048;

    /// <summary>Whose time is up after so long without progress; null: nobody's.</summary>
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

    /// <summary>A peer's time-out runs only while it is to take something, or to speak.</summary>
    private static long Allowed(in SplicePeerSettings settings, in Side peer, in Side other, bool holds, bool isHeld)
    {
        uint ms = holds ? settings.TimeoutMs
            : isHeld || peer.Has(SideFlags.SaidEnd) ? 0
            : other.Has(SideFlags.SaidEnd) && settings.FinTimeoutMs > 0 ? settings.FinTimeoutMs : settings.TimeoutMs;
        return ms == 0 ? long.MaxValue : ms;
    }

    /// <summary>Whether the peer keeps the other one from sending.</summary>
    public static bool Holds(in Side peer, in Side other) => (peer.Flags & other.Flags & SideFlags.Placed) != 0
        && (!peer.HasAllOf(other)
            || (!other.Has(SideFlags.SaidEnd) && peer.Window << peer.WindowScale < ClosedWindow));
}

/// <summary>TCP's keepalive towards one peer (RFC 9293, 3.8.4). Pure.</summary>
internal struct KeepAlive
{
    private uint _packets;
    private int _probes;
    private long _lastReceived;

    /// <summary>The peer has missed all its probes.</summary>
    public bool IsDead { get; private set; }

    /// <summary>Whether a probe is due.</summary>
    /// <param name="packets">How many the peer has sent.</param>
    /// <param name="since">Since when this node would have seen them.</param>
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
