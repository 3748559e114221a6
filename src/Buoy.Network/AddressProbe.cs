using System.Net;

namespace Buoy.Network;

/// <summary>The result of an ARP probe.</summary>
public enum ProbeVerdict
{
    /// <summary>The probe is still running.</summary>
    Pending,

    /// <summary>No host has responded.</summary>
    Free,

    /// <summary>Another host has responded for the address.</summary>
    Taken,

    /// <summary>A probe could not be sent, so the result is unknown.</summary>
    Failed,
}

/// <summary>
/// Probes whether another host on the segment uses an IPv4 address (RFC 5227 section 2.1.1, with the shorter times that
/// a takeover needs). It sends three probes 40 ms apart, and the address is free 80 ms after the last. It is pure: the
/// caller sends a probe when <see cref="OnTime"/> returns true, and passes in the ARP packets that it receives.
/// </summary>
/// <remarks>
/// <code>
/// Pending --probe n of 3 sent--> Pending --80 ms of silence after the last--> Free
///    \------- ARP with sender = address from another MAC --------------------> Taken
/// </code>
/// Another host's probe (sender 0.0.0.0) for the same address is not a response. It is reported in
/// <see cref="RivalMac"/>, and the caller, which knows the cluster's members, decides who wins.
/// </remarks>
public sealed class AddressProbe(
    IPAddress address, byte[] ownMac, long now, int probes = 3, int intervalMs = 40, int waitMs = 80)
{
    private int _sent;
    private long _next = now;

    /// <summary>The address being probed.</summary>
    public IPAddress Address { get; } = address;

    public ProbeVerdict Verdict { get; private set; }

    /// <summary>The MAC address of the host that responded, or null if none did.</summary>
    public byte[]? OwnerMac { get; private set; }

    /// <summary>The MAC address of another host that is probing for the same address, or null.</summary>
    public byte[]? RivalMac { get; private set; }

    /// <summary>The time at which <see cref="OnTime"/> must be called next, in the clock of <c>now</c>.</summary>
    public long NextAt => _next;

    /// <summary>The probe to send.</summary>
    public ArpPacket Packet => ArpPacket.Probe(ownMac, Address);

    /// <summary>
    /// Returns true if a probe must be sent now. After the last wait, it sets the verdict to
    /// <see cref="ProbeVerdict.Free"/>.
    /// </summary>
    public bool OnTime(long now)
    {
        if (Verdict != ProbeVerdict.Pending || now < _next)
        {
            return false;
        }

        if (_sent == probes)
        {
            Verdict = ProbeVerdict.Free;
            return false;
        }

        // Count from the actual sending, not from the planned time, so that a late host does not send its probes in a
        // burst.
        _sent++;
        _next = now + (_sent == probes ? waitMs : intervalMs);
        return true;
    }

    /// <summary>Call this if a probe could not be sent, for example because the link is down.</summary>
    public void OnSendFailed()
    {
        if (Verdict == ProbeVerdict.Pending)
        {
            Verdict = ProbeVerdict.Failed;
        }
    }

    /// <summary>Handles an ARP packet received on the segment.</summary>
    public void OnPacket(ArpPacket packet)
    {
        if (Verdict != ProbeVerdict.Pending || packet.SenderMac.AsSpan().SequenceEqual(ownMac))
        {
            return;
        }

        if (packet.SenderAddress.Equals(Address))
        {
            OwnerMac = packet.SenderMac;
            Verdict = ProbeVerdict.Taken;
        }
        else if (!packet.IsReply && packet.SenderAddress.Equals(IPAddress.Any) && packet.TargetAddress.Equals(Address))
        {
            RivalMac = packet.SenderMac;
        }
    }
}
