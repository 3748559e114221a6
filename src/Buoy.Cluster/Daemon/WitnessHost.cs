using Buoy.Cluster.Controller;
using Buoy.Cluster.Witness;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Membership.Witness;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Daemon;

/// <summary>
/// The daemon's part in a witness: it keeps a link to the one that is configured, and tells members in
/// the total order whether this node reaches it. Where none is configured nothing is sent.
/// </summary>
internal sealed class WitnessHost : IDisposable
{
    private const int LookMs = 250;
    private readonly ILoopClock _loop;
    private readonly IDaemonHost _host;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly WitnessStanding _standing;
    private readonly Action<byte[]> _send;
    private readonly Action<bool> _judged;
    private readonly Action<string> _log;
    private ILoopTimer? _timer;
    private IWitnessLink? _link;
    private string? _name, _key, _authority;
    private string _state = "";
    private TellReach? _untold;
    private bool _disposed;

    /// <param name="send">Into the total order.</param>
    /// <param name="judged">Gets each change of the verdict on quorum that comes between two views.</param>
    public WitnessHost(
        ILoopClock loop, IClusterEngine engine, AddressNode? guard, ClusterController controller, Action<byte[]> send,
        Action<bool> judged, Action<string> log, IDaemonHost host)
    {
        (_loop, _engine, _controller, _send, _judged, _log) = (loop, engine, controller, send, judged, log);
        _host = host;
        ulong first = host.NewNonce() >> 1;
        var client = new WitnessClient(engine.LocalNodeId, first, _loop.Now) { TokenMs = engine.TokenMs };
        _standing = new WitnessStanding(
            controller, guard, client, [.. engine.ConfiguredNodes.Select(static n => n.NodeId)], engine.SignsOf,
            () => engine.BackedAt)
        {
            Carry = Carry,
        };
        guard?.WitnessWanted += () =>
        {
            _standing.Feed(new WitnessTick(), _loop.Now);
            Rearm();
        };
        Look();
    }

    /// <summary>Whether a message of the total order is one of these.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) => message.Length > 0 && message[0] == ReachWord.Mark;

    /// <summary>The verdict that holds; null: the ring's own does.</summary>
    public bool? IsQuorate => _name is null ? null : _standing.Client.IsQuorate;

    public WitnessClient Client => _standing.Client;

    /// <summary>A new view: the same with the verdict that holds.</summary>
    public ClusterView OnView(ClusterView view)
    {
        view = _standing.OnView(view, _loop.Now);
        Rearm();
        return view;
    }

    /// <summary>The ring's own verdict changed.</summary>
    public void OnQuorum(bool quorate)
    {
        _standing.OnQuorum(quorate, _loop.Now);
        Rearm();
    }

    /// <summary>The ring became silent, or is heard again.</summary>
    public void OnSilence(bool silent)
    {
        _standing.Feed(new RingSilence(silent), _loop.Now);
        Rearm();
    }

    /// <summary>A member's word.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (ReachWord.Read(sender, message) is { } word)
        {
            _standing.Feed(word, _loop.Now);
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
                : client.Reaches(_loop.Now) ? "refused" : "unreached";
        return new WitnessReport(_name, state,
            [.. client.Reach.Where(r => r.Key != _engine.LocalNodeId || !r.Value || client.HasResponded)
                .Select(r => new WitnessMemberReport(nameOf(r.Key), r.Value)).OrderBy(static r => r.Node)]);
    }

    /// <summary>The daemon ends and runs nothing, so the other node may serve without it.</summary>
    public void Leave() => _link?.Leave(Client.Farewell);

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
        _standing.Look(_loop.Now);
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
        long wait = _standing.Client.NextAt - _loop.Now;
        _timer = _disposed || wait > LookMs ? null : _loop.Schedule(Math.Max(0, wait), () =>
        {
            _standing.Look(_loop.Now);
            Rearm();
        });
    }

    private void Configure()
    {
        var cib = _controller.Cib;
        var wanted = WitnessStanding.HostOf(cib) is not { } host ? default
            : (host, WitnessStanding.KeyOf(cib), WitnessStanding.AuthorityOf(cib));
        if (wanted == (_name, _key, _authority))
        {
            return;
        }

        (_name, _key, _authority) = wanted;
        _link?.Dispose();
        _link = null;
        try
        {
            _link = _name is null ? null : _host.LinkToWitness(_name, _key ?? "", _authority, OnAnswer, TellProblem);
        }
        catch (FormatException e)
        {
            TellProblem(e.Message);
        }
    }

    private void TellProblem(string problem) => Tell($"witness {_name}: {problem}");

    private void OnAnswer(WitnessAnswer answer)
    {
        _standing.Feed(new WitnessAnswered(answer), _loop.Now);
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
