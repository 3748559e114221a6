using System.Diagnostics;
using System.Net;
using Buoy.Balancer.Trials;
using Buoy.Control;
using Buoy.Shell.Top;

namespace Buoy.Features.Apply.Trials;

/// <summary>
/// Compares the served files with new ones, before any client meets those (trial.md).
/// 1. A candidate of each gets the recent requests and the probes.
/// 2. Each request that differs is sent again, and counts only if it differs in the same way.
/// 3. The cluster's probe client asks the new candidate, and the served one if that fails.
/// </summary>
internal static class FileTrial
{
    private const int SampleMs = 2000, RequestMs = 500, RoundMs = 3000, MaxPlaces = 4, MaxPlaceLength = 60;

    /// <summary>After so many requests to a listener have timed out, its others are left out.</summary>
    private const int MaxSlowRequests = 2;

    private const int MaxBanned = 2;

    private static readonly ReplayResult NotAsked = new(ReplayEnd.Unknown);

    public static CandidateReport Run(CandidateJob job)
    {
        string? response = BalancerState.Call(job.SampleSocket!, SampledRequest.Command, SampleMs);
        bool isOff = response?.StartsWith(SampledRequest.Off, StringComparison.Ordinal) == true;
        var sample = isOff ? [] : SampledRequest.ReadAll(response);
        var probes = job.Probes ?? [];
        List<PlannedRequest> plan = [.. probes.SelectMany(ReplayPlan.Of).Distinct(), .. ReplayPlan.Of(sample ?? [])];
        if (plan.Count == 0)
        {
            return new(sample is null ? "the running balancer has given no sample of its requests" : null)
            {
                IsSampleOff = isOff,
                Settings = sample is null ? null : SettingsAlone(job),
            };
        }

        using var served = new Candidate(job.Arguments, job.ServedTree);
        using var next = new Candidate(job.Arguments, job.Tree);
        var first = AskBoth(served, next, plan);
        var differing = plan.Where(planned => DifferenceIn(first, planned) is not null).ToList();
        var second = AskBoth(served, next, differing);
        var decided = plan.FindAll(planned =>
            ResultComparison.IsEvidence(first[planned].Before, first[planned].After));
        var differences = from planned in differing
                          let difference = DifferenceIn(first, planned)!
                          where !IsContradicted(difference, first[planned].Before, second[planned])
                          group planned by difference;
        var (servedAddresses, turnedAway) = Reach(next, first, [.. differences.SelectMany(static same => same)]);
        var counted = decided.Union(differing).ToList();
        var slow = plan.Where(planned => first[planned].After.End == ReplayEnd.Unknown).Select(static p => p.Probe);
        return new()
        {
            Requests = counted.Sum(static planned => planned.Count),
            Weight = counted.Sum(static planned => planned.Request.Weight),
            Undecided = plan.Except(counted).Sum(static planned => planned.Count),
            Unasked = (sample?.Count ?? 0) - plan.Sum(static planned => planned.Count),
            Settings = CompareSettings(served, next),
            Probes = counted.Select(static planned => planned.Probe).OfType<string>().Distinct().Count(),
            IsSampleOff = isOff,
            ServedAddresses = servedAddresses,
            AddressesTurnedAway = turnedAway,
            Differences = [.. differences.Select(static same => Describe(same.Key, same))],
            BrokenProbes = BrokenProbes(served, next, probes.Where(origin => !slow.Contains(origin.Probe.Url))),
        };
    }

    private static List<SettingChange> CompareSettings(Candidate served, Candidate next)
    {
        var before = served.Run(static client => client.Settings);
        var after = next.Run(static client => client.Settings);
        return SettingComparison.Of(before.GetAwaiter().GetResult(), after.GetAwaiter().GetResult());
    }

    /// <summary>With nothing to replay, a candidate that fails is no reason to ask.</summary>
    private static List<SettingChange>? SettingsAlone(CandidateJob job)
    {
        using var served = new Candidate(job.Arguments, job.ServedTree);
        using var next = new Candidate(job.Arguments, job.Tree);
        try
        {
            return CompareSettings(served, next);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>
    /// Counts the addresses that were served, and those of them whose requests would mostly be refused. A flood can
    /// fill the sample, so one or two addresses do not count if a stranger still gets what they got.
    /// </summary>
    private static (int Served, int TurnedAway) Reach(
        Candidate next, Dictionary<PlannedRequest, (ReplayResult Before, ReplayResult After)> results,
        HashSet<PlannedRequest> differing)
    {
        bool IsRefused(PlannedRequest planned) =>
            differing.Contains(planned) && ResultComparison.TurnsAway(DifferenceIn(results, planned));
        var clients = results.Keys.Where(planned => planned.Probe is null && results[planned].Before.IsServed)
            .GroupBy(static planned => planned.Request.Client).ToList();
        var refused = clients.FindAll(client => 2 * client.Where(IsRefused).Sum(static p => p.Request.Weight)
            > client.Sum(static p => p.Request.Weight));
        if (refused.Count is 0 or > MaxBanned)
        {
            return (clients.Count, refused.Count);
        }

        var asked = refused.ConvertAll(client => client.First(IsRefused));
        var ofStranger = asked.ConvertAll(
            static p => p with { Request = p.Request with { Client = StrangerLike(p.Request.Client) } });
        var responses = next.Run(client => Replay(client, ofStranger)).GetAwaiter().GetResult();
        return (clients.Count, asked.Zip(responses)
            .Count(pair => ResultComparison.TurnsAway(ResultComparison.Of(results[pair.First].Before, pair.Second))));
    }

    private static IPAddress StrangerLike(IPAddress client) =>
        client.AddressFamily == UrlTrial.Stranger.AddressFamily ? UrlTrial.Stranger : UrlTrial.Stranger6;

    private static bool IsContradicted(
        Difference difference, ReplayResult before, (ReplayResult Before, ReplayResult After) again)
    {
        if (!ResultComparison.AreKnown(again.Before, again.After))
        {
            return false;
        }

        // With a unique id in its target, a request differs even from itself.
        bool isUnsteady = difference.Kind is DifferenceKind.Path or DifferenceKind.Redirect
            && (before.Path != again.Before.Path || before.Location != again.Before.Location);
        return isUnsteady || ResultComparison.Of(again.Before, again.After) != difference;
    }

    private static Difference? DifferenceIn(
        Dictionary<PlannedRequest, (ReplayResult Before, ReplayResult After)> results, PlannedRequest planned) =>
        ResultComparison.Of(results[planned].Before, results[planned].After);

    private static Dictionary<PlannedRequest, (ReplayResult Before, ReplayResult After)> AskBoth(
        Candidate served, Candidate next, List<PlannedRequest> plan)
    {
        var before = served.Run(client => Replay(client, plan));
        var after = next.Run(client => Replay(client, plan));
        return plan.Zip(before.GetAwaiter().GetResult().Zip(after.GetAwaiter().GetResult())).ToDictionary();
    }

    private static List<ReplayResult> Replay(CandidateClient client, List<PlannedRequest> plan)
    {
        var clock = Stopwatch.StartNew();
        List<IPEndPoint> slow = [];
        return plan.ConvertAll(planned =>
        {
            long began = clock.ElapsedMilliseconds;
            if (began > RoundMs || slow.Count(planned.Request.Listener.Equals) >= MaxSlowRequests)
            {
                return NotAsked;
            }

            var result = client.Replay(planned.Request, RequestMs);
            if (result.End == ReplayEnd.Unknown && clock.ElapsedMilliseconds - began > RequestMs / 2)
            {
                slow.Add(planned.Request.Listener);
            }

            return result;
        });
    }

    private static RequestDifference Describe(Difference difference, IEnumerable<PlannedRequest> requests)
    {
        var places = from planned in requests
                     where planned.Probe is null
                     group planned.Request.Weight by ReplayPlan.PlaceOf(planned.Request) into place
                     orderby place.Sum() descending
                     select PrintableText.OfBytes(place.Key, MaxPlaceLength);
        return new(difference.Kind, PrintableText.Of(difference.Effect), PrintableText.Of(difference.Cause),
            requests.Sum(static planned => planned.Request.Weight), [.. places.Take(MaxPlaces)],
            [.. requests.Select(static planned => planned.Probe).OfType<string>().Distinct()]);
    }

    /// <summary>A probe that only connects comes last, because its trace may still grow when it has its result.
    /// </summary>
    private static List<BrokenProbe> BrokenProbes(Candidate served, Candidate next, IEnumerable<ProbeOrigin> origins)
    {
        List<BrokenProbe> broken = [];
        foreach (var origin in origins.OrderBy(static origin => origin.Probe.OnlyConnects))
        {
            // It is not known from which of its addresses the node asks now, so the probe must fail from each.
            var after = Send(next, origin);
            bool fails = after.Count > 0 && after.TrueForAll(static result => result is { Passed: false });
            if (fails && !Send(served, origin).Exists(static result => result is { Passed: false }))
            {
                broken.Add(new(origin.Node, origin.Probe, after[0]!));
            }
        }

        return broken;
    }

    private static List<ProbeResult?> Send(Candidate candidate, ProbeOrigin origin) => candidate
        .Run(client => ReplayPlan.SourcesOf(origin).Select(source => client.Send(origin.Probe, source)).ToList())
        .GetAwaiter().GetResult();
}
