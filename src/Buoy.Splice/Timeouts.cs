namespace Buoy.Splice;

/// <summary>The balancer's time-outs and TCP's keepalive, for a connection without sockets. Pure.</summary>
internal static class Timeouts
{
    /// <summary>Senders do not fill a smaller window.</summary>
    private const uint ClosedWindow = 2048;

    /// <summary>Whose time is up after so long without progress; null: nobody's.</summary>
    public static SpliceCause? Of(in SpliceTerms terms, in KernelConnection k, long quietMs)
    {
        bool toClient = Holds(k.Client, k.Server), toServer = Holds(k.Server, k.Client);
        long client = Allowed(terms.Client, k.Client, k.Server, toClient, toServer);
        long server = Allowed(terms.Server, k.Server, k.Client, toServer, toClient);
        return quietMs < Math.Min(client, server) ? null
            : server < client ? SpliceCause.ServerIdle : SpliceCause.ClientIdle;
    }

    /// <summary>A peer's time-out runs only while it is to take something, or to speak.</summary>
    private static long Allowed(in PeerTerms terms, in Side peer, in Side other, bool holds, bool isHeld)
    {
        uint ms = holds ? terms.TimeoutMs
            : isHeld || peer.Has(SideFlags.SaidEnd) ? 0
            : other.Has(SideFlags.SaidEnd) && terms.FinTimeoutMs > 0 ? terms.FinTimeoutMs : terms.TimeoutMs;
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
    private long _heard;

    /// <summary>The peer has missed all its probes.</summary>
    public bool IsDead { get; private set; }

    /// <summary>Whether a probe is due.</summary>
    /// <param name="packets">How many the peer has sent.</param>
    /// <param name="since">Since when this node would have seen them.</param>
    public bool Probes(in PeerTerms terms, uint packets, long since, long now)
    {
        if (packets != _packets || _heard < since)
        {
            (_packets, _probes, _heard) = (packets, 0, now);
        }

        if (terms.KeepIdle == 0 || now - _heard < (terms.KeepIdle + ((long)_probes * terms.KeepInterval)) * 1000)
        {
            return false;
        }

        IsDead = _probes++ >= terms.KeepCount;
        return !IsDead;
    }
}
