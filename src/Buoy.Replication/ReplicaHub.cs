namespace Buoy.Replication;

/// <summary>
/// A node's journals, and their exchange with the other nodes. Each daemon sends one stream of frames through the ring,
/// a chunk at a time, so the cluster's own messages never wait behind more than one chunk. The class does no I/O.
/// <code>
/// a view --> Hello --another Hello--> all entries, Complete --> new frames as they come
/// </code>
/// Nobody waits for a node that has sent no Hello.
/// </summary>
public sealed class ReplicaHub(int salt)
{
    /// <summary>The scope of what the daemons share among themselves.</summary>
    public const string ClusterScope = "";

    public const int ChunkSize = 32 << 10;

    /// <summary>The values of a chunk's first byte. The sender's stream starts again with each view.</summary>
    private const byte Continues = 0, Begins = 1;

    private readonly SortedDictionary<string, Journal> _journals = new(StringComparer.Ordinal);
    private readonly Dictionary<uint, FrameReader> _readers = [];
    private readonly HashSet<uint> _peers = [], _incomplete = [];
    private readonly Dictionary<long, (HashSet<uint> Missing, Action Done)> _syncs = [];
    private FrameWriter _writer = new();
    private bool _begins, _hasSentAll;
    private long _lastSync;

    /// <summary>Raised for each new journal entry and each event, from another node or from this one.</summary>
    public event Action<uint, Frame>? Received;

    /// <summary><see cref="Peers"/> or <see cref="IsCatchingUp"/> has changed.</summary>
    public event Action? Changed;

    /// <summary>This node's id.</summary>
    public uint Self { get; set; }

    /// <summary>Whether secrets may be sent.</summary>
    public bool IsEncrypted
    {
        get;
        set
        {
            bool releases = value && !field && _hasSentAll;
            field = value;
            if (releases)
            {
                SendAll();
            }
        }
    }

    /// <summary>Called when <see cref="NextChunk"/> has data to send.</summary>
    public Action HasOutput { get; set; } = static () => { };

    /// <summary>The other members that take part.</summary>
    public IReadOnlySet<uint> Peers => _peers;

    /// <summary>Whether a member from which this node was separated has not yet sent all its entries.</summary>
    public bool IsCatchingUp => _incomplete.Count > 0;

    public Journal this[string scope] =>
        _journals.TryGetValue(scope, out var journal) ? journal : _journals[scope] = new Journal(salt);

    /// <summary>Publishes a journal entry or an event of this node.</summary>
    public void Publish(Frame frame)
    {
        if (frame.Kind == FrameKind.Event || this[frame.Scope].Take(frame))
        {
            if (_hasSentAll)
            {
                Send(frame);
            }

            Received?.Invoke(Self, frame);
        }
    }

    /// <summary>Calls back when every peer has what was published so far, or the view changes.</summary>
    public void Confirm(Action done)
    {
        if (_peers.Count == 0)
        {
            done();
            return;
        }

        _syncs[++_lastSync] = ([.. _peers], done);
        if (_hasSentAll)
        {
            Send(new Frame(FrameKind.Sync, Stamp: _lastSync));
        }
    }

    public void OnView(IReadOnlyCollection<uint> members)
    {
        foreach (uint gone in _readers.Keys.Except(members).ToList())
        {
            _readers.Remove(gone);
        }

        _peers.IntersectWith(members);
        _incomplete.IntersectWith(members);
        _writer = new FrameWriter();
        _begins = true;
        _hasSentAll = false;
        if (members.Count > 1)
        {
            Send(new Frame(FrameKind.Hello));
        }

        var waiting = _syncs.Values.ToList();
        _syncs.Clear();
        waiting.ForEach(static s => s.Done());
        Changed?.Invoke();
    }

    /// <summary>
    /// Fills in the next chunk of this node's stream. Returns its length, or 0 if there is nothing to send.
    /// </summary>
    public int NextChunk(Span<byte> into)
    {
        if (_writer.IsEmpty)
        {
            return 0;
        }

        into[0] = _begins ? Begins : Continues;
        _begins = false;
        return 1 + _writer.Fill(into[1..]);
    }

    /// <summary>Called with a chunk of another member's stream.</summary>
    public void OnChunk(uint sender, ReadOnlySpan<byte> chunk)
    {
        if (chunk is [Begins, ..])
        {
            _readers[sender] = new FrameReader();
        }

        if (!chunk.IsEmpty && _readers.TryGetValue(sender, out var reader)
            && !reader.Take(chunk[1..], frame => OnFrame(sender, frame)))
        {
            _readers.Remove(sender);
        }
    }

    private void OnFrame(uint sender, Frame frame)
    {
        switch (frame.Kind)
        {
            case FrameKind.Entry when this[frame.Scope].Take(frame):
            case FrameKind.Event:
                Received?.Invoke(sender, frame);
                break;
            case FrameKind.Hello:
                if (_peers.Add(sender))
                {
                    _incomplete.Add(sender);
                }

                if (!_hasSentAll)
                {
                    SendAll();
                }

                Changed?.Invoke();
                break;
            case FrameKind.Complete:
                _incomplete.Remove(sender);
                Changed?.Invoke();
                break;
            case FrameKind.Sync:
                Send(new Frame(FrameKind.Synced, $"{sender}", frame.Stamp));
                break;
            case FrameKind.Synced when frame.Key == $"{Self}" && _syncs.TryGetValue(frame.Stamp, out var sync):
                if (sync.Missing.Remove(sender) && sync.Missing.Count == 0)
                {
                    _syncs.Remove(frame.Stamp);
                    sync.Done();
                }

                break;
        }
    }

    private void SendAll()
    {
        _hasSentAll = true;
        foreach (var entry in _journals.Values.SelectMany(static j => j.Entries))
        {
            Send(entry);
        }

        Send(new Frame(FrameKind.Complete));
        foreach (long waiting in _syncs.Keys)
        {
            Send(new Frame(FrameKind.Sync, Stamp: waiting));
        }
    }

    private void Send(Frame frame)
    {
        if (!frame.IsLocal && (IsEncrypted || !frame.IsSecret))
        {
            _writer.Add(frame);
            HasOutput();
        }
    }
}
