namespace Buoy.Membership.Witness;

/// <summary>What the witness's disk says of a cluster.</summary>
/// <param name="Owner">The node that may have the right; 0: none has had it for long.</param>
/// <param name="IsLong">It needs no witness to keep it.</param>
public readonly record struct WitnessRecord(uint Owner, bool IsLong)
{
    public static readonly WitnessRecord Nobody = new(0, false);
}

/// <summary>
/// What a witness knows of one cluster: which node may go on while the nodes do not see each other. Pure: questions and
/// the time go in, answers and records for the disk come out.
/// <list type="number">
/// <item>One node has the right, for a token from the question's receipt (<c>W1</c>).</item>
/// <item>After its start the witness gives it for a token only to whom the disk names (<c>W2</c>): what it gave before
/// and has not written down is over then.</item>
/// <item>A question that does not repeat an answer of this process, or is older than one that came, changes nothing
/// (<c>W3</c>).</item>
/// <item>When the other has said nothing for a minute the right becomes long (<c>W4</c>): from then on the witness may
/// fail too.</item>
/// <item>When the other is back the long right is taken back. It is over when its owner has said that it knows
/// (<c>W5</c>).</item>
/// </list>
/// Who has the right for a second is written down, so that a witness that is started again in the middle of a split
/// gives it to nobody else. No other node gets it while the disk may name the one before.
/// </summary>
/// <param name="run">A random number of this process.</param>
/// <param name="startedAt">When it began, ms of the clock of <c>now</c>.</param>
/// <param name="stored">What the disk said then.</param>
public sealed class WitnessCluster(ulong run, long startedAt, WitnessRecord stored)
{
    private const int WriteAfterMs = 1000, LongAfterMs = 60_000, MaxNodes = 64;
    private readonly long _startedAt = startedAt;
    private readonly Dictionary<uint, Node> _nodes = [];
    private WitnessRecord _stored = stored, _wanted = stored;
    private WitnessRecord? _writing;
    private uint _owner = stored.Owner;
    private bool _isLong = stored.IsLong;
    private long _since = startedAt;
    private long _until = startedAt;
    private ulong _stamps;

    /// <summary>From this answer on the owner was told that its right is no longer long; null: it was not
    /// yet.</summary>
    private ulong? _takenBackAt;
    private bool _takesBack;

    private sealed class Node
    {
        public ulong Seen { get; set; }

        public ulong Number { get; set; }

        public long ReceivedAt { get; set; } = long.MinValue / 2;
    }

    /// <summary>The node that has the right now; 0: none.</summary>
    public uint OwnerAt(long now) => _isLong || now < _until ? _owner : 0;

    /// <summary>The owner's right is long.</summary>
    public bool IsLong => _isLong;

    /// <summary>Answers a question; null: it is not heeded.</summary>
    public WitnessResponse? OnRequest(in WitnessRequest q, long now)
    {
        if (q.Seen.Run != run)
        {
            // The first since this process or the node's began, or a recording. The next one proves which.
            return Respond(q, WitnessVerdict.NotYet);
        }

        if (!_nodes.TryGetValue(q.Node, out var node))
        {
            if (_nodes.Count == MaxNodes)
            {
                return null;
            }

            _nodes[q.Node] = node = new Node();
        }

        if (q.Seen.Number < node.Seen || (q.Seen.Number == node.Seen && q.Number <= node.Number))
        {
            return null;
        }

        (node.Seen, node.Number, node.ReceivedAt) = (q.Seen.Number, q.Number, now);
        TakeBack(q);
        return Respond(q, q.Wants ? Decide(q, now) : Release(q.Node));
    }

    /// <summary>What is to be written now; <see cref="OnStored"/> is to follow. Null: nothing.</summary>
    public WitnessRecord? TakeRecord()
    {
        if (_writing is not null || _wanted == _stored)
        {
            return null;
        }

        _writing = _wanted;
        return _writing;
    }

    /// <summary>The record is on the disk, or the one before still is.</summary>
    public void OnStored(bool done)
    {
        if (done)
        {
            _stored = _writing!.Value;
        }

        _writing = null;
        if (_stored.IsLong && _stored == _wanted && _stored.Owner == _owner)
        {
            _isLong = true;
        }
    }

    /// <summary>W5.</summary>
    private void TakeBack(in WitnessRequest q)
    {
        if (!_isLong)
        {
            return;
        }

        // An owner that does not want it has the other in its ring.
        _takesBack |= q.Node != _owner || !q.Wants;
        if (q.Node == _owner && (q.IsFarewell || q.Seen.Number >= _takenBackAt))
        {
            _isLong = false;
            _takesBack = false;
            _takenBackAt = null;
            _wanted = new WitnessRecord(_owner, false);
        }
    }

    private WitnessVerdict Decide(in WitnessRequest q, long now)
    {
        if (q.Node != _owner)
        {
            if (_isLong || now < _until)
            {
                return WitnessVerdict.Refused;
            }

            if (now - _startedAt < q.TokenMs)
            {
                return WitnessVerdict.NotYet;
            }

            _owner = q.Node;
            _since = now;
        }

        // Reserved meanwhile, where the disk must forget the owner before.
        _until = now + q.TokenMs;
        if (!Allows(q.Node))
        {
            _wanted = new WitnessRecord(q.Node, false);
            return WitnessVerdict.NotYet;
        }

        Write(q.Node, now);
        return WitnessVerdict.Granted;
    }

    /// <summary>The disk names nobody else, whatever becomes of a write that is under way.</summary>
    private bool Allows(uint node) => (_stored.Owner == 0 || _stored.Owner == node)
        && (_writing is not { Owner: not 0 } w || w.Owner == node);

    private void Write(uint owner, long now)
    {
        bool isAlone = now - _startedAt >= LongAfterMs
            && _nodes.All(n => n.Key == owner || now - n.Value.ReceivedAt >= LongAfterMs);
        if (isAlone && !_isLong)
        {
            _wanted = new WitnessRecord(owner, true);
        }
        else if (!_isLong && now - _since >= WriteAfterMs)
        {
            _wanted = new WitnessRecord(owner, false);
        }
    }

    /// <summary>The ring is whole again: nobody needs a witness's right.</summary>
    private WitnessVerdict Release(uint node)
    {
        if (node == _owner && !_isLong)
        {
            _wanted = WitnessRecord.Nobody;
        }

        return WitnessVerdict.Noted;
    }

    private WitnessResponse Respond(in WitnessRequest q, WitnessVerdict word)
    {
        _stamps++;
        bool isLong = _isLong && !_takesBack && q.Node == _owner;
        if (_isLong && _takesBack && q.Node == _owner)
        {
            _takenBackAt ??= _stamps;
        }

        return new WitnessResponse(q.Number, new WitnessStamp(run, _stamps), word, isLong);
    }
}
