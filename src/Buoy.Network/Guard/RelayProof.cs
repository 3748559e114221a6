namespace Buoy.Network.Guard;

/// <summary>
/// Whether what the new holder passes on arrives. Its packets have their clients' addresses, and a network that checks
/// what a port sends (port security, allowed address pairs) drops them: old connections would hang until the limit.
/// This is the new holder's side; <see cref="ArrivalProof"/> is the former holder's.
/// </summary>
/// <remarks>
/// Both sides count, and nothing is sent to find out: while clients are silent nothing is lost either. What clients
/// that have not heard of the new holder yet send to the former one is not counted: its sender is not the new holder's
/// station.
/// <code>
///   new holder                                    former holder
///   packets were passed on:   Passed n ------->  some came: Arrived --> nothing is asked again
///                                                none of three, nor later ones: Dropped --> its old connections end
/// </code>
/// </remarks>
internal sealed class RelayProof(HandoverParameters parameters)
{
    /// <summary>Former holders of which it is not known, and how often each was asked.</summary>
    private readonly Dictionary<uint, (int Packets, int Questions)> _unproven = [];

    /// <summary>When packets are counted next; null: not at all.</summary>
    public long? NextAt { get; private set; }

    /// <summary>This node speaks from now on: what belongs to these former holders is passed on to them.</summary>
    public void Begin(IEnumerable<uint> nodes, long now)
    {
        _unproven.Clear();
        foreach (uint node in nodes)
        {
            _unproven[node] = default;
        }

        Continue(now);
    }

    /// <summary>Former holders whose packets are to be counted now, of those that still get some.</summary>
    public IReadOnlyList<uint> Due(ICollection<uint> relayed, long now)
    {
        if (!(now >= NextAt))
        {
            return [];
        }

        foreach (uint gone in _unproven.Keys.Where(n => !relayed.Contains(n)).ToList())
        {
            _unproven.Remove(gone);
        }

        Continue(now);
        return [.. _unproven.Keys];
    }

    /// <summary>So many packets were passed on to a former holder. True: it is to be asked whether any came.</summary>
    public bool IsQuestion(uint node, int packets)
    {
        if (!_unproven.TryGetValue(node, out var known) || packets == known.Packets)
        {
            return false;
        }

        if (known.Questions >= parameters.ProofQuestions)
        {
            _unproven.Remove(node);
            return false;
        }

        _unproven[node] = (packets, known.Questions + 1);
        return true;
    }

    /// <summary>A former holder answered. False: it was not asked, or has answered before.</summary>
    public bool Settle(uint node) => _unproven.Remove(node);

    private void Continue(long now) => NextAt = _unproven.Count > 0 ? now + parameters.CountMs : null;
}

/// <summary>The former holder's side of <see cref="RelayProof"/>.</summary>
internal sealed class ArrivalProof(HandoverParameters parameters)
{
    /// <summary>How many had been passed on when this node began to count.</summary>
    private int? _before;
    private int _packets;

    /// <summary>Enough packets were missing at the last question.</summary>
    private bool _missed;

    /// <summary>Who asked last.</summary>
    public uint From { get; private set; }

    /// <summary>Draining begins anew.</summary>
    public void Forget() => _before = null;

    public void Ask(uint from, int packets) => (From, _packets) = (from, packets);

    /// <summary>
    /// So many have come since this node counts; null: it only begins to. The answer, where there is one.
    /// </summary>
    public HandoverWordKind? Answer(long? arrived)
    {
        if (arrived is null || _before is not { } before || _packets < before)
        {
            (_before, _missed) = (_packets, false);
            return null;
        }

        // Packets of a connection that is being spliced arrive uncounted, until the new holder has its record. So more
        // must be missing at the next question.
        bool again = _missed;
        _missed = _packets - before >= parameters.ProofPackets;
        return arrived > 0 ? HandoverWordKind.Arrived : again ? HandoverWordKind.Dropped : null;
    }
}
