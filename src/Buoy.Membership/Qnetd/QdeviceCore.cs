using System.Buffers.Binary;

namespace Buoy.Membership.Qnetd;

/// <summary>Something the host of a <see cref="QdeviceCore"/> must do.</summary>
public closed record QdeviceEffect;

/// <summary>Connect to the server.</summary>
public sealed record QdeviceConnect : QdeviceEffect;

/// <summary>Send this message to the server.</summary>
public sealed record QdeviceSend(QnetdMessage Message) : QdeviceEffect;

/// <summary>Begin TLS as the client, then call <see cref="QdeviceCore.OnSecured"/>.</summary>
public sealed record QdeviceSecure : QdeviceEffect;

/// <summary>Close the connection.</summary>
public sealed record QdeviceDisconnect(string Why) : QdeviceEffect;

/// <summary>Report whether the device casts its vote for this node on this ring.</summary>
public sealed record QdeviceCast(bool Casts, RingId Ring) : QdeviceEffect;

/// <summary>
/// The client of corosync-qnetd, which does for Buoy what corosync-qdevice does for Corosync. It is a pure state
/// machine: it takes timed events and returns effects. Without a connection the device casts no vote.
/// <code>
///   Away --OnConnected--> Preinit --(TLS)--> Init --> Ready
///    ^                                                  |
///    +------------------- OnClosed, timeout ------------+
/// </code>
/// </summary>
/// <param name="random">Returns a random number below its argument, to spread out connection attempts.</param>
public sealed class QdeviceCore(QdeviceSettings settings, string cluster, uint me, Func<int, int> random)
{
    private const int MinRetryMs = 100;
    private readonly List<QdeviceEffect> _effects = [];
    private QdeviceState _state = QdeviceState.Away;
    private uint _counter;
    private uint _echo;
    private long _heardAt, _echoAt, _connectAt;
    private RingId _ring;
    private IReadOnlyList<uint> _members = [], _configured = [];
    private bool _quorate;

    public QdeviceState State => _state;

    /// <summary>The newest ring, its members, and the nodes that are configured.</summary>
    public (RingId Ring, IReadOnlyList<uint> Members, IReadOnlyList<uint> Configured) Cluster =>
        (_ring, _members, _configured);

    /// <summary>The last vote.</summary>
    public QnetdVote Vote { get; private set; }

    /// <summary>
    /// The error with which the server has permanently refused this node, or None. No reconnect is attempted after it.
    /// </summary>
    public QnetdError Refusal { get; private set; }

    /// <summary>When <see cref="OnTime"/> must be called next.</summary>
    public long NextAt => _state switch
    {
        QdeviceState.Away => Refusal == QnetdError.None ? _connectAt : long.MaxValue,
        QdeviceState.Ready => Math.Min(_echoAt, _heardAt + settings.TimeoutMs),
        _ => _heardAt + settings.ConnectTimeoutMs,
    };

    /// <summary>Called when a ring has formed. Its view waits for the device's vote.</summary>
    public IReadOnlyList<QdeviceEffect> OnRing(
        RingId ring, IReadOnlyList<uint> members, IReadOnlyList<uint> configured) => Step(() =>
        {
            _ring = ring;
            _members = members;
            Vote = QnetdVote.None;
            bool others = !configured.SequenceEqual(_configured);
            _configured = configured;
            if (_state != QdeviceState.Ready)
            {
                Do(new QdeviceCast(false, ring));
                return;
            }

            if (others)
            {
                SendList(QnetdList.ChangedConfiguration);
            }

            SendList(QnetdList.Membership);
        });

    /// <summary>Reports the cluster's quorum state to the server, which only records it.</summary>
    public IReadOnlyList<QdeviceEffect> OnQuorum(bool quorate) => Step(() =>
    {
        _quorate = quorate;
        if (_state == QdeviceState.Ready)
        {
            SendList(QnetdList.Quorum);
        }
    });

    /// <summary>Called when the connection is established.</summary>
    public IReadOnlyList<QdeviceEffect> OnConnected(long now) => Step(() =>
    {
        _state = QdeviceState.Preinit;
        _heardAt = now;
        _counter = 0;
        Send(QnetdType.Preinit).Add(QnetdOption.ClusterName, cluster);
    });

    /// <summary>Called when the TLS handshake is complete.</summary>
    public IReadOnlyList<QdeviceEffect> OnSecured() => Step(Init);

    /// <summary>Called when the connection has closed or could not be established.</summary>
    public IReadOnlyList<QdeviceEffect> OnClosed(long now) => Step(() => Leave(now));

    /// <summary>Called when the time in <see cref="NextAt"/> has come.</summary>
    public IReadOnlyList<QdeviceEffect> OnTime(long now) => Step(() =>
    {
        if (NextAt > now)
        {
            return;
        }

        if (_state == QdeviceState.Away)
        {
            _connectAt = now + settings.ConnectTimeoutMs;
            Do(new QdeviceConnect());
        }
        else if (_state == QdeviceState.Ready && now < _heardAt + settings.TimeoutMs)
        {
            _echoAt = now + settings.HeartbeatMs;
            Do(new QdeviceSend(new QnetdMessage(QnetdType.EchoRequest).Add(QnetdOption.Counter, ++_echo, 4)));
        }
        else
        {
            Do(new QdeviceDisconnect("the server does not respond"));
            Leave(now);
        }
    });

    /// <summary>Handles a message from the server.</summary>
    public IReadOnlyList<QdeviceEffect> OnMessage(QnetdMessage m, long now) => Step(() =>
    {
        _heardAt = now;
        switch (m.Type)
        {
            case QnetdType.PreinitReply when _state == QdeviceState.Preinit:
                OnPreinit(m, now);
                break;
            case QnetdType.InitReply when _state == QdeviceState.Init:
                OnInit(m, now);
                break;
            case QnetdType.NodeListReply or QnetdType.AskForVoteReply or QnetdType.HeuristicsChangeReply:
                OnVote(m);
                break;
            case QnetdType.VoteInfo:
                OnVote(m);
                Do(new QdeviceSend(new QnetdMessage(QnetdType.VoteInfoReply).Add(QnetdOption.Counter, m.Counter, 4)));
                break;
            case QnetdType.ServerError:
                Refuse((QnetdError)(m.Number(QnetdOption.Error) ?? 0), now);
                break;
        }
    });

    private void OnPreinit(QnetdMessage m, long now)
    {
        uint server = m.Number(QnetdOption.Tls) ?? 0;
        bool isTlsMismatch = server switch
        {
            0 => settings.Tls == QdeviceTls.Required,
            2 => settings.Tls == QdeviceTls.Off,
            _ => false,
        };
        if (isTlsMismatch)
        {
            Refuse(QnetdError.TlsRequired, now);
        }
        else if (server > 0 && settings.Tls != QdeviceTls.Off)
        {
            _state = QdeviceState.Securing;
            Send(QnetdType.StartTls);
            Do(new QdeviceSecure());
        }
        else
        {
            Init();
        }
    }

    private void Init()
    {
        _state = QdeviceState.Init;
        byte[] breaker = new byte[5];
        breaker[0] = settings.TieBreaker.Kind;
        BinaryPrimitives.WriteUInt32BigEndian(breaker.AsSpan(1), settings.TieBreaker.Node);
        Send(QnetdType.Init).Add(QnetdOption.Messages, Enum.GetValues<QnetdType>())
            .Add(QnetdOption.Options, Enum.GetValues<QnetdOption>()).Add(QnetdOption.NodeId, me, 4)
            .Add(QnetdOption.Algorithm, (ulong)settings.Algorithm, 2)
            .Add(QnetdOption.Heartbeat, (ulong)settings.HeartbeatMs, 4).Add(QnetdOption.TieBreaker, breaker).Add(_ring);
    }

    private void OnInit(QnetdMessage m, long now)
    {
        uint error = m.Number(QnetdOption.Error) ?? 0;
        if (error > 0)
        {
            Refuse((QnetdError)error, now);
            return;
        }

        _state = QdeviceState.Ready;
        _echoAt = now + settings.HeartbeatMs;
        if (m.Value(QnetdOption.Options) is { } known && known.Chunk(2)
            .Any(static o => o is [0, (byte)QnetdOption.KeepPartition]))
        {
            Send(QnetdType.SetOption).Add(QnetdOption.KeepPartition, settings.KeepsPartition ? 1u : 0, 1);
        }

        SendList(QnetdList.FirstConfiguration);
        SendList(QnetdList.Membership);
        SendList(QnetdList.Quorum);
    }

    /// <summary>Handles a vote. A vote for any ring but the newest is ignored.</summary>
    private void OnVote(QnetdMessage m)
    {
        var vote = (QnetdVote)(m.Number(QnetdOption.Vote) ?? 0);
        if (m.Ring == _ring && vote is QnetdVote.Ack or QnetdVote.Nack && m.Ring == _ring)
        {
            Vote = vote;
            Do(new QdeviceCast(vote == QnetdVote.Ack, _ring));
        }
    }

    /// <summary>
    /// Handles a refusal by the server. Most refusals are permanent. It is worth retrying if the server may not yet
    /// have noticed that this node's previous connection closed, or the other nodes' settings may be about to change.
    /// </summary>
    private void Refuse(QnetdError error, long now)
    {
        bool isTemporary = error is QnetdError.TieBreakerDiffers or QnetdError.AlgorithmDiffers
            or QnetdError.NodeIsThere;
        Refusal = isTemporary ? QnetdError.None : error;
        Do(new QdeviceDisconnect($"refused: {error}"));
        Leave(now);
    }

    private void Leave(long now)
    {
        _state = QdeviceState.Away;
        Vote = QnetdVote.Nack;
        _connectAt = now + MinRetryMs + random(settings.TimeoutMs * 45 / 100);
        Do(new QdeviceCast(false, _ring));
    }

    private void SendList(QnetdList kind)
    {
        var m = Send(QnetdType.NodeList).Add(QnetdOption.ListType, (ulong)kind, 1);
        switch (kind)
        {
            case QnetdList.Membership:
                m.Add(_ring);
                break;
            case QnetdList.Quorum:
                m.Add(QnetdOption.Quorate, _quorate ? 1u : 0, 1);
                break;
        }

        const byte noState = 0, member = 1, notMember = 2;
        var nodes = kind == QnetdList.Membership ? _members : _configured;
        foreach (uint id in nodes)
        {
            byte state = noState;
            if (kind == QnetdList.Quorum)
            {
                state = _members.Contains(id) ? member : notMember;
            }

            m.AddNode(id, state);
        }
    }

    private QnetdMessage Send(QnetdType type)
    {
        var m = new QnetdMessage(type).Add(QnetdOption.Counter, ++_counter, 4);
        Do(new QdeviceSend(m));
        return m;
    }

    private void Do(QdeviceEffect effect) => _effects.Add(effect);

    private IReadOnlyList<QdeviceEffect> Step(Action action)
    {
        _effects.Clear();
        action();
        return _effects.ToArray();
    }
}

/// <summary>The state of a node's connection to qnetd.</summary>
public enum QdeviceState
{
    Away, Preinit, Securing, Init, Ready,
}
