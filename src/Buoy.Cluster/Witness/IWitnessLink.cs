using Buoy.Membership.Witness;

namespace Buoy.Cluster.Witness;

/// <summary>The way to one kind of witness. Answers come later on the daemon's loop, or never.</summary>
internal interface IWitnessLink : IDisposable
{
    /// <summary>Passes a question on.</summary>
    void Ask(in WitnessRequest query);

    /// <summary>Sends the last question, where that needs no waiting.</summary>
    void Leave(in WitnessRequest farewell)
    {
    }
}
