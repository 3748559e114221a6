using Buoy.Control;
using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic.Judging;

/// <summary>
/// Finds the sites, backends and servers that fail far more of this node's clients than they used to, or than their
/// siblings. It is pure. traffic.md, "The status", gives the reason for each rule.
/// </summary>
internal sealed class FailureWatch
{
    private const int WindowMs = 60_000, MinFailed = 10, MaxFindings = 5;

    /// <summary>A shorter burst is a restart, or a server that its checks are about to take out.</summary>
    private const int MinSpanMs = 15_000;

    private const double MinShare = 0.02, Factor = 4, MaxChance = 1e-6;

    /// <summary>It is over when so many failures were due, and none has come.</summary>
    private const int MissedFailures = 7, MinQuietMs = 3000;

    /// <summary>After a day, a failure has become the usual.</summary>
    private const long MaxOpenMs = 24 * 3_600_000;

    private const int MinKnown = 100, MinOfSiblings = 20;

    /// <summary>It stands in for the usual share of a subject that has had too few clients.</summary>
    private static readonly Tally Assumed = new(30, 1000);

    private readonly Dictionary<TrafficSubject, RecentCounts> _subjects = [];
    private readonly List<Failure> _failures = [];
    private readonly Dictionary<TrafficSubject, Onset> _open = [];
    private long _agedAt;

    /// <summary>Whether <see cref="Poll"/> has use for the history.</summary>
    public bool IsSuspicious => _failures.Count > 0 && _failures.Sum(static failure => failure.Count) >= MinFailed;

    public void Add(CountsFrame frame, long now)
    {
        foreach (var (subject, counts) in frame.Summary.Counts.Where(static row => row.Key.Kind != SubjectKind.All))
        {
            Of(subject).Add(counts.Total, now);
        }

        var clients = frame.FailedClients.ToLookup(static failed => failed.Kind, static failed => failed.Client);
        foreach (var (end, failed) in frame.Summary.Failures.Where(static row => IsWatched(row.Key.Outcome)))
        {
            _failures.Add(new(now, end, failed.Count, [.. clients[end]]));
            Array.ForEach(SubjectsOf(end), subject => Of(subject).Failed += failed.Count);
        }
    }

    /// <summary>Forgets the failures of a commit that has gone back.</summary>
    public void ForgetSince(long since)
    {
        foreach (var failure in _failures.Where(failure => failure.At >= since))
        {
            Array.ForEach(SubjectsOf(failure.End), subject => Of(subject).Failed -= failure.Count);
        }

        _failures.RemoveAll(failure => failure.At >= since);
    }

    /// <summary>Called once a second.</summary>
    /// <param name="history">The last day of all nodes. Null while it is being read.</param>
    /// <param name="results">Returns what each address has got since some time.</param>
    public List<FailingTraffic> Poll(
        TrafficSummary? history, Func<long, IEnumerable<ClientResult>> results, long now, long unixSeconds)
    {
        _failures.RemoveAll(failure => now - failure.At > WindowMs);
        Age(now);
        if (history is null || !IsSuspicious)
        {
            _open.Clear();
            return [];
        }

        var bySubject = _failures.SelectMany(failure => SubjectsOf(failure.End), (f, subject) => (subject, f))
            .ToLookup(static pair => pair.subject, static pair => pair.f);
        _open.Keys.Where(subject => !bySubject.Contains(subject)).ToList().ForEach(subject => _open.Remove(subject));
        var recent = new Lazy<RecentAddresses>(() => new(results(now - WindowMs)));
        List<FailingTraffic> found = [];
        foreach (var failures in bySubject.OrderBy(static group => group.Key.Kind))
        {
            var subject = failures.Key;
            var window = new Window(subject, [.. failures], Of(subject).Since(failures.First().At, now));
            if (OnsetOf(window, history, bySubject, recent, now) is not { } onset)
            {
                _open.Remove(subject);
                continue;
            }

            _open[subject] = onset;
            var finding = Describe(window, onset, unixSeconds - ((now - onset.At) / 1000));
            if (!found.Exists(other => other.Cause with { Count = 0 } == finding.Cause with { Count = 0 }))
            {
                found.Add(finding);
            }
        }

        return [.. found.Take(MaxFindings)];
    }

    /// <summary>The others are intended, or the status names their backend as down.</summary>
    private static bool IsWatched(RequestOutcome outcome) =>
        outcome is not (RequestOutcome.RuleError or RequestOutcome.NoServer or RequestOutcome.Killed);

    private static TrafficSubject[] SubjectsOf(RequestEnd end)
    {
        TrafficSubject[] all =
        [
            new(SubjectKind.Site, end.Site), new(SubjectKind.Backend, end.Backend), new(SubjectKind.Server, end.Server),
        ];
        return Array.FindAll(all, static subject => subject.Name != "");
    }

    private static bool IsWorse(Tally now, Tally usual) =>
        now.Share >= MinShare && now.IsFarAbove(usual, Factor) && Odds.OfChance(now, usual) < MaxChance;

    private static FailingTraffic Describe(Window window, Onset onset, long since)
    {
        var most = window.Failures.GroupBy(static failure => failure.End).MaxBy(static same => same.Sum(f => f.Count))!;
        double? usual = onset.Usual == Assumed ? null : Math.Round(100 * onset.Usual.Share, 1);
        return new(window.Subject.Kind, window.Subject.Name, since, (long)window.Tally.Bad, (long)window.Tally.Total,
            usual, TrafficFailure.Of(most.Key, most.Sum(static failure => failure.Count)))
        {
            IsBesideSiblings = onset.IsBesideSiblings,
        };
    }

    private RecentCounts Of(TrafficSubject subject) =>
        _subjects.TryGetValue(subject, out var counts) ? counts : _subjects[subject] = new();

    /// <summary>Old incidents fade, and so do the names that are gone.</summary>
    private void Age(long now)
    {
        if (now - _agedAt < MaxOpenMs)
        {
            return;
        }

        _agedAt = now;
        _subjects.Where(row => !row.Value.Halve(now)).ToList().ForEach(row => _subjects.Remove(row.Key));
    }

    private Onset? OnsetOf(
        Window window, TrafficSummary history, ILookup<TrafficSubject, Failure> bySubject,
        Lazy<RecentAddresses> recent, long now)
    {
        if (IsOver(window, now))
        {
            return null;
        }

        // It is compared with the time before its start, or else it would soon be its own excuse.
        if (_open.GetValueOrDefault(window.Subject) is { } open && now - open.At < MaxOpenMs)
        {
            return window.Tally.IsFarAbove(open.Usual, Factor / 2) ? open : null;
        }

        long first = window.Failures[0].At;
        bool lasts = window.Tally.Bad >= MinFailed && window.Failures[^1].At - first >= MinSpanMs;
        if (!lasts || !recent.Value.AreRealClients(window.Failures.SelectMany(static failure => failure.Clients)))
        {
            return null;
        }

        var own = Of(window.Subject);
        var stored = history.Counts.GetValueOrDefault(window.Subject) ?? new();
        var earlier = new Tally(stored.Failed + own.Failed, stored.Total + own.Total) - window.Tally;
        var usual = earlier.Total >= MinKnown ? earlier : Assumed;
        if (IsWorse(window.Tally, usual))
        {
            // Where some clients always fail, the first failure says nothing of the start.
            bool isFirstUsual = usual != Assumed && usual.Share * window.Tally.Total >= 1;
            return new(isFirstUsual ? now - MinSpanMs : first, usual, IsBesideSiblings: false);
        }

        var siblings = SiblingsOf(window, bySubject, now);
        return siblings.Total >= MinOfSiblings && IsWorse(window.Tally, siblings) ? new(first, siblings, true) : null;
    }

    private Tally SiblingsOf(Window window, ILookup<TrafficSubject, Failure> bySubject, long now)
    {
        if (window.Subject.Kind != SubjectKind.Server)
        {
            return default;
        }

        var first = window.Failures[0];
        var backend = new TrafficSubject(SubjectKind.Backend, first.End.Backend);
        long failed = bySubject[backend].Where(failure => failure.At >= first.At).Sum(static failure => failure.Count);
        return new Tally(failed, Of(backend).Since(first.At, now)) - window.Tally;
    }

    /// <summary>A server that flaps has pauses, so the quiet must be longer than those.</summary>
    private bool IsOver(Window window, long now)
    {
        long last = window.Failures[^1].At;
        long longestPause = window.Failures.Zip(window.Failures.Skip(1), static (a, b) => b.At - a.At)
            .DefaultIfEmpty().Max();
        long since = Of(window.Subject).Since(last + RecentCounts.SlotMs, now);
        double share = window.Tally.Bad / Math.Max(1, window.Tally.Total - since);
        return now - last >= Math.Max(MinQuietMs, 2 * longestPause) && share * since >= MissedFailures;
    }

    private sealed record Failure(long At, RequestEnd End, long Count, uint[] Clients);

    /// <summary>A subject from its first failure in the last minute on.</summary>
    private sealed record Window(TrafficSubject Subject, List<Failure> Failures, long Total)
    {
        public Tally Tally { get; } = new(Failures.Sum(static failure => failure.Count), Total);
    }

    private sealed record Onset(long At, Tally Usual, bool IsBesideSiblings);

    /// <summary>A subject's requests in the last minute, and its totals.</summary>
    private sealed class RecentCounts
    {
        public const int SlotMs = 2000;

        private readonly int[] _slots = new int[(WindowMs / SlotMs) + 1];
        private long _lastSlot;

        public long Total { get; private set; }

        public long Failed { get; set; }

        public void Add(long count, long now)
        {
            long slot = now / SlotMs;
            for (long stale = Math.Max(_lastSlot, slot - _slots.Length) + 1; stale <= slot; stale++)
            {
                _slots[stale % _slots.Length] = 0;
            }

            _lastSlot = slot;
            _slots[slot % _slots.Length] += (int)count;
            Total += count;
        }

        public long Since(long since, long now)
        {
            long sum = 0;
            for (long slot = Math.Max(since, now - WindowMs) / SlotMs; slot <= _lastSlot; slot++)
            {
                sum += _slots[slot % _slots.Length];
            }

            return sum;
        }

        /// <summary>Returns false if it has had no client for a day.</summary>
        public bool Halve(long now)
        {
            Total /= 2;
            Failed /= 2;
            return now - (_lastSlot * SlotMs) < MaxOpenMs;
        }
    }
}
