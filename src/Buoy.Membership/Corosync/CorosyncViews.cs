using System.Buffers.Binary;
using Buoy.Membership.Quorum;

namespace Buoy.Membership.Corosync;

/// <summary>A process of the group, as libcpg names it.</summary>
internal readonly record struct GroupMember(uint NodeId, uint ProcessId);

/// <summary>
/// A pure state machine that derives agreed views from a process group of a running Corosync. libcpg alone is not
/// enough: it reports a change in steps (first the leaves, then each join), a process may join without a new ring, and
/// no member learns when another one joined. So after every step each member sends its identity and what it sees
/// (<see cref="SyncRecord"/>). The view is installed when the last current member's record arrives, which is the same
/// point in the total order for all members.
/// </summary>
/// <remarks>
/// <para>A record counts only if it was sent for exactly this ring and these processes (<see cref="Key"/>). A member
/// that sent a record for an intermediate step sends another one.</para>
/// <para>A view's sequence number is Corosync's ring sequence number, followed by <see cref="RoundBits"/> low bits that
/// count the views on that ring. All members take one more than the highest that any of them has had on it.</para>
/// <para>A message belongs to the view that it was sent in. If a view change overtakes it, no member delivers it, and
/// its sender resends it in the next view. Buoy's own ring does the same with messages that were still queued.</para>
/// </remarks>
internal sealed class CorosyncViews(uint myId, uint myProcess, string myName)
{
    /// <summary>
    /// The number of bits that count views on one Corosync ring. They allow a million daemon restarts without a new
    /// ring.
    /// </summary>
    internal const int RoundBits = 20;

    private readonly SortedDictionary<uint, SyncRecord> _records = [];
    private SortedSet<GroupMember> _members = new(s_order);
    private HashSet<uint> _continuing = [];
    private RingId _ring;
    private ulong _joined;
    private uint[] _viewed = [];
    private long _firstSign;
    private ulong _sentKey;

    private static readonly IComparer<GroupMember> s_order =
        Comparer<GroupMember>.Create(static (a, b) => (a.NodeId, a.ProcessId).CompareTo((b.NodeId, b.ProcessId)));

    /// <summary>The ID of Corosync's current ring, or the default value until the first one is known.</summary>
    public RingId Ring => _ring;

    /// <summary>The ID of the last installed view, or the default value before the first.</summary>
    public RingId View { get; private set; }

    /// <summary>True while the last view is still valid, so that its messages may be delivered.</summary>
    public bool Synced { get; private set; }

    /// <summary>Records of the members of the last view.</summary>
    public IReadOnlyList<SyncRecord> ViewRecords { get; private set; } = [];

    /// <summary>A hash that identifies the current ring and the group's processes.</summary>
    public ulong Key
    {
        get
        {
            ulong hash = 14695981039346656037;
            void Add(ulong v) => hash = (hash ^ v) * 1099511628211;
            Add(_ring.Seq);
            Add(_ring.Rep);
            foreach (var m in _members)
            {
                Add(m.NodeId);
                Add(m.ProcessId);
            }

            return hash;
        }
    }

    /// <summary>Called when the group's processes have changed.</summary>
    public void OnGroup(long now, IEnumerable<GroupMember> members, IEnumerable<GroupMember> left)
    {
        InvalidateView(now);
        _members = new SortedSet<GroupMember>(members, s_order);
        foreach (var gone in left)
        {
            _continuing.Remove(gone.NodeId);
        }

        _continuing.IntersectWith(_members.Select(m => m.NodeId));
    }

    /// <summary>Called when Corosync reports its ring.</summary>
    public void OnRing(long now, RingId ring)
    {
        if (ring != _ring)
        {
            InvalidateView(now);
            _ring = ring;
        }
    }

    /// <summary>
    /// Returns the record to send to the other members. Returns null if it was already sent, or this process is not in
    /// the group.
    /// </summary>
    public byte[]? TakeRecord(QuorumRecord quorum)
    {
        ulong key = Key;
        if (key == _sentKey || _ring == default || !_members.Contains(new GroupMember(myId, myProcess)))
        {
            return null;
        }

        _sentKey = key;
        byte[] record = new SyncRecord(_ring, View, _joined, quorum, myName, "").Encode();
        byte[] message = new byte[8 + record.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(message, key);
        record.CopyTo(message, 8);
        return message;
    }

    /// <summary>
    /// Handles a member's record, delivered in total order. Returns the new view if this was the last missing record.
    /// The caller must fill in the view's quorum state.
    /// </summary>
    public ClusterView? OnRecord(uint sender, ReadOnlySpan<byte> message)
    {
        if (Synced || message.Length < 8 || BinaryPrimitives.ReadUInt64LittleEndian(message) != Key
            || SyncRecord.Decode(message[8..]) is not { } record || record.Quorum.NodeId != sender)
        {
            return null;
        }

        _records[sender] = record;
        var nodes = _members.Select(m => m.NodeId).Distinct().ToArray();
        if (!nodes.All(_records.ContainsKey))
        {
            return null;
        }

        // If Buoy's own ring has run on this node, Corosync's sequence number is so large that the shift loses its high
        // bits (see RingSeqFile).
        ulong first = _ring.Seq << RoundBits;
        ulong round = _records.Values.Select(r => r.ViewedRing.Seq)
            .Where(seq => seq >> RoundBits == first >> RoundBits).Append(first).Max() + 1;
        return InstallView(new RingId(round, _ring.Rep), [.. _records.Values]);
    }

    private ClusterView InstallView(RingId id, IReadOnlyList<SyncRecord> records)
    {
        var joined = SyncRecord.JoinedOf(id, records);
        var members = records.Select(r => new ViewMember(r.Quorum.NodeId, r.Name, joined[r.Quorum.NodeId])).ToList();
        uint[] ids = [.. members.Select(m => m.NodeId)];
        var view = new ClusterView(
            id, members, [.. _viewed.Where(n => !_continuing.Contains(n))],
            [.. ids.Where(n => !_continuing.Contains(n))],
            false, _firstSign);
        _joined = joined[myId];
        _viewed = ids;
        _continuing = [.. ids];
        View = id;
        ViewRecords = records;
        Synced = true;
        return view;
    }

    /// <summary>Marks the last view as no longer valid.</summary>
    private void InvalidateView(long now)
    {
        if (Synced || _firstSign == 0)
        {
            _firstSign = now;
        }

        Synced = false;
        _sentKey = 0;
        _records.Clear();
    }
}
