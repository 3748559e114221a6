using System.Net;
using Buoy.Balancer.Health;

namespace Buoy.Features.Daily;

/// <summary>Finds the server lines of haproxy.cfg that lead to the same server. It does no I/O.</summary>
internal static class ServerLines
{
    /// <param name="name">BACKEND/SERVER, or SERVER.</param>
    public static bool IsNamed(string line, string name) => line == name || line.Split('/')[^1] == name;

    /// <summary>
    /// Returns the named lines, the lines with the same address and port, and the lines that track any of them.
    /// </summary>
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
    /// Returns whether the backend sends clients to the server again, through this line or another. "UP 1/3" does not
    /// count: a server has that state after maintenance, before its first check.
    /// </summary>
    public static bool IsBack(ListedServer line, List<ListedServer> all) => line.State is "UP" or "no check"
        || all.Exists(other => other.State == "UP" && other.Backend == line.Backend && HaveSameAddress(line, other));

    /// <summary>
    /// Returns the check that <c>ready</c> still waits for, or null. A named server must pass, through its line or
    /// another of that backend. Any other line needs only a result, because its check may fail by design, as that of a
    /// database's replica in the backend of the primary does.
    /// </summary>
    public static string? AwaitedCheck(ServerStateRequest order, List<ListedServer> lines, List<FreshResult> results)
    {
        var byLine = results.ToLookup(static result => result.Name);
        bool HasPassed(ListedServer line) => byLine.Contains(line.Name)
            && byLine[line.Name].All(static result => result.Verdict is FreshVerdict.Passed or FreshVerdict.Unchecked);
        bool HasResult(ListedServer line) => byLine.Contains(line.Name)
            && byLine[line.Name].All(static result => result.Verdict != FreshVerdict.Pending);
        bool HasPassedBeside(ListedServer line) => lines.Exists(
            other => other.Backend == line.Backend && HaveSameAddress(line, other) && HasPassed(other));
        bool IsSettled(ListedServer line) =>
            HasPassed(line) || (HasResult(line) && (!order.Has(line.Name) || HasPassedBeside(line)));

        if (lines.Find(line => !IsSettled(line)) is not { } late)
        {
            return null;
        }

        var last = byLine[late.Name].FirstOrDefault(static result => result.Verdict != FreshVerdict.Passed);
        return $"{late.Name} to pass new checks; the last: {last?.Status ?? "no balancer reports it"}";
    }

    /// <summary>
    /// Compares only real addresses with a port. Free slots and unresolved names share a placeholder address, and a
    /// line without a port uses the client's.
    /// </summary>
    private static bool HaveSameAddress(ListedServer one, ListedServer other) => one.Address == other.Address
        && IPEndPoint.TryParse(one.Address, out var at) && at.Port != 0
        && at.Address.GetAddressBytes().Any(static b => b != 0);
}
