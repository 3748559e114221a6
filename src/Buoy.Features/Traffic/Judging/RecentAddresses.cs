using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic.Judging;

/// <summary>Tells a site's real clients from its scanners, which can make a server fail too. It is pure.</summary>
internal sealed class RecentAddresses
{
    private const int MinAddresses = 3, MinRefusals = 3;

    private readonly HashSet<uint> _served = [], _scanners = [];

    public RecentAddresses(IEnumerable<ClientResult> results)
    {
        foreach (var client in results.GroupBy(static result => result.Client))
        {
            int Count(OutcomeKind kind) => client.Where(result => result.Kind == kind).Sum(static r => r.Count);
            int served = Count(OutcomeKind.Served);
            if (Count(OutcomeKind.Refused) >= Math.Max(MinRefusals, served / 2))
            {
                _scanners.Add(client.Key);
            }
            else if (served > 0)
            {
                _served.Add(client.Key);
            }
        }
    }

    /// <summary>Whether some addresses are several real clients, or half of all that were served.</summary>
    public bool AreRealClients(IEnumerable<uint> addresses)
    {
        var real = addresses.Except(_scanners).ToHashSet();
        return real.Count >= MinAddresses || (real.Count > 0 && 2 * _served.Count(real.Contains) >= _served.Count);
    }
}
