using Buoy.Cluster.Controller;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Membership.Witness;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Witness;

/// <summary>
/// The daemon's part in a witness: it keeps a link to the one that is configured, and tells members in
/// the total order whether this node reaches it. Where none is configured nothing is sent.
/// </summary>
internal sealed class WitnessHost : IDisposable
{
    private const int LookMs = 250;
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly WitnessStanding _standing;
    private readonly Action<byte[]> _send;
    private readonly Action<bool> _judged;
    private readonly Action<string> _log;
    private EventLoop.LoopTimer? _timer;
    private IWitnessLink? _link;
    private string? _name, _key, _authority;
    private string _state = "";
    private TellReach? _untold;
    private bool _disposed;

    /// <param name="send">Into the total order.</param>
    /// <param name="judged">Gets each change of the verdict on quorum that comes between two views.</param>
    public WitnessHost(
        EventLoop loop, IClusterEngine engine, AddressNode? guard, ClusterController controller, Action<byte[]> send,
        Action<bool> judged, Action<string> log)
    {
        (_loop, _engine, _controller, _send, _judged, _log) = (loop, engine, controller, send, judged, log);
        ulong first = BitConverter.ToUInt64(System.Security.Cryptography.RandomNumberGenerator.GetBytes(8)) >> 1;
        var client = new WitnessClient(engine.LocalNodeId, first, EventLoop.Now) { TokenMs = engine.TokenMs };
        _standing = new WitnessStanding(
            controller, guard, client, [.. engine.ConfiguredNodes.Select(static n => n.NodeId)], engine.SignsOf,
            () => engine.BackedAt)
        {
            Carry = Carry,
        };
        guard?.WitnessWanted += () =>
        {
            _standing.Feed(new WitnessTick(), EventLoop.Now);
            Rearm();
        };
        Look();
    }

    /// <summary>Whether a message of the total order is one of these.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) => message.Length > 0 && message[0] == ReachWord.Mark;

    /// <summary>The verdict that holds; null: the ring's own does.</summary>
    public bool? IsQuorate => _name is null ? null : _standing.Client.IsQuorate;

    /// <summary>See <see cref="WitnessClient.LeavesFrom"/>.</summary>
    public long LeavesFrom => _standing.Client.LeavesFrom;

    /// <summary>A new view: the same with the verdict that holds.</summary>
    public ClusterView OnView(ClusterView view)
    {
        view = _standing.OnView(view, EventLoop.Now);
        Rearm();
        return view;
    }

    /// <summary>The ring's own verdict changed.</summary>
    public void OnQuorum(bool quorate)
    {
        _standing.OnQuorum(quorate, EventLoop.Now);
        Rearm();
    }

    /// <summary>The ring became silent, or is heard again.</summary>
    public void OnSilence(bool silent)
    {
        _standing.Feed(new RingSilence(silent), EventLoop.Now);
        Rearm();
    }

    /// <summary>A member's word.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (ReachWord.Read(sender, message) is { } word)
        {
            _standing.Feed(word, EventLoop.Now);
        }
    }

    /// <summary>How it stands, for people's tools; null: no witness is configured.</summary>
    public WitnessReport? Report(Func<uint, string> nameOf)
    {
        if (_name is null)
        {
            return null;
        }

        var client = _standing.Client;
        string state = !client.Applies ? "unused" : client.IsAbsent ? "absent" : _engine.Status.Nodes.Count(
            static n => n.Present) > 1 ? "together" : client.IsLong ? "long" : client.IsQuorate ? "granted"
                : client.Reaches(EventLoop.Now) ? "refused" : "unreached";
        return new WitnessReport(_name, state,
            [.. client.Reach.Select(r => new WitnessMemberReport(nameOf(r.Key), r.Value)).OrderBy(static r => r.Node)]);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        _timer?.Cancel();
        _link?.Dispose();
        _link = null;
    }

    private void Look()
    {
        if (_disposed)
        {
            return;
        }

        Configure();
        _standing.Client.TokenMs = _engine.TokenMs;
        _standing.Look(EventLoop.Now);
        TellMembers();
        Rearm();
        _ = _loop.ScheduleAligned(LookMs, Look);
    }

    /// <summary>After a view it takes a moment until all members are known.</summary>
    private void TellMembers()
    {
        if (_untold is { } word && _controller.AllKnow)
        {
            _untold = null;
            _send(ReachWord.Write(word));
        }
    }

    /// <summary>The core's own deadline, where that is before the next look.</summary>
    private void Rearm()
    {
        _timer?.Cancel();
        long wait = _standing.Client.NextAt - EventLoop.Now;
        _timer = _disposed || wait > LookMs ? null : _loop.Schedule(Math.Max(0, wait), () =>
        {
            _standing.Look(EventLoop.Now);
            Rearm();
        });
    }

    private void Configure()
    {
        var cib = _controller.Cib;
        var wanted = (WitnessStanding.HostOf(cib), WitnessStanding.KeyOf(cib), WitnessStanding.AuthorityOf(cib));
        if (wanted == (_name, _key, _authority))
        {
            return;
        }

        (_name, _key, _authority) = wanted;
        _link?.Dispose();
        _link = null;
        try
        {
            _link = _name is null ? null : Link(_name, _key ?? "");
        }
        catch (FormatException e)
        {
            TellProblem(e.Message);
        }
    }

    private IWitnessLink Link(string name, string key) => name.StartsWith(LeaseAddress.Scheme, StringComparison.Ordinal)
        ? new LeaseLink(_loop, new LeaseApi(LeaseAddress.Parse(name), key, _authority ?? ""), OnAnswer, TellProblem)
        : new DatagramLink(_loop, name, key, OnAnswer, TellProblem);

    private void TellProblem(string problem) => Tell($"witness {_name}: {problem}");

    private void OnAnswer(WitnessAnswer answer)
    {
        _standing.Feed(new WitnessAnswered(answer), EventLoop.Now);
        Rearm();
    }

    private void Carry(WitnessEffect effect)
    {
        switch (effect)
        {
            case AskWitness a:
                _link?.Ask(a.Question);
                break;
            case TellReach t:
                _untold = t;
                TellMembers();
                Tell(t.Reaches ? $"witness {_name}: reached" : $"witness {_name}: not reached for a while");
                break;
            case QuorumJudged q:
                _judged(q.Quorate);
                break;
            default:
                throw new InvalidOperationException($"unknown effect {effect.GetType().Name}");
        }
    }

    /// <summary>The same is not said twice.</summary>
    private void Tell(string state)
    {
        if (state != _state)
        {
            _state = state;
            _log(state);
        }
    }
}
