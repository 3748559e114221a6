using System.Net;
using System.Net.Sockets;
using Buoy.Network;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Network.NodeHealth;

namespace Buoy.Simulation.Cluster;

/// <summary>The packet socket of the product's <see cref="SegmentWatch"/>: to the gateway and one other host.</summary>
internal sealed class SimulatedProbe(SimulatedDaemon daemon, SegmentWatch watch) : ISegmentProbe
{
    private static readonly IPAddress Host = IPAddress.Parse("192.0.2.2");
    private static readonly MacAddress HostMac = new(0x0200000000F2);

    /// <summary>A node knows its gateway by its route.</summary>
    public IReadOnlyList<IPAddress> Gateways => Machine.Lacks(Impairment.Route) ? [] : [SimulatedGateway.Address];

    public IReadOnlyList<IPAddress> Neighbours => [];

    public bool HasAddress => true;

    private Machine Machine => daemon.Machine;

    public bool HasDefaultRoute(AddressFamily family) => !Machine.Lacks(Impairment.Route);

    public void Ask(LinkInfo link)
    {
        if (Machine.IsPlugged)
        {
            bool hearsGateway = Machine.ReachesGateway || Machine.IsStranded;
            var (address, mac) = hearsGateway ? (SimulatedGateway.Address, SimulatedGateway.Mac) : (Host, HostMac);
            daemon.HasReachedGateway |= Machine.ReachesClients;
            daemon.After(1, () => watch.OnResponse(address, mac));
        }
    }

    public void Send(ushort protocol, byte[] packet, byte[] to)
    {
        var sighting = Machine.Kernel.Wire.Decode(packet)!.Value;
        if (to.AsSpan().SequenceEqual(ArpPacket.BroadcastMac))
        {
            daemon.World.Segment.Remind(Machine.Kernel, sighting);
        }
        else if (MacAddress.From(to) == SimulatedGateway.Mac)
        {
            daemon.World.Gateway.Hear(Machine.Kernel, isGratuitous: false, 1);
        }
    }

    public void Dispose()
    {
    }
}
