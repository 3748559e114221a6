using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>Has the CIB written to disk, and acknowledges a change when enough members have written it.</summary>
internal sealed class CibPersistence(ControllerDesk desk, ViewState state)
{
    private readonly List<(long Sequence, long RequestId, CibVersion Version)> _unwritten = [];

    /// <summary>Writes under way, and what is on which member's disk.</summary>
    private readonly Queue<(long Sequence, CibVersion Version)> _persisting = new();
    private readonly Dictionary<uint, CibVersion> _writtenBy = [];
    private long _sequence;

    /// <summary>What this node has written last.</summary>
    public CibVersion Written { get; private set; }

    /// <summary>The configuration's version: status changes are not written.</summary>
    private CibVersion Current => desk.Cib.Version with { NumUpdates = 0 };

    /// <param name="request">The local request that waits for the write, if any.</param>
    public void Persist(long? request = null)
    {
        desk.Effects.Add(new PersistCib(++_sequence, desk.Cib.Persistent()));
        _persisting.Enqueue((_sequence, Current));
        if (request is { } id)
        {
            _unwritten.Add((_sequence, id, Current));
        }
    }

    /// <summary>From a member's state in a new view. One that reports nothing is not waited for.</summary>
    public void NoteWritten(uint node, CibVersion? version) =>
        _writtenBy[node] = version ?? new CibVersion(long.MaxValue, 0, 0);

    public void OnPersisted(CibPersisted p)
    {
        bool more = false;
        while (_persisting.TryPeek(out var next) && next.Sequence <= p.Sequence)
        {
            _persisting.Dequeue();
            if (next.Version != Written)
            {
                // A disk that takes nothing must not hold up the others' answers for ever: it is logged, and the member
                // has it.
                Written = next.Version;
                more = true;
            }
        }

        if (p.Error is not null)
        {
            desk.Log(LogTopic.Problem, $"the CIB could not be written: {p.Error}");
            foreach (var (_, request, _) in _unwritten.Where(u => u.Sequence <= p.Sequence))
            {
                desk.Refuse(request, ControlStatus.Error, $"applied, but not written to disk: {p.Error}");
            }

            _unwritten.RemoveAll(u => u.Sequence <= p.Sequence);
        }

        if (!more || state.View is null)
        {
            return;
        }

        if (state.View.Members.Count > 1)
        {
            desk.Send(new WrittenMessage(Written));
        }
        else
        {
            OnWritten(desk.NodeId, Written);
        }
    }

    public void OnWritten(uint sender, CibVersion version)
    {
        _writtenBy[sender] = version;
        AnswerWritten();
    }

    /// <summary>
    /// A change is acknowledged once it is on the disks of this node and of most members: whoever dies the next moment,
    /// each later majority has one that knows it.
    /// </summary>
    public void AnswerWritten()
    {
        if (_unwritten.Count == 0)
        {
            return;
        }

        int most = (desk.Names.Count / 2) + 1;
        foreach (var u in _unwritten.ToList())
        {
            if (_writtenBy.TryGetValue(desk.NodeId, out var own) && own.CompareTo(u.Version) >= 0
                && _writtenBy.Count(w => desk.Names.ContainsKey(w.Key) && w.Value.CompareTo(u.Version) >= 0) >= most)
            {
                _unwritten.Remove(u);
                desk.Respond(u.RequestId);
            }
        }
    }
}
