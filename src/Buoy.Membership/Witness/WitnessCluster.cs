namespace Buoy.Membership.Witness;

/// <summary>The state of a cluster that the witness stores on disk.</summary>
/// <param name="Owner">
/// The node that may hold the lease, or 0 if no node has held it long enough to be recorded.
/// </param>
/// <param name="IsLong">True for a long lease, which the owner keeps without renewing it at the witness.</param>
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
/// <param name="run">A random number that identifies this process.</param>
/// <param name="startedAt">When this process started, in ms of the clock of <c>now</c>.</param>
/// <param name="stored">The record that was on disk at the start.</param>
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

    /// <summary>
    /// The stamp of the first response that informed the owner that its long lease is revoked, or null if none was sent
    /// yet.
    /// </summary>
    private ulong? _takenBackAt;
    private bool _takesBack;

    private sealed class Node
    {
        public ulong Seen { get; set; }

        public ulong Number { get; set; }

        public long ReceivedAt { get; set; } = long.MinValue / 2;
    }

    /// <summary>Returns the node that has the lease, or 0 for none.</summary>
    public uint OwnerAt(long now) => _isLong || now < _until ? _owner : 0;

    /// <summary>True if the owner's lease is long, and so does not expire.</summary>
    public bool IsLong => _isLong;

    /// <summary>Returns the response to a request, or null if the request is ignored.</summary>
    public WitnessResponse? OnRequest(in WitnessRequest q, long now)
    {
        if (q.Seen.Run != run)
        {
            // This is the first request since this process or the node's daemon started, or it is a replay. The next
            // request shows which.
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

    /// <summary>
    /// Returns the record to write to disk, or null if none is due. Call <see cref="OnStored"/> after the write.
    /// </summary>
    public WitnessRecord? TakeRecord()
    {
        if (_writing is not null || _wanted == _stored)
        {
            return null;
        }

        _writing = _wanted;
        return _writing;
    }

    /// <summary>
    /// Called when the write has finished. If <paramref name="done"/> is false, the disk still has the previous record.
    /// </summary>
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

    /// <summary>W5: revokes a long lease, and ends it once the owner has acknowledged that.</summary>
    private void TakeBack(in WitnessRequest q)
    {
        if (!_isLong)
        {
            return;
        }

        // An owner that does not request the lease is in one ring with the other node again.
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

        // Reserve the lease even if it cannot be granted until the previous owner is removed from the disk.
        _until = now + q.TokenMs;
        if (!Allows(q.Node))
        {
            _wanted = new WitnessRecord(q.Node, false);
            return WitnessVerdict.NotYet;
        }

        Write(q.Node, now);
        return WitnessVerdict.Granted;
    }

    /// <summary>Returns true if the disk names no other node, whether or not a write in progress succeeds.</summary>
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

    /// <summary>Handles a node that does not request the lease, because both nodes are in one ring again.</summary>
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
