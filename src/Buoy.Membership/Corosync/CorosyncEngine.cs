using System.Buffers.Binary;
using Buoy.Linux;
using Buoy.Linux.Corosync;
using Buoy.Membership.Quorum;

namespace Buoy.Membership.Corosync;

/// <summary>
/// A cluster engine on top of a running Corosync. Message order and membership come from a process group (libcpg),
/// quorum from libquorum, and names from libcmap. This class handles what those libraries do not provide:
/// <list type="bullet">
/// <item>For views that all members agree on, with <see cref="ViewMember.Joined"/>, each member sends a record on every
/// change (<see cref="CorosyncViews"/>).</item>
/// <item>Each message carries its view's ID. A message that a view change overtook is resent in the next view.</item>
/// <item>libquorum reports on a separate connection, so a view, and all that follows it, is held back until the quorum
/// state of its ring has arrived.</item>
/// <item>libcpg has no safe delivery ("not implemented"), but the interface requires only agreed order.</item>
/// <item>If Corosync exits, the state of the other nodes is unknown, and they consider this node gone. The event loop
/// then stops with an <see cref="IOException"/>, so the daemon exits as Pacemaker's daemons do. Whoever started the
/// daemon must restart it.</item>
/// </list>
/// </summary>
public sealed class CorosyncEngine : IClusterEngine, ICpgSink
{
    private const byte KindApplication = 0;
    private const byte KindRecord = 1;

    /// <summary>
    /// The size of the message header: kind (1 byte), view sequence number (8), view representative (4).
    /// </summary>
    private const int HeaderSize = 13;

    /// <summary>
    /// The most bytes that may be queued behind Corosync's flow control. Beyond this, TrySend returns false.
    /// </summary>
    private const long MaxWaitingBytes = 8 << 20;

    /// <summary>The delay, in ms, before a send is retried after Corosync has returned "try again".</summary>
    private const int RetryMs = 1;

    /// <summary>
    /// The delay, in ms, before a join is retried. No process can join a group while Corosync synchronises its ring.
    /// </summary>
    private const int JoinRetryMs = 50;

    private readonly EventLoop _loop;
    private readonly CorosyncOptions _options;
    private readonly SortedDictionary<string, long> _counters = new(StringComparer.Ordinal);
    private readonly LinkedList<byte[]> _waiting = new();
    private readonly Queue<(uint Sender, byte[] Payload)> _held = new();
    private readonly List<byte[]> _overtaken = [];
    private readonly CorosyncViews _views;
    private CorosyncNodes _nodes;
    private CpgSession? _group;
    private QuorumSession? _quorum;
    private VoteQuorumSession? _votes;
    private IClusterEngineSink? _sink;
    private ClusterView? _heldView;
    private byte[]? _record;
    private long _waitingBytes;
    private bool _quorate;
    private bool _retrying;
    private bool _disposed;
    private int _fdOfGroup = -1;
    private int _fdOfQuorum = -1;
    private string _problem = "";

    private CorosyncEngine(EventLoop loop, CorosyncOptions options)
    {
        _loop = loop;
        _options = options;
        _nodes = ReadNodes() ?? throw new IOException(_problem);
        _group = CpgSession.TryOpen(this, out var status) ?? throw new IOException(Problem("libcpg", status));
        LocalNodeId = _group.LocalNodeId;
        var self = _nodes.Nodes.FirstOrDefault(n => n.NodeId == LocalNodeId);
        bool named = self is { Name.Length: > 0 };
        LocalNodeName = named ? self!.Name : options.LocalName ?? HostNames.Own;
        FormerNodeNames = named ? [] : HostNames.Former(LocalNodeName, self?.Addresses.FirstOrDefault());
        _views = new CorosyncViews(LocalNodeId, (uint)Environment.ProcessId, LocalNodeName);
    }

    /// <summary>
    /// Connects to the corosync of this node. Throws <see cref="IOException"/> where the libraries are missing or no
    /// corosync answers.
    /// </summary>
    public static CorosyncEngine Create(EventLoop loop, CorosyncOptions options) => new(loop, options);

    /// <inheritdoc/>
    public uint LocalNodeId { get; }

    /// <inheritdoc/>
    public string LocalNodeName { get; }

    /// <inheritdoc/>
    public IReadOnlyList<string> FormerNodeNames { get; }

    /// <inheritdoc/>
    public string ClusterName => _nodes.ClusterName;

    /// <inheritdoc/>
    public IReadOnlyList<(uint NodeId, string Name)> ConfiguredNodes =>
        [.. _nodes.Nodes.Select(n => (n.NodeId, n.Name))];

    /// <inheritdoc/>
    public int TokenMs => _nodes.TokenMs;

    /// <inheritdoc/>
    public bool IsEncrypted => _nodes.IsEncrypted;

    /// <inheritdoc/>
    public void Start(IClusterEngineSink sink)
    {
        _sink = sink;
        Connect();
    }

    /// <inheritdoc/>
    public bool TrySend(ReadOnlySpan<byte> message)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(message.Length, Totem.MessagePacker.MaxMessage);
        if (_disposed || _waitingBytes + message.Length > MaxWaitingBytes)
        {
            return false;
        }

        _waiting.AddLast(message.ToArray());
        _waitingBytes += message.Length;
        Flush();
        return true;
    }

    /// <inheritdoc/>
    public void Leave()
    {
        if (_group is { } group && !_disposed)
        {
            // If the request fails, closing the connection has the same effect.
            _ = group.Leave(_options.Group);
        }

        Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_disposed)
        {
            _disposed = true;
            Disconnect();
        }
    }

    /// <inheritdoc/>
    public string? Reload()
    {
        var status = CfgSession.ReloadConfig();
        if (status != CorosyncStatus.Ok)
        {
            return $"corosync did not reload its configuration: {CorosyncStatusText.Of(status)}";
        }

        _nodes = ReadNodes() ?? _nodes;
        return null;
    }

    /// <inheritdoc/>
    public string? SetExpectedVotes(int votes)
    {
        if (_votes is null)
        {
            return "corosync's quorum provider is not votequorum";
        }

        var status = _votes.SetExpected((uint)votes);
        if (status == CorosyncStatus.Ok)
        {
            return null;
        }

        if (status == CorosyncStatus.InvalidParameter)
        {
            return $"corosync refuses {votes} expected votes: fewer than are present, or quorum would be lost";
        }

        return $"corosync did not set expected votes: {CorosyncStatusText.Of(status)}";
    }

    /// <inheritdoc/>
    public string? CancelWaitForAll() =>
        "corosync's own corosync-cmapctl does that: -s quorum.cancel_wait_for_all u8 1";

    /// <inheritdoc/>
    public EngineStatus Status
    {
        get
        {
            var own = _votes?.Info(0);
            uint[] present = [.. _views.ViewRecords.Select(r => r.Quorum.NodeId)];
            var nodes = _nodes.Nodes.Select(n => (n.NodeId, n.Name, n.Addresses)).Concat(
                _views.ViewRecords.Where(r => _nodes.Nodes.All(n => n.NodeId != r.Quorum.NodeId))
                    .Select(r => (r.Quorum.NodeId, r.Name, Addresses: Array.Empty<string>())));
            return new EngineStatus
            {
                Transport = _nodes.Transport,
                State = _views.Synced ? "operational" : "synchronising",
                RingId = _views.Ring,
                Quorate = _quorate,
                ExpectedVotes = own?.ExpectedVotes ?? 0,
                HighestExpected = own?.HighestExpected ?? 0,
                TotalVotes = own?.TotalVotes ?? 0,
                Quorum = own?.Quorum ?? 0,
                Flags = own?.Flags ?? [],
                Nodes =
                [
                    .. nodes.OrderBy(n => n.NodeId).Select(n => (
                        n.NodeId, n.Name, _votes?.Info(n.NodeId)?.Votes ?? 1, present.Contains(n.NodeId), n.Addresses)),
                ],
                Links = _nodes.Links(LocalNodeId, present),
                Counters = new SortedDictionary<string, long>(_counters, StringComparer.Ordinal)
                {
                    ["queue.waiting"] = _waiting.Count,
                },
            };
        }
    }

    // ── The connection ───────────────────────────────────────────────────────────────────────────────────────────

    private static string Problem(string library, CorosyncStatus status) =>
        $"corosync ({library}): {CorosyncStatusText.Of(status)}";

    private CorosyncNodes? ReadNodes()
    {
        using var map = CmapSession.TryOpen(statistics: false, out var status);
        _problem = map is null ? Problem("libcmap", status) : "";
        return map is null ? null : CorosyncNodes.Read(map);
    }

    private void Connect()
    {
        if (_disposed)
        {
            return;
        }

        _quorum ??= QuorumSession.TryOpen(out var opened) ?? throw new IOException(Problem("libquorum", opened));
        var status = _group!.Join(_options.Group);
        if (status == CorosyncStatus.TryAgain)
        {
            _loop.Schedule(JoinRetryMs, Connect);
            return;
        }

        if (status != CorosyncStatus.Ok)
        {
            throw new IOException(Problem("libcpg", status));
        }

        _votes = _quorum.HasProvider ? VoteQuorumSession.TryOpen(out _) : null;
        if (!_quorum.HasProvider)
        {
            _options.Log(true, "corosync has no quorum provider: this node never has quorum, and resources run only "
                + "where no-quorum-policy allows that; expected quorum { provider: corosync_votequorum } in "
                + "corosync.conf, and a restart of corosync");
        }

        _nodes = ReadNodes() ?? _nodes;
        _fdOfGroup = _group.Fd;
        _loop.Add(_fdOfGroup, PollEvents.Readable, _ => DispatchGroup());
        _fdOfQuorum = _quorum.Fd;
        _loop.Add(_fdOfQuorum, PollEvents.Readable, _ => DispatchQuorum());
        _options.Log(false, $"connected to corosync as node {LocalNodeId} ({LocalNodeName}) of '{ClusterName}'");
    }

    private void Disconnect()
    {
        _loop.Remove(_fdOfGroup);
        _loop.Remove(_fdOfQuorum);
        _fdOfGroup = -1;
        _fdOfQuorum = -1;
        _group?.Dispose();
        _quorum?.Dispose();
        _votes?.Dispose();
        _group = null;
        _quorum = null;
        _votes = null;
    }

    /// <summary>The error for when Corosync has exited or has disconnected this process.</summary>
    private static IOException Lost(CorosyncStatus status) => new(
        $"the connection to corosync is lost ({CorosyncStatusText.Of(status)}): nothing is known of the cluster any "
            + $"more");

    private void DispatchGroup()
    {
        if (_group is not { } group)
        {
            return;
        }

        var status = group.Dispatch();
        if (_disposed)
        {
            return;
        }

        if (status is not (CorosyncStatus.Ok or CorosyncStatus.TryAgain))
        {
            throw Lost(status);
        }

        if (_views.TakeRecord(Own()) is { } record)
        {
            _record = record;
        }

        Flush();
    }

    private void DispatchQuorum()
    {
        if (_quorum is not { } quorum)
        {
            return;
        }

        var status = quorum.Dispatch();
        if (status is not (CorosyncStatus.Ok or CorosyncStatus.TryAgain))
        {
            throw Lost(status);
        }

        if (_heldView is not null && HasVerdict)
        {
            FlushHeld();
        }
        else if (_heldView is null && _views.Synced && HasVerdict && Verdict != _quorate)
        {
            _quorate = Verdict;
            _sink!.OnQuorum(_quorate);
        }
    }

    // ── Callbacks of the process group ───────────────────────────────────────────────────────────────────────────

    void ICpgSink.OnRing(uint rep, ulong seq, ReadOnlySpan<uint> members)
    {
        FlushHeld();
        _views.OnRing(EventLoop.Now, new RingId(seq, rep));
    }

    void ICpgSink.OnGroup(
        ReadOnlySpan<CpgAddress> members, ReadOnlySpan<CpgAddress> left, ReadOnlySpan<CpgAddress> joined)
    {
        FlushHeld();
        _views.OnGroup(EventLoop.Now, Members(members), Members(left));

        static List<GroupMember> Members(ReadOnlySpan<CpgAddress> from)
        {
            var list = new List<GroupMember>(from.Length);
            foreach (var a in from)
            {
                list.Add(new GroupMember(a.NodeId, a.ProcessId));
            }

            return list;
        }
    }

    void ICpgSink.OnDeliver(uint nodeId, uint processId, ReadOnlySpan<byte> message)
    {
        if (_disposed || message.Length < 1)
        {
            return;
        }

        switch (message[0])
        {
            case KindRecord:
                if (_views.OnRecord(nodeId, message[1..]) is { } view)
                {
                    OnView(view);
                }

                break;
            case KindApplication when message.Length >= HeaderSize:
                bool mine = nodeId == LocalNodeId && processId == (uint)Environment.ProcessId;
                if (IsOfThisView(message))
                {
                    Deliver(nodeId, message[HeaderSize..]);
                }
                else
                {
                    Count("overtaken");
                    if (mine)
                    {
                        _overtaken.Add(message[HeaderSize..].ToArray());
                    }
                }

                break;
            default:
                Count("drop.kind");
                break;
        }
    }

    private bool IsOfThisView(ReadOnlySpan<byte> message) =>
        _views.Synced && BinaryPrimitives.ReadUInt64LittleEndian(message[1..]) == _views.View.Seq
        && BinaryPrimitives.ReadUInt32LittleEndian(message[9..]) == _views.View.Rep;

    private void Deliver(uint sender, ReadOnlySpan<byte> payload)
    {
        if (_heldView is not null)
        {
            _held.Enqueue((sender, payload.ToArray()));
        }
        else
        {
            _sink!.OnMessage(sender, payload);
        }
    }

    private void OnView(ClusterView view)
    {
        // Messages that the view change overtook are resent before those that are still queued.
        for (int i = _overtaken.Count - 1; i >= 0; i--)
        {
            _waiting.AddFirst(_overtaken[i]);
            _waitingBytes += _overtaken[i].Length;
        }

        _overtaken.Clear();
        _heldView = view;
        _ = _quorum!.Dispatch();
        if (HasVerdict)
        {
            FlushHeld();
        }
    }

    /// <summary>
    /// True once libquorum has reported the quorum state of the view's ring, or if there is no quorum provider.
    /// </summary>
    private bool HasVerdict => _quorum is { } q && (!q.HasProvider || q.RingSeq == _views.Ring.Seq);

    private bool Verdict => _quorum is { HasProvider: true, Quorate: true };

    private void FlushHeld()
    {
        if (_heldView is not { } view)
        {
            return;
        }

        _heldView = null;
        _quorate = Verdict;
        _options.Log(false,
            $"view {view.RingId} on corosync's ring {_views.Ring}: "
                + $"{string.Join(' ', view.Members.Select(m => m.Name))}; "
            + $"left {Ids(view.Left)}, came {Ids(view.Came)}; {(_quorate ? "" : "not ")}quorate; "
            + $"{EventLoop.Now - view.FirstSign} ms after the first sign");
        _sink!.OnView(view with { Quorate = _quorate });
        while (!_disposed && _held.TryDequeue(out var message))
        {
            _sink.OnMessage(message.Sender, message.Payload);
        }
    }

    private static string Ids(IReadOnlyList<uint> ids) => ids.Count == 0 ? "nobody" : string.Join(',', ids);

    private QuorumRecord Own() => new(LocalNodeId, 1, 0, _quorate, false);

    // ── Sending ──────────────────────────────────────────────────────────────────────────────────────────────────

    private bool CanSend => _group is not null && _views.Synced;

    /// <summary>Sends queued messages until Corosync's flow control refuses one.</summary>
    private void Flush()
    {
        if (_group is null || _disposed)
        {
            return;
        }

        if (_record is { } record)
        {
            if (Multicast(KindRecord, record) != CorosyncStatus.Ok)
            {
                Retry();
                return;
            }

            _record = null;
        }

        while (CanSend && _waiting.First is { } first)
        {
            if (Multicast(KindApplication, first.Value) != CorosyncStatus.Ok)
            {
                Retry();
                return;
            }

            _waitingBytes -= first.Value.Length;
            _waiting.RemoveFirst();
        }
    }

    private void Retry()
    {
        if (!_retrying)
        {
            _retrying = true;
            _loop.Schedule(RetryMs, () =>
            {
                _retrying = false;
                Flush();
            });
        }
    }

    private CorosyncStatus Multicast(byte kind, ReadOnlySpan<byte> body)
    {
        Span<byte> head = stackalloc byte[HeaderSize];
        head[0] = kind;
        BinaryPrimitives.WriteUInt64LittleEndian(head[1..], _views.View.Seq);
        BinaryPrimitives.WriteUInt32LittleEndian(head[9..], _views.View.Rep);
        var status = _group!.Multicast(kind == KindRecord ? head[..1] : head, body);
        if (status is not (CorosyncStatus.Ok or CorosyncStatus.TryAgain))
        {
            Count($"send.status-{(int)status}");
        }

        return status;
    }

    private void Count(string name) => _counters[name] = _counters.GetValueOrDefault(name) + 1;
}
