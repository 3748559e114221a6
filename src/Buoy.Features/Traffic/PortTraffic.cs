using Buoy.Control;
using Buoy.Network.Guard;
using Buoy.Replication;

namespace Buoy.Features.Traffic;

/// <summary>
/// Judges from real clients whether one port of a floating IP is served. It does no I/O. design/fitness.md gives the
/// reason for each rule.
/// </summary>
/// <param name="regulars">The clients that the previous active node knew.</param>
internal sealed class PortTraffic(int port, IEnumerable<uint> regulars, ClientRates usual = default)
{
    private const int RecentMs = 10_000, ForgetMs = 30_000, MaxRegulars = 32, MaxWaiting = 256;

    /// <summary>
    /// A port fails once clients have failed in this many different seconds, with no success between them.
    /// </summary>
    private const int BadSeconds = 3;

    /// <summary>
    /// This many unknown addresses are taken for real clients and not scanners, if the port was in use just before they
    /// came.
    /// </summary>
    private const int Crowd = 8;

    private readonly Queue<uint> _regulars = new(regulars);
    private readonly ResponseShare _share = new(usual);

    /// <summary>The SYNs since the last accepted client, each with the time of the poll that found it.</summary>
    private readonly List<(FlowKey Flow, long At)> _waiting = [];
    private readonly List<long> _failures = [], _silences = [];
    private long _lost, _accepted, _answered, _polledAt;
    private long? _servedAt;

    public PortState State { get; private set; }

    /// <summary>When a client was last accepted, also by the previous active node.</summary>
    public long? AcceptedAt { get; set; }

    /// <summary>Whether the port's protocol has responses, so that a client that gets none has failed.</summary>
    public bool Responds { get; set; }

    public bool HasHadClients => _regulars.Count > 0;

    /// <summary>Whether SYNs keep arriving without being accepted, even if only from a scanner.</summary>
    public bool IsAsked => Seconds(_waiting) >= BadSeconds;

    public PortReport Report => new(port, State, _accepted + _lost, _accepted, _answered)
    {
        Regulars = [.. _regulars], Usual = _share.Usual, Drop = State == PortState.Served ? _share.Drop : null,
        Responds = Responds && _answered == 0 ? true : null,
    };

    /// <summary>Updates the state. Called once a second.</summary>
    /// <param name="hasLostCounts">Whether a reload has lost a balancer's last counts.</param>
    public void Poll(IEnumerable<(FlowKey Flow, bool IsReset)> arrived, IReadOnlyList<ClientCounts> counts, long now,
        bool hasLostCounts = false)
    {
        if (hasLostCounts)
        {
            // The previous process may have accepted these clients, and those of the previous poll.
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

        // If a server hangs, its kernel still accepts connections. So a connection only shows that this node reaches
        // the server.
        if (answered > 0 || (connected > 0 && _answered == 0))
        {
            _servedAt = now;
        }

        State = JudgeState(now);
    }

    private PortState JudgeState(long now)
    {
        if (IsBlocked())
        {
            return PortState.NotAccepted;
        }

        if (Math.Max(_failures.Count, _silences.Count) >= BadSeconds)
        {
            return PortState.NotAnswered;
        }

        return now - _servedAt < RecentMs ? PortState.Served : PortState.Idle;
    }

    private static void Track(List<long> bad, bool isBad, bool isGood, long now)
    {
        if (isBad)
        {
            bad.Add(now);
        }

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
            if (_regulars.Count > MaxRegulars)
            {
                _regulars.Dequeue();
            }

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
                // A SYN followed by a reset is the half handshake of scanners and health checks. That host does get
                // responses.
                _ = syns.RemoveAll(s => s.Client == flow.Client);
                _ = _waiting.RemoveAll(w => w.Flow.Client == flow.Client);
            }
        }

        // A first second without an accept may only mean that the balancer's report is on its way.
        if (_waiting.Count > 0)
        {
            _lost += syns.Except(_waiting.Select(static w => w.Flow)).Count();
        }

        _waiting.AddRange(syns.DistinctBy(static s => s.Client).Take(MaxRegulars).Select(s => (s, now)));
        _ = _waiting.RemoveAll(w => now - w.At > ForgetMs);
        _waiting.RemoveRange(0, Math.Max(0, _waiting.Count - MaxWaiting));
    }

    /// <summary>
    /// Whether the clients that are not accepted include at least half of the port's usual clients, or come from many
    /// addresses.
    /// </summary>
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
