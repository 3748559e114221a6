using Buoy.Control;
using Buoy.Network.Guard;
using Buoy.Replication;

namespace Buoy.Cluster.Traffic;

/// <summary>
/// Judges from real clients whether one port of a floating IP is served. Pure. design/fitness.md gives the
/// reason for each rule.
/// </summary>
/// <param name="regulars">The clients that the previous active node knew.</param>
internal sealed class PortTraffic(int port, IEnumerable<uint> regulars, ClientRates usual = default)
{
    private const int RecentMs = 10_000, ForgetMs = 30_000, MaxRegulars = 32, MaxWaiting = 256;

    /// <summary>Clients must fail in so many different seconds, with no success between them.</summary>
    private const int BadSeconds = 3;

    /// <summary>So many unknown addresses are no scanners, if the port was in use just before they came.</summary>
    private const int Crowd = 8;

    private readonly Queue<uint> _regulars = new(regulars);
    private readonly ResponseShare _share = new(usual);

    /// <summary>SYNs since the last accepted client, with the time of the look that found each.</summary>
    private readonly List<(FlowKey Flow, long At)> _waiting = [];
    private readonly List<long> _failures = [], _silences = [];
    private long _lost, _accepted, _answered, _polledAt;
    private long? _servedAt;

    public PortState State { get; private set; }

    /// <summary>When a client was last accepted, also by the previous active node.</summary>
    public long? AcceptedAt { get; set; }

    /// <summary>It is not one-way, so a client that gets no response has failed.</summary>
    public bool Responds { get; set; }

    public bool HasHadClients => _regulars.Count > 0;

    /// <summary>Somebody keeps arriving and is not accepted, be it a scanner.</summary>
    public bool IsAsked => Seconds(_waiting) >= BadSeconds;

    public PortReport Report => new(port, State, _accepted + _lost, _accepted, _answered)
    {
        Regulars = [.. _regulars], Usual = _share.Usual, Drop = State == PortState.Served ? _share.Drop : null,
        Responds = Responds && _answered == 0 ? true : null,
    };

    /// <summary>Once a second.</summary>
    /// <param name="isReloaded">The last counts of a balancer are lost.</param>
    public void Poll(IEnumerable<(FlowKey Flow, bool IsReset)> arrived, IReadOnlyList<ClientCounts> counts, long now,
        bool isReloaded = false)
    {
        if (isReloaded)
        {
            // The previous process may have accepted these clients, and those of the last look.
            arrived = [];
            _waiting.RemoveAll(w => w.At == _polledAt);
        }

        _polledAt = now;
        CheckArrivals(arrived, counts, now);
        int answered = counts.Sum(static c => c.Answered), connected = counts.Sum(static c => c.Connected);
        _answered += answered;
        Responds |= answered > 0;
        _share.Poll(connected, answered, counts.Sum(static c => c.Failed + c.Silent));
        Track(_failures, counts.Any(static c => c.Failed > 0), answered + connected > 0, now);

        // Silence is normal for a one-way protocol.
        Track(_silences, Responds && counts.Any(static c => c.Silent > 0), answered > 0, now);

        // The kernel of a server that hangs still accepts. That shows only that this node reaches it.
        if (answered > 0 || (connected > 0 && _answered == 0))
        {
            _servedAt = now;
        }

        State = IsBlocked() ? PortState.NotAccepted
            : Math.Max(_failures.Count, _silences.Count) >= BadSeconds ? PortState.NotAnswered
            : now - _servedAt < RecentMs ? PortState.Served : PortState.Idle;
    }

    private static void Track(List<long> bad, bool isBad, bool isGood, long now)
    {
        bad.AddRange(isBad ? [now] : []);
        _ = bad.RemoveAll(at => isGood || now - at > ForgetMs);
    }

    private static int Seconds(IEnumerable<(FlowKey Flow, long At)> syns) => syns.DistinctBy(static s => s.At).Count();

    /// <inheritdoc cref="ClientCounts.LastClient"/>
    private static uint Fold(UInt128 a) => (uint)(a ^ (a >> 32) ^ (a >> 64) ^ (a >> 96));

    private void CheckArrivals(
        IEnumerable<(FlowKey Flow, bool IsReset)> arrived, IReadOnlyList<ClientCounts> counts, long now)
    {
        if (counts.Where(static c => c.Accepted > 0).ToList() is [var first, ..] accepted)
        {
            _accepted = _accepted + accepted.Sum(static c => c.Accepted);
            AcceptedAt = now;
            _waiting.Clear();
            _regulars.Enqueue(first.LastClient);
            _ = _regulars.Count > MaxRegulars && _regulars.TryDequeue(out _);
            return;
        }

        var syns = new List<FlowKey>();
        foreach (var (flow, isReset) in arrived)
        {
            if (!isReset)
            {
                syns.Add(flow);
            }
            else if (syns.Contains(flow) || _waiting.Exists(w => w.Flow == flow))
            {
                // Half a handshake, as scanners and health checks make it: that host gets its responses.
                _ = syns.RemoveAll(s => s.Client == flow.Client);
                _ = _waiting.RemoveAll(w => w.Flow.Client == flow.Client);
            }
        }

        // A first second without an accept may only mean that the balancer's report is on its way.
        _lost += _waiting.Count > 0 ? syns.Except(_waiting.Select(static w => w.Flow)).Count() : 0;
        _waiting.AddRange(syns.DistinctBy(static s => s.Client).Take(MaxRegulars).Select(s => (s, now)));
        _ = _waiting.RemoveAll(w => now - w.At > ForgetMs);
        _waiting.RemoveRange(0, Math.Max(0, _waiting.Count - MaxWaiting));
    }

    /// <summary>Those who are not accepted were most of the port's clients, or are many.</summary>
    private bool IsBlocked()
    {
        if (!HasHadClients || !IsAsked)
        {
            return false;
        }

        HashSet<uint> sources = [.. _waiting.Select(static w => Fold(w.Flow.Client))];
        return (2 * _regulars.Count(sources.Contains) >= _regulars.Count
                && Seconds(_waiting.Where(w => _regulars.Contains(Fold(w.Flow.Client)))) >= BadSeconds)
            || (sources.Count >= Crowd && (State == PortState.NotAccepted || _waiting[^1].At - AcceptedAt < ForgetMs));
    }
}
