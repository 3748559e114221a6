namespace Buoy.Features.Clocks.Agreement;

/// <summary>Both clocks of a node at one moment.</summary>
/// <param name="Ms">The monotonic clock.</param>
/// <param name="WallMs">Since 1970.</param>
public readonly record struct ClockReading(long Ms, long WallMs);

/// <summary>
/// The time by which blocks, pauses and alerts begin and end (pair.md, "The cluster's time"). While the members' clocks
/// agree, it is this node's clock. Otherwise it is the clock that most members agree with, and among equals the one
/// that has run longest without a jump. The class is pure.
/// </summary>
public sealed class ClusterClock
{
    /// <summary>Clocks that differ by more disagree, and a clock that moves by more at once has jumped.</summary>
    public const long ToleranceMs = 3000;

    /// <summary>After this time without a jump or a disagreement, a clock is taken to be right.</summary>
    public const long SettleMs = 600_000;

    private readonly Dictionary<uint, Clock> _clocks = [];

    /// <summary>When each clock setting was last seen on any member, by its base in seconds.</summary>
    private readonly Dictionary<long, long> _seenAt = [];
    private readonly uint _self;
    private long _now, _doubtedAt, _jumpedAt;

    public ClusterClock(uint self, ClockReading start)
    {
        _self = self;
        Reference = self;
        BaseMs = start.WallMs - start.Ms;
        _clocks[self] = new(BaseMs, start.Ms);
        _now = start.Ms;
        _doubtedAt = start.Ms;
        _jumpedAt = start.Ms;
    }

    /// <summary>The cluster's time, less the monotonic clock.</summary>
    public long BaseMs { get; private set; }

    /// <summary>The cluster's time at the last <see cref="Advance"/>, in seconds since 1970.</summary>
    public long Seconds => (BaseMs + _now) / 1000;

    /// <summary>When this node's clock last jumped, or its daemon started.</summary>
    public long SteadySince => _clocks[_self].SteadySince;

    /// <summary>Whether a time that is stored now needs no later correction.</summary>
    public bool IsSettled => _now - _doubtedAt >= SettleMs;

    /// <summary>
    /// What has ended before this second may be deleted. It is 0 after a jump, because a clock that is ahead for a
    /// moment would delete what still holds.
    /// </summary>
    public long SurelyPast =>
        _now - _jumpedAt < SettleMs ? 0 : (_clocks.Values.Min(static clock => clock.BaseMs) + _now) / 1000;

    /// <summary>What the members' clocks would show now, as they have been set at any time lately.</summary>
    public IReadOnlyList<long> RecentReadings => [.. _seenAt.Keys.Select(seconds => seconds + (_now / 1000))];

    /// <summary>The members whose clocks disagree with the cluster's time, and by how much they are ahead.</summary>
    public IEnumerable<(uint Node, long AheadMs)> Deviations =>
        from member in _clocks.OrderBy(static member => member.Key)
        where !Agree(member.Value.BaseMs, _clocks[Reference].BaseMs)
        select (member.Key, member.Value.BaseMs - _clocks[Reference].BaseMs);

    /// <summary>The member whose clock counts.</summary>
    public uint Reference { get; private set; }

    /// <summary>Takes another member's clock.</summary>
    /// <param name="at">This node's monotonic time, and what the member's clock showed then.</param>
    /// <param name="steadyMs">How long that clock had run without a jump.</param>
    public void OnReading(uint node, ClockReading at, long steadyMs) =>
        _clocks[node] = new(at.WallMs - at.Ms, at.Ms - steadyMs);

    /// <summary>
    /// The clock that counts outlasts its node for a while if this node's disagrees, or a failover would end blocks.
    /// </summary>
    public void OnLeft(uint node)
    {
        if (node == _self || !_clocks.TryGetValue(node, out var clock))
        {
            return;
        }

        if (node == Reference && !Agree(clock.BaseMs, _clocks[_self].BaseMs))
        {
            _clocks[node] = clock with { LeftAt = clock.LeftAt ?? _now };
            return;
        }

        _clocks.Remove(node);
    }

    /// <summary>Follows the clocks. Returns by how many seconds the cluster's time has jumped, or 0.</summary>
    public long Advance(ClockReading now)
    {
        _now = now.Ms;
        long own = now.WallMs - now.Ms;
        _clocks[_self] = new(own, Agree(own, _clocks[_self].BaseMs) ? SteadySince : _now);
        ForgetDeparted();
        Reference = ChooseReference();
        long before = BaseMs;
        BaseMs = Agree(own, _clocks[Reference].BaseMs) ? own : _clocks[Reference].BaseMs;
        bool hasJumped = !Agree(before, BaseMs);
        if (hasJumped)
        {
            _jumpedAt = _now;
        }

        if (hasJumped || Deviations.Any())
        {
            _doubtedAt = _now;
        }

        NoteSettings();
        return hasJumped ? (long)Math.Round((BaseMs - before) / 1000.0) : 0;
    }

    private static bool Agree(long one, long other) => Math.Abs(one - other) <= ToleranceMs;

    /// <summary>Ages that differ by no more than a reading's error count as equal, so that all members choose alike.
    /// </summary>
    private uint ChooseReference()
    {
        int Votes(Clock clock) => _clocks.Values.Count(other => Agree(clock.BaseMs, other.BaseMs));
        int most = _clocks.Values.Max(Votes);
        var best = _clocks.Where(member => Votes(member.Value) == most).ToList();
        long oldest = best.Min(static member => member.Value.SteadySince);
        return best.Where(member => member.Value.SteadySince - oldest < 1000).Min(static member => member.Key);
    }

    private void ForgetDeparted()
    {
        foreach (var (node, clock) in _clocks)
        {
            bool isOverruled = SteadySince > clock.LeftAt;
            if (isOverruled || _now - clock.LeftAt >= SettleMs)
            {
                _clocks.Remove(node);
            }
        }
    }

    private void NoteSettings()
    {
        foreach (var clock in _clocks.Values)
        {
            _seenAt[clock.BaseMs / 1000] = _now;
        }

        foreach (var (seconds, at) in _seenAt)
        {
            if (_now - at > SettleMs)
            {
                _seenAt.Remove(seconds);
            }
        }
    }

    /// <param name="BaseMs">The clock's time, less this node's monotonic clock.</param>
    private readonly record struct Clock(long BaseMs, long SteadySince, long? LeftAt = null);
}
