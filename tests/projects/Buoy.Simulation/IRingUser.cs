using Buoy.Membership;

namespace Buoy.Simulation;

/// <summary>
/// What stands on a simulated ring node, for one run of its daemon: told as <see cref="IClusterEngineSink"/> is.
/// </summary>
internal interface IRingUser
{
    void OnView(ClusterView view);

    void OnQuorum(bool quorate);

    void OnSilence(bool silent);

    void OnMessage(uint sender, ReadOnlySpan<byte> message);

    /// <summary>The daemon has ended.</summary>
    void OnEnd();
}
