using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>Joins what the active nodes' candidates have found in a stage. It is pure.</summary>
internal sealed class TrialFindings(List<FileResponse> staged)
{
    /// <summary>With fewer requests, a fault that hits one in ten is missed too often to call the result a sign.
    /// </summary>
    private const int MinRequests = 20;

    private const int MaxDifferences = 10, MaxPlaces = 3;

    private readonly List<CandidateReport> _reports =
        [.. staged.Select(static r => r.Trial).OfType<CandidateReport>().Where(static r => r.Problem is null)];

    public bool HasDifferences => Differences.Any() || Settings.Any(static change => change.IsSuspect);

    public bool ChangesSettings => Settings.Any();

    /// <summary>The balancer itself would refuse some requests that it serves now.</summary>
    public bool TurnsAway => Differences.Any(
        static d => d.Kind is DifferenceKind.Handshake or DifferenceKind.LostPort or DifferenceKind.Denial);

    /// <summary>A candidate has crashed or given up. A machine that can run none has no such failure.</summary>
    public bool HasFailed => staged.Exists(static r => r.Trial is { HasCrashed: true } or { HasFailed: true });

    /// <summary>What an operator would be asked about, and would hardly agree to.</summary>
    public IEnumerable<string> HarmWithoutConsent
    {
        get
        {
            if (staged.Find(static r => r.Trial is { HasCrashed: true }) is { } crashed)
            {
                yield return $"a balancer with the new files has crashed in the trial on {crashed.Node}";
            }

            if (Settings.FirstOrDefault(static change => change.IsSuspect) is { } bare)
            {
                yield return $"{bare.Name} is {bare.After}, because it has no unit. Write the unit, such as s or ms";
            }

            int served = _reports.Sum(static r => r.ServedAddresses);
            int turnedAway = _reports.Sum(static r => r.AddressesTurnedAway);
            if (2 * turnedAway > served)
            {
                yield return $"the new files would turn away {turnedAway} of the {served} addresses that were served "
                    + "recently";
            }
        }
    }

    public IEnumerable<BrokenProbe> BrokenProbes =>
        _reports.SelectMany(static r => r.BrokenProbes ?? []).DistinctBy(static broken => (broken.Node, broken.Probe));

    public string Text => string.Concat(
        Problems().Concat(Results()).Concat(SettingLines()).Select(static line => line + '\n'));

    /// <summary>The worst comes first, and then the most frequent.</summary>
    private IEnumerable<RequestDifference> Differences =>
        from difference in _reports.SelectMany(static r => r.Differences ?? [])
        group difference by (difference.Kind, difference.Effect, difference.Cause) into same
        let weight = same.Sum(static d => d.Weight)
        orderby same.Key.Kind, weight descending
        select same.First() with
        {
            Weight = weight,
            Places = [.. same.SelectMany(static d => d.Places).Distinct()],
            Probes = [.. same.SelectMany(static d => d.Probes).Distinct()],
        };

    private int Requests => _reports.Sum(static r => r.Requests);

    private int Undecided => _reports.Sum(static r => r.Undecided);

    private int Unasked => _reports.Sum(static r => r.Unasked);

    private IEnumerable<SettingChange> Settings => _reports.SelectMany(static r => r.Settings ?? [])
        .DistinctBy(static change => (change.Name, change.Before, change.After, change.Places[0]));

    /// <summary>Returns the probes that pass now, and would fail with the new files.</summary>
    public List<BrokenProbe> Broken(TrialBaseline baseline) =>
        [.. BrokenProbes.Where(broken => baseline.IsBroken(broken.Node, broken.Probe, broken.Result))];

    private static string Count(int count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    private static string PlacesOf(RequestDifference difference)
    {
        string named = string.Join(", ", difference.Places.Take(MaxPlaces));
        return difference.Places.Count > MaxPlaces ? $"{named} and more" : named;
    }

    private IEnumerable<string> Problems()
    {
        foreach (var response in staged)
        {
            if (response.Trial?.Problem is { } problem)
            {
                yield return $"The change was not tried on {response.Node}: {problem}.";
            }
        }
    }

    private IEnumerable<string> Results()
    {
        if (_reports.Count == 0)
        {
            return [];
        }

        var all = Differences.ToList();
        if (all.Count == 0)
        {
            return [NoDifference(), .. LeftOut()];
        }

        List<string> lines = [.. all.Take(MaxDifferences).SelectMany(Describe)];
        if (all.Count > MaxDifferences)
        {
            lines.Add($"The trial shows {Count(all.Count - MaxDifferences, "more difference")}.");
        }

        lines.AddRange(LeftOut());
        if (Requests is > 0 and < MinRequests)
        {
            lines.Add($"The sample has only {Count(Requests, "request")}, so the shares are rough.");
        }

        return lines;
    }

    private IEnumerable<string> LeftOut()
    {
        string[] reasons =
        [
            Undecided == 0 ? "" : $"{Undecided} had no result",
            Unasked == 0 ? "" : $"{Unasked} were beyond its limit",
        ];
        if (Undecided + Unasked > 0)
        {
            yield return $"The trial has left out {Count(Undecided + Unasked, "request")} of the sample: "
                + $"{string.Join(", and ", reasons.Where(static reason => reason != ""))}.";
        }
    }

    private IEnumerable<string> SettingLines()
    {
        var all = Settings.ToList();
        if (all.Count > 0)
        {
            yield return "No trial shows what these changes do:";
        }

        foreach (var change in all.Take(MaxDifferences))
        {
            int more = change.PlaceCount - change.Places.Count;
            string places = string.Join(", ", change.Places) + (more > 0 ? $" and {more} more" : "");
            string hint = change.IsSuspect ? ". A time without a unit is in milliseconds" : "";
            yield return $"  {change.Name}: {change.After} in place of {change.Before}, in {places}{hint}";
        }

        if (all.Count > MaxDifferences)
        {
            yield return "  and more";
        }
    }

    private IEnumerable<string> Describe(RequestDifference difference)
    {
        double share = 100 * difference.Weight / _reports.Sum(static r => r.Weight);
        string percent = share < 1 ? "Under 1" : $"{share:0}";
        var probes = difference.Probes.Select(static url => $"the probe {Probe.NameOf(url)}");
        string subject = difference.Weight > 0 ? $"{percent} % of recent requests" : "Requests of probes";
        yield return $"{subject} would {difference.Effect}";

        string[] parts = [PlacesOf(difference), .. probes.Take(MaxPlaces), difference.Cause];
        yield return "  " + string.Join(", ", parts.Where(static part => part != ""));
    }

    private string NoDifference()
    {
        int probes = _reports.Max(static r => r.Probes);
        string lack = "the sample has no recent request";
        if (_reports.TrueForAll(static r => r.IsSampleOff))
        {
            lack = "the sample of recent requests is off";
        }
        else if (Undecided > 0)
        {
            lack = "the recent requests need more than a replay has, such as time, data or a client's certificate";
        }

        if (Requests == 0)
        {
            return probes == 0 ? $"The change was not tried: {lack}, and no probe has a result."
                : $"A trial of {Count(probes, "probe")} shows no difference, but {lack}.";
        }

        string tried = Count(Requests, "recent request") + (probes == 0 ? "" : $" and {Count(probes, "probe")}");
        if (Requests < MinRequests)
        {
            return $"A trial of {tried} shows no difference, but that sample is too small to tell.";
        }

        return $"A trial of {tried} shows no difference.";
    }
}
