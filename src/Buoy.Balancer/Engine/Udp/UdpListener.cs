using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Udp;

/// <summary>One socket of a <c>dgram-bind</c>. The kernel gives all datagrams of a client to the same one.</summary>
/// <param name="owners">The result of <see cref="UdpPlane.CountOwners"/> when this process took the socket.</param>
internal sealed unsafe class UdpListener(UdpSection section, DatagramIo batch, BindConfig bind, int owners)
    : SideLink(section.Shard)
{
    private readonly DatagramAddress _address = DatagramAddress.Of(bind.EndPoint!);
    private bool _isLeft;

    /// <summary>The flows that take further requests.</summary>
    public Dictionary<DatagramPath, UdpFlow> Flows { get; } = new(new SeededPathComparer());

    /// <summary>
    /// Ignores an event from before the stop, because a process that has counted no flow is exiting by then.
    /// </summary>
    public override void OnTurn()
    {
        if (!_isLeft)
        {
            _ = Receive();
        }
    }

    private int Receive()
    {
        int count = batch.Receive(Descriptor, _address);
        for (int i = 0; i < count; i++)
        {
            section.Frontend[(int)Counter.Requests]++;
            if (batch.IsTruncated(i))
            {
                // An IPv6 jumbogram.
                section.Frontend[(int)Counter.RequestErrors]++;
                continue;
            }

            ref readonly var path = ref batch.PathOf(i);
            var flow = Flows.Count == 0 ? null : Flows.GetValueOrDefault(path);
            if (flow is { HasLostServer: true })
            {
                // The old flow still forwards the responses that are in flight.
                flow.TakeNoMore();
                flow = null;
            }

            (flow ?? section.BeginFlow(this, path))?.Forward(batch[i]);
        }

        return count;
    }

    /// <summary>Leaves new datagrams to the next process. The socket stays open for the responses.</summary>
    public void Stop()
    {
        if (UdpPlane.CountOwners(Descriptor, more: 0) != owners)
        {
            Leave();
            return;
        }

        // The next process has sockets of its own. SO_REUSEPORT skips a connected socket, which can still send.
        var self = _address;
        bool isCutOff = connect(Descriptor, &self, self.Length) == 0;
        while (isCutOff && Receive() > 0)
        {
            // Nothing else would read what has arrived.
        }

        if (!isCutOff)
        {
            Leave();
        }
    }

    private void Leave()
    {
        _isLeft = true;
        Shard.Unwatch(this);
    }

    /// <summary>
    /// A randomly seeded hash. Senders choose their addresses, and must not be able to force collisions.
    /// </summary>
    private sealed class SeededPathComparer : IEqualityComparer<DatagramPath>
    {
        public bool Equals(DatagramPath x, DatagramPath y) => x == y;

        public int GetHashCode(DatagramPath obj)
        {
            var hash = new HashCode();
            hash.AddBytes(MemoryMarshal.AsBytes(new ReadOnlySpan<DatagramPath>(in obj)));
            return hash.ToHashCode();
        }
    }
}
