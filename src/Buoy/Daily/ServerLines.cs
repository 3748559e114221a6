using System.Net;

namespace Buoy.Daily;

/// <summary>Which server lines of haproxy.cfg lead to the same server. Pure.</summary>
internal static class ServerLines
{
    /// <param name="name">BACKEND/SERVER, or SERVER.</param>
    public static bool IsNamed(string line, string name) => line == name || line.Split('/')[^1] == name;

    /// <summary>These lines, those with the same address and port, and those that track any of them.</summary>
    public static List<ListedServer> LeadingTo(List<ListedServer> named, List<ListedServer> all)
    {
        var found = named.Union(all.Where(line => named.Exists(n => HaveSameAddress(n, line)))).ToList();
        var trackers = all.ToLookup(static line => line.Tracked);
        for (int i = 0; i < found.Count; i++)
        {
            found.AddRange([.. trackers[found[i].Name].Except(found)]);
        }

        return found;
    }

    /// <summary>
    /// Its backend sends clients to that server, by this line or by another. A server leaves maintenance as "UP 1/3",
    /// before its first check.
    /// </summary>
    public static bool IsBack(ListedServer line, List<ListedServer> all) => line.State is "UP" or "no check"
        || all.Exists(other => other.State == "UP" && other.Backend == line.Backend && HaveSameAddress(line, other));

    /// <summary>
    /// Free slots and unresolved names share a placeholder, and lines without a port take their client's.
    /// </summary>
    private static bool HaveSameAddress(ListedServer one, ListedServer other) => one.Address == other.Address
        && IPEndPoint.TryParse(one.Address, out var at) && at.Port != 0
        && at.Address.GetAddressBytes().Any(static b => b != 0);
}
