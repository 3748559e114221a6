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
    private const int PollMs = 250;
    private readonly ILoopClock _loop;
    private readonly IDaemonHost _host;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly WitnessCoordinator _coordinator;
    private readonly Action<byte[]> _send;
    private readonly Action<bool> _judged;
    private readonly Action<string> _log;
    private ILoopTimer? _timer;
    private IWitnessLink? _link;
    private string? _name, _key, _authority;
    private string _state = "";
    private ReportReach? _untold;
    private bool _disposed;

    /// <param name="send">Into the total order.</param>
    /// <param name="judged">Gets each change of the verdict on quorum that comes between two views.</param>
    public WitnessHost(
        ILoopClock loop, IClusterEngine engine, AddressNode? guard, ClusterController controller, Action<byte[]> send,
        Action<bool> judged, Action<string> log, IDaemonHost host)
    {
        _loop = loop;
        _engine = engine;
        _controller = controller;
        _send = send;
        _judged = judged;
        _log = log;
        _host = host;
        ulong first = host.NewNonce() >> 1;
        var client = new WitnessClient(engine.LocalNodeId, first, _loop.Now) { TokenMs = engine.TokenMs };
        _coordinator = new WitnessCoordinator(
            controller, guard, client, [.. engine.ConfiguredNodes.Select(static n => n.NodeId)], engine.SignsOf,
            () => engine.BackedAt)
        {
            Carry = Carry,
        };
        guard?.WitnessWanted += () =>
        {
            _coordinator.Feed(new WitnessTick(), _loop.Now);
            Rearm();
        };
        Poll();
    }

    /// <summary>Whether a message of the total order is one of these.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) =>
        message.Length > 0 && message[0] == WitnessReachMessage.KindByte;

    /// <summary>The verdict that holds; null: the ring's own does.</summary>
    public bool? IsQuorate => _name is null ? null : _coordinator.Client.IsQuorate;

    public WitnessClient Client => _coordinator.Client;

    /// <summary>A new view: the same with the verdict that holds.</summary>
    public ClusterView OnView(ClusterView view)
    {
        view = _coordinator.OnView(view, _loop.Now);
        Rearm();
        return view;
    }

    /// <summary>The ring's own verdict changed.</summary>
    public void OnQuorum(bool quorate)
    {
        _coordinator.OnQuorum(quorate, _loop.Now);
        Rearm();
    }

    /// <summary>The ring became silent, or is heard again.</summary>
    public void OnSilence(bool silent)
    {
        _coordinator.Feed(new RingSilence(silent), _loop.Now);
        Rearm();
    }

    /// <summary>A member's word.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (WitnessReachMessage.Read(sender, message) is { } word)
        {
            _coordinator.Feed(word, _loop.Now);
        }
    }

    /// <summary>How it stands, for people's tools; null: no witness is configured.</summary>
    public WitnessReport? Report(Func<uint, string> nameOf)
    {
        if (_name is null)
        {
            return null;
        }

        var client = _coordinator.Client;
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

    private void Poll()
    {
        if (_disposed)
        {
            return;
        }

        Configure();
        _coordinator.Client.TokenMs = _engine.TokenMs;
        _coordinator.Poll(_loop.Now);
        NotifyMembers();
        Rearm();
        _ = _loop.ScheduleAligned(PollMs, Poll);
    }

    /// <summary>After a view it takes a moment until all members are known.</summary>
    private void NotifyMembers()
    {
        if (_untold is { } word && _controller.AllKnow)
        {
            _untold = null;
            _send(WitnessReachMessage.Write(word));
        }
    }

    /// <summary>The core's own deadline, where that is before the next look.</summary>
    private void Rearm()
    {
        _timer?.Cancel();
        long wait = _coordinator.Client.NextAt - _loop.Now;
        _timer = _disposed || wait > PollMs ? null : _loop.Schedule(Math.Max(0, wait), () =>
        {
            _coordinator.Poll(_loop.Now);
            Rearm();
        });
    }

    private void Configure()
    {
        var cib = _controller.Cib;
        var wanted = WitnessCoordinator.HostOf(cib) is not { } host ? default
            : (host, WitnessCoordinator.KeyOf(cib), WitnessCoordinator.AuthorityOf(cib));
        if (wanted == (_name, _key, _authority))
        {
            return;
        }

        (_name, _key, _authority) = wanted;
        _link?.Dispose();
        _link = null;
        try
        {
            _link = _name is null
                ? null : _host.LinkToWitness(_name, _key ?? "", _authority, OnResponse, ReportProblem);
        }
        catch (FormatException e)
        {
            ReportProblem(e.Message);
        }
    }

    private void ReportProblem(string problem) => ReportState($"witness {_name}: {problem}");

    private void OnResponse(WitnessResponse reply)
    {
        _coordinator.Feed(new WitnessResponded(reply), _loop.Now);
        Rearm();
    }

    private void Carry(WitnessEffect effect)
    {
        switch (effect)
        {
            case QueryWitness a:
                _link?.Ask(a.Request);
                break;
            case ReportReach t:
                _untold = t;
                NotifyMembers();
                ReportState(t.Reaches ? $"witness {_name}: reached" : $"witness {_name}: not reached for a while");
                break;
            case QuorumJudged q:
                _judged(q.Quorate);
                break;
            default:
                throw new InvalidOperationException($"unknown effect {effect.GetType().Name}");
        }
    }

    /// <summary>The same is not said twice.</summary>
    private void ReportState(string state)
    {
        if (state != _state)
        {
            _state = state;
            _log(state);
        }
    }
}
