using System.Net;
using System.Net.Sockets;

namespace Buoy.Network.GuardHost;

/// <summary>The I/O of a <see cref="NodeHealth.SegmentWatch"/>: a <see cref="NeighbourProbe"/>, or the simulator's.
/// </summary>
internal interface ISegmentProbe : IDisposable
{
    IReadOnlyList<IPAddress> Gateways { get; }

    /// <inheritdoc cref="NeighbourProbe.Neighbours"/>
    IReadOnlyList<IPAddress> Neighbours { get; }

    /// <inheritdoc cref="NeighbourProbe.HasAddress"/>
    bool HasAddress { get; }

    /// <summary>Whether the interface's own queue has dropped the last request, or still holds it.</summary>
    bool IsHeldByOwnQueue => false;

    bool HasDefaultRoute(AddressFamily family);

    void Ask(LinkInfo link);

    void Send(ushort protocol, byte[] packet, byte[] to);
}

/// <summary>What a <see cref="NodeHealth.SegmentWatch"/> needs of a floating IP's kernel.</summary>
internal interface ISegmentAddress
{
    LinkInfo Link { get; }

    IPAddress Address { get; }

    /// <inheritdoc cref="LinuxAddressKernel.HasOwnAddress"/>
    bool HasOwnAddress { set; }

    /// <inheritdoc cref="LinuxAddressKernel.Reminders"/>
    PeriodicAnnouncer? Reminders { get; }
}
