using Buoy.Cluster.Witness;
using Buoy.Linux;

namespace Buoy.Features.Witness;

internal static class WitnessLinks
{
    /// <inheritdoc cref="WitnessConnector"/>
    public static IWitnessLink Open(
        EventLoop loop, string name, string key, string? authority, Action<WitnessResponse> answered,
        Action<string> problem)
    {
        if (name.StartsWith(LeaseAddress.Scheme, StringComparison.Ordinal))
        {
            return new LeaseLink(loop, new LeaseApi(LeaseAddress.Parse(name), key, authority ?? ""), answered, problem);
        }

        return new DatagramLink(loop, name, key, answered, problem);
    }
}
