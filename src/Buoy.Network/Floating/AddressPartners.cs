using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>The ring and the controller, as an <see cref="AddressNode"/> sees them.</summary>
public interface IAddressCluster
{
    /// <summary>Sends to all members, in the ring's order.</summary>
    void SendOrdered(byte[] message);

    /// <summary>Whether the one node that had the resource has stopped it just now.</summary>
    bool WasReleased(string resource);

    /// <summary>A step of a failover that only this node can see. False: none is being recorded.</summary>
    bool NoteStep(string what);

    /// <summary>This node answers for a resource's address, for which nobody did from one time to the other.</summary>
    void NoteOutage(string resource, long began, long ended);

    /// <summary>This node has given an address back, because the node from which it took over is alive.</summary>
    void OnGivenBack(string resource);

    /// <summary>An interface of this node has another MAC address, and the members have to know it.</summary>
    void SendMacs();
}

/// <summary>What a witness or a majority allows this node.</summary>
public interface IAddressQuorum
{
    /// <summary>Until when this node may answer for addresses.</summary>
    long LeaseUntil { get; }

    /// <summary>A lost node's lease may last until then.</summary>
    long TakeFrom { get; }

    /// <summary>Whether another member runs the resource.</summary>
    bool RunsElsewhere(string resource);
}

/// <summary>The datagrams that pass the ring by.</summary>
public interface IHeartbeatLink
{
    void Send(ReadOnlySpan<byte> datagram);

    /// <summary>Hands over the datagrams that have arrived.</summary>
    void Read()
    {
    }

    /// <summary>Hands over the reports of new clients that have arrived, and wait to be read.</summary>
    void ReadNewClients()
    {
    }

    /// <summary>False: datagrams wait for <see cref="Read"/>, and do not wake the daemon.</summary>
    void Listen(bool isAwaited)
    {
    }

    /// <summary>Asks the daemon at a MAC address whether it holds an address. No response: no call.</summary>
    void Ask(MacAddress mac, IPAddress address, Action<bool> answered);

    /// <summary>The addresses at which the node with this MAC address is reached, the best first.</summary>
    IReadOnlyList<IPAddress> PathsTo(MacAddress mac) => [];
}

/// <summary>The built-in balancers behind the floating IPs.</summary>
public interface IAddressBalancers
{
    /// <summary>What is wrong with one that serves; null: nothing.</summary>
    string? Fault => null;

    /// <summary>Why a resource does not listen on this node; null: it does.</summary>
    string? Obstacle(string resource);

    /// <summary>The descriptors of a resource's listening sockets.</summary>
    IEnumerable<int> Sockets(string resource) => [];
}

/// <summary>The executor of this node's resource operations.</summary>
public interface IAddressOperations
{
    /// <summary>Something is being started.</summary>
    bool IsBusy { get; }

    /// <summary>A node that refused a start may be in the view now.</summary>
    void OnMembersChanged();
}
