using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>The ring and the controller, as an <see cref="AddressNode"/> sees them.</summary>
public interface IAddressCluster
{
    /// <summary>Sends to all members, in the ring's order.</summary>
    void SendOrdered(byte[] message);

    /// <summary>Returns whether the only node that ran the resource has just stopped it.</summary>
    bool WasReleased(string resource);

    /// <summary>
    /// Records a step of a failover that only this node can see. Returns false if no failover is being recorded.
    /// </summary>
    bool NoteStep(string what);

    /// <summary>
    /// Records an outage that this node has ended: no node answered ARP for the resource's address between the two
    /// times.
    /// </summary>
    void NoteOutage(string resource, long began, long ended);

    /// <summary>
    /// Called when this node has given an address back, because the node from which it took over is alive.
    /// </summary>
    void OnGivenBack(string resource);

    /// <summary>
    /// Sends this node's MAC addresses to the members. Called when the MAC address of an interface has changed.
    /// </summary>
    void SendMacs();
}

/// <summary>The permission to own addresses that this node has from a witness or a majority.</summary>
public interface IAddressQuorum
{
    /// <summary>The time until which this node may answer ARP for floating IPs.</summary>
    long LeaseUntil { get; }

    /// <summary>The time until which a lost node's lease may last, and so the earliest time for a takeover.</summary>
    long TakeFrom { get; }

    /// <summary>Whether another member runs the resource.</summary>
    bool RunsElsewhere(string resource);
}

/// <summary>Carries the datagrams that nodes exchange directly, outside the ring.</summary>
public interface IHeartbeatLink
{
    void Send(ReadOnlySpan<byte> datagram);

    /// <summary>Delivers the datagrams that have arrived.</summary>
    void Read()
    {
    }

    /// <summary>Delivers the reports of new clients that have arrived and are waiting to be read.</summary>
    void ReadNewClients()
    {
    }

    /// <summary>Sets whether arriving datagrams wake the daemon. If not, they wait for <see cref="Read"/>.</summary>
    void Listen(bool isAwaited)
    {
    }

    /// <summary>
    /// Asks the daemon at a MAC address whether it owns an address. The callback is not called if there is no response.
    /// </summary>
    void Ask(MacAddress mac, IPAddress address, Action<bool> answered);

    /// <summary>The addresses at which the node with this MAC address is reached, the best first.</summary>
    IReadOnlyList<IPAddress> PathsTo(MacAddress mac) => [];
}

/// <summary>The built-in balancers behind the floating IPs.</summary>
public interface IAddressBalancers
{
    /// <summary>What is wrong with a balancer that is serving, or null if nothing is.</summary>
    string? Fault => null;

    /// <summary>Returns why a resource does not listen on this node, or null if it does.</summary>
    string? Obstacle(string resource);

    /// <summary>The descriptors of a resource's listening sockets.</summary>
    IEnumerable<int> Sockets(string resource) => [];
}

/// <summary>The executor of this node's resource operations.</summary>
public interface IAddressOperations
{
    /// <summary>Whether a resource is being started.</summary>
    bool IsBusy { get; }

    /// <summary>Called when the membership has changed. A node that refused a start may have joined the view.</summary>
    void OnMembersChanged();
}
