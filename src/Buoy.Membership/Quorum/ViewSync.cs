using Buoy.Membership.Totem;

namespace Buoy.Membership.Quorum;

/// <summary>
/// Turns a ring into a view. On each new ring, every member sends a <see cref="SyncRecord"/> before any other message.
/// When all records have arrived, the votes are counted and the same view is installed on all members. A ring that
/// breaks up before that produces no view. This class is pure: the host sends the messages.
/// </summary>
internal sealed class ViewSync(uint myId, VoteQuorum quorum)
{
    private readonly SortedDictionary<uint, SyncRecord> _records = [];
    private RingId _ring;
    private long _firstSign;
    private RingId _viewedRing;
    private NodeSet _viewed = NodeSet.Empty;
    private NodeSet _continuing = NodeSet.Empty;
    private ulong _joined;

    /// <summary>Members of the newest ring.</summary>
    public NodeSet Members { get; private set; } = NodeSet.Empty;

    /// <summary>True once a view is installed for the newest ring.</summary>
    public bool IsSynced { get; private set; }

    /// <summary>Records of the newest ring so far.</summary>
    public IReadOnlyList<SyncRecord> Records { get; private set; } = [];

    /// <summary>True if the records of all members have arrived.</summary>
    public bool IsComplete => _records.Count == Members.Count;

    /// <summary>
    /// Returns true if ordinary messages may be sent. That is not yet so after the view of a ring that the core has
    /// already left, which happens when the last records arrive with the transitional configuration. Such messages
    /// would travel on the next ring, whose members accept none before its view.
    /// </summary>
    /// <param name="installed">The ring the core is on.</param>
    public bool AllowsMessages(RingId installed) => IsSynced && _ring == installed;

    /// <summary>
    /// Handles a configuration change. For a regular configuration, returns the record to send before all other
    /// messages. For a transitional one, returns null.
    /// </summary>
    /// <param name="saidGoodbye">Returns whether a node has sent a Leave message.</param>
    public SyncRecord? OnConfiguration(
        ConfigurationChange change, string name, string address, ulong configVersion, Func<uint, bool> saidGoodbye)
    {
        if (change.Transitional)
        {
            _continuing = _continuing.Intersect(change.Members);
            return null;
        }

        if (!IsSynced && _ring != default)
        {
            quorum.OnUnresolved([.. Members]);
        }

        _ring = change.RingId;
        quorum.OnRing(_ring);
        Members = change.Members;
        _firstSign = change.FirstSign;
        _records.Clear();
        IsSynced = false;
        return new SyncRecord(_ring, _viewedRing, _joined, quorum.MyRecord, name, address, configVersion,
            _viewed.Except(change.Members).Any(saidGoodbye));
    }

    /// <summary>
    /// Stores a member's record. Returns false if it is malformed, is for another ring, or is not from a member.
    /// </summary>
    public bool OnRecord(uint sender, ReadOnlySpan<byte> message)
    {
        if (SyncRecord.Decode(message) is not { } record || record.Quorum.NodeId != sender || record.RingId != _ring
            || !Members.Contains(sender))
        {
            return false;
        }

        _records[sender] = record;
        Records = [.. _records.Values];
        return true;
    }

    /// <summary>Counts the votes and makes the view. Call once <see cref="IsComplete"/>.</summary>
    public ClusterView Install(long now)
    {
        IsSynced = true;
        var joined = SyncRecord.JoinedOf(_ring, _records.Values);
        _joined = joined[myId];
        quorum.OnMembers(now, [.. _records.Values.Select(r => r.Quorum)], _records.Values.Any(r => r.LeftCleanly));
        var view = new ClusterView(
            _ring, [.. _records.Values.Select(r => new ViewMember(r.Quorum.NodeId, r.Name, joined[r.Quorum.NodeId]))],
            [.. _viewed.Except(_continuing)], [.. Members.Except(_continuing)], quorum.Quorate, _firstSign);
        _viewedRing = _ring;
        _continuing = Members;
        _viewed = _continuing;
        return view;
    }
}
