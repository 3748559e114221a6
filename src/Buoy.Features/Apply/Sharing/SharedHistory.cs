using System.Text.Json;
using Buoy.Control;
using Buoy.Features.Floor;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// One history of failovers for all nodes. Each node records each failover with its own clock, so only one node's
/// record counts: that of the node which has been a member longest.
/// </summary>
internal sealed class SharedHistory
{
    private const int MaxRecords = 64;

    private readonly ClusterJournal _journal;
    private readonly string _self;
    private readonly List<FailoverRecord> _authored = [];
    private FailoverRecord? _last;
    private int _lastSteps;
    private List<FailoverRecord>? _all;

    public SharedHistory(ClusterJournal journal, uint self)
    {
        _journal = journal;
        _self = $"{self}";
        journal.Changed += kind =>
        {
            if (kind == ClusterJournal.History)
            {
                _all = null;
            }
        };
    }

    /// <summary>The failovers, oldest first.</summary>
    public List<FailoverRecord> All => _all ??= Newest(_journal.All(ClusterJournal.History).SelectMany(Records));

    /// <param name="last">This node's latest record. Steps may still be added to it.</param>
    public void Note(FailoverRecord? last, Func<bool> isAuthor)
    {
        if (last is null || (ReferenceEquals(last, _last) && last.Steps.Count == _lastSteps))
        {
            return;
        }

        if (!ReferenceEquals(last, _last) && isAuthor())
        {
            _authored.Add(last);
            _authored.RemoveRange(0, Math.Max(0, _authored.Count - MaxRecords));
        }

        _last = last;
        _lastSteps = last.Steps.Count;
        if (_authored is [.., var newest] && ReferenceEquals(newest, last))
        {
            var all = Newest(_authored.Concat(Records(_journal.Find(ClusterJournal.History, _self))));
            _journal.Put(JsonSerializer.SerializeToUtf8Bytes(all, ControlJson.Default.ListFailoverRecord),
                ClusterJournal.History, _self);
        }
    }

    private static List<FailoverRecord> Records(Replication.Frame? entry) =>
        FrameJson.Read(entry, ControlJson.Default.ListFailoverRecord) ?? [];

    private static List<FailoverRecord> Newest(IEnumerable<FailoverRecord> records) =>
        [.. records.DistinctBy(static r => (r.At, r.Cause)).OrderBy(static r => r.At).TakeLast(MaxRecords)];
}
