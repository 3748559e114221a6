using Buoy.Control;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic.Judging;

/// <summary>
/// Compares the clients of a commit's balancer with those before it. It is pure. traffic.md, "A commit", gives the
/// reason for each rule.
/// </summary>
/// <param name="markedAt">When <paramref name="before"/> has ended.</param>
/// <param name="ageMs">How long the new balancer has run.</param>
internal sealed class ClientComparison(RecentResult[] before, long markedAt, ClientResult[] after, long ageMs)
{
    public const int MaxMs = 5000;

    /// <summary>A site that had fewer clients just before the commit is not waited for.</summary>
    private const int RecentMs = 10_000, MinRecent = 10;

    /// <summary>So many show a fault that hits one in ten. If none comes in this time, the clients have left.</summary>
    private const int Enough = 40, SilenceMs = 2000;

    /// <summary>From so many addresses on, they count as a crowd, in which a few prove nothing.</summary>
    private const int Crowd = 6, MinAddresses = 3, MaxLoud = 2, LoudRequests = 3;

    private const double MinShare = 0.04, Factor = 3, MaxChance = 1e-4;

    /// <summary>A server that has failed half of its requests in such a time is known to flap.</summary>
    private const int BurstMs = 2000, MinBurst = 3;

    private const int MinOfSiblings = 2, SiblingFactor = 5;

    public static readonly OutcomeKind[] Kinds = [OutcomeKind.Failed, OutcomeKind.Refused, OutcomeKind.Cut];

    private readonly ClientResult[] _before = [.. before.Select(static recent => recent.Result)];

    public ClientVerdict Judge(ClientTerms terms)
    {
        var evidence = WithoutExcused(terms);
        var sitesBefore = _before.ToLookup(static result => result.What.Site);
        var sites = evidence.GroupBy(static result => result.What.Site)
            .Where(site => site.Any(IsBad) && sitesBefore[site.Key].Any(static result => !IsBad(result)))
            .Select(site => new Scope(site.Key, [.. sitesBefore[site.Key]], [.. site])).ToList();
        Scope[] scopes = [.. sites, new(null, _before, evidence)];
        double maxChance = MaxChance / Math.Max(1, sites.Count);
        var jumps = from kind in Kinds from scope in scopes select JumpIn(scope, kind, maxChance);
        if (jumps.FirstOrDefault(static jump => jump is not null) is { } found)
        {
            return new(IsOpen: false, found);
        }

        return new(IsOpen: ageMs < MaxMs && IsWorthWaiting(terms, scopes));
    }

    private static bool IsBad(ClientResult result) => result.Kind != OutcomeKind.Served;

    private static Dictionary<uint, Tally> ByClient(IEnumerable<ClientResult> results, OutcomeKind kind) =>
        results.GroupBy(static result => result.Client).ToDictionary(same => same.Key, same => Tally.Of(same, kind));

    /// <summary>No address counts more than twice the typical one, so a flood is one voice.</summary>
    private static List<Tally> Weighed(IEnumerable<Tally> clients)
    {
        var all = clients.OrderBy(static client => client.Total).ToList();
        double most = Math.Max(LoudRequests, 2 * all.ElementAtOrDefault(all.Count / 2).Total);
        return all.ConvertAll(client => client.Total <= most ? client : new Tally(client.Share * most, most));
    }

    private static Tally Sum(IEnumerable<Tally> tallies) => tallies.Aggregate(default(Tally), static (a, b) => a + b);

    private static bool IsWorse(Tally now, Tally usual, double maxChance) =>
        now.Share >= MinShare && now.IsFarAbove(usual, Factor) && Odds.OfChance(now, usual) < maxChance;

    /// <summary>The two loudest addresses are left out, since they may be a scanner and a flood.</summary>
    private static bool IsCrowdWorse(List<Tally> now, IEnumerable<Tally> usual, double maxChance)
    {
        if (now.Count < Crowd)
        {
            return false;
        }

        var worstFirst = now.OrderByDescending(static client => client.Bad).ToList();
        int loud = worstFirst.Take(MaxLoud).Count(static client => client.Bad >= LoudRequests);
        var others = Weighed(worstFirst.Skip(loud));
        return others.Count(static client => client.Bad > 0) >= MinAddresses
            && IsWorse(Sum(others), Sum(Weighed(usual)), maxChance);
    }

    /// <summary>Behind a CDN or a NAT, a few addresses are all the clients. Most of them must then agree.</summary>
    private static bool AreFewWorse(Scope scope, OutcomeKind kind, HashSet<uint> regulars, double maxChance)
    {
        const double NearlyAll = 0.9;
        var voters = scope.After.Where(result => regulars.Contains(result.Client) || !IsBad(result))
            .Select(static result => result.Client).ToHashSet();

        // A ban or a rate limit is meant for one or two addresses.
        bool IsEvidence(ClientResult result) =>
            result.What.Outcome != RequestOutcome.Denied || voters.Count >= MinAddresses;
        var now = ByClient(scope.After.Where(IsEvidence), kind);
        var usual = ByClient(scope.Before, kind);
        bool IsWorseOff(uint client) => now.TryGetValue(client, out var own) && regulars.Contains(client)
            && (kind == OutcomeKind.Failed || own.Share >= NearlyAll) && IsWorse(own, usual[client], maxChance);
        return 2 * voters.Count(IsWorseOff) > voters.Count;
    }

    private ClientJump? JumpIn(Scope scope, OutcomeKind kind, double maxChance)
    {
        var bad = Array.FindAll(scope.After, result => result.Kind == kind);
        if (bad.Length == 0)
        {
            return null;
        }

        var now = ByClient(scope.After, kind);
        var usual = ByClient(scope.Before, kind);
        var served = ByClient(scope.Before, OutcomeKind.Served);
        HashSet<uint> regulars = [.. served.Where(static client => client.Value.Share > 0.5).Select(c => c.Key)];
        List<Tally> returning = [.. now.Where(client => regulars.Contains(client.Key)).Select(c => c.Value)];

        // Strangers bring their own 4xx and cuts, so those count only if hardly anybody is served for a while.
        int servedNow = scope.After.Where(static r => !IsBad(r)).DistinctBy(static r => r.Client).Count();
        bool isNobodyServed = ageMs >= SilenceMs && 4 * servedNow <= now.Count && servedNow < Crowd;
        bool strangersCount = kind == OutcomeKind.Failed || isNobodyServed;
        bool isWorse = IsCrowdWorse(returning, regulars.Select(client => usual[client]), maxChance)
            || (strangersCount && IsCrowdWorse([.. now.Values], usual.Values, maxChance))
            || AreFewWorse(scope, kind, regulars, maxChance);
        if (!isWorse)
        {
            return null;
        }

        var most = bad.GroupBy(static result => result.What).MaxBy(static same => same.Sum(r => r.Count))!;
        var whole = Sum(now.Values);
        int addresses = bad.DistinctBy(static result => result.Client).Count();
        return new(kind, scope.Site, (int)whole.Bad, (int)whole.Total, addresses, 100 * Sum(usual.Values).Share,
            TrafficFailure.Of(most.Key, most.Sum(static result => result.Count)));
    }

    private bool IsWorthWaiting(ClientTerms terms, Scope[] scopes)
    {
        int recent = before.Where(r => markedAt - r.At <= RecentMs && !IsBad(r.Result)).Sum(static r => r.Result.Count);
        if (recent < MinRecent || (after.Length == 0 && ageMs >= Math.Max(SilenceMs, terms.MinMs)))
        {
            return false;
        }

        static bool IsSuspect(Scope scope, OutcomeKind kind) =>
            Tally.Of(scope.After, kind) is { Bad: > 0 } now && now.IsFarAbove(Tally.Of(scope.Before, kind), Factor);
        return ageMs < terms.MinMs || Sum(Weighed(ByClient(after, OutcomeKind.Served).Values)).Total < Enough
            || scopes.Any(scope => Kinds.Any(kind => IsSuspect(scope, kind)));
    }

    private ClientResult[] WithoutExcused(ClientTerms terms)
    {
        HashSet<(string, string, ulong)> flapping = [.. Flapping(), .. AloneInFailing()];
        var knownTimeouts = _before.Select(static result => (result.What.Backend, result.Timeouts)).ToHashSet();
        bool IsExcused(ClientResult result) => result.What.Outcome switch
        {
            RequestOutcome.ConnectTimeout or RequestOutcome.ResponseTimeout or RequestOutcome.QueueTimeout
                or RequestOutcome.Cut when !knownTimeouts.Contains((result.What.Backend, result.Timeouts)) => false,
            RequestOutcome.Denied or RequestOutcome.RuleError or RequestOutcome.HandshakeFailed
                or RequestOutcome.NoBackend when terms.ExpectsDenials => true,
            _ => result.Kind is OutcomeKind.Failed or OutcomeKind.Cut && flapping.Contains(ServerOf(result)),
        };
        return Array.FindAll(after, result => !IsExcused(result));
    }

    /// <summary>A server whose line has changed counts as another one.</summary>
    private static (string Backend, string Server, ulong Line) ServerOf(ClientResult result) =>
        (result.What.Backend, result.What.Server, result.Line);

    private IEnumerable<(string, string, ulong)> Flapping() =>
        from recent in before
        where recent.Result.What.Backend != ""
        group recent.Result by (Server: ServerOf(recent.Result), recent.At / BurstMs) into moment
        where Tally.Of(moment, OutcomeKind.Failed) is { Bad: >= MinBurst, Share: >= 0.5 }
        select moment.Key.Server;

    /// <summary>The unchanged servers that fail while their siblings serve. The commit has hardly done that.</summary>
    private IEnumerable<(string, string, ulong)> AloneInFailing()
    {
        var unchanged = _before.Select(ServerOf).ToHashSet();
        var backends = after.Where(static result => result.What.Server != "").ToLookup(static r => r.What.Backend);
        return from backend in backends
               let whole = Tally.Of(backend, OutcomeKind.Failed)
               from server in backend.GroupBy(ServerOf)
               let own = Tally.Of(server, OutcomeKind.Failed)
               let siblings = whole - own
               where own.Bad > 0 && unchanged.Contains(server.Key) && siblings.Total >= MinOfSiblings
               where own.IsFarAbove(siblings, SiblingFactor)
               select server.Key;
    }

    /// <param name="Site">Null for all sites together.</param>
    private sealed record Scope(string? Site, ClientResult[] Before, ClientResult[] After);
}
