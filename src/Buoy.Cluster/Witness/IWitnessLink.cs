using Buoy.Linux;

namespace Buoy.Cluster.Witness;

/// <summary>Opens a link to the witness. Throws <see cref="FormatException"/> if the name is invalid.</summary>
public delegate IWitnessLink WitnessConnector(
    EventLoop loop, string name, string key, string? authority, Action<WitnessResponse> answered,
    Action<string> problem);

/// <summary>The link to one kind of witness. Responses arrive later on the daemon's loop, or never.</summary>
public interface IWitnessLink : IDisposable
{
    /// <summary>Sends a request to the witness.</summary>
    void Ask(in WitnessRequest query);

    /// <summary>
    /// Sends the daemon's last request when it leaves, if this kind of link can do so without waiting.
    /// </summary>
    void Leave(in WitnessRequest farewell)
    {
    }
}
