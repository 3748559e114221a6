using Buoy.Cluster.Witness;
using Buoy.Network;

namespace Buoy.Features.Witness.Protocol;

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
/// The witness's state for one cluster. It decides which node may continue while the nodes cannot reach each other. It
/// is a pure state machine: it takes requests and the time, and returns responses and records to store.
/// <list type="number">
/// <item>At most one node has the lease, for one token timeout from the receipt of its request (<c>W1</c>).</item>
/// <item>For one token timeout after its start, the witness grants the lease only to the node that is stored on disk
/// (<c>W2</c>). By then any lease that it granted earlier without storing it has expired.</item>
/// <item>A request changes nothing if it does not echo a response of this process, or is older than one that was
/// already received (<c>W3</c>).</item>
/// <item>When the other node has sent nothing for a minute, the lease becomes long: it does not expire (<c>W4</c>).
/// From then on the witness may fail too.</item>
/// <item>When the other node is back, the long lease is revoked. It ends when its owner has acknowledged that
/// (<c>W5</c>).</item>
/// </list>
/// A node that has had the lease for a second is stored, so that a witness that restarts during a split does not grant
/// it to another node. No other node gets the lease while the disk may still name the previous owner.
/// </summary>
/// <param name="run">A random number that identifies this process.</param>
/// <param name="startedAt">When this process started, in ms of the clock of <c>now</c>.</param>
/// <param name="stored">The record that was on disk at the start.</param>
/// <param name="report">Reports a failed assertion.</param>
public sealed class WitnessCluster(ulong run, long startedAt, WitnessRecord stored, Action<string> report)
{
    private const int WriteAfterMs = 1000, LongAfterMs = 60_000, MaxNodes = 64;
    private readonly long _startedAt = startedAt;
    private readonly Dictionary<uint, Node> _nodes = [];
    private readonly Assertions _assertions = new(static () => "the witness", report);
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

            node = new Node();
            _nodes[q.Node] = node;
        }

        if (q.Seen.Number < node.Seen || (q.Seen.Number == node.Seen && q.Number <= node.Number))
        {
            return null;
        }

        node.Seen = q.Seen.Number;
        node.Number = q.Number;
        node.ReceivedAt = now;
        uint owner = OwnerAt(now);
        TakeBack(q);
        var verdict = q.Wants ? Decide(q, now) : Release(q.Node);

        // W1 and W2: no other node has the lease, neither in memory nor after a restart from the disk.
        bool isGranted = verdict == WitnessVerdict.Granted;
        _assertions.That(!isGranted || owner == 0 || owner == q.Node);
        _assertions.That(!isGranted || (_owner == q.Node && Allows(q.Node)));
        AssertLongLease();
        return Respond(q, verdict);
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
        _assertions.That(_writing is not null);
        if (done)
        {
            _stored = _writing!.Value;
        }

        _writing = null;
        if (_stored.IsLong && _stored == _wanted && _stored.Owner == _owner)
        {
            _isLong = true;
        }

        AssertLongLease();
    }

    /// <summary>W4: the owner of a long lease asks no more, so only the disk can tell a restarted witness.</summary>
    private void AssertLongLease()
    {
        _assertions.That(!_isLong || _stored == new WitnessRecord(_owner, IsLong: true));
        _assertions.That(_isLong || !_takesBack);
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
