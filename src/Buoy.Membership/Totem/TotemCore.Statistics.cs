namespace Buoy.Membership.Totem;

/// <content>
/// What cmap_keys(7) calls stats.srp: messages by kind, states entered, tokens lost, times of the token.
/// </content>
public sealed partial class TotemCore
{
    /// <summary>
    /// After this many consecutive Gather attempts without a ring, the cause must be something other than a crash.
    /// </summary>
    private const int HopelessGathers = 3;

    /// <summary>The number of this node's stalls that are remembered, which is as many as Corosync shows.</summary>
    private const int MaxPauses = 10;

    /// <summary>The prefixes of the counters that <see cref="Statistics"/> shows under Corosync's names.</summary>
    public const string Entered = "entered.", TokenLost = "token-lost.";

    private const int Types = (int)TotemMessageType.Voucher + 1;
    private readonly long[] _sent = new long[Types];
    private readonly long[] _received = new long[Types];
    private readonly List<(long At, long Delay)> _pauses = [];
    private long _tokenAt;
    private double _tokenInterval;
    private double _backlog;
    private int _continuousGather;

    /// <summary>
    /// This node's recent stalls, newest first: when it ran again, and how long it had stalled, in ms.
    /// </summary>
    public IReadOnlyList<(long At, long Delay)> Pauses => _pauses;

    /// <summary>The statistics by Corosync's names.</summary>
    public IEnumerable<(string Name, long Value)> Statistics(long now)
    {
        (string Name, TotemMessageType Type)[] kinds =
        [
            ("mcast", TotemMessageType.Regular), ("orf_token", TotemMessageType.Token),
            ("memb_join", TotemMessageType.Join), ("memb_commit_token", TotemMessageType.CommitToken),
            ("memb_merge_detect", TotemMessageType.MergeDetect),
            ("token_hold_cancel", TotemMessageType.HoldCancel),
        ];
        foreach (var (name, type) in kinds)
        {
            yield return (name + "_tx", _sent[(int)type]);
            yield return (name + "_rx", _received[(int)type]);
        }

        foreach (string state in (string[])["operational", "gather", "commit", "recovery"])
        {
            yield return (state + "_entered", _counters.GetValueOrDefault(Entered + state));
            yield return (state + "_token_lost", _counters.GetValueOrDefault(TokenLost + state));
        }

        yield return ("mcast_retx", _counters.GetValueOrDefault("sent.retransmission"));
        yield return ("consensus_timeouts", _counters.GetValueOrDefault("gather.consensus-timeout"));
        yield return ("rx_msg_dropped",
            _counters.Where(c => c.Key.StartsWith("drop.", StringComparison.Ordinal)).Sum(c => c.Value));
        yield return ("continuous_gather", _continuousGather);
        yield return ("firewall_enabled_or_nic_failure", _continuousGather > HopelessGathers ? 1 : 0);
        yield return ("mtt_rx_token", (long)Math.Round(_tokenInterval));
        yield return ("time_since_token_last_received", now - _tokenAt);
        yield return ("avg_backlog_calc", (long)Math.Round(_backlog));
    }

    private static string NameOf(TotemState state) => state.ToString().ToLowerInvariant();

    private void NoteToken(long now, uint waiting)
    {
        if (_tokenAt != 0)
        {
            _tokenInterval += (now - _tokenAt - _tokenInterval) / 16;
        }

        _backlog += (waiting - _backlog) / 16;
        _tokenAt = now;
    }

    private void NotePause(long now, long delay)
    {
        _pauses.Insert(0, (now, delay));
        if (_pauses.Count > MaxPauses)
        {
            _pauses.RemoveAt(MaxPauses);
        }
    }
}
