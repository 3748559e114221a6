namespace Buoy.Membership.Links;

/// <summary>link_mode: which of the links that are up carry a datagram.</summary>
public enum LinkMode
{
    /// <summary>The link with the highest priority. Among equals, the lowest link number wins.</summary>
    Passive,

    /// <summary>All links. The receiver drops the duplicates.</summary>
    Active,

    /// <summary>Each datagram uses the next link in turn.</summary>
    RoundRobin,
}

/// <summary>The settings of a link that the monitor uses. Times are in ms.</summary>
/// <param name="IsSpare">
/// True for the spare link, which has the highest number and is used only if no other link to the peer is up.
/// </param>
public sealed record LinkParameters(
    int Priority, int PingInterval, int PingTimeout, int PongCount, int PingPrecision, bool IsSpare = false);

/// <summary>What the host must do after a step of the monitor, in the order listed.</summary>
public closed record LinkEffect;

/// <summary>Send a ping over a link.</summary>
/// <param name="Size">
/// The size of the IP packet for an MTU probe, which is sent without fragmentation, or 0 for an ordinary ping.
/// </param>
public sealed record SendPing(int Link, uint NodeId, ulong Number, int Size) : LinkEffect;

/// <summary>A link to a peer came up or went down.</summary>
public sealed record LinkChanged(int Link, uint NodeId, bool Up, string Reason) : LinkEffect;

/// <summary>A path's MTU, in bytes of an IP packet, has changed.</summary>
public sealed record MtuChanged(int Link, uint NodeId, int Mtu) : LinkEffect;
