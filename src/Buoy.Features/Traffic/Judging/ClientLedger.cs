using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic.Judging;

/// <param name="Process">The number of the balancer's process. A later one has a higher number.</param>
internal readonly record struct RecentResult(ClientResult Result, long Process, long At);

/// <summary>What one balancer's recent clients have got on this node, before and after a commit. It is pure.</summary>
internal sealed class ClientLedger
{
    private const int MaxResults = 8192, MaxAgeMs = 600_000;

    /// <summary>The results share their names, which would otherwise take most of the memory.</summary>
    private readonly Dictionary<RequestEnd, RequestEnd> _ends = [];
    private Queue<RecentResult> _recent = [];
    private RecentResult[]? _baseline;
    private long _newest, _newestAt, _marked;

    /// <summary>The processes whose files were taken back, from the first to the last.</summary>
    private (long First, long Last) _takenBack = (0, -1);

    public long MarkedAt { get; private set; }

    public bool IsNew(long process) => process > _newest;

    /// <summary>Their failures are explained, and must not pass for the site's usual ones.</summary>
    public bool IsTakenBack(long process) => process >= _takenBack.First && process <= _takenBack.Last;

    /// <summary>Called just before a commit.</summary>
    public void Mark(long now)
    {
        Forget(now);
        _baseline = [.. _recent.GroupBy(static recent => recent.Result.What.Site).SelectMany(UsualOf)];
        _marked = _newest;
        MarkedAt = now;
    }

    /// <summary>Forgets the processes since the mark. Returns false if there are none.</summary>
    public bool TakeBack()
    {
        if (_baseline is null || _newest == _marked)
        {
            return false;
        }

        _takenBack = (_marked + 1, _newest);
        _recent = new(_recent.Where(recent => !IsTakenBack(recent.Process)));
        return true;
    }

    public void Add(long process, IEnumerable<ClientResult> results, long now)
    {
        if (IsNew(process))
        {
            _newest = process;
            _newestAt = now;
        }

        foreach (var result in results)
        {
            _ends.TryAdd(result.What, result.What);
            _recent.Enqueue(new(result with { What = _ends[result.What] }, process, now));
        }

        Forget(now);
    }

    public IEnumerable<ClientResult> Since(long since) =>
        _recent.Where(recent => recent.At >= since).Select(static recent => recent.Result);

    /// <summary>Returns null unless a process has started since the mark.</summary>
    public ClientComparison? Compare(long now)
    {
        if (_baseline is null || _newest == _marked)
        {
            return null;
        }

        var after = _recent.Where(recent => recent.Process == _newest).Select(static recent => recent.Result);
        return new(_baseline, MarkedAt, [.. after], now - _newestAt);
    }

    /// <summary>After an intended change such as a new login, the clients before it say nothing of the usual.</summary>
    private IEnumerable<RecentResult> UsualOf(IEnumerable<RecentResult> site)
    {
        const int MinBad = 2, Factor = 2;
        var byRunning = site.ToLookup(recent => recent.Process == _newest, static recent => recent.Result);
        bool HasRisen(OutcomeKind kind) => Tally.Of(byRunning[true], kind) is { Bad: >= MinBad } now
            && now.IsFarAbove(Tally.Of(byRunning[false], kind), Factor);
        return ClientComparison.Kinds.Any(HasRisen) ? site.Where(recent => recent.Process == _newest) : site;
    }

    private void Forget(long now)
    {
        while (_recent.Count > MaxResults || (_recent.TryPeek(out var oldest) && now - oldest.At > MaxAgeMs))
        {
            _recent.Dequeue();
        }

        if (_ends.Count > MaxResults)
        {
            _ends.Clear();
        }

        if (now - MarkedAt > MaxAgeMs)
        {
            _baseline = null;
        }
    }
}
