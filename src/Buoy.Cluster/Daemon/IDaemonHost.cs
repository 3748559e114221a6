using System.Net;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Witness;
using Buoy.Membership;
using Buoy.Membership.Witness;
using Buoy.Network.Guard;

namespace Buoy.Cluster.Daemon;

/// <summary>The process around a <see cref="DaemonCore"/>: its files and sockets, and the parts that need them.
/// </summary>
internal interface IDaemonHost
{
    /// <summary>Null: the disk is sound.</summary>
    string? DiskProblem { get; }

    bool IsOutOfDescriptors { get; }

    /// <summary>Whether this node has yet to install the files that were applied for a balancer.</summary>
    bool IsApplyPending(string balancer);

    /// <summary>A number that no previous daemon has used.</summary>
    ulong NewNonce();

    /// <summary>This node's MAC addresses with their IP addresses. Throws <see cref="Linux.LinuxException"/>.</summary>
    IReadOnlyDictionary<MacAddress, IPAddress[]> Interfaces();

    /// <summary>Keeps the text of the <see cref="NodeMacTable"/> for the next daemon.</summary>
    void StoreStations(string text);

    /// <summary>Throws <see cref="FormatException"/> for a wrong name.</summary>
    IWitnessLink LinkToWitness(
        string name, string key, string? authority, Action<WitnessResponse> answered, Action<string> problem);

    /// <summary>A new view with the witness's verdict, before the controller gets it.</summary>
    void OnView(ClusterView view);

    /// <summary>Another verdict on quorum between two views, before the controller gets it.</summary>
    void OnQuorum(bool quorate);

    /// <summary>The controller has handled an event. Its effects follow.</summary>
    void BeforeEffects();

    /// <summary>An effect that needs I/O.</summary>
    void Carry(ControllerEffect effect);

    void AfterEffects();

    /// <summary>Leaves the ring and ends the process.</summary>
    /// <param name="inOrder">The shutdown has run its course.</param>
    void Exit(int status, bool inOrder);
}
