namespace Buoy.Membership.Qnetd;

/// <summary>
/// Serves corosync-qdevice clients as corosync-qnetd does. It is a pure state machine: it takes messages and the time,
/// and returns effects. Clients with the same cluster name form one cluster, and <see cref="QnetdVotes"/> decides which
/// of them get the vote.
/// </summary>
/// <param name="requiresTls">
/// Refuses clients without TLS. Without a certificate, any client can claim to belong to any cluster.
/// </param>
public sealed class QnetdServer(bool hasTls, bool requiresTls)
{
    private const int MinHeartbeat = 1000, MaxHeartbeat = 120_000;
    private static readonly QnetdAlgorithm[] Algorithms = Enum.GetValues<QnetdAlgorithm>();
    private readonly Dictionary<int, QnetdClient> _clients = [];
    private readonly List<QnetdEffect> _effects = [];

    /// <summary>The last vote of each client, and the ring that it was for.</summary>
    private readonly Dictionary<int, (QnetdVote Vote, RingId Ring)> _sentVotes = [];

    /// <summary>All connected clients.</summary>
    public IReadOnlyCollection<QnetdClient> Clients => _clients.Values;

    /// <summary>When <see cref="OnTime"/> must be called next.</summary>
    public long NextAt => _clients.Values.Select(SilentAt).DefaultIfEmpty(long.MaxValue).Min();

    /// <summary>Called when a client has connected.</summary>
    public void OnConnected(int client, string address, long now) =>
        _clients[client] = new QnetdClient(client, address) { ReceivedAt = now };

    /// <summary>Called when the TLS handshake is complete.</summary>
    /// <param name="name">The name (CN) in the client's certificate.</param>
    public IReadOnlyList<QnetdEffect> OnSecured(int client, string name) => Step(client, c =>
    {
        if (name != c.Cluster)
        {
            Close(c, $"its certificate is {name}'s, but it names the cluster {c.Cluster}");
            return;
        }

        c.IsSecured = true;
    });

    /// <summary>Called when a client's connection has closed.</summary>
    public IReadOnlyList<QnetdEffect> OnClosed(int client) => Step(client, Remove);

    /// <summary>Disconnects every client that has sent nothing for one and a half heartbeat intervals.</summary>
    public IReadOnlyList<QnetdEffect> OnTime(long now)
    {
        _effects.Clear();
        foreach (var c in _clients.Values.Where(c => SilentAt(c) <= now).ToArray())
        {
            Close(c, "its heartbeat timed out");
        }

        return _effects.ToArray();
    }

    /// <summary>Handles a message from a client.</summary>
    public IReadOnlyList<QnetdEffect> OnMessage(int client, QnetdMessage m, long now) => Step(client, c =>
    {
        c.ReceivedAt = now;
        switch (m.Type)
        {
            case QnetdType.Preinit when m.Text(QnetdOption.ClusterName) is { Length: > 0 } name:
                c.Cluster = name;
                Reply(c, QnetdType.PreinitReply, m).Add(QnetdOption.Tls, TlsSupport(), 1)
                    .Add(QnetdOption.ClientCertificate, 1, 1);
                break;
            case QnetdType.StartTls when hasTls && c.Cluster.Length > 0:
                _effects.Add(new QnetdSecure(client));
                break;
            case QnetdType.Init when c.Cluster.Length > 0:
                Init(c, m);
                break;
            case var _ when !c.IsReady:
                Refuse(c, m, c.Cluster.Length > 0 ? QnetdError.InitFirst : QnetdError.PreinitFirst);
                break;
            case QnetdType.SetOption:
                c.KeepsPartition = m.Number(QnetdOption.KeepPartition) is 1;
                var set = Reply(c, QnetdType.SetOptionReply, m);
                if (m.Value(QnetdOption.KeepPartition) is { } keep)
                {
                    set.Add(QnetdOption.KeepPartition, keep);
                }

                break;
            case QnetdType.EchoRequest:
                Reply(c, QnetdType.EchoReply, m);
                break;
            case QnetdType.NodeList:
                OnList(c, m);
                break;
            case QnetdType.HeuristicsChange:
                c.Heuristics = (byte)(m.Number(QnetdOption.Heuristics) ?? 0);
                Respond(c, QnetdType.HeuristicsChangeReply, m, Vote(c));
                break;
            case QnetdType.AskForVote when c.Algorithm != QnetdAlgorithm.FiftyFifty:
                Respond(c, QnetdType.AskForVoteReply, m, Vote(c));
                break;
            case QnetdType.VoteInfoReply:
                if (m.Counter == c.Open)
                {
                    c.Open = 0;
                }

                GiveVotes(c.Cluster);
                break;
            default:
                Refuse(c, m, m.Type == QnetdType.AskForVote ? QnetdError.NotInAlgorithm : QnetdError.Unexpected);
                break;
        }
    });

    private static long SilentAt(QnetdClient c) => c.ReceivedAt + (3L * c.HeartbeatMs / 2);

    /// <summary>Returns the value of the TLS option: 0 is unsupported, 1 is supported and 2 is required.</summary>
    private uint TlsSupport()
    {
        if (requiresTls)
        {
            return 2;
        }

        return hasTls ? 1u : 0;
    }

    private IReadOnlyList<QnetdEffect> Step(int client, Action<QnetdClient> action)
    {
        _effects.Clear();
        if (_clients.TryGetValue(client, out var c))
        {
            action(c);
        }

        return _effects.ToArray();
    }

    private void Init(QnetdClient c, QnetdMessage m)
    {
        var others = _clients.Values.Where(o => o != c && o.IsReady && o.Cluster == c.Cluster).ToList();
        c.NodeId = m.Number(QnetdOption.NodeId) ?? 0;
        c.Algorithm = (QnetdAlgorithm)(m.Number(QnetdOption.Algorithm) ?? ushort.MaxValue);
        c.TieBreaker = m.Value(QnetdOption.TieBreaker) is { Length: 5 } t
            ? (t[0], System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(t.AsSpan(1))) : ((byte)1, 0u);
        uint heartbeat = m.Number(QnetdOption.Heartbeat) ?? 0;
        var error = CheckInit(c, m, heartbeat, others);
        if (error == QnetdError.None)
        {
            c.HeartbeatMs = (int)heartbeat;
            c.Ring = m.Ring!.Value;
            c.IsReady = true;
        }

        var reply = new QnetdMessage(QnetdType.InitReply).Add(QnetdOption.Error, (ulong)error, 2)
            .Add(QnetdOption.Messages, Enum.GetValues<QnetdType>())
            .Add(QnetdOption.Options, Enum.GetValues<QnetdOption>())
            .Add(QnetdOption.Counter, m.Counter, 4).Add(QnetdOption.LongestRequest, QnetdMessage.MaxBytes, 4)
            .Add(QnetdOption.LongestReply, QnetdMessage.MaxBytes, 4).Add(QnetdOption.Algorithms, Algorithms);
        _effects.Add(new QnetdSend(c.Number, reply));
    }

    /// <summary>Returns the reason to refuse a client's Init message, or None.</summary>
    private QnetdError CheckInit(QnetdClient c, QnetdMessage m, uint heartbeat, List<QnetdClient> others)
    {
        if (requiresTls && !c.IsSecured)
        {
            return QnetdError.TlsRequired;
        }

        if (c.NodeId == 0 || m.Ring is null)
        {
            return QnetdError.OptionMissing;
        }

        if (!Algorithms.Contains(c.Algorithm))
        {
            return QnetdError.UnknownAlgorithm;
        }

        if (heartbeat is < MinHeartbeat or > MaxHeartbeat)
        {
            return QnetdError.HeartbeatRange;
        }

        if (others.Exists(o => o.Algorithm != c.Algorithm))
        {
            return QnetdError.AlgorithmDiffers;
        }

        if (others.Exists(o => o.TieBreaker != c.TieBreaker))
        {
            return QnetdError.TieBreakerDiffers;
        }

        if (others.Exists(o => o.NodeId == c.NodeId))
        {
            return QnetdError.NodeIsThere;
        }

        return QnetdError.None;
    }

    private void OnList(QnetdClient c, QnetdMessage m)
    {
        var kind = (QnetdList)(m.Number(QnetdOption.ListType) ?? byte.MaxValue);
        var vote = QnetdVote.NoChange;
        switch (kind)
        {
            case QnetdList.FirstConfiguration or QnetdList.ChangedConfiguration:
                c.Configured = m.Nodes;
                vote = Vote(c);
                break;
            case QnetdList.Membership when m.Ring is { } ring:
                c.Ring = ring;
                c.Members = m.Nodes;
                c.Heuristics = (byte)(m.Number(QnetdOption.Heuristics) ?? c.Heuristics);
                vote = Vote(c);
                break;
        }

        Reply(c, QnetdType.NodeListReply, m).Add(QnetdOption.ListType, (ulong)kind, 1).Add(c.Ring)
            .Add(QnetdOption.Vote, (ulong)vote, 1);
    }

    /// <summary>
    /// Returns the vote for the immediate reply to a client. With ffsplit, the actual votes are sent to all affected
    /// clients in separate messages.
    /// </summary>
    private QnetdVote Vote(QnetdClient c)
    {
        if (c.Algorithm != QnetdAlgorithm.FiftyFifty)
        {
            c.Vote = QnetdVotes.LastManStanding(c, ClusterOf(c.Cluster));
            return c.Vote;
        }

        return GiveVotes(c.Cluster) ? QnetdVote.NoChange : QnetdVote.WaitForReply;
    }

    /// <summary>
    /// Distributes the votes for ffsplit. The clients that are not chosen lose the vote first. The chosen ones get it
    /// only when all of the others have acknowledged that. Returns false if no decision is possible yet.
    /// </summary>
    private bool GiveVotes(string cluster)
    {
        var all = ClusterOf(cluster);
        if (all.Count == 0 || all[0].Algorithm != QnetdAlgorithm.FiftyFifty || !QnetdVotes.IsStable(all))
        {
            return false;
        }

        var chosen = QnetdVotes.Choose(all);
        foreach (var c in all.Where(c => !chosen.Contains(c)))
        {
            SendVote(c, QnetdVote.Nack);
        }

        if (all.All(c => chosen.Contains(c) || c.Open == 0))
        {
            foreach (var c in chosen)
            {
                SendVote(c, QnetdVote.Ack);
            }

            all.ForEach(c => c.HadVote = chosen.Contains(c));
        }

        return true;
    }

    private void SendVote(QnetdClient c, QnetdVote vote)
    {
        if (_sentVotes.GetValueOrDefault(c.Number) == (vote, c.Ring))
        {
            return;
        }

        _sentVotes[c.Number] = (vote, c.Ring);
        c.Vote = vote;
        c.Open = ++c.Sent;
        _effects.Add(new QnetdSend(c.Number, new QnetdMessage(QnetdType.VoteInfo).Add(QnetdOption.Counter, c.Sent, 4)
            .Add(c.Ring).Add(QnetdOption.Vote, (ulong)vote, 1)));
    }

    private List<QnetdClient> ClusterOf(string name) =>
        [.. _clients.Values.Where(c => c.IsReady && c.Cluster == name).OrderBy(static c => c.NodeId)];

    private void Remove(QnetdClient c)
    {
        _clients.Remove(c.Number);
        _sentVotes.Remove(c.Number);
        GiveVotes(c.Cluster);
    }

    private void Close(QnetdClient c, string why)
    {
        _effects.Add(new QnetdClose(c.Number, why));
        Remove(c);
    }

    private QnetdMessage Reply(QnetdClient c, QnetdType type, QnetdMessage to)
    {
        var reply = new QnetdMessage(type).Add(QnetdOption.Counter, to.Counter, 4);
        _effects.Add(new QnetdSend(c.Number, reply));
        return reply;
    }

    private void Respond(QnetdClient c, QnetdType type, QnetdMessage to, QnetdVote vote)
    {
        var reply = Reply(c, type, to).Add(c.Ring);
        if (type == QnetdType.HeuristicsChangeReply)
        {
            reply.Add(QnetdOption.Heuristics, c.Heuristics, 1);
        }

        reply.Add(QnetdOption.Vote, (ulong)vote, 1);
    }

    private void Refuse(QnetdClient c, QnetdMessage m, QnetdError error) =>
        Reply(c, QnetdType.ServerError, m).Add(QnetdOption.Error, (ulong)error, 2);
}
