using System.Runtime.InteropServices;
using Buoy.Metrics.Traffic;

namespace Buoy.Balancer.State;

/// <summary>
/// One shard's counts. It fills one set while the control thread reads the other, so the lock is held only for a
/// moment. Once each site and server has had a request, counting allocates nothing.
/// </summary>
internal sealed class ShardTally
{
    private const int MaxSample = 64, MaxFailures = 256;

    private readonly Lock _gate = new();
    private Counted _filling = new(), _spare = new();

    /// <param name="judges">Whether the request says something of this process's configuration.</param>
    public void Count(in EndIndexes end, bool isHttp, long ms, uint client, in RequestMark mark, bool judges)
    {
        bool hasFailed = end.Outcome.Kind == OutcomeKind.Failed;
        lock (_gate)
        {
            var counted = _filling;
            counted.Sites.Use(end.Site).Count(isHttp, end.Status, hasFailed, ms);
            if (end.Server >= 0)
            {
                counted.Servers.Use(end.Server).Count(isHttp, end.Status, hasFailed, ms);
            }
            else if (end.Backend >= 0)
            {
                counted.Backends.Use(end.Backend).Count(isHttp, end.Status, hasFailed, ms);
            }

            if (hasFailed)
            {
                counted.AddFailure(end, client, mark);
            }

            if (judges)
            {
                counted.AddToSample(end, client);
            }
        }
    }

    public void CountPaused(int site)
    {
        lock (_gate)
        {
            _filling.Sites.Use(site).CountPaused();
        }
    }

    /// <summary>Notes a connection that has ended before its first request.</summary>
    public void Sample(in EndIndexes end, uint client)
    {
        lock (_gate)
        {
            _filling.AddToSample(end, client);
        }
    }

    /// <summary>The caller must clear the result before its next call.</summary>
    public Counted Swap()
    {
        lock (_gate)
        {
            (_filling, _spare) = (_spare, _filling);
            return _spare;
        }
    }

    /// <summary>The failures of one kind, with the first of them and up to three of their clients.</summary>
    internal record struct Failure(long Count, RequestMark Example, uint First, uint Second, uint Third)
    {
        public readonly IEnumerable<uint> Clients => new[] { First, Second, Third }.Distinct();
    }

    internal sealed class Counted
    {
        public Rows Sites { get; } = new();

        /// <summary>Only the requests that got no server.</summary>
        public Rows Backends { get; } = new();

        public Rows Servers { get; } = new();

        public Dictionary<EndIndexes, Failure> Failures { get; } = [];

        public Dictionary<(EndIndexes End, uint Client), int> Sample { get; } = [];

        public void AddToSample(in EndIndexes end, uint client)
        {
            if (Sample.Count < MaxSample)
            {
                var key = end.Outcome == RequestOutcome.Served ? end with { Status = 0 } : end;
                CollectionsMarshal.GetValueRefOrAddDefault(Sample, (key, client), out _)++;
            }
        }

        public void AddFailure(EndIndexes end, uint client, in RequestMark mark)
        {
            if (Failures.Count >= MaxFailures && !Failures.ContainsKey(end))
            {
                end = end with { Backend = -1, Server = -1, Status = 0 };
            }

            ref var failure = ref CollectionsMarshal.GetValueRefOrAddDefault(Failures, end, out bool isKnown);
            if (!isKnown)
            {
                failure = new(0, mark, client, client, client);
            }

            failure.Count++;
            if (client != failure.First && client != failure.Second)
            {
                failure.Third = failure.Second;
                failure.Second = client;
            }
        }

        public void Clear()
        {
            Sites.Clear();
            Backends.Clear();
            Servers.Clear();
            Failures.Clear();
            Sample.Clear();
        }
    }

    /// <summary>Counts by index. A report visits only those that were used.</summary>
    internal sealed class Rows
    {
        private readonly List<int> _used = [];
        private TrafficCounts?[] _rows = [];

        public TrafficCounts Use(int index)
        {
            if (index >= _rows.Length)
            {
                Array.Resize(ref _rows, (2 * index) + 1);
            }

            var row = _rows[index] ??= new();
            if (row.IsEmpty)
            {
                _used.Add(index);
            }

            return row;
        }

        public IEnumerable<(int Index, TrafficCounts Counts)> Used() => _used.Select(index => (index, _rows[index]!));

        public void Clear()
        {
            _used.ForEach(index => _rows[index]!.Clear());
            _used.Clear();
        }
    }
}
