using System.Net;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Witness;
using Buoy.Membership;
using Buoy.Network.Guard;

namespace Buoy.Cluster.Daemon;

/// <summary>The process around a <see cref="DaemonCore"/>: its files and sockets, and the parts that need them.
/// </summary>
internal interface IDaemonHost
{
    /// <summary>Describes a problem with the disk, or is null if there is none.</summary>
    string? DiskProblem { get; }

    bool IsOutOfDescriptors { get; }

    /// <summary>Whether this node has yet to install the files that were applied for a balancer.</summary>
    bool IsApplyPending(string balancer);

    /// <summary>A number that no previous daemon has used.</summary>
    ulong NewNonce();

    /// <summary>This node's MAC addresses with their IP addresses. Throws <see cref="Linux.LinuxException"/>.</summary>
    IReadOnlyDictionary<MacAddress, IPAddress[]> Interfaces();

    /// <summary>Stores the text of the <see cref="NodeMacTable"/> for the daemon's next run.</summary>
    void StoreStations(string text);

    /// <summary>Opens a link to the witness. Throws <see cref="FormatException"/> if the name is invalid.</summary>
    IWitnessLink LinkToWitness(
        string name, string key, string? authority, Action<WitnessResponse> answered, Action<string> problem);

    /// <summary>
    /// Called with a new view before the controller gets it. Its quorum state takes the witness into account.
    /// </summary>
    void OnView(ClusterView view);

    /// <summary>Called when quorum changes between two views, before the controller gets the change.</summary>
    void OnQuorum(bool quorate);

    /// <summary>The controller has handled an event. Its effects follow.</summary>
    void BeforeEffects();

    /// <summary>Carries out an effect that needs I/O.</summary>
    void Carry(IoEffect effect);

    void AfterEffects();

    /// <summary>Logs a failed assertion, and counts it for the status.</summary>
    void OnAssertionFailed(string text);

    /// <summary>Leaves the ring and exits the process.</summary>
    /// <param name="inOrder">True if the shutdown completed cleanly.</param>
    void Exit(int status, bool inOrder);
}
