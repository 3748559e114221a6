using System.Net;

namespace Buoy.Agents.Announcing;

/// <summary>
/// Tracks which routes the routing daemon does not export although it has a session. Only the active node has a route
/// to query, so a finding remains when the floating IP moves away, until the routing daemon restarts or its files
/// change. This class does no I/O.
/// </summary>
internal sealed class BgpExports
{
    /// <summary>
    /// FRR takes up to 5 s to apply a policy. This is also the interval at which exported routes are queried.
    /// </summary>
    private const int GraceMs = 6000;

    private readonly Dictionary<IPAddress, Search> _searches = [];
    private readonly HashSet<IPAddress> _missing = [];
    private long _stamp, _askedAt;

    public IReadOnlyCollection<IPAddress> Missing => _missing;

    public bool IsMissing(IPAddress address) => _missing.Contains(address);

    /// <summary>Returns the route to query next and the session to query it in, or null if none is due.</summary>
    /// <param name="routes">
    /// The routes that this node has installed, each with the sessions that could carry it.
    /// </param>
    /// <param name="stamp">A value that changes when the routing daemon restarts or its files change.</param>
    public (IPAddress Address, string Session)? Next(Dictionary<IPAddress, string[]> routes, long stamp, long now)
    {
        if (stamp != _stamp)
        {
            _stamp = stamp;
            _ = _missing.RemoveWhere(a => !routes.ContainsKey(a));
        }

        var open = routes.Where(static r => r.Value.Length > 0).Select(static r => r.Key).ToList();
        _searches.Keys.Except(open).ToList().ForEach(a => _searches.Remove(a));
        open.ForEach(a => _searches.TryAdd(a, new Search()));
        var address = open.Find(a => _searches[a].Misses > 0 && !IsMissing(a));
        address ??= open
            .Where(a => _searches[a].AskedAt is null || IsMissing(a) || now - _askedAt >= GraceMs)
            .MinBy(a => _searches[a].AskedAt ?? long.MinValue);
        if (address is null)
        {
            return null;
        }

        var search = _searches[address];
        search.AskedAt = now;
        search.Sessions = routes[address].Length;
        _askedAt = now;
        return (address, routes[address][search.Session % search.Sessions]);
    }

    public void OnResponse(IPAddress address, bool isExported, long now)
    {
        var search = _searches[address];
        if (search.Misses == 0)
        {
            search.Since = now;
        }

        if (isExported)
        {
            search.Misses = 0;
            _ = _missing.Remove(address);
            return;
        }

        search.Misses++;
        search.Session++;
        if (search.Misses > search.Sessions && now - search.Since >= GraceMs)
        {
            _ = _missing.Add(address);
        }
    }

    private sealed class Search
    {
        public long? AskedAt { get; set; }

        public long Since { get; set; }

        public int Misses { get; set; }

        public int Session { get; set; }

        public int Sessions { get; set; }
    }
}
